// ReadThrough: implements Node::GetOrLoad. The threads that miss a key share
// one load ("single flight").
//
//   miss ─▶ is the key being loaded? ─ no ─▶ loader ─▶ Set, if absent ─▶ end
//                     └ yes: wait ◀───────────────────────────────────────┘
//
// A value that is written meanwhile wins, because the Set is conditional. A
// delete of the missing key leaves no trace in the data, so the node reports
// its commands here, and the load becomes stale: its value is not stored, and
// later callers do not wait for it.
//
// Thread-safety: thread-safe. No lock is held while a loader runs.
// Lifetime: owned by a shared_ptr, which each load shares. After Stop() a load
// no longer uses the node.
#ifndef VIGIL_READ_READ_THROUGH_H_
#define VIGIL_READ_READ_THROUGH_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "absl/status/statusor.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "vigil/node.h"
#include "vigil/tasks/callback_gate.h"
#include "vigil/write/command.h"

namespace vigil {

class ReadThrough : public std::enable_shared_from_this<ReadThrough> {
 public:
  // `reaches_master`: whether a write could be applied without waiting for a
  // failover or a sync.
  ReadThrough(const Options& options, std::function<bool()> reaches_master)
      : databases_(options.databases),
        key_bytes_max_(options.key_bytes_max),
        reaches_master_(std::move(reaches_master)) {}

  absl::StatusOr<std::string> GetOrLoad(Node& node, std::string_view key,
                                        const Loader& loader,
                                        const LoadOptions& options);

  // Call it before each command of this node is executed. Does not block.
  void OnCommand(const Command& command);

  // Ends the waits with kCancelled, and waits for the writes of loads, but not
  // for loaders. Idempotent.
  void Stop();

 private:
  using Result = absl::StatusOr<std::string>;
  using Name = std::pair<int, std::string>;  // database, key
  // Guarded by mu_.
  struct Load {
    const std::thread::id thread = std::this_thread::get_id();
    std::shared_ptr<const Result> result;  // null while the loader runs
    bool stale = false;
    bool ended = false;
    CondVar changed;
  };
  // Of the loads of one key, all but the last are stale.
  using Loads = std::multimap<Name, std::shared_ptr<Load>>;

  absl::Status Validate(std::string_view key, const SetOptions& set) const;
  // Returns the load to wait for, or null and the place of a new one.
  std::pair<std::shared_ptr<Load>, Loads::iterator> JoinOrBegin(Name name);
  Result Await(Load& load, absl::Duration timeout);
  Result LoadAndStore(Node& node, std::string_view key, const Loader& loader,
                      const SetOptions& set, Load& load);
  // Returns the value that a write has stored first, if any.
  std::optional<Value> Store(Node& node, std::string_view key,
                             std::string_view value, const SetOptions& set,
                             const Load& load);
  std::shared_ptr<const Result> Publish(Load& load, Result result);
  bool IsStale(const Load& load);
  void End(Loads::iterator place);

  const int databases_;
  const size_t key_bytes_max_;
  const std::function<bool()> reaches_master_;
  const SystemClock clock_;
  // Between a loader's return and the node.
  const std::shared_ptr<CallbackGate> gate_ = std::make_shared<CallbackGate>();

  Mutex mu_;
  Loads loads_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  // Changed under mu_, but hits and writes read them without it.
  std::atomic<size_t> running_{0};
  std::atomic<uint64_t> ended_{0};
};

}  // namespace vigil

#endif  // VIGIL_READ_READ_THROUGH_H_
