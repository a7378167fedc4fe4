#include "tests/simulation/node/write_path.h"

#include <algorithm>
#include <utility>

#include "vigil/types/list.h"

namespace vigil::simulation {
namespace {

// So low that bursts and slow networks reach each of them.
constexpr WriteBounds kLowBounds{.bytes = 512, .time = absl::Milliseconds(150)};

absl::StatusOr<std::string> AppendInProcedure(Transaction& transaction,
                                              absl::Span<const KeyName> keys,
                                              std::string_view value) {
  const auto appended = transaction.Append(keys[0].name, value);
  if (!appended.ok()) return appended.status();
  return std::to_string(appended->size);
}

absl::StatusOr<std::string> BookInProcedure(Transaction& transaction,
                                            absl::Span<const KeyName> keys,
                                            std::string_view booking) {
  const auto job = transaction.List(keys[0]).PopFront();
  if (absl::IsNotFound(job.status())) return "";
  if (!job.ok()) return job.status();
  const auto booked = transaction.Set(keys[1].name, booking, {.database = keys[1].database});
  if (!booked.ok()) return booked.status();
  return job->value;
}

}  // namespace

uint64_t AppendedSize(Command::Kind kind, std::string_view tuple) {
  if (kind != Command::Kind::kCall || tuple.empty())
    return engine::TupleReader(tuple).Read<OperationResult>().size;
  return std::stoull(ProcedureAnswer::Decode(tuple).result.value());
}

std::string NameOf(const Command& command) {
  return std::to_string(command.rule.number).append(command.arguments);
}

WritePath::WritePath(Host& host, engine::Engine& engine, Member& member, DiskWorker& disk,
                     const NodeClock& clock, const FaultProfile& faults)
    : host_(host),
      member_(member),
      disk_(disk),
      clock_(clock),
      expects_takeovers_(faults.takeovers()),
      has_many_followers_(faults.oversized_loads),
      writer_(engine, *this, clock,
              {.sync_all = faults.fsync == Fsync::kAlways,
               .bounds = faults.write_bounds ? kLowBounds : WriteBounds{},
               .refuses_when_isolated = faults.refuse_writes_when_isolated,
               .caches_only = faults.has_cache_nodes(),
               .holds_state = faults.registry}),
      append_procedure_(*writer_.procedures().Register(kAppendProcedure, AppendInProcedure)),
      book_procedure_(*writer_.procedures().Register(kBookProcedure, BookInProcedure)) {}

absl::Status WritePath::Write(absl::Span<const engine::Mutation> mutations, Ack ack,
                              absl::Duration timeout,
                              const std::function<void(const Applied&)>& applied,
                              AckQueue::Done done) {
  const bool is_batch = mutations.size() > 1;
  const std::string commands = is_batch ? engine::CommandsOf(mutations) : "";
  internal::Request request =
      is_batch ? internal::Request({.rule = internal::kBatchRule, .value = commands})
               : engine::RequestOf(mutations[0]);
  Command& command = request.command();
  command.ack = ack;
  command.timeout = timeout;
  Outcome outcome;
  const absl::StatusOr<Written> written = writer_.Apply(command, {}, outcome);
  if (!written.ok()) return written.status();
  engine::TupleReader in(outcome.tuple.view());
  engine::MutationResult first = engine::ResultOf(mutations[0], is_batch ? in.String() : in.rest());
  first.index = written->ack.applied ? written->ack.receipt.index : 0;
  applied({.epoch = written->ack.epoch, .result = first});
  Await(*written, std::move(done));
  return absl::OkStatus();
}

void WritePath::Await(const Written& written, AckQueue::Done done) {
  disk_.OnAppended();
  if (written.ack.reached()) return done(AnswerOf(written.ack));
  queue_.Add(written.ack, written.deadline.at(), std::move(done));
  if (written.deadline.at() != MonoTime::InfiniteFuture())
    host_.Post(written.deadline.at() - clock_.Mono(), [this] { Advance(); });
  Advance();
}

void WritePath::Want(const replication::Awaited& awaited) {
  member_.Want(awaited);
  unflushed_.index = std::max(unflushed_.index, awaited.index);
  unflushed_.disk |= awaited.disk || awaited.durable;
  unflushed_.quorum |= awaited.quorum;
  unflushed_.held |= awaited.durable || awaited.in_sync;
}

void WritePath::Flush() {
  const replication::Awaited due = std::exchange(unflushed_, {});
  if (due.held) member_.SendLogNow();
  if (due.quorum) host_.Post({}, [this] { disk_.FlushNow(); });
  if (due.disk) disk_.RequestSync(due.index);
}

void WritePath::Advance() {
  if (queue_.empty()) return;
  for (AckQueue::Answer& answer : queue_.Advance(writer_.progress(), clock_.Mono())) {
    if (answer.has_missed_quorum) on_missed_quorum();
    answer.done(std::move(answer.result));
  }
}

}  // namespace vigil::simulation
