// AckBatch: the Acks that the sessions of one thread ask for in one turn of its loop.
// When all sessions that were ready have run, they share one write of the log, one
// message to the replicas, and one wait (group commit; Redis' beforeSleep).
//
//   Add, Add, Add ─▶ end of the turn ─▶ PersistLog, or a wait ─▶ done, done, done
//
// Thread-safety: for the loop's thread only. Lifetime: what it has posted must not run
// after its end. Waits may outlive it, and are then not answered.
// Invariant: OK means that the write has reached its Ack. The log is persisted after the
// write was added, and a wait is for the highest index of one epoch and one Ack.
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

// Whether a reply with this Ack waits for Node::PersistLog at most.
inline bool OnlyPersists(const Service& service, Ack ack) {
  return ack == Ack::kMemory && !Hooks(*service.node()).SyncsEachWrite();
}

class AckBatch {
 public:
  // Schedules a task on the loop, behind what is ready. Called on any thread, under locks.
  using Post = std::function<void(std::function<void()>)>;
  using Done = std::function<void(const absl::Status&)>;

  AckBatch(Service& service, Post post);
  ~AckBatch();
  AckBatch(const AckBatch&) = delete;
  AckBatch& operator=(const AckBatch&) = delete;

  // Calls `done` once, from a posted task. `done` must not throw.
  void Add(const OutputBuffer::Write& write, Done done);

 private:
  struct SharedWait;
  struct Loop;

  void EndTurn();
  absl::Status Begin(const std::shared_ptr<SharedWait>& wait);

  Service& service_;
  const std::shared_ptr<Loop> loop_;
  // Of this turn. While there is one, EndTurn() is posted.
  std::vector<std::shared_ptr<SharedWait>> waits_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_ACK_BATCH_H_
