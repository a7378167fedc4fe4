// SecretChange: keeps a group together while its servers get a new password one by one,
// by command or by restart. Beside the secret that its settings ask for, a node keeps the
// *agreed* one, until each other voter accepts the new one or is down.
//
// A node cannot both ask for a secret and do without. So voters get their first password,
// and lose their last, only while all are stopped.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_SERVER_PEERS_SECRET_CHANGE_H_
#define VIGIL_SERVER_PEERS_SECRET_CHANGE_H_

#include <filesystem>
#include <optional>
#include <string>

#include "engine/base/mutex.h"
#include "vigil/node.h"

namespace vigil::redis {

class SecretChange {
 public:
  // For a node that is about to be opened: returns `wanted`, of GroupSecurityOf, with the
  // agreed secret. That is kept in `file`, unless this is empty.
  SecurityOptions Load(const std::filesystem::path& file,
                       SecurityOptions wanted);
  // kFailedPrecondition: the node, just opened, would split its running group.
  absl::Status CheckStart(const NodeStatus& status);
  // kFailedPrecondition: `wanted` would split it.
  absl::Status Set(Node& node, const SecurityOptions& wanted);
  // Drops the former secret if it can; else says who needs it. May wait for other servers.
  absl::Status Finish(Node& node);

 private:
  SecurityOptions InForce(SecurityOptions wanted) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Save(const std::optional<std::string>& agreed)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Mutex mutex_;
  std::filesystem::path file_ ABSL_GUARDED_BY(mutex_);
  SecurityOptions wanted_ ABSL_GUARDED_BY(mutex_);
  // nullopt: there is no other voter to agree with.
  std::optional<std::string> agreed_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_SECRET_CHANGE_H_
