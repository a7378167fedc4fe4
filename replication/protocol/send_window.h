// SendWindow: bounds the data that a master has sent and its replica has not read.
//
//   sent:  ── step ──┤── step ──┤── step ──┤── step ──┤   full
//                    ▲ a Records message ends each step, and ReplicaAck::seen passes it
//
// gRPC's own window is no bound. It grows to tens of megabytes when the reader is slower than
// the network, and all of that waits in the replica's memory. With the growth turned off, gRPC
// 1.51 passes only about one message in a round trip.
//
// A step has at least one whole message, so large values overlap on their way, too.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_REPLICATION_PROTOCOL_SEND_WINDOW_H_
#define VIGIL_REPLICATION_PROTOCOL_SEND_WINDOW_H_

#include <array>
#include <cstddef>
#include <cstdint>

namespace vigil::replication {

class SendWindow {
 public:
  static constexpr size_t kSteps = 4;
  // The largest window is also Linux' default limit for what TCP has in flight. A replica
  // acknowledges often enough for the smallest.
  static constexpr size_t kBytesMax = 4 << 20;
  static constexpr size_t kBytesMin = 512 << 10;

  // REQUIRES: bytes >= kBytesMin
  explicit SendWindow(size_t bytes) : step_bytes_max_(bytes / kSteps) {}

  // `number`: what ReplicaAck::seen is after this message; 0: the message does not count for it.
  void OnSent(size_t bytes, uint64_t number) {
    step_bytes_ += bytes;
    if (number == 0 || !step_is_complete()) return;
    ends_[steps_++ % kSteps] = number;
    step_bytes_ = 0;
  }
  // Then the next Records message ends the step. Send one, even if there are no records.
  bool step_is_complete() const { return step_bytes_ >= step_bytes_max_; }
  bool HasRoom(uint64_t seen) const { return seen >= ends_[steps_ % kSteps]; }

 private:
  size_t step_bytes_max_;
  std::array<uint64_t, kSteps> ends_{};  // of the last steps, in a ring
  size_t steps_ = 0;
  size_t step_bytes_ = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_SEND_WINDOW_H_
