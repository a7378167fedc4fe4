#include "vigil/internal/api/batch_write.h"

#include "absl/strings/str_cat.h"
#include "vigil/internal/access.h"
#include "vigil/internal/write/ack.h"
#include "vigil/internal/write/write_errors.h"

namespace vigil {

std::optional<Ack> AckOfBatch(const Batch& batch, Ack asked) {
  const absl::StatusOr<Ack> both =
      AckForBoth(asked, internal::Access::FenceAck(batch));
  return both.ok() ? std::optional(*both) : std::nullopt;
}

Batch BatchOf(Items<std::pair<std::string_view, std::string_view>> entries,
              const SetManyOptions& options) {
  Batch batch;
  for (const auto& [key, value] : entries)
    batch.Set(key, value, {.ttl = options.ttl, .database = options.database});
  return batch;
}

FencedWrite::FencedWrite(const Batch& batch, WriteOptions options)
    : replicas_(options.ack), timeout_(options.timeout) {
  options.ack = internal::Access::FenceAck(batch);
  write_ = CopyCommand(internal::Access::CommandOf(batch, options));
}

CallStep FencedWrite::WaitFor(const LogPosition& write, MonoTime now) const {
  return {
      CallStep::kExecute,
      CopyCommand(
          internal::WaitRequest(write, replicas_, deadline_ - now).command())};
}

CallStep FencedWrite::Start(MonoTime now) {
  deadline_ = now + timeout_;
  return WaitFor({}, now);
}

CallStep FencedWrite::OnOutcome(absl::StatusOr<internal::Outcome> outcome,
                                MonoTime now) {
  if (!outcome.ok()) return Abort(outcome.status());
  switch (state_) {
    case State::kChecking: {
      state_ = State::kWriting;
      internal::Command write = *write_;
      write.timeout = deadline_ - now;
      return {CallStep::kExecute, CopyCommand(write)};
    }
    case State::kWriting:
      state_ = State::kWaiting;
      result = outcome->As<BatchResult>();
      return WaitFor(result->receipt, now);
    case State::kWaiting:
      result->receipt = outcome->receipt;
  }
  return {};
}

CallStep FencedWrite::Abort(absl::Status why) {
  // The error of a Wait may say that nothing was applied.
  if (state_ == State::kWaiting) {
    const auto code = absl::IsCancelled(why)
                          ? why.code()
                          : absl::StatusCode::kDeadlineExceeded;
    const std::string message = absl::StrCat(
        "a quorum holds the write, but the wait for '", ToString(replicas_),
        "' has ended with ", absl::StatusCodeToString(why.code()));
    why = WithReceipt(absl::Status(code, message), result->receipt);
  }
  result = std::move(why);
  return {};
}

}  // namespace vigil
