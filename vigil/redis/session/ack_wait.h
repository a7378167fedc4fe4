// AckWait: a client's wait until the last of its held replies has reached its Ack. No command
// of that client begins meanwhile.
//
//   idle ── replies are held ─▶ asking ── the answer ─▶ idle: the replies are released
//                               │    ▲
//   undecided, and kWaitOn ─▶ pausing
//
// Pure: somebody else takes the request to the node (ack_batch.h), and brings the answer.
#ifndef VIGIL_REDIS_SESSION_ACK_WAIT_H_
#define VIGIL_REDIS_SESSION_ACK_WAIT_H_

#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/redis/session/output_buffer.h"

namespace vigil::redis {

class AckWait {
 public:
  explicit AckWait(OutputBuffer& output) : output_(output) {}

  // Asks for the Ack of the held replies, if there are any and it is time to.
  void AskIfDue(absl::Time now) {
    if (output_.held() && (!active_ || ask_again_at_ <= now)) Ask(now);
  }
  std::optional<OutputBuffer::Write> TakeRequest() { return std::exchange(request_, std::nullopt); }
  void SetAnswer(const absl::Status& status) { answer_ = status; }
  // Acts on the answer, if one has come. `input_ended`: the client may be gone.
  void TakeAnswer(absl::Time now, bool input_ended) {
    if (answer_) OnAnswer(*std::exchange(answer_, std::nullopt), now, input_ended);
  }

  bool active() const { return active_; }
  // When AskIfDue() is due.
  absl::Time deadline() const { return ask_again_at_; }

 private:
  void Ask(absl::Time now);
  void OnAnswer(const absl::Status& status, absl::Time now, bool input_ended);

  OutputBuffer& output_;
  bool active_ = false;
  absl::Time since_;
  Receipt asked_;
  std::optional<OutputBuffer::Write> request_;
  std::optional<absl::Status> answer_;
  absl::Time ask_again_at_ = absl::InfiniteFuture();  // finite while pausing
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_ACK_WAIT_H_
