#include "vigil/internal/recipes/calls.h"

namespace vigil::recipes {
namespace {

constexpr absl::Duration kClosePatience = absl::Seconds(5);

}  // namespace

// All guards of a store are stopped before the first is waited for.
CloseGuard::CloseGuard(Store& store, const std::stop_token& cancel)
    : on_cancel_(cancel, [this] { stop_.request_stop(); }),
      on_closing_(HooksOf(store).closing.get_token(),
                  [this] {
                    if (const MutexLock lock(mu_); open_until_ == MonoTime{})
                      open_until_ = SystemClock().Mono() + kClosePatience;
                    stop_.request_stop();
                  }),
      on_close_(store.OnClose([this] {
        if (std::this_thread::get_id() == thread_) return;  // the work itself closes the store
        const MutexLock lock(mu_);
        while (SystemClock().Mono() < open_until_) changed_.WaitUntil(mu_, open_until_);
      })) {}

CloseGuard::~CloseGuard() {
  const MutexLock lock(mu_);
  open_until_ = SystemClock().Mono();
  changed_.NotifyAll();
}

}  // namespace vigil::recipes
