// OutputBuffer: the replies that a client has not been sent. While one of them is
// for a write that has not reached its Ack, all are held, so that a pipeline of
// writes waits once.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_SESSION_OUTPUT_BUFFER_H_
#define VIGIL_REDIS_SESSION_OUTPUT_BUFFER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "vigil/operation.h"
#include "vigil/redis.h"

namespace vigil::redis {

class OutputBuffer {
 public:
  // What becomes of a reply whose write misses its Ack.
  enum class IfMissed {
    kFail,  // an error takes its place
    kSend,  // it has only popped: the element is gone, and at worst a failover brings it back
    // It has popped, and written more. An error would lose the element, and the reply would
    // be untrue. So it waits until the write is decided. If it fails, the error quotes it.
    kWaitOn,
  };
  struct Write {
    Receipt receipt;
    Ack ack = Ack::kMemory;
    IfMissed if_missed = IfMissed::kFail;
  };

  // Where replies are appended.
  std::string& tail() { return tail_; }
  size_t size() const { return tail_.size() + sending_.size() - sent_; }

  // The reply from `begin` to the end of tail() is true only once `write` has reached its Ack. REQUIRES: CanHold(write.ack).
  void Hold(size_t begin, const Write& write);
  // Whether one wait can cover a further write.
  bool CanHold(Ack ack) const {
    return !held() || (last_.ack == ack && last_.if_missed != IfMissed::kWaitOn);
  }
  bool held() const { return !holds_.empty(); }
  // What to wait for. REQUIRES: held().
  const Write& last() const { return last_; }
  // The wait has ended. If it has not `reached` the Ack, the replies of the writes
  // become errors; so do those of an earlier epoch, which it says nothing about.
  void Release(bool reached);

  // Returns when the client will have been over `limit` for too long, unless it reads.
  absl::Time WatchSoftLimit(const RedisServerOptions::SoftLimit& limit, absl::Time now) {
    const bool over = limit.bytes != 0 && size() > limit.bytes;
    over_since_ = over ? std::min(over_since_, now) : absl::InfiniteFuture();
    return soft_deadline_ = over_since_ + limit.time;
  }
  absl::Time soft_deadline() const { return soft_deadline_; }

  // What may be sent now. It stays in place until Sent().
  std::string_view Sendable();
  void Sent(size_t size) { sent_ += size; }
  size_t capacity() const { return tail_.capacity() + sending_.capacity(); }

 private:
  struct HeldReply {
    size_t begin;
    size_t end;
    uint64_t epoch;
    IfMissed if_missed;
  };

  std::string tail_;
  std::string sending_;
  size_t sent_ = 0;  // of `sending_`
  std::vector<HeldReply> holds_;
  Write last_;
  absl::Time over_since_ = absl::InfiniteFuture();
  absl::Time soft_deadline_ = absl::InfiniteFuture();
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_OUTPUT_BUFFER_H_
