#include "vigil/redis/session/ack_wait.h"

namespace vigil::redis {
namespace {

// A timeout error would lose a popped element. So the reply of a pop may be held until its outcome is
// known (Write::awaits_fate). If the client has stopped sending, and so may be gone, that wait is
// abandoned after this time.
constexpr absl::Duration kAckWaitAfterEofMax = absl::Minutes(10);
constexpr absl::Duration kAckRetryPause = absl::Milliseconds(100);

}  // namespace

void AckWait::Ask(absl::Time now) {
  if (!std::exchange(active_, true)) since_ = now;
  ask_again_at_ = absl::InfiniteFuture();
  request_ = output_.last();
  asked_ = output_.last().receipt;
}

void AckWait::OnAnswer(const absl::Status& status, absl::Time now, bool input_ended) {
  // Start a new wait if a command that was in flight has added a later write in the meantime.
  if (output_.last().receipt != asked_) return Ask(now);
  const bool undecided = absl::IsDeadlineExceeded(status) || absl::IsUnavailable(status) ||
                         absl::IsResourceExhausted(status);
  if (undecided && output_.last().awaits_fate() &&
      (!input_ended || now < since_ + kAckWaitAfterEofMax)) {
    ask_again_at_ = now + kAckRetryPause;
    return;
  }
  output_.Release(status);
  active_ = false;
}

}  // namespace vigil::redis
