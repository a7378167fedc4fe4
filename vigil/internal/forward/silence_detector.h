// SilenceDetector: decides whether a connection for forwarded writes is dead, or merely slow.
//
// A proxy acknowledges packets even if the connection beyond it is dead, so only the master's
// answers show that the connection works. But a keep-alive waits behind the data that were sent
// before it, and gRPC shows a message only when all of it has arrived. Therefore the master reports
// how much it has received, and announces each large reply. The detector allows time for the bytes
// that may have to pass before the next sign of life.
//
// Pure. Time: passed by the caller. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_FORWARD_SILENCE_DETECTOR_H_
#define VIGIL_INTERNAL_FORWARD_SILENCE_DETECTOR_H_

#include <algorithm>
#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil {

class SilenceDetector {
 public:
  // The master reports after each this many bytes, and announces a reply of at least this size.
  static constexpr uint64_t kReportBytes = 32 << 10;

  // Returns the detector for the next connection to the same master. If this connection was given up
  // before any write had its reply, the link may be slower than assumed. The next connection then
  // gets twice the time.
  SilenceDetector Next() const {
    SilenceDetector next;
    if (!has_reply_) next.factor_ = has_given_up_ ? 2 * factor_ : factor_;
    return next;
  }

  void OnSent(uint64_t bytes) { sent_ += bytes; }
  void OnKeepAliveSent(MonoTime now) { silent_since_ = silent_since_.value_or(now); }
  void OnKeepAliveAnswered() { silent_since_.reset(); }
  void OnReport(uint64_t received_bytes, uint64_t announced_bytes) {
    silent_since_.reset();
    received_ = std::clamp(received_bytes, received_, sent_);
    announced_ += announced_bytes;
  }
  void OnReply(uint64_t bytes) {
    silent_since_.reset();
    has_reply_ = true;
    if (bytes >= kReportBytes) announced_ -= std::min(announced_, bytes);
  }

  // Called when a keep-alive has timed out. Returns true if the connection counts as dead.
  bool GivesUp(MonoTime now) {
    const uint64_t bytes = std::min(sent_ - received_, kRequestBytesMax) + announced_;
    const absl::Duration patience = kRoundTripMax + absl::Seconds(bytes) / kBytesPerSecondMin;
    has_given_up_ |= silent_since_ && now - *silent_since_ >= factor_ * patience;
    return has_given_up_;
  }
  bool has_given_up() const { return has_given_up_; }

 private:
  // The slowest link that needs no second connection: half a megabit per second.
  static constexpr int64_t kBytesPerSecondMin = 64 << 10;
  static constexpr absl::Duration kRoundTripMax = absl::Seconds(2);
  // The largest request (ForwardCoreOptions::batch_bytes_max), after which a report is due.
  static constexpr uint64_t kRequestBytesMax = 512 << 10;

  int64_t factor_ = 1;
  uint64_t sent_ = 0;
  uint64_t received_ = 0;
  uint64_t announced_ = 0;  // The size of the announced replies that have not arrived.
  std::optional<MonoTime> silent_since_;  // The start of the first keep-alive that is unanswered.
  bool has_reply_ = false;
  bool has_given_up_ = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_SILENCE_DETECTOR_H_
