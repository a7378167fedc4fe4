// SendWindow: bounds the data that a master has sent and its replica has not read.
//
//   sent:  ── step ──┤── step ──┤── step ──┤── step ──┤   full
//                    ▲ a Records message ends each step
//
// The window is divided into steps. A step is freed when ReplicaAck::seen covers its last message.
//
// gRPC's own flow-control window is no effective limit. It grows to tens of megabytes when the
// reader is slower than the network, and all that data is buffered in the replica's memory. With
// the growth turned off, gRPC 1.51 delivers only about one message per round trip.
//
// A step contains at least one whole message, so even large values are pipelined.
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
  // kBytesMax equals Linux's default limit on TCP data in flight. A replica acknowledges often
  // enough for a window of kBytesMin.
  static constexpr size_t kBytesMax = 4 << 20;
  static constexpr size_t kBytesMin = 512 << 10;

  // REQUIRES: bytes >= kBytesMin
  explicit SendWindow(size_t bytes) : step_bytes_max_(bytes / kSteps) {}

  // Records a sent message. `number` is the value that ReplicaAck::seen will have after this
  // message, or 0 if the message is not counted there.
  void OnSent(size_t bytes, uint64_t number) {
    step_bytes_ += bytes;
    if (number == 0 || !step_is_complete()) return;
    ends_[steps_++ % kSteps] = number;
    step_bytes_ = 0;
  }
  // True if the next Records message will end the step. The caller must then send one, even without
  // records.
  bool step_is_complete() const { return step_bytes_ >= step_bytes_max_; }
  bool HasRoom(uint64_t seen) const { return seen >= ends_[steps_ % kSteps]; }

 private:
  size_t step_bytes_max_;
  // A ring buffer of the message numbers that ended the most recent steps.
  std::array<uint64_t, kSteps> ends_{};
  size_t steps_ = 0;
  size_t step_bytes_ = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_SEND_WINDOW_H_
