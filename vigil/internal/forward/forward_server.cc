#include "vigil/internal/forward/forward_server.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/status/status.h"

namespace vigil {

ForwardServer::ForwardServer(engine::Engine& engine,
                             replication::Replicator& replicator,
                             Writer& writer, const Clock& clock, size_t permits)
    : replicator_(replicator),
      writer_(writer),
      clock_(clock),
      acks_([&writer] { return writer.progress(); }, engine.durable(),
            /*executor=*/nullptr, clock, permits, "vigil-served") {}

void ForwardServer::Serve(const ForwardRequest& request, Answer answer) {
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
        return sessions_.Register(request.session, request.slot, clock_.Mono());
      });
  if (attempt.reply.duplicate) ++duplicates_;
  if (!written)
    return acks_.AnswerWith(std::move(answer), std::move(attempt.reply));
  replicator_.ReplicateNow();  // the sender waits until its node has the write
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

}  // namespace vigil
