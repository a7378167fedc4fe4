// An AckBatch implements group commit, as in Redis' beforeSleep. A reply must wait until its write
// is as durable as the client has asked for (the write's Ack). The batch collects such writes from
// the sessions of one thread during one turn of the event loop. Once all ready sessions have run,
// the writes share one write of the log, one message to the replicas, and one wait.
//
//   Add, Add, Add ─▶ end of the turn ─▶ PersistLog, or a wait ─▶ done, done, done
//
// Thread-safety: used only on the loop's thread.
// Lifetime: tasks that the batch has posted must not run after the batch is destroyed. A wait may
// outlive the batch, and its callbacks are then never called.
// Invariant: `done` gets OK only if the write has reached its Ack. This holds because the log is
// persisted after Add(), and because a shared wait is for the highest index among writes that have
// the same epoch and the same Ack.
#ifndef VIGIL_REDIS_SESSION_ACK_BATCH_H_
#define VIGIL_REDIS_SESSION_ACK_BATCH_H_

#include <functional>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/session/output_buffer.h"

namespace vigil::redis {

// Returns true if a reply with this Ack waits for nothing more than HookedNode::PersistLog.
inline bool OnlyPersists(const Service& service, Ack ack) {
  return ack == Ack::kMemory && !Hooks(*service.node()).SyncsEachWrite();
}

class AckBatch {
 public:
  // Schedules a task on the loop, after the handlers that are already ready. May be called on any
  // thread, and while locks are held.
  using Post = std::function<void(std::function<void()>)>;
  using Done = std::function<void(const absl::Status&)>;

  AckBatch(Service& service, Post post);
  ~AckBatch();
  AckBatch(const AckBatch&) = delete;
  AckBatch& operator=(const AckBatch&) = delete;

  // Calls `done` once, from a posted task: with OK when `write` is as durable as its Ack requires,
  // or with an error if the wait fails or times out. `done` must not throw.
  void Add(const OutputBuffer::Write& write, Done done);

 private:
  struct SharedWait;
  struct Loop;

  void EndTurn();
  absl::Status Begin(const std::shared_ptr<SharedWait>& wait);

  Service& service_;
  const std::shared_ptr<Loop> loop_;
  // The waits of the current turn. Whenever the vector is not empty, a call of EndTurn() is
  // scheduled.
  std::vector<std::shared_ptr<SharedWait>> waits_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_ACK_BATCH_H_
