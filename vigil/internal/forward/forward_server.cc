#include "vigil/internal/forward/forward_server.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "vigil/internal/forward/answer_coding.h"

namespace vigil {

ForwardServer::ForwardServer(engine::Engine& engine, replication::Replicator& replicator,
                             Writer& writer, const Clock& clock, size_t permits)
    : engine_(engine),
      replicator_(replicator),
      writer_(writer),
      clock_(clock),
      client_permits_(static_cast<int64_t>(permits - permits / 2)),
      acks_([&writer] { return writer.progress(); }, engine.durable(),
            /*executor=*/nullptr, clock, permits) {
  acks_.AlsoRun([this] {
    const MonoTime next = ReleaseHeldReplies();
    SendLateReplies();
    return next;
  });
}

void ForwardServer::Serve(const ForwardBatch& batch, Respond respond) {
  if (batch.repeat) return respond(Repeat(batch));
  const auto shared = std::make_shared<const Respond>(std::move(respond));
  Served served{.respond = shared,
                .connection = batch.connection ? batch.connection : shared.get(),
                .answer = {.batch = batch.number},
                .from_client = batch.from_client};
  // If the master and the sending replica together form a quorum, a write is committed as soon as
  // both have its record. The replica can see that by itself, so the master replies at once and
  // saves a round trip. The exception is a max_unreplicated_* limit. The master counts a write
  // against that limit until it learns of the commit, so an early reply could make the sender's
  // next write run into the limit.
  const bool sender_commits = batch.completes_quorum && !writer_.admission().has_bounds();
  {
    const absl::Cleanup answered = [&] {
      MutexLock lock(mu_);
      unanswered_.erase(&served);
    };
    for (const ForwardRequest& request : batch.requests) ServeOne(request, sender_commits, served);
    served.permit = nullptr;
    // Persist the records, so that this node counts towards their quorum. An error can be ignored,
    // because the sender then never sees the records as committed.
    if (served.needs_disk) engine_.Persist().IgnoreError();
  }
  if (!AnswerWithLog(batch, served)) (*served.respond)(std::move(served.answer));
  if (!served.waits) return;
  replicator_.Flush();
  // Send the replies whose wait has already ended. After Stop(), no other thread would send them.
  SendLateReplies();
}

void ForwardServer::ServeOne(const ForwardRequest& request, bool completes_quorum, Served& served) {
  ++received_;
  // The sending node has checked the rights of the Redis user, so only a node may make such a call.
  if (served.from_client && CallsBuiltInProcedure(*request.command)) {
    return AddReply({.call = request.call,
                     .kind = ForwardReply::Kind::kRefused,
                     .status = absl::PermissionDeniedError(
                         "only the group's nodes may forward Redis commands and scripts")},
                    request.time_left, served);
  }
  if (absl::Status refusal = AcquirePermit(served); !refusal.ok()) {
    const bool stopped = absl::IsCancelled(refusal);
    return AddReply(
        {.call = request.call,
         .kind = stopped ? ForwardReply::Kind::kNotMaster : ForwardReply::Kind::kBackPressure,
         .status = std::move(refusal)},
        request.time_left, served);
  }
  ForwardedAttempt attempt;
  std::optional<Written> written = attempt.Apply(request, writer_, clock_.Wall(), [&] {
    MutexLock lock(mu_);
    SessionTable& sessions = served.from_client ? client_sessions_ : node_sessions_;
    return sessions.Register(request.session, request.slot, clock_.Mono());
  });
  if (attempt.reply.duplicate) ++duplicates_;
  served.needs_log |= written.has_value();
  if (written && written->ack.reached()) {
    attempt.Complete(AnswerOf(written->ack));
  } else if (written && completes_quorum && attempt.LeaveAckToSender(request, written->ack)) {
    served.needs_disk = true;
  } else if (written) {
    if (attempt.reply.popped && !attempt.reply.duplicate)
      written->deadline = clock_.Mono() + std::min(request.time_left / 2, kPopReplyDelayMax);
    return Await(std::move(attempt), *written, served);
  }
  AddReply(std::move(attempt.reply), request.time_left, served);
}

absl::Status ForwardServer::AcquirePermit(Served& served) {
  if (served.from_client && client_permits_ <= 0)
    return absl::ResourceExhaustedError("too many writes of clients are waiting for their Ack");
  if (served.permit != nullptr) return absl::OkStatus();
  absl::StatusOr<AckWaiter::Permit> permit = acks_.AcquirePermit();
  if (permit.ok()) served.permit = *std::move(permit);
  return permit.status();
}

void ForwardServer::Await(ForwardedAttempt attempt, const Written& written, Served& served) {
  served.waits = true;
  auto reached =
      [this, attempt = std::move(attempt), connection = served.connection, respond = served.respond,
       from_client = served.from_client](const absl::StatusOr<Receipt>& receipt) mutable {
        if (from_client) ++client_permits_;
        attempt.Complete(receipt);
        MutexLock lock(mu_);
        AddLateReply(connection, respond, std::move(attempt.reply));
      };
  acks_.Await(std::move(served.permit), written.ack, written.deadline.at(), std::move(reached),
              AckDelivery::kInline);
  if (served.from_client) --client_permits_;
}

void ForwardServer::AddReply(ForwardReply reply, absl::Duration time_left, Served& served) {
  const MonoTime due = clock_.Mono() + std::min(time_left / 2, kReplyHeldMax);
  {
    MutexLock lock(mu_);
    served.answer.replies.push_back(std::move(reply));
    MonoTime& own = unanswered_.try_emplace(&served, due).first->second;
    own = std::min(own, due);
    if (due >= release_at_) return;
    release_at_ = due;
  }
  acks_.Wake();
}

// Moves the replies that have waited too long for the rest of their batch to late_. Returns the
// time at which this function must be called again.
MonoTime ForwardServer::ReleaseHeldReplies() {
  const MonoTime now = clock_.Mono();
  MutexLock lock(mu_);
  if (now < release_at_) return release_at_;
  release_at_ = MonoTime::InfiniteFuture();
  for (auto& [served, due] : unanswered_) {
    if (due > now) {
      release_at_ = std::min(release_at_, due);
      continue;
    }
    due = MonoTime::InfiniteFuture();
    for (ForwardReply& reply : std::exchange(served->answer.replies, {}))
      AddLateReply(served->connection, served->respond, std::move(reply));
  }
  return release_at_;
}

bool ForwardServer::AnswerWithLog(const ForwardBatch& batch, Served& served) {
  if (!served.needs_log || batch.replica == 0) return false;
  // No write soon follows a batch of fills, so a deferred acknowledgement would cost a message more.
  const bool ends_with_fills = batch.requests.back().command->kind == Command::Kind::kCacheFills;
  const bool acknowledge = served.waits || ends_with_fills || writer_.admission().has_bounds();
  if (!replicator_.SendLogTo(batch.replica,
                             EncodeAttachment(batch.requests.front().session, served.answer),
                             acknowledge, batch.round_trip))
    return false;
  MutexLock lock(mu_);
  attached_.Keep(batch.replica, std::move(served.answer), clock_.Mono());
  return true;
}

ForwardAnswer ForwardServer::Repeat(const ForwardBatch& batch) {
  MutexLock lock(mu_);
  return attached_.Repeat(batch.replica, batch.number);
}

void ForwardServer::Moved() {
  acks_.Moved();
  SendLateReplies();
}

void ForwardServer::Stop() {
  acks_.Stop();
  SendLateReplies();
}

void ForwardServer::AddLateReply(const void* connection, const SharedRespond& respond,
                                 ForwardReply reply) {
  LateAnswer& late = late_.try_emplace(connection, LateAnswer{respond}).first->second;
  late.answer.replies.push_back(std::move(reply));
}

void ForwardServer::SendLateReplies() {
  std::map<const void*, LateAnswer> late;
  {
    MutexLock lock(mu_);
    late.swap(late_);
  }
  for (auto& [connection, each] : late) (*each.respond)(std::move(each.answer));
}

}  // namespace vigil
