// OutputBuffer: the replies that a client has not been sent. While one of them is
// for a write that has not reached its Ack, all are held, so that a pipeline of
// writes waits once.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_SESSION_OUTPUT_BUFFER_H_
#define VIGIL_REDIS_SESSION_OUTPUT_BUFFER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/operation.h"

namespace vigil::redis {

class OutputBuffer {
 public:
  // Where replies are appended.
  std::string& tail() { return tail_; }
  size_t size() const { return tail_.size() + sending_.size() - sent_; }
  size_t sending_bytes() const { return sending_.size() - sent_; }

  // The reply from `begin` to the end of tail() is true only once the write of
  // `receipt` has reached `ack`. REQUIRES: all that are held have the same Ack.
  void Hold(size_t begin, const Receipt& receipt, Ack ack);
  bool held() const { return !holds_.empty(); }
  // What to wait for. REQUIRES: held().
  const Receipt& receipt() const { return receipt_; }
  Ack ack() const { return ack_; }
  // The wait has ended. If it has not `reached` the Ack, the replies of the writes
  // become errors; so do those of an earlier epoch, which it says nothing about.
  void Release(bool reached);

  // What may be sent now. It stays in place until Sent().
  std::string_view Sendable();
  void Sent(size_t size) { sent_ += size; }

 private:
  struct HeldReply {
    size_t begin;
    size_t end;
    uint64_t epoch;
  };

  std::string tail_;
  std::string sending_;
  size_t sent_ = 0;  // of `sending_`
  std::vector<HeldReply> holds_;
  Receipt receipt_;
  Ack ack_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_OUTPUT_BUFFER_H_
