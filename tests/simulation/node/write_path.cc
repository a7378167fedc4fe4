#include "tests/simulation/node/write_path.h"

#include <utility>

#include "vigil/internal/write/expiry.h"
#include "vigil/types/list.h"

namespace vigil::simulation {
namespace {

// So low that bursts and slow networks reach each of them.
constexpr WriteBounds kLowBounds{
    .operations = 12, .bytes = 512, .time = absl::Milliseconds(150)};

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
  if (!job.ok()) return job.status();
  if (!job->value) return "";
  const auto booked =
      transaction.Set(keys[1].name, booking, {.database = keys[1].database});
  if (!booked.ok()) return booked.status();
  return *job->value;
}

}  // namespace

uint64_t AppendedSize(const Outcome& outcome) {
  if (outcome.tuple.empty()) return outcome.first.size;
  return std::stoull(ProcedureAnswer::Decode(outcome.tuple).result.value());
}

internal::Operation OperationOf(const engine::Mutation& from) {
  return {.kind = static_cast<internal::Operation::Kind>(from.kind),
          .key = from.key,
          .value = from.value,
          .expires_at = ToTime(from.expires_at),
          .when = static_cast<When>(from.existence),
          .if_version = from.version,
          .delta = from.delta,
          .max = from.max,
          .offset = from.offset};
}

WritePath::WritePath(Host& host, engine::Engine& engine, Member& member,
                     DiskWorker& disk, const NodeClock& clock,
                     const FaultProfile& faults)
    : host_(host),
      member_(member),
      disk_(disk),
      clock_(clock),
      writer_(engine, *this, clock,
              {.sync_all = faults.fsync == Fsync::kAlways,
               .bounds = faults.write_bounds ? kLowBounds : WriteBounds{},
               .refuses_when_isolated = faults.refuse_writes_when_isolated}),
      append_procedure_(
          *writer_.procedures().Register(kAppendProcedure, AppendInProcedure)),
      book_procedure_(
          *writer_.procedures().Register(kBookProcedure, BookInProcedure)) {}

absl::Status WritePath::Write(
    absl::Span<const engine::Mutation> mutations, Ack ack,
    absl::Duration timeout, const std::function<void(const Applied&)>& applied,
    AckQueue::Done done) {
  OperationList batch;
  for (const engine::Mutation& each : mutations) batch.Add(OperationOf(each));
  const WriteOptions options{.ack = ack, .timeout = timeout};
  const absl::StatusOr<Written> written = writer_.Apply(
      batch.size() == 1 ? Command::Of(batch[0], options)
                        : Command::Of(Command::Kind::kBatch, options, &batch),
      {});
  if (!written.ok()) return written.status();
  const OperationResult& first = written->outcome.first;
  applied({.epoch = written->ack.epoch,
           .result = {
               .index = written->ack.applied ? written->ack.receipt.index : 0,
               .integer = first.integer,
               .size = first.size}});
  Await(*written, std::move(done));
  return absl::OkStatus();
}

void WritePath::Await(const Written& written, AckQueue::Done done) {
  disk_.OnAppended();
  if (written.ack.reached()) return done(AnswerOf(written.ack));
  queue_.Add(written.ack, written.deadline, std::move(done));
  host_.Post(written.deadline - clock_.Mono(), [this] { Advance(); });
  Advance();
}

void WritePath::Advance() {
  if (queue_.empty()) return;
  for (AckQueue::Answer& answer :
       queue_.Advance(writer_.progress(), clock_.Mono()))
    answer.done(std::move(answer.result));
}

}  // namespace vigil::simulation
