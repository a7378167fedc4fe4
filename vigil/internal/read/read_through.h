// ReadThrough: implements Node::GetOrLoad. The threads that miss a key share
// one load ("single flight").
//
//   miss ─▶ lease ─▶ is it being loaded ─ no ─▶ loader ─▶ Set, if the lease holds
//                    under this lease?                                     │
//                     └ yes: wait ◀────────────────────────────────────────┘
//
// Any write of the key ends its lease (write/leases.h). The value that is being
// loaded is then not stored, and later callers get another lease, and so do not wait
// for it. Nor do they wait for a load that has outlasted a time-out: it may hang.
//
// Thread-safety: thread-safe. No lock is held while a loader runs.
// Lifetime: owned by a shared_ptr, which each load shares. After Stop() a load
// no longer uses the node.
#ifndef VIGIL_INTERNAL_READ_READ_THROUGH_H_
#define VIGIL_INTERNAL_READ_READ_THROUGH_H_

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
#include "vigil/internal/read/load_request.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/write/command.h"
#include "vigil/node.h"

namespace vigil {

class ReadThrough : public std::enable_shared_from_this<ReadThrough> {
 public:
  using Execute = std::function<absl::StatusOr<Outcome>(const Command&)>;

  // `reaches_master`: whether a write could be applied without waiting for a
  // failover or a sync.
  ReadThrough(const Options& options, std::function<bool()> reaches_master,
              Execute execute)
      : databases_(options.databases),
        key_bytes_max_(options.key_bytes_max),
        reaches_master_(std::move(reaches_master)),
        execute_(std::move(execute)) {}

  absl::StatusOr<std::string> GetOrLoad(Node& node, std::string_view key,
                                        const Loader& loader,
                                        const LoadOptions& options);

  absl::Status Validate(const LoadRequest& request) const;
  bool reaches_master() const { return reaches_master_(); }

  // Ends the waits with kCancelled, and waits for the writes of loads, but not
  // for loaders. Idempotent.
  void Stop();

 private:
  using Result = absl::StatusOr<std::string>;
  using Name = std::pair<int, std::string>;  // database, key
  // Guarded by mu_.
  struct Load {
    const std::thread::id thread = std::this_thread::get_id();
    uint64_t lease = 0;  // 0: none, so the value is not stored
    MonoTime overdue_at;
    std::shared_ptr<const Result> result;  // null while the loader runs
    bool ended = false;
    CondVar changed;
  };
  using Loads = std::multimap<Name, std::shared_ptr<Load>>;  // the oldest first
  struct Joined {
    std::shared_ptr<Load> other;  // the load to wait for; or null, and
    Loads::iterator own;          // the place of a new one,
    bool alone = false;           // which is the only one of its key
  };

  // Calls `use_node` unless the node is gone. False: it is being destroyed.
  bool WhileOpen(const std::function<void()>& use_node);
  LoadRequest::Grant Ask(const Command& command);
  // For once_per_group: waits until this node may load. Returns the value that another has
  // stored meanwhile, an error, or a miss: then it may. Renews load.lease.
  absl::StatusOr<Value> AwaitClaim(Node& node, const LoadRequest& request,
                                   Load& load);
  Joined JoinOrBegin(Name name, uint64_t lease, absl::Duration timeout);
  Result Await(Load& load, absl::Duration timeout);
  // Stores `value`, unless it is null. Returns the value that a write has stored
  // first, if any.
  std::optional<Value> EndLease(uint64_t lease, const LoadRequest& request,
                                const std::string* value);
  std::shared_ptr<const Result> Publish(Load& load, Result result);
  void End(Loads::iterator place);

  const int databases_;
  const size_t key_bytes_max_;
  const std::function<bool()> reaches_master_;
  const Execute execute_;
  const SystemClock clock_;
  // Between a loader's return and the node.
  const std::shared_ptr<CallbackGate> gate_ = std::make_shared<CallbackGate>();

  Mutex mu_;
  Loads loads_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  // Changed under mu_, but hits read it without.
  std::atomic<uint64_t> ended_{0};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_READ_THROUGH_H_
