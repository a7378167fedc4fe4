// PendingReplies: the peers' questions that this node has not answered yet.
//
// Each question is answered exactly once: by Answer(), or with an error by
// Expire() or FailAll(). (A member whose disk failed never answers.)
//
// Thread-safety: thread-safe. No reply is called under the lock.
#ifndef VIGIL_SENTINEL_PENDING_REPLIES_H_
#define VIGIL_SENTINEL_PENDING_REPLIES_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>

#include "absl/status/statusor.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "sentinel/protocol/messages.h"

namespace vigil::sentinel {

class PendingReplies {
 public:
  using Reply = std::function<void(absl::StatusOr<Answer>)>;

  // Far more than a group of seven sentinels can have open at once. If there
  // are more, some caller is not a sentinel.
  static constexpr size_t kPendingMax = 1024;

  // Returns the token of the question. Returns 0 if it has answered the
  // question with an error: too many are open, or this node is closing.
  uint64_t Add(Reply reply, MonoTime deadline);

  // Does nothing if the question was answered already.
  void Answer(uint64_t token, absl::StatusOr<sentinel::Answer> answer);

  void Expire(MonoTime now);
  // Fails all open questions, and every later one.
  void FailAll();

 private:
  struct Pending {
    Reply reply;
    MonoTime deadline;
  };

  Mutex mu_;
  std::map<uint64_t, Pending> pending_ ABSL_GUARDED_BY(mu_);
  uint64_t tokens_ ABSL_GUARDED_BY(mu_) = 0;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PENDING_REPLIES_H_
