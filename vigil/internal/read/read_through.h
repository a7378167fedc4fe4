// ReadThrough: implements GetOrLoad, blocking and asynchronous. The calls that miss a key
// share one load ("single flight").
//
//   a call:  miss ─▶ lease ─▶ Join ───────────────────────────────▶ its answer
//                              │ the first with this lease            ▲ all that joined
//   a load:                    └▶ (Claim) ─▶ Fetch: loader ─▶ Fill ─▶ End
//
// On a replica the calls do not wait for Fill. Until it has ended, a call that gets the same
// lease takes the loaded value. A later lease is answered when this node has the stored one.
//
// Any write of the key ends its lease (write/load_leases.h). The value that is being
// loaded is then not stored, and later callers get another lease, and so do not wait
// for it. Nor do they wait for a load that has outlasted a time-out: it may hang.
// A time-out or Cancel() ends a call, not its load, for which others may be waiting.
//
// The callback thread runs the steps of an asynchronous call, and a caller that blocks
// runs its own. The two kinds share no load: a callback that blocks would wait for itself.
//
// Thread-safety: thread-safe. No lock is held while a loader runs.
// Lifetime: owned by a shared_ptr, which each loader shares. After Stop() a load no longer
// uses the ports. The executor outlives Stop(), and is stopped before this is destroyed.
#ifndef VIGIL_INTERNAL_READ_READ_THROUGH_H_
#define VIGIL_INTERNAL_READ_READ_THROUGH_H_

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/pending_calls.h"
#include "engine/engine.h"
#include "vigil/internal/load_request.h"
#include "vigil/internal/read/recent_reads.h"
#include "vigil/internal/steps.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/tasks/deadline_timer.h"
#include "vigil/internal/write/command.h"
#include "vigil/node.h"

namespace vigil {

class ReadThrough final : public Cancellable,
                          public std::enable_shared_from_this<ReadThrough> {
 public:
  using Result = absl::StatusOr<std::string>;
  using Done = Async::Done<std::string>;
  struct Ports {
    engine::Engine& engine;
    RecentReads& recent_reads;
    Executor& executor;
    // Whether a write could be applied without waiting for a failover or a sync.
    std::function<bool()> reaches_master;
    // As those of CommandExecutor.
    std::function<absl::StatusOr<Outcome>(const Command&)> execute;
    std::function<void(const Command&, Async::Done<Outcome>)> send;
    std::function<bool()> is_master = nullptr;
  };
  explicit ReadThrough(Ports ports);

  Result GetOrLoad(std::string_view key, const Loader& loader,
                   const LoadOptions& options);
  // Calls `done` exactly once, on any thread, perhaps before it returns. `done` must not
  // block. Returns the number for Cancel(). REQUIRES: the caller bounds the number of calls.
  uint64_t Begin(std::string_view key, Async::Loader loader,
                 const LoadOptions& options, Done done);
  void Cancel(uint64_t call) override;
  // Ends the calls with kCancelled, and waits for the writes of loads, but not
  // for loaders. Idempotent.
  void Stop();

 private:
  struct Load;
  using LoadPtr = std::shared_ptr<Load>;
  using Answer = absl::StatusOr<Outcome>;  // of the master
  using Step = void (ReadThrough::*)(const LoadPtr&, const Answer&);

  // The result of a call that needs no load: a value, or an error.
  std::optional<Result> WithoutLoad(std::string_view key, bool has_loader,
                                    const LoadOptions& options) const;
  std::optional<Result> Find(std::string_view key, int database) const;
  std::optional<Result> FindAgain(const Load& load);

  // The steps, in the order of the picture.
  uint64_t Start(const LoadPtr& load, MonoTime deadline, Done done);
  void Ask(const LoadPtr& load, internal::Request request, Step then);
  void Join(const LoadPtr& load, const Answer& answer);
  LoadPtr LoadToJoin(const Load& load) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Claim(const LoadPtr& load);
  void OnClaim(const LoadPtr& load, const Answer& answer);
  void Fetch(const LoadPtr& load, std::optional<Result> found);
  void Fill(const LoadPtr& load, bool stores);
  void FillInBackground(const LoadPtr& load, const Command& fill);
  void End(const LoadPtr& load, const Answer& filled);
  void Forget(const LoadPtr& load) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  void Publish(Load& load, Result result);
  Result ResultFor(Load& own, const absl::Status& otherwise);

  const Ports ports_;
  CallbackGate gate_;  // between the steps and the ports
  const SystemClock clock_;
  // Each is answered with the error that it gets if its load has no result.
  PendingCalls<absl::Status> calls_;

  Mutex mu_;
  // By database and key, the oldest first.
  std::multimap<std::pair<int, std::string>, LoadPtr> loads_
      ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  // How many loads have ended. Changed under mu_, but hits read it without.
  std::atomic<uint64_t> ended_{0};
  DeadlineTimer late_;  // last: it uses the rest
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_READ_THROUGH_H_
