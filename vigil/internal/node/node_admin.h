// NodeAdminImpl: implements NodeAdmin with the parts of a node.
#ifndef VIGIL_INTERNAL_NODE_NODE_ADMIN_H_
#define VIGIL_INTERNAL_NODE_NODE_ADMIN_H_

#include <string>

#include "vigil/admin.h"
#include "vigil/internal/node/node_parts.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {

class NodeAdminImpl final : public NodeAdmin {
 public:
  explicit NodeAdminImpl(NodeParts& parts) : parts_(parts) {}

  absl::Status AddMember(const std::string& name, Duration timeout) override {
    return Change({Kind::kAddMember, name, {}}, timeout);
  }
  absl::Status AddReadReplica(const std::string& name, Duration timeout) override {
    return Change({Kind::kAddReader, name, {}}, timeout);
  }
  absl::Status RemoveMember(const std::string& name, Duration timeout) override {
    return Change({Kind::kRemove, name, {}}, timeout);
  }
  absl::Status ReplaceMember(const std::string& name, const std::string& newcomer,
                             Duration timeout) override {
    return Change({Kind::kReplace, name, newcomer}, timeout);
  }
  absl::Status MoveMember(const std::string& name, const std::string& address,
                          Duration timeout) override {
    return Change({Kind::kMove, name, {}, address}, timeout);
  }
  absl::Status Failover(const std::string& target, Duration timeout) override;
  absl::StatusOr<RecoveryReport> Recover(const RecoverOptions& options) override;
  absl::Status FinishUpgrade(Duration timeout) override {
    return Change({Kind::kFinishUpgrade, {}, {}}, timeout);
  }
  absl::StatusOr<CheckReport> Check(const TaskOptions& options) override;
  // Backup() is defined in backup.cc, next to the code that reads backups.
  absl::Status Backup(const std::string& dir, const TaskOptions& options) override;
  absl::Status Checkpoint(const TaskOptions& options) override;
  absl::Status SyncLog(const TaskOptions& options) override;
  absl::Status ConfigSet(const OptionTexts& options) override;
  absl::StatusOr<OptionTexts> ConfigGet() const override;
  absl::Status TakeOver(Duration timeout) override;
  absl::Status SetOptions(const OptionChanges& changes) override;
  Options GetOptions() const override;
  absl::Status UpdateSecurity(const SecurityOptions& security, Duration timeout) override;

 private:
  using Kind = replication::ChangeRequest::Kind;

  absl::Status Change(const replication::ChangeRequest& request, Duration timeout);
  MonoTime DeadlineIn(absl::Duration timeout) const;

  NodeParts& parts_;
  const CallGuard guard_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_NODE_ADMIN_H_
