#include "vigil/forward/forward_server.h"

#include <utility>

#include "absl/status/status.h"
#include "vigil/write/outcome.h"

namespace vigil {
namespace {

using Kind = ForwardReply::Kind;

absl::Status NotMaster() {
  return absl::FailedPreconditionError("not the master of that epoch");
}

}  // namespace

ForwardServer::ForwardServer(engine::Engine& engine,
                             replication::Replicator& replicator,
                             Writer& writer, const Clock& clock, size_t places)
    : engine_(engine),
      replicator_(replicator),
      writer_(writer),
      clock_(clock),
      acks_([&writer] { return writer.progress(); }, engine.durable(),
            executor_, clock, places, "vigil-fwd-acks") {}

void ForwardServer::Stop() {
  acks_.Stop();
  executor_.Stop();
}

void ForwardServer::Serve(const ForwardRequest& request, Answer answer) {
  ++received_;
  if (absl::Status place = acks_.TakePlace(); !place.ok()) {
    const bool stopped = absl::IsCancelled(place);
    return answer({.kind = stopped ? Kind::kNotMaster : Kind::kNoRoom,
                   .status = std::move(place)});
  }
  const auto copy = std::make_shared<Copy>();
  copy->answer = std::move(answer);
  const WrittenOr<Receipt> written = Do(request, copy->served);
  if (!written.ok()) {
    acks_.Answer(
        [copy](const absl::StatusOr<Receipt>&) {
          copy->answer(std::move(copy->served.reply));
        },
        Receipt{});
    return;
  }
  replicator_.ReplicateNow();  // the sender waits until its node has the write
  acks_.Await(written->ack, written->deadline,
              [copy](const absl::StatusOr<Receipt>& receipt) {
                copy->served.Complete(receipt);
                copy->answer(std::move(copy->served.reply));
              });
}

// If this returns an error, the reply is complete.
WrittenOr<Receipt> ForwardServer::Do(const ForwardRequest& request,
                                     ForwardedAttempt& served) {
  // Read before the epoch, so that it is never the gate of a later epoch.
  const uint64_t gate = engine_.gate();
  if (const Epoch epoch = replicator_.master_epoch();
      !epoch || epoch != request.epoch) {
    return NotMaster();
  }
  if (request.command->kind == Command::Kind::kWait)
    return DoWait(request, served);
  {
    MutexLock lock(mu_);
    if (!sessions_.Admit(request.session, clock_.Mono())) {
      served.Refuse(absl::ResourceExhaustedError(
          "too many nodes have forwarded writes in the last hour; "
          "nothing was applied"));
      return served.reply.status;
    }
  }
  engine::DedupEntry note = served.NoteOf(request, gate, clock_.Wall());
  WrittenOr<Receipt> written = Run(*request.command, request.time_left, writer_,
                                   {OnFull::kRefuse, &note});
  if (written.ok()) return written;
  const uint64_t decided =
      served.Evaluate(request.sequence, written.status(), note.index);
  if (served.reply.once_more) ++once_more_;
  if (decided == 0) return written;
  return Rejoin(request, decided, served);
}

WrittenOr<Receipt> ForwardServer::DoWait(const ForwardRequest& request,
                                         ForwardedAttempt& served) {
  ForwardReply& reply = served.reply;
  reply.outcome = EncodeOutcome({});
  WrittenOr<Receipt> written =
      Run(*request.command, request.time_left, writer_, OnFull::kRefuse);
  if (written.ok()) return written;
  served.Refuse(written.status());
  // Only a node that is still master, and of a later epoch than the receipt's,
  // can say that the write is lost.
  const uint64_t epoch = request.command->receipt.epoch;
  if (epoch > request.epoch.number ||
      replicator_.master_epoch() != request.epoch) {
    reply.kind = Kind::kNotMaster;
  } else if (epoch < request.epoch.number) {
    reply.kind = Kind::kDone;
  }
  return written;
}

// Waits for the Ack of the record `index`, which has the decision.
WrittenOr<Receipt> ForwardServer::Rejoin(const ForwardRequest& request,
                                         uint64_t index,
                                         ForwardedAttempt& served) {
  // An earlier master may have written the record. With another epoch, the
  // receipt would be that of a lost write.
  const uint64_t epoch = replicator_.log_facts().history.EpochAt(index).number;
  WrittenOr<Receipt> written =
      writer_.Rejoin(index, request.command->ack, request.time_left);
  // In another epoch this may be another log.
  if (written.ok() && written->ack.epoch != request.epoch)
    written = NotMaster();
  if (!written.ok()) {
    served.Refuse(written.status());
    return written;
  }
  written->ack.receipt.epoch = epoch;
  written->ack.applied = served.changed();
  return written;
}

}  // namespace vigil
