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

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/status/status.h"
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
                Writer& writer, const Clock& clock, size_t permits)
      : replicator_(replicator),
        writer_(writer),
        clock_(clock),
        acks_([&writer] { return writer.progress(); }, engine.durable(),
              /*executor=*/nullptr, clock, permits, "vigil-served") {}

  ~ForwardServer() override { Stop(); }

  void Serve(const ForwardRequest& request, Answer answer) override {
    ++received_;
    if (absl::Status permit = acks_.AcquirePermit(); !permit.ok()) {
      const bool stopped = absl::IsCancelled(permit);
      return answer({.kind = stopped ? ForwardReply::Kind::kNotMaster
                                     : ForwardReply::Kind::kBackPressure,
                     .status = std::move(permit)});
    }
    ForwardedAttempt attempt;
    std::optional<Written> written =
        attempt.Apply(request, writer_, clock_.Wall(), [&] {
          MutexLock lock(mu_);
          return sessions_.Register(request.session, request.slot,
                                    clock_.Mono());
        });
    if (attempt.reply.duplicate) ++duplicates_;
    if (!written)
      return acks_.AnswerWith(std::move(answer), std::move(attempt.reply));
    replicator_
        .ReplicateNow();  // the sender waits until its node has the write
    if (attempt.reply.popped && !attempt.reply.duplicate)
      written->deadline =
          clock_.Mono() + std::min(request.time_left / 2, kPopUntoldMax);
    acks_.Await(written->ack, written->deadline.at(),
                [attempt = std::move(attempt), answer = std::move(answer)](
                    const absl::StatusOr<Receipt>& receipt) mutable {
                  attempt.Complete(receipt);
                  answer(std::move(attempt.reply));
                });
  }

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
