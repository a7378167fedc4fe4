// AsyncImpl: implements Async. It applies a write and leaves the wait for the
// Ack to AckWaiter, or leaves the whole write to the Forwarder if another node
// is master. Fresh reads, backups, updates of the security options and changes
// of members also take a place in AckWaiter, and are answered through it.
//
// Thread-safe. Lifetime: `writer`, `backups` and `security` must outlive it.
#ifndef VIGIL_NODE_ASYNC_IMPL_H_
#define VIGIL_NODE_ASYNC_IMPL_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "vigil/admin/backups.h"
#include "vigil/admin/live_security.h"
#include "vigil/admin/member_changes.h"
#include "vigil/async.h"
#include "vigil/forward/forwarder.h"
#include "vigil/read/fresh_reader.h"
#include "vigil/write/ack_waiter.h"
#include "vigil/write/command.h"
#include "vigil/write/writer.h"

namespace vigil {

class AsyncImpl final : public Async {
 public:
  AsyncImpl(Writer& writer, std::shared_ptr<Forwarder> forwarder,
            std::shared_ptr<FreshReader> reader, Backups& backups,
            LiveSecurity& security, std::shared_ptr<MemberChanges> changes,
            std::shared_ptr<AckWaiter> acks)
      : writer_(writer),
        forwarder_(std::move(forwarder)),
        reader_(std::move(reader)),
        backups_(backups),
        security_(security),
        changes_(std::move(changes)),
        acks_(std::move(acks)) {}

  AsyncOperation Set(std::string_view key, std::string_view value,
                     const SetOptions& options, Done<SetResult> done) override;
  AsyncOperation Delete(std::string_view key, const WriteOptions& options,
                        Done<DeleteResult> done) override;
  AsyncOperation DeleteMany(const std::vector<std::string_view>& keys,
                            const WriteOptions& options,
                            Done<DeleteManyResult> done) override;
  AsyncOperation Increment(std::string_view key, int64_t delta,
                           const WriteOptions& options,
                           Done<IncrementResult> done) override;
  AsyncOperation IncrementFloat(std::string_view key, double delta,
                                const WriteOptions& options,
                                Done<IncrementFloatResult> done) override;
  AsyncOperation Append(std::string_view key, std::string_view value,
                        const WriteOptions& options,
                        Done<SizeResult> done) override;
  AsyncOperation SetRange(std::string_view key, uint64_t offset,
                          std::string_view value, const WriteOptions& options,
                          Done<SizeResult> done) override;
  AsyncOperation Rename(std::string_view key, std::string_view new_key,
                        const RenameOptions& options,
                        Done<ChangeResult> done) override;
  AsyncOperation Expire(std::string_view key, absl::Duration ttl,
                        const ExpireOptions& options,
                        Done<ChangeResult> done) override;
  AsyncOperation ExpireAt(std::string_view key, absl::Time at,
                          const ExpireOptions& options,
                          Done<ChangeResult> done) override;
  AsyncOperation Persist(std::string_view key, const WriteOptions& options,
                         Done<ChangeResult> done) override;
  AsyncOperation Write(const Batch& batch, const WriteOptions& options,
                       Done<BatchResult> done) override;
  AsyncOperation FlushDatabase(const WriteOptions& options,
                               Done<Receipt> done) override;
  AsyncOperation FlushAll(const WriteOptions& options,
                          Done<Receipt> done) override;
  AsyncOperation SwapDatabases(int a, int b, const WriteOptions& options,
                               Done<Receipt> done) override;
  AsyncOperation Wait(const Receipt& receipt, Ack ack, absl::Duration timeout,
                      Done<Receipt> done) override;
  AsyncOperation Read(const Freshness& freshness, std::function<void()> read,
                      absl::Duration timeout, Done<ReadPoint> done) override;
  AsyncOperation Backup(const std::string& dir, const WorkOptions& options,
                        std::function<void(absl::Status)> done) override;
  AsyncOperation UpdateSecurity(
      const SecurityOptions& security, absl::Duration timeout,
      std::function<void(absl::Status)> done) override;
  AsyncOperation AddMember(const std::string& name, absl::Duration timeout,
                           std::function<void(absl::Status)> done) override;
  AsyncOperation AddReadReplica(
      const std::string& name, absl::Duration timeout,
      std::function<void(absl::Status)> done) override;
  AsyncOperation RemoveMember(const std::string& name, absl::Duration timeout,
                              std::function<void(absl::Status)> done) override;
  AsyncOperation ReplaceMember(const std::string& name,
                               const std::string& newcomer,
                               absl::Duration timeout,
                               std::function<void(absl::Status)> done) override;

 private:
  template <typename Result>
  AsyncOperation Begin(Done<Result> done, absl::Duration timeout,
                       absl::FunctionRef<WrittenOr<Result>()> write,
                       absl::FunctionRef<Command()> command);
  template <typename Result>
  AsyncOperation Forward(Command command, Done<Result> done);
  // Takes a place and begins an errand: begin(answer) calls
  // ExclusiveTask::Begin().
  AsyncOperation Send(
      std::function<void(absl::Status)> done,
      absl::FunctionRef<absl::StatusOr<std::shared_ptr<Cancellable>>(
          ExclusiveTask::Done answer)>
          begin);
  // Returns a callback that passes the result to `done` and gives the place
  // back.
  std::function<void(const absl::Status&)> Telling(
      std::function<void(absl::Status)> done) const;
  AsyncOperation Change(const replication::ChangeRequest& request,
                        absl::Duration timeout,
                        std::function<void(absl::Status)> done);

  Writer& writer_;
  const std::shared_ptr<Forwarder> forwarder_;
  const std::shared_ptr<FreshReader> reader_;
  Backups& backups_;
  LiveSecurity& security_;
  const std::shared_ptr<MemberChanges> changes_;
  const std::shared_ptr<AckWaiter> acks_;
};

}  // namespace vigil

#endif  // VIGIL_NODE_ASYNC_IMPL_H_
