// An OutputBuffer holds the replies that have not been sent to a client yet. Each write has an Ack,
// which is the durability level that it must reach before its reply is sent. While any write is
// short of that level, all replies are held back. So a pipeline of writes waits only once.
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

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/operation.h"
#include "vigil/redis.h"

namespace vigil::redis {

class OutputBuffer {
 public:
  // Says what happens to a reply whose write fails to reach its Ack.
  enum class IfMissed {
    kFail,  // An error replaces the reply.
    // The reply is sent anyway. This is for a command that has only popped, with a named Ack: the
    // element is already removed, and at worst a failover restores it.
    kSend,
    // The reply waits until the outcome of the write is known, and becomes an error if a failover has
    // undone the write. If the wait ends earlier, because the node closes, the error quotes the reply.
    // This is for a command that has only popped, with the default Ack.
    kSendUnlessUndone,
    // The reply waits until the outcome of the write is known. This is for a transaction that has
    // popped and also written. An error would lose the element, and the normal reply would falsely
    // confirm the writes. If the write finally fails, the error quotes the reply.
    kKeepWaiting,
  };
  struct Write {
    // Returns true if the reply waits beyond the time-out. Such a write shares its wait with no later one.
    bool awaits_fate() const {
      return if_missed == IfMissed::kSendUnlessUndone || if_missed == IfMissed::kKeepWaiting;
    }

    Receipt receipt;
    Ack ack = Ack::kMemory;
    IfMissed if_missed = IfMissed::kFail;
  };

  // Returns the string to which new replies are appended.
  std::string& tail() { return tail_; }
  size_t size() const { return tail_.size() + sending_.size() - sent_; }

  // Holds back the output until `write` has reached its Ack. The reply to `write` extends from
  // `begin` to the end of tail().
  // REQUIRES: CanHold(write.ack).
  void Hold(size_t begin, const Write& write);
  // Returns true if a further write with `ack` can share the wait of the replies already held.
  bool CanHold(Ack ack) const { return !held() || (last_.ack == ack && !last_.awaits_fate()); }
  bool held() const { return !holds_.empty(); }
  // Returns the last held write, which is the write to wait for.
  // REQUIRES: held().
  const Write& last() const { return last_; }
  // Releases the held replies when the wait has ended with `status`. If that is an error, the replies to the
  // writes become errors (see IfMissed). Replies to writes from an earlier epoch also become
  // errors, because the wait proves nothing about those writes.
  void Release(const absl::Status& status);

  // Returns the time at which the output will have exceeded `limit` for too long, unless the client
  // reads before then.
  absl::Time WatchSoftLimit(const RedisServerOptions::SoftLimit& limit, absl::Time now) {
    const bool over = limit.bytes != 0 && size() > limit.bytes;
    over_since_ = over ? std::min(over_since_, now) : absl::InfiniteFuture();
    return soft_deadline_ = over_since_ + limit.time;
  }
  absl::Time soft_deadline() const { return soft_deadline_; }

  // Returns the bytes that may be sent now. The view stays valid until Sent() is called.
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
  size_t sent_ = 0;  // The number of bytes of `sending_` that have been sent.
  std::vector<HeldReply> holds_;
  Write last_;
  absl::Time over_since_ = absl::InfiniteFuture();
  absl::Time soft_deadline_ = absl::InfiniteFuture();
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_OUTPUT_BUFFER_H_
