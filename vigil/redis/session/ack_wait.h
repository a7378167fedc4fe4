// A client's replies are held back until its writes are as durable as it has asked for (their Ack).
// An AckWait tracks the wait for the last of those writes. No command of the client starts
// meanwhile.
//
//   idle ── replies are held ─▶ asking ── the node answers ─▶ idle: the replies are released
//                               │    ▲
//     the outcome is unknown,   ▼    │ after a short time
//     and the reply must wait   pausing
//
// This class does not call the node. An AckBatch (ack_batch.h) passes the request to the node, and
// delivers the answer.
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

  // Prepares a wait request for TakeRequest() if replies are held back and no request was made yet,
  // or if a retry is due.
  void AskIfDue(absl::Time now) {
    if (output_.held() && (!active_ || ask_again_at_ <= now)) Ask(now);
  }
  std::optional<OutputBuffer::Write> TakeRequest() { return std::exchange(request_, std::nullopt); }
  void SetAnswer(const absl::Status& status) { answer_ = status; }
  // Processes the answer, if one has arrived. `input_ended` is true if the client has stopped
  // sending, and so may have disconnected.
  void TakeAnswer(absl::Time now, bool input_ended) {
    if (answer_) OnAnswer(*std::exchange(answer_, std::nullopt), now, input_ended);
  }

  bool active() const { return active_; }
  // Returns when AskIfDue() must be called next.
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
  absl::Time ask_again_at_ = absl::InfiniteFuture();  // Finite only in the state "pausing".
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_ACK_WAIT_H_
