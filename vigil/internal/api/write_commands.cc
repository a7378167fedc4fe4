#include "vigil/write_commands.h"

#include "engine/command/duration_check.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/access.h"
#include "vigil/internal/api/batch_write.h"

namespace vigil {

using internal::Access;

[[gnu::flatten]] absl::StatusOr<SetResult> WriteCommands::Set(OneString key, OneString value,
                                                              const SetOptions& options) {
  return Access::Execute<SetResult>(*this,
                                    internal::SetRequest(key, value, options, default_timeout_));
}

absl::StatusOr<DeleteResult> WriteCommands::Delete(OneString key, const DeleteOptions& options) {
  return Access::Execute<DeleteResult>(*this,
                                       internal::DeleteRequest(key, options, default_timeout_));
}

absl::StatusOr<DeleteManyResult> WriteCommands::DeleteMany(Items<std::string_view> keys,
                                                           const WriteOptions& options) {
  return Access::Execute<DeleteManyResult>(
      *this, internal::DeleteManyRequest(keys, options, default_timeout_));
}

absl::StatusOr<IncrementResult> WriteCommands::Increment(OneString key, int64_t delta,
                                                         const IncrementOptions& options) {
  return Access::Execute<IncrementResult>(
      *this, internal::IncrementRequest(key, delta, options, default_timeout_));
}

absl::StatusOr<IncrementFloatResult> WriteCommands::IncrementFloat(OneString key, double delta,
                                                                   const WriteOptions& options) {
  return Access::Execute<IncrementFloatResult>(
      *this, internal::IncrementFloatRequest(key, delta, options, default_timeout_));
}

absl::StatusOr<SizeResult> WriteCommands::Append(OneString key, OneString value,
                                                 const WriteOptions& options) {
  return Access::Execute<SizeResult>(
      *this, internal::AppendRequest(key, value, options, default_timeout_));
}

absl::StatusOr<SizeResult> WriteCommands::SetRange(OneString key, uint64_t offset, OneString value,
                                                   const WriteOptions& options) {
  return Access::Execute<SizeResult>(
      *this, internal::SetRangeRequest(key, offset, value, options, default_timeout_));
}

absl::StatusOr<ChangeResult> WriteCommands::Rename(OneString key, OneString new_key,
                                                   const RenameOptions& options) {
  return Access::Execute<ChangeResult>(
      *this, internal::RenameRequest(key, new_key, options, default_timeout_));
}

absl::StatusOr<ChangeResult> WriteCommands::Expire(OneString key, Duration ttl,
                                                   const ExpireOptions& options) {
  if (absl::Status s = internal::CheckDuration("ttl", ttl); !s.ok()) return s;
  return Access::Execute<ChangeResult>(
      *this, internal::ExpireRequest(key, ttl, absl::InfiniteFuture(), options, default_timeout_));
}

absl::StatusOr<ChangeResult> WriteCommands::ExpireAt(OneString key, absl::Time at,
                                                     const ExpireOptions& options) {
  return Access::Execute<ChangeResult>(
      *this, internal::ExpireRequest(key, absl::InfiniteDuration(), at, options, default_timeout_));
}

absl::StatusOr<ChangeResult> WriteCommands::Persist(OneString key, const WriteOptions& options) {
  return Access::Execute<ChangeResult>(*this,
                                       internal::PersistRequest(key, options, default_timeout_));
}

absl::StatusOr<Receipt> WriteCommands::Publish(OneString channel, OneString message,
                                               const WriteOptions& options) {
  return Access::Execute<Receipt>(
      *this, internal::PublishRequest(channel, message, options, default_timeout_));
}

absl::StatusOr<CallResult> WriteCommands::Call(OneString name, Items<KeyName> keys,
                                               OneString argument, const CallOptions& options) {
  return Access::Execute<CallResult>(
      *this, internal::CallRequest(name, keys, argument, options, {}, default_timeout_));
}

absl::StatusOr<Receipt> WriteCommands::FlushDatabase(const WriteOptions& options) {
  return Access::Execute<Receipt>(*this,
                                  internal::FlushRequest(/*all=*/false, options, default_timeout_));
}

absl::StatusOr<Receipt> WriteCommands::FlushAll(const WriteOptions& options) {
  return Access::Execute<Receipt>(*this,
                                  internal::FlushRequest(/*all=*/true, options, default_timeout_));
}

absl::StatusOr<Receipt> WriteCommands::SwapDatabases(int a, int b, const WriteOptions& options) {
  return Access::Execute<Receipt>(*this, internal::SwapRequest(a, b, options, default_timeout_));
}

absl::StatusOr<Receipt> WriteCommands::Wait(const LogPosition& write, Ack ack,
                                            std::optional<Duration> timeout) {
  return Access::Execute<Receipt>(
      *this, internal::WaitRequest(write, ack, internal::Resolve(timeout, default_timeout_)));
}

absl::StatusOr<Receipt> WriteCommands::SetMany(
    Items<std::pair<std::string_view, std::string_view>> entries, const SetManyOptions& options) {
  const Batch batch = BatchOf(entries, options);
  return Access::Execute<Receipt>(
      *this, internal::Request(
                 Access::CommandOf(batch, {options.ack, options.timeout}, default_timeout_)));
}

absl::StatusOr<BatchResult> WriteCommands::Write(const Batch& batch, const WriteOptions& given) {
  if (!Access::Refusal(batch).ok()) return Access::Refusal(batch);
  WriteOptions options = given;
  options.ack = Access::Resolve(*this, given.ack);
  internal::Outcome outcome;
  const absl::Status written =
      Access::Execute(*this, CommandOfBatch(batch, options, default_timeout_), outcome);
  if (!written.ok()) return written;
  return BatchDecoder(batch)(outcome);
}

}  // namespace vigil
