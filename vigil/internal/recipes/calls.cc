#include "vigil/internal/recipes/calls.h"

#include "engine/command/requests.h"

namespace vigil::recipes {
namespace {

constexpr absl::Duration kCloseGracePeriod = absl::Seconds(5);

}  // namespace

absl::StatusOr<CallStep> CatchUpWait::After(const absl::StatusOr<Outcome>& outcome,
                                            MonoTime now) const {
  if (outcome.ok() && !outcome->unseen) return CallStep{};
  if (absl::IsCancelled(outcome.status())) return outcome.status();
  if (!outcome.ok() || now >= until_) {
    return absl::UnavailableError(
        "this node lags behind the master, so its reads would be outdated. The lock or the job was "
        "given back; try again, or on another node");
  }
  // Like any forwarded command, a Wait then waits for a while until its record has reached this node.
  return CallStep{CallStep::kExecute,
                  CopyCommand(internal::WaitRequest(grant_, Ack::kMemory, until_ - now).command())};
}

// A store closes in two phases. First it runs on_closing_ of every guard, which asks the guarded
// work to stop and starts its grace period. Then it runs each guard's on_close_, which waits until
// the guard is destroyed or its grace period is over. So the grace periods overlap instead of
// adding up.
CloseGuard::CloseGuard(Store& store, const std::stop_token& cancel)
    : on_cancel_(cancel, [this] { stop_.request_stop(); }),
      on_closing_(HooksOf(store).closing.get_token(),
                  [this] {
                    if (const MutexLock lock(mu_); open_until_ == MonoTime{})
                      open_until_ = SystemClock().Mono() + kCloseGracePeriod;
                    stop_.request_stop();
                  }),
      on_close_(store.OnClose([this] {
        // Do not wait if the guarded work is itself closing the store.
        if (std::this_thread::get_id() == thread_) return;
        const MutexLock lock(mu_);
        while (SystemClock().Mono() < open_until_) changed_.WaitUntil(mu_, open_until_);
      })) {}

CloseGuard::~CloseGuard() {
  const MutexLock lock(mu_);
  open_until_ = SystemClock().Mono();
  changed_.NotifyAll();
}

}  // namespace vigil::recipes
