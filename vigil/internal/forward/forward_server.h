// ForwardServer: serves forwarded writes on the master. It is the shell of
// ForwardedAttempt, which applies each of them once, however many copies arrive.
//
//   Serve ─▶ ForwardedAttempt ─▶ AckWaiter ─▶ answer
//
// Thread-safety: thread-safe. Serve() does not wait for the disk or for other
// members.
// Lifetime: the arguments of the constructor must outlive it.
#ifndef VIGIL_INTERNAL_FORWARD_FORWARD_SERVER_H_
#define VIGIL_INTERNAL_FORWARD_FORWARD_SERVER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/engine.h"
#include "replication/replicator.h"
#include "vigil/internal/forward/forward_transport.h"
#include "vigil/internal/forward/forwarded_attempt.h"
#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/write/ack_waiter.h"
#include "vigil/internal/write/writer.h"
#include "vigil/status.h"

namespace vigil {

class ForwardServer final : public ForwardHandler {
 public:
  // At most `permits` writes wait for their Ack.
  ForwardServer(engine::Engine& engine, replication::Replicator& replicator,
                Writer& writer, const Clock& clock, size_t permits);

  ~ForwardServer() override { Stop(); }

  void Serve(const ForwardRequest& request, Answer answer) override;

  // As AckWaiter::Moved.
  void Moved() { acks_.Moved(); }
  // Answers the writes that wait, and serves no more. Idempotent.
  void Stop() { acks_.Stop(); }

  // Only those of a master.
  ForwardingStatus counters() const {
    return {.received = received_, .duplicates = duplicates_};
  }

 private:
  // If its Ack takes longer, the sender of a pop is told the element, and asks again. An answer
  // at the deadline could come too late, and the element would be lost.
  static constexpr absl::Duration kPopUntoldMax = absl::Milliseconds(250);

  replication::Replicator& replicator_;
  Writer& writer_;
  const Clock& clock_;
  AckWaiter acks_;
  std::atomic<uint64_t> received_{0};
  std::atomic<uint64_t> duplicates_{0};
  Mutex mu_;
  SessionTable sessions_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARD_SERVER_H_
