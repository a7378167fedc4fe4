#include "vigil/internal/recipes/calls.h"

namespace vigil::recipes {
namespace {

constexpr absl::Duration kCloseGracePeriod = absl::Seconds(5);

}  // namespace

// A closing store first runs on_closing_ of all its guards, and only then waits for each guard in
// on_close_. All guarded work therefore stops in parallel.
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
