// AsyncImpl: implements Async. Writes go to the CommandExecutor. Fresh reads,
// backups, updates of the security options and changes of members take a permit
// of its AckWaiter, too, and are answered through it.
//
// Thread-safe. Lifetime: the arguments of the constructor must outlive it.
#ifndef VIGIL_INTERNAL_NODE_ASYNC_IMPL_H_
#define VIGIL_INTERNAL_NODE_ASYNC_IMPL_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "vigil/async.h"
#include "vigil/internal/control/backups.h"
#include "vigil/internal/control/live_security.h"
#include "vigil/internal/control/member_changes.h"
#include "vigil/internal/node/async_loads.h"
#include "vigil/internal/node/command_executor.h"
#include "vigil/internal/node/transactions.h"
#include "vigil/internal/read/fresh_reader.h"

namespace vigil {

class AsyncImpl final : public Async {
 public:
  AsyncImpl(CommandExecutor& commands, std::shared_ptr<FreshReader> reader,
            Backups& backups, LiveSecurity& security,
            std::shared_ptr<MemberChanges> changes, Transactions* transactions,
            std::shared_ptr<AsyncLoads> loads)
      : commands_(commands),
        reader_(std::move(reader)),
        backups_(backups),
        security_(security),
        changes_(std::move(changes)),
        transactions_(transactions),
        loads_(std::move(loads)) {}

  AsyncOperation Update(Items<KeyName> keys, Body body,
                        const TransactOptions& options,
                        Done<Receipt> done) override {
    return transactions_->Begin(*this, keys, std::move(body), options,
                                std::move(done));
  }
  AsyncOperation GetOrLoad(std::string_view key, Loader loader,
                           const LoadOptions& options,
                           Done<std::string> done) override;
  AsyncOperation Read(const Freshness& freshness, std::function<void()> read,
                      Duration timeout, Done<ReadPoint> done) override;
  AsyncOperation Backup(const std::string& dir, const WorkOptions& options,
                        StatusDone done) override;
  AsyncOperation UpdateSecurity(const SecurityOptions& security,
                                Duration timeout, StatusDone done) override;
  AsyncOperation AddMember(const std::string& name, Duration timeout,
                           StatusDone done) override;
  AsyncOperation AddReadReplica(const std::string& name, Duration timeout,
                                StatusDone done) override;
  AsyncOperation RemoveMember(const std::string& name, Duration timeout,
                              StatusDone done) override;
  AsyncOperation ReplaceMember(const std::string& name,
                               const std::string& newcomer, Duration timeout,
                               StatusDone done) override;
  AsyncOperation MoveMember(const std::string& name, const std::string& address,
                            Duration timeout, StatusDone done) override;

 private:
  AsyncOperation ExecuteCommand(const Command& command,
                                Done<Outcome> done) override {
    return commands_.Begin(command, std::move(done));
  }
  // Takes a permit and begins a blocking task: begin(answer) calls
  // ExclusiveTask::Begin().
  AsyncOperation BeginTask(
      StatusDone done,
      absl::FunctionRef<absl::StatusOr<std::shared_ptr<Cancellable>>(
          ExclusiveTask::Done answer)>
          begin);
  AsyncOperation Change(const replication::ChangeRequest& request,
                        Duration timeout, StatusDone done);

  CommandExecutor& commands_;
  const std::shared_ptr<FreshReader> reader_;
  Backups& backups_;
  LiveSecurity& security_;
  const std::shared_ptr<MemberChanges> changes_;
  Transactions* const transactions_;
  const std::shared_ptr<AsyncLoads> loads_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_ASYNC_IMPL_H_
