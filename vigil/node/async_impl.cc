#include "vigil/node/async_impl.h"

#include "absl/status/status.h"

namespace vigil {
namespace {

// Begin() does the hurrying.
WriteMode AsyncMode() {
  WriteMode mode(OnFull::kRefuse);
  mode.hurries = false;
  return mode;
}

}  // namespace

using MembersChange = replication::ChangeRequest::Kind;

void AsyncOperation::Cancel() const {
  if (const auto waits = waits_.lock()) waits->Cancel(number_);
}

template <typename Result>
AsyncOperation AsyncImpl::Begin(Done<Result> done, absl::Duration timeout,
                                absl::FunctionRef<WrittenOr<Result>()> write,
                                absl::FunctionRef<Command()> command) {
  if (absl::Status place = acks_->TakePlace(); !place.ok())
    return AsyncOperation(std::move(place));
  WrittenOr<Result> written = write();
  if (forwarder_->Takes(written.status(), timeout))
    return Forward(command(), std::move(done));
  if (!written.ok()) {
    acks_->Answer(
        [done = std::move(done)](const absl::StatusOr<Receipt>& answer) {
          if (done) done(answer.status());
        },
        written.status());
    return AsyncOperation(absl::OkStatus());
  }
  if (written->ack.to_group == Ack::kQuorum)
    acks_->OncePerGroup([this] { writer_.SendToQuorumNow(); });
  auto tell = [done = std::move(done), result = std::move(written->result)](
                  absl::StatusOr<Receipt> answer) mutable {
    if (!done) return;
    if (!answer.ok()) return done(std::move(answer).status());
    ReceiptIn(result) = *answer;
    done(std::move(result));
  };
  return {acks_,
          acks_->Await(written->ack, written->deadline, std::move(tell))};
}

// The answer gives the place back.
template <typename Result>
AsyncOperation AsyncImpl::Forward(Command command, Done<Result> done) {
  const auto answer = [acks = acks_, done = std::move(done)](
                          absl::StatusOr<ForwardReply> reply) {
    acks->Answer(
        [done, result = Forwarder::ToResult<Result>(std::move(reply))](
            const absl::StatusOr<Receipt>&) {
          if (done) done(result);
        },
        Receipt{});
  };
  const uint64_t number =
      forwarder_->Begin(std::move(command), /*await_room=*/false, answer);
  return {forwarder_, number};
}

AsyncOperation AsyncImpl::Set(std::string_view key, std::string_view value,
                              const SetOptions& options, Done<SetResult> done) {
  return Begin<SetResult>(
      std::move(done), options.timeout,
      [&] { return writer_.Set(key, value, options, AsyncMode()); },
      [&] { return Command::Set(key, value, options); });
}

AsyncOperation AsyncImpl::Delete(std::string_view key,
                                 const WriteOptions& options,
                                 Done<DeleteResult> done) {
  return Begin<DeleteResult>(
      std::move(done), options.timeout,
      [&] { return writer_.Delete(key, options, AsyncMode()); },
      [&] { return Command::Delete(key, options); });
}

AsyncOperation AsyncImpl::DeleteMany(const std::vector<std::string_view>& keys,
                                     const WriteOptions& options,
                                     Done<DeleteManyResult> done) {
  return Begin<DeleteManyResult>(
      std::move(done), options.timeout,
      [&] { return writer_.DeleteMany(keys, options, AsyncMode()); },
      [&] { return Command::DeleteMany(keys, options); });
}

AsyncOperation AsyncImpl::Increment(std::string_view key, int64_t delta,
                                    const WriteOptions& options,
                                    Done<IncrementResult> done) {
  return Begin<IncrementResult>(
      std::move(done), options.timeout,
      [&] { return writer_.Increment(key, delta, options, AsyncMode()); },
      [&] { return Command::Increment(key, delta, options); });
}

AsyncOperation AsyncImpl::IncrementFloat(std::string_view key, double delta,
                                         const WriteOptions& options,
                                         Done<IncrementFloatResult> done) {
  return Begin<IncrementFloatResult>(
      std::move(done), options.timeout,
      [&] { return writer_.IncrementFloat(key, delta, options, AsyncMode()); },
      [&] { return Command::IncrementFloat(key, delta, options); });
}

AsyncOperation AsyncImpl::Append(std::string_view key, std::string_view value,
                                 const WriteOptions& options,
                                 Done<SizeResult> done) {
  return Begin<SizeResult>(
      std::move(done), options.timeout,
      [&] { return writer_.Append(key, value, options, AsyncMode()); },
      [&] { return Command::Append(key, value, options); });
}

AsyncOperation AsyncImpl::SetRange(std::string_view key, uint64_t offset,
                                   std::string_view value,
                                   const WriteOptions& options,
                                   Done<SizeResult> done) {
  return Begin<SizeResult>(
      std::move(done), options.timeout,
      [&] {
        return writer_.SetRange(key, offset, value, options, AsyncMode());
      },
      [&] { return Command::SetRange(key, offset, value, options); });
}

AsyncOperation AsyncImpl::Rename(std::string_view key, std::string_view new_key,
                                 const RenameOptions& options,
                                 Done<ChangeResult> done) {
  return Begin<ChangeResult>(
      std::move(done), options.timeout,
      [&] { return writer_.Rename(key, new_key, options, AsyncMode()); },
      [&] { return Command::Rename(key, new_key, options); });
}

AsyncOperation AsyncImpl::Expire(std::string_view key, absl::Duration ttl,
                                 const ExpireOptions& options,
                                 Done<ChangeResult> done) {
  return Begin<ChangeResult>(
      std::move(done), options.timeout,
      [&] { return writer_.Expire(key, ttl, options, AsyncMode()); },
      [&] { return Command::Expire(key, ttl, options); });
}

AsyncOperation AsyncImpl::ExpireAt(std::string_view key, absl::Time at,
                                   const ExpireOptions& options,
                                   Done<ChangeResult> done) {
  return Begin<ChangeResult>(
      std::move(done), options.timeout,
      [&] { return writer_.ExpireAt(key, at, options, AsyncMode()); },
      [&] { return Command::ExpireAt(key, at, options); });
}

AsyncOperation AsyncImpl::Persist(std::string_view key,
                                  const WriteOptions& options,
                                  Done<ChangeResult> done) {
  return Begin<ChangeResult>(
      std::move(done), options.timeout,
      [&] { return writer_.Persist(key, options, AsyncMode()); },
      [&] { return Command::Persist(key, options); });
}

AsyncOperation AsyncImpl::Write(const Batch& batch, const WriteOptions& options,
                                Done<BatchResult> done) {
  return Begin<BatchResult>(
      std::move(done), options.timeout,
      [&] { return writer_.Write(batch, options, AsyncMode()); },
      [&] { return Command::Write(batch, options); });
}

AsyncOperation AsyncImpl::FlushDatabase(const WriteOptions& options,
                                        Done<Receipt> done) {
  return Begin<Receipt>(
      std::move(done), options.timeout,
      [&] { return writer_.FlushDatabase(options, AsyncMode()); },
      [&] { return Command::FlushDatabase(options); });
}

AsyncOperation AsyncImpl::FlushAll(const WriteOptions& options,
                                   Done<Receipt> done) {
  return Begin<Receipt>(
      std::move(done), options.timeout,
      [&] { return writer_.FlushAll(options, AsyncMode()); },
      [&] { return Command::FlushAll(options); });
}

AsyncOperation AsyncImpl::SwapDatabases(int a, int b,
                                        const WriteOptions& options,
                                        Done<Receipt> done) {
  return Begin<Receipt>(
      std::move(done), options.timeout,
      [&] { return writer_.SwapDatabases(a, b, options, AsyncMode()); },
      [&] { return Command::SwapDatabases(a, b, options); });
}

AsyncOperation AsyncImpl::Wait(const Receipt& receipt, Ack ack,
                               absl::Duration timeout, Done<Receipt> done) {
  return Begin<Receipt>(
      std::move(done), timeout,
      [&] { return writer_.Wait(receipt, ack, timeout); },
      [&] { return Command::Wait(receipt, ack, timeout); });
}

AsyncOperation AsyncImpl::Read(const Freshness& freshness,
                               std::function<void()> read,
                               absl::Duration timeout, Done<ReadPoint> done) {
  if (absl::Status place = acks_->TakePlace(); !place.ok())
    return AsyncOperation(std::move(place));
  const uint64_t number = reader_->Begin(
      freshness, std::move(read), timeout,
      [acks = acks_, done = std::move(done)](absl::StatusOr<ReadPoint> result) {
        acks->Answer(
            [done, result = std::move(result)](const absl::StatusOr<Receipt>&) {
              if (done) done(result);
            },
            Receipt{});
      });
  return {reader_, number};
}

std::function<void(const absl::Status&)> AsyncImpl::Telling(
    std::function<void(absl::Status)> done) const {
  return [acks = acks_, done = std::move(done)](const absl::Status& made) {
    acks->Answer(
        [done, made](const absl::StatusOr<Receipt>&) {
          if (done) done(made);
        },
        Receipt{});
  };
}

AsyncOperation AsyncImpl::Send(
    std::function<void(absl::Status)> done,
    absl::FunctionRef<absl::StatusOr<std::shared_ptr<Cancellable>>(
        ExclusiveTask::Done answer)>
        begin) {
  if (absl::Status place = acks_->TakePlace(); !place.ok())
    return AsyncOperation(std::move(place));
  const auto answer = Telling(std::move(done));
  const auto begun = begin(answer);
  if (begun.ok()) return {*begun, 0};
  answer(begun.status());
  return AsyncOperation(absl::OkStatus());
}

AsyncOperation AsyncImpl::Backup(const std::string& dir,
                                 const WorkOptions& options,
                                 std::function<void(absl::Status)> done) {
  return Send(std::move(done), [&](ExclusiveTask::Done answer) {
    return backups_.Begin(dir, Limit::In(options.timeout, options.cancel),
                          std::move(answer));
  });
}

AsyncOperation AsyncImpl::UpdateSecurity(
    const SecurityOptions& security, absl::Duration timeout,
    std::function<void(absl::Status)> done) {
  return Send(std::move(done), [&](ExclusiveTask::Done answer) {
    return security_.BeginUpdate(security, Limit::In(timeout),
                                 std::move(answer));
  });
}

// --- Members

AsyncOperation AsyncImpl::Change(const replication::ChangeRequest& request,
                                 absl::Duration timeout,
                                 std::function<void(absl::Status)> done) {
  if (absl::Status place = acks_->TakePlace(); !place.ok())
    return AsyncOperation(std::move(place));
  return {changes_,
          changes_->Begin(request, timeout, Telling(std::move(done)))};
}

AsyncOperation AsyncImpl::AddMember(const std::string& name,
                                    absl::Duration timeout,
                                    std::function<void(absl::Status)> done) {
  return Change({MembersChange::kAddMember, name, {}}, timeout,
                std::move(done));
}

AsyncOperation AsyncImpl::AddReadReplica(
    const std::string& name, absl::Duration timeout,
    std::function<void(absl::Status)> done) {
  return Change({MembersChange::kAddReader, name, {}}, timeout,
                std::move(done));
}

AsyncOperation AsyncImpl::RemoveMember(const std::string& name,
                                       absl::Duration timeout,
                                       std::function<void(absl::Status)> done) {
  return Change({MembersChange::kRemove, name, {}}, timeout, std::move(done));
}

AsyncOperation AsyncImpl::ReplaceMember(
    const std::string& name, const std::string& newcomer,
    absl::Duration timeout, std::function<void(absl::Status)> done) {
  return Change({MembersChange::kReplace, name, newcomer}, timeout,
                std::move(done));
}

}  // namespace vigil
