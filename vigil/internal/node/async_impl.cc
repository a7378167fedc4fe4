#include "vigil/internal/node/async_impl.h"

#include "absl/status/status.h"

namespace vigil {
namespace {

// Returns a copyable callback that passes its result to `done` on the callback thread,
// which releases the permit.
template <typename Result>
auto Answering(std::shared_ptr<AckWaiter> acks,
               absl::AnyInvocable<void(Result)> done) {
  return [acks = std::move(acks), shared = std::make_shared<decltype(done)>(
                                      std::move(done))](Result result) {
    acks->AnswerWith(std::move(*shared), std::move(result));
  };
}

}  // namespace

using MembersChange = replication::ChangeRequest::Kind;

void AsyncOperation::Cancel() const {
  const auto waits = waits_.lock();
  if (waits != nullptr && !waits->forked()) waits->Cancel(number_);
}

AsyncOperation AsyncImpl::GetOrLoad(std::string_view key, Loader loader,
                                    const LoadOptions& options,
                                    Done<std::string> done) {
  if (absl::Status permit = commands_.AcquirePermit(); !permit.ok())
    return AsyncOperation(std::move(permit));
  return {loads_, loads_->Begin({std::string(key), options}, std::move(loader),
                                std::move(done))};
}

AsyncOperation AsyncImpl::Read(const Freshness& freshness,
                               std::function<void()> read, Duration timeout,
                               Done<ReadPoint> done) {
  if (absl::Status permit = commands_.AcquirePermit(); !permit.ok())
    return AsyncOperation(std::move(permit));
  return {reader_,
          reader_->Begin(freshness, std::move(read), timeout,
                         Answering(commands_.acks(), std::move(done)))};
}

AsyncOperation AsyncImpl::BeginTask(
    StatusDone done,
    absl::FunctionRef<absl::StatusOr<std::shared_ptr<Cancellable>>(
        ExclusiveTask::Done answer)>
        begin) {
  if (absl::Status permit = commands_.AcquirePermit(); !permit.ok())
    return AsyncOperation(std::move(permit));
  const auto answer = Answering(commands_.acks(), std::move(done));
  const auto begun = begin(answer);
  if (begun.ok()) return {*begun, 0};
  answer(begun.status());
  return AsyncOperation(absl::OkStatus());
}

AsyncOperation AsyncImpl::Backup(const std::string& dir,
                                 const WorkOptions& options, StatusDone done) {
  return BeginTask(std::move(done), [&](ExclusiveTask::Done answer) {
    return backups_.Begin(dir, Limit::In(options.timeout, options.cancel),
                          std::move(answer));
  });
}

AsyncOperation AsyncImpl::UpdateSecurity(const SecurityOptions& security,
                                         Duration timeout, StatusDone done) {
  return BeginTask(std::move(done), [&](ExclusiveTask::Done answer) {
    return security_.BeginUpdate(security, Limit::In(timeout),
                                 std::move(answer));
  });
}

// --- Members

AsyncOperation AsyncImpl::Change(const replication::ChangeRequest& request,
                                 Duration timeout, StatusDone done) {
  if (absl::Status permit = commands_.AcquirePermit(); !permit.ok())
    return AsyncOperation(std::move(permit));
  return {changes_,
          changes_->Begin(request, timeout,
                          Answering(commands_.acks(), std::move(done)))};
}

AsyncOperation AsyncImpl::AddMember(const std::string& name, Duration timeout,
                                    StatusDone done) {
  return Change({MembersChange::kAddMember, name, {}}, timeout,
                std::move(done));
}

AsyncOperation AsyncImpl::AddReadReplica(const std::string& name,
                                         Duration timeout, StatusDone done) {
  return Change({MembersChange::kAddReader, name, {}}, timeout,
                std::move(done));
}

AsyncOperation AsyncImpl::RemoveMember(const std::string& name,
                                       Duration timeout, StatusDone done) {
  return Change({MembersChange::kRemove, name, {}}, timeout, std::move(done));
}

AsyncOperation AsyncImpl::ReplaceMember(const std::string& name,
                                        const std::string& newcomer,
                                        Duration timeout, StatusDone done) {
  return Change({MembersChange::kReplace, name, newcomer}, timeout,
                std::move(done));
}

AsyncOperation AsyncImpl::MoveMember(const std::string& name,
                                     const std::string& address,
                                     Duration timeout, StatusDone done) {
  return Change({MembersChange::kMove, name, {}, address}, timeout,
                std::move(done));
}

}  // namespace vigil
