// ForwardServer: applies forwarded writes on the master, each of them once,
// however many copies arrive.
//
//   Serve ─▶ master of that epoch? ─▶ Run(command, Writer, note) ─▶ AckWaiter ─▶ answer
//                                        │ the slot's entry (forwarded_attempt.h)
//                                        └ has it already ─▶ its outcome, when its Ack is
//                                                            reached
//
// A copy is applied only in the epoch for which it was sent, and only if the
// write gate has stayed open since that epoch was checked. So a late copy does
// nothing: in its own epoch it finds the entry of the decision, and after that
// epoch it is refused.
//
// Thread-safety: thread-safe. Serve() does not wait for the disk or for other
// members.
// Lifetime: the arguments of the constructor must outlive it.
#ifndef VIGIL_FORWARD_FORWARD_SERVER_H_
#define VIGIL_FORWARD_FORWARD_SERVER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/engine.h"
#include "replication/replicator.h"
#include "vigil/forward/forward_transport.h"
#include "vigil/forward/forwarded_attempt.h"
#include "vigil/forward/session_table.h"
#include "vigil/tasks/executor.h"
#include "vigil/write/ack_waiter.h"
#include "vigil/write/writer.h"

namespace vigil {

class ForwardServer final : public ForwardHandler {
 public:
  struct Counters {
    uint64_t received = 0;
    uint64_t once_more = 0;  // of these: decided before
  };

  // At most `places` writes wait for their Ack.
  ForwardServer(engine::Engine& engine, replication::Replicator& replicator,
                Writer& writer, const Clock& clock, size_t places);
  ~ForwardServer() override { Stop(); }

  void Serve(const ForwardRequest& request, Answer answer) override;
  // As AckWaiter::Moved.
  void Moved() { acks_.Moved(); }
  // Answers the writes that wait, and serves no more. Idempotent.
  void Stop();

  Counters counters() const {
    return {.received = received_, .once_more = once_more_};
  }

 private:
  struct Copy {
    Answer answer;
    ForwardedAttempt served;
  };
  WrittenOr<Receipt> Do(const ForwardRequest& request,
                        ForwardedAttempt& served);
  WrittenOr<Receipt> DoWait(const ForwardRequest& request,
                            ForwardedAttempt& served);
  WrittenOr<Receipt> Rejoin(const ForwardRequest& request, uint64_t index,
                            ForwardedAttempt& served);

  engine::Engine& engine_;
  replication::Replicator& replicator_;
  Writer& writer_;
  const Clock& clock_;
  Executor executor_{"vigil-served"};
  AckWaiter acks_;
  std::atomic<uint64_t> received_{0};
  std::atomic<uint64_t> once_more_{0};
  Mutex mu_;
  SessionTable sessions_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_FORWARD_FORWARD_SERVER_H_
