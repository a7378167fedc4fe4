// A Suspension records why a client's current command has no reply yet. No other command of the
// client starts meanwhile.
//
//   kNone ─┬─ Defer ────────────▶ kDeferred ── its answer, its deadline, CLIENT UNBLOCK ─┐
//          ├─ Offload, Delegate ▶ kWorker ──── its answer ───────────────────────────────┼─▶ kNone
//          └─ Pause ────────────▶ kPaused ──── the next Session::Run ────────────────────┘
//
// Thread-safety: used only on the thread of its session. An Answer may be called on any thread,
// even after the session has ended. The call is ignored if the Answer's wait has already ended.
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

  // `resume` is called with each answer on the session's thread. It must call End() and write the
  // reply.
  Suspension(const ClientConnection& client, Answer resume)
      : client_(client), resume_(std::move(resume)) {}

  // Waits for an event that may never happen. If `on_timeout` is empty, `deadline` is ignored.
  Answer Defer(absl::Time deadline, WriteReply on_timeout);
  // Waits for work that another thread completes within a bounded time.
  Answer Delegate() { return Begin({Kind::kWorker}); }
  // Runs `work` on one of the service's worker threads, and waits for it. If no worker can be
  // started, writes an error to `reply` instead.
  void Offload(Reply& reply, std::function<WriteReply()> work);
  // Waits for the end of CLIENT PAUSE. The command has not started yet.
  void Pause(absl::Time until) { wait_ = {Kind::kPaused, until}; }
  void End() {
    ++number_;
    wait_ = {};
  }

  // Returns the reply for ending the wait early, at its deadline or by CLIENT UNBLOCK. Returns an
  // empty function if the wait cannot be interrupted.
  WriteReply Interrupt(bool with_error);
  bool has_timed_out() const { return wait_.deadline <= client_.now(); }

  // Makes Check() call `check` until the wait ends. `check` returns the time of its next call.
  void SetCheck(std::function<absl::Time()> check) { wait_.check = std::move(check); }
  void Check() {
    if (wait_.check) wait_.check_at = wait_.check();
  }
  void WakeAt(absl::Time time) { wait_.check_at = time; }
  // Returns when Session::Run must be called next.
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
  // Identifies the current wait, so that answers to earlier waits are ignored.
  uint64_t number_ = 0;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_SUSPENSION_H_
