// AsyncLoads: implements Async::GetOrLoad. The steps are those of ReadThrough, as tasks
// of the callback thread.
//
//   a call:  miss ─▶ lease ─▶ Join ───────────────────────────────▶ Finish
//                              │ the first with this lease            ▲ all that joined
//   a load:                    └▶ (Claim) ─▶ Fetch: loader ─▶ Fill ─▶ End
//
// A time-out or Cancel() ends a call, not its load, for which others may be waiting.
//
// Thread-safety: thread-safe. Lifetime: owned by a shared_ptr, which a loader's callback
// shares. The ports outlive Stop() and the callback thread.
#ifndef VIGIL_INTERNAL_NODE_ASYNC_LOADS_H_
#define VIGIL_INTERNAL_NODE_ASYNC_LOADS_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>

#include "vigil/async.h"
#include "vigil/internal/node/command_executor.h"
#include "vigil/internal/read/read_through.h"
#include "vigil/internal/tasks/deadline_timer.h"

namespace vigil {

class AsyncLoads final : public Cancellable,
                         public std::enable_shared_from_this<AsyncLoads> {
 public:
  struct Ports {
    engine::Engine& engine;
    CommandExecutor& commands;
    const ReadThrough& blocking;
    Executor& executor;
    const Clock& clock;
  };
  explicit AsyncLoads(const Ports& ports)
      : ports_(ports), late_(ports.executor, ports.clock, [this](MonoTime) {
          return FinishDue(ports_.clock.Mono(), LoadRequest::TimedOut());
        }) {}

  // Returns the number for Cancel(). REQUIRES: a permit of the AckWaiter.
  uint64_t Begin(LoadRequest request, Async::Loader loader,
                 Async::Done<std::string> done);
  void Cancel(uint64_t call) override;
  // Ends all calls with kCancelled. Idempotent.
  void Stop();

 private:
  using Result = absl::StatusOr<std::string>;
  using Name =
      std::tuple<int, std::string, uint64_t>;  // database, key, first lease
  struct Call {
    MonoTime deadline;
    Async::Done<std::string> done;
  };
  struct Load;
  using LoadPtr = std::shared_ptr<Load>;
  using Step = void (AsyncLoads::*)(const LoadPtr&,
                                    const absl::StatusOr<Outcome>&);

  // Nullopt: a miss.
  std::optional<Result> Find(const LoadRequest& request) const;
  void Ask(const LoadPtr& load, const Command& command, Step then);
  void Join(const LoadPtr& load, const absl::StatusOr<Outcome>& answer);
  void OnClaim(const LoadPtr& load, const absl::StatusOr<Outcome>& answer);
  void Fetch(const LoadPtr& load, std::optional<Result> found);
  void Fill(const LoadPtr& load, bool stores);
  void End(const LoadPtr& load, const absl::StatusOr<Outcome>& filled);
  void Finish(uint64_t call, Result result);
  // Returns whether other calls still wait.
  bool FinishDue(MonoTime due, const absl::Status& why);

  const Ports ports_;
  std::map<Name, LoadPtr> loads_;   // of the callback thread
  std::atomic<uint64_t> ended_{0};  // loads
  Mutex mu_;
  std::map<uint64_t, Call> calls_ ABSL_GUARDED_BY(mu_);
  uint64_t numbers_ ABSL_GUARDED_BY(mu_) = 0;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  DeadlineTimer late_;  // last: it uses the rest
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_ASYNC_LOADS_H_
