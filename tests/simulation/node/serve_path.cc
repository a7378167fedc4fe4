#include "tests/simulation/node/serve_path.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/reason.h"
#include "vigil/internal/forward/answer_coding.h"

namespace vigil::simulation {
namespace {

// The process dies after one in so many writes, while the answer leaves.
constexpr uint64_t kCrash = 30;

// Of so many answers, one leaves before the disk has its records, and one not with the log.
constexpr uint64_t kDiskIsLate = 4;
constexpr uint64_t kStreamIsBusy = 4;

// A batch is known by its message. It has none if its body has given up.
Operation Described(const Command& command) {
  using Kind = Operation::Kind;
  Operation op{.ack = command.ack};
  if (command.kind == Command::Kind::kWait) return op;
  // The writes of caches may be applied twice, and get no value. FreshValues checks them.
  if (command.kind == Command::Kind::kCacheFills || command.key.database == engine::kCacheDatabase)
    return op;
  if (command.kind == Command::Kind::kCall) {
    const bool books = engine::TupleReader(command.arguments).String() == kBookProcedure;
    op.kind = books ? Kind::kCollection : Kind::kAppend;
    op.key = engine::TupleReader(command.more_keys).String();
    op.value = command.value;
    return op;
  }
  const auto is = [&](Kind kind, const Command& by) {
    op.kind = kind;
    op.key = by.key.name;
    op.value = by.value;
  };
  constexpr internal::RuleId kPublish = "publish", kAppend = "string.append";
  if (command.key.name.starts_with(kOrderedPrefix)) {
    op.kind = Kind::kOrdered;
    op.value = absl::StrCat(kOrderedPrefix, command.seed);
  } else if (command.rule == internal::kBatchRule) {
    for (engine::TupleReader in(command.value); !in.done();) {
      if (const auto each = in.Read<Command>(); each.rule == kPublish) is(Kind::kTransaction, each);
    }
  } else if (command.rule == kPublish || command.rule == kAppend) {
    is(command.rule == kPublish ? Kind::kPublish : Kind::kAppend, command);
  } else {
    op.kind = Kind::kCollection;
    op.value = NameOf(command);
  }
  return op;
}

// The status in the dedup entry of `request`, if there is such an entry.
std::optional<absl::Status> RecordedResult(const engine::Engine& engine,
                                           const ForwardRequest& request) {
  const auto stored = engine.ReadDedupEntry(SessionKey(request.session, request.slot));
  if (!stored) return std::nullopt;
  const auto entry = DecodeSessionEntry(stored->value);
  if (!entry.ok() || entry->sequence != request.sequence) return std::nullopt;
  return entry->result_status;
}

}  // namespace

void ServePath::Serve(const ForwardBatch& batch, Respond respond) {
  with_.host.Post(absl::Microseconds(20),
                  [this, batch, respond = std::move(respond)] { Apply(batch, respond); });
}

void ServePath::Apply(const ForwardBatch& batch, const Respond& respond) {
  if (batch.repeat) return respond(attached_.Repeat(batch.replica, batch.number));
  ForwardAnswer answer{.batch = batch.number};
  for (const ForwardRequest& request : batch.requests) {
    if (auto reply = Apply(request, batch.completes_quorum, respond))
      answer.replies.push_back(*std::move(reply));
    if (with_.host.dead()) return;
  }
  const bool needs_disk = std::ranges::any_of(answer.replies, [](const ForwardReply& reply) {
    return reply.kind == ForwardReply::Kind::kUncommitted;
  });
  if (needs_disk && !with_.world.Bad(kDiskIsLate)) {
    with_.engine.Persist().IgnoreError();
    with_.member.OnLogMoved();
  }
  const bool waits = answer.replies.size() < batch.requests.size();
  if (with_.world.Bad(kStreamIsBusy) ||
      !with_.member.SendLogTo(batch.replica,
                              EncodeAttachment(batch.requests.front().session, answer), waits))
    return respond(std::move(answer));
  attached_.Keep(batch.replica, std::move(answer), with_.clock.Mono());
}

std::optional<ForwardReply> ServePath::Apply(const ForwardRequest& request, bool completes_quorum,
                                             const Respond& respond) {
  const bool was_decided = RecordedResult(with_.engine, request).has_value();
  ForwardedAttempt attempt;
  const std::optional<Written> written =
      attempt.Apply(request, with_.writes.writer(), with_.clock.Wall(), [] { return true; });
  Operation op = Described(*request.command);
  op.ack = with_.world.profile.Promised(op.ack);
  Checks& checks = with_.world.checks;
  if (op.kind == Operation::Kind::kOrdered && written && !attempt.reply.duplicate) {
    checks.Fail(checks.order.OnExecuted(request.command->seed, written->ack.applied,
                                        with_.member.branch()));
  }
  if (!op.value.empty() && written && written->ack.applied && !attempt.reply.duplicate) {
    if (op.kind == Operation::Kind::kAppend)
      op.size = AppendedSize(request.command->kind, attempt.reply.outcome);
    OnApplied(std::move(op), *written);
  } else if (const auto result = RecordedResult(with_.engine, request);
             result && !was_decided && !op.value.empty()) {
    checks.writes.OnRefusalRecorded(op.value);
    if (engine::ReasonIn(*result) == Reason::kOutOfMemory) checks.once.OnRefusalRecorded(op.value);
  }
  if (!written) return attempt.reply;
  if (completes_quorum && attempt.LeaveAckToSender(request, written->ack)) {
    with_.writes.Await(*written, [](const auto&) {});  // for the disk to take it
    return attempt.reply;
  }
  if (!written->ack.reached()) with_.writes.Flush();
  const bool at_once = written->ack.reached();
  const auto reply = std::make_shared<ForwardReply>();
  with_.writes.Await(*written, [this, attempt, request, respond, at_once,
                                reply](const absl::StatusOr<Receipt>& receipt) mutable {
    if (receipt.ok()) {
      with_.world.checks.OnReturned(with_.member.branch().history.PositionAt(receipt->index),
                                    request.epoch,
                                    with_.world.profile.Promised(request.command->ack));
    }
    if (receipt.ok() && attempt.reply.duplicate) {
      with_.world.checks.once.OnAnswered(Described(*request.command).value, *receipt,
                                         with_.host.machine());
    }
    attempt.Complete(receipt);
    *reply = std::move(attempt.reply);
    if (!at_once) respond({.replies = {*reply}});
  });
  return at_once ? std::optional(*reply) : std::nullopt;
}

void ServePath::OnApplied(Operation op, const Written& written) {
  op.machine = with_.host.machine();
  op.at = {written.ack.epoch, written.ack.receipt.index};

  with_.world.checks.OnServed(std::move(op), with_.member.branch());
  if (with_.world.profile.crash_one_in > 0 && with_.world.Bad(kCrash)) {
    with_.host.Post(with_.world.random.Between({}, absl::Milliseconds(5)),
                    [this] { with_.host.Crash("before_answer"); });
  }
}

}  // namespace vigil::simulation
