// Suspension: why a client's present command has no reply yet. No other command of that client
// begins meanwhile.
//
//   kNone ─┬─ Defer ────────────▶ kDeferred ── its answer, its deadline, CLIENT UNBLOCK ─┐
//          ├─ Offload, Delegate ▶ kWorker ──── its answer ───────────────────────────────┼─▶ kNone
//          └─ Pause ────────────▶ kPaused ──── the next Session::Run ────────────────────┘
//
// Thread-safety: on the thread of its session. An Answer may be called on any thread, even
// after the session has ended; it counts only if its wait is still the present one.
#ifndef VIGIL_REDIS_SESSION_SUSPENSION_H_
#define VIGIL_REDIS_SESSION_SUSPENSION_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>

#include "absl/time/time.h"
#include "vigil/redis/resp/reply.h"
#include "vigil/redis/session/client_connection.h"

namespace vigil::redis {

// Writes one reply, on the session's thread.
using WriteReply = std::function<void(Reply&)>;

class Suspension {
 public:
  enum class Kind { kNone, kDeferred, kWorker, kPaused };
  using Answer = std::function<void(WriteReply)>;

  // `resume` gets the answer on the session's thread. It calls End(), and writes the reply.
  Suspension(const ClientConnection& client, Answer resume)
      : client_(client), resume_(std::move(resume)) {}

  // For something that may never happen. Without `on_timeout` it has no deadline.
  Answer Defer(absl::Time deadline, WriteReply on_timeout);
  // For work that somebody else ends within a bounded time.
  Answer Delegate() { return Begin({Kind::kWorker}); }
  // For `work`, on one of the service's workers. If there is none, it writes the error.
  void Offload(Reply& reply, std::function<WriteReply()> work);
  // For the end of CLIENT PAUSE. The command has not begun.
  void Pause(absl::Time until) { wait_ = {Kind::kPaused, until}; }
  void End() {
    ++number_;
    wait_ = {};
  }

  // The reply that ends the wait before its answer. Empty: it cannot be ended so.
  WriteReply Interrupt(bool with_error);
  bool has_timed_out() const { return wait_.deadline <= client_.now(); }

  // Until the wait ends, Check() calls `check`, which returns when it is due again.
  void SetCheck(std::function<absl::Time()> check) { wait_.check = std::move(check); }
  void Check() {
    if (wait_.check) wait_.check_at = wait_.check();
  }
  void WakeAt(absl::Time time) { wait_.check_at = time; }
  // When Session::Run is due.
  absl::Time deadline() const { return std::min(wait_.deadline, wait_.check_at); }

  bool active() const { return wait_.kind != Kind::kNone; }
  bool is_deferred() const { return wait_.kind == Kind::kDeferred; }
  bool is_on_worker() const { return wait_.kind == Kind::kWorker; }
  bool is_paused() const { return wait_.kind == Kind::kPaused; }

 private:
  struct Wait {
    Kind kind = Kind::kNone;
    absl::Time deadline = absl::InfiniteFuture();
    WriteReply on_timeout = {};
    std::function<absl::Time()> check = {};
    absl::Time check_at = absl::InfiniteFuture();
  };

  Answer Begin(Wait wait);

  const ClientConnection& client_;
  const Answer resume_;
  Wait wait_;
  uint64_t number_ = 0;  // tells a late answer from the present wait's
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_SUSPENSION_H_
