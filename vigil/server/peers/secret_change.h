// SecretChange: keeps a group together while its servers get a new password one by one,
// by command or by restart. Beside the secrets that its settings ask for, a node keeps its
// former ones until each other voter accepts a new one. It also waits for a voter that is
// down: that may be a master, which must be able to hear of its successor.
//
// "No password" is such a secret, too: kPublicSecret. Because it lets anybody in, only voters
// keep it, and they do not wait for a minority that is down.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_SERVER_PEERS_SECRET_CHANGE_H_
#define VIGIL_SERVER_PEERS_SECRET_CHANGE_H_

#include <filesystem>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "vigil/client.h"
#include "vigil/node.h"

namespace vigil::redis {

// Whether most voters refuse this node's secret. It has missed a change, then, and would not
// hear of a new master.
bool IsShutOut(const NodeStatus& status);
// Returns how many other voters refuse this node's secrets.
int64_t CountRefusingVoters(const NodeStatus& status);

class SecretChange {
 public:
  // Whether such a client gets in, within its timeout.
  using Probe = std::function<bool(const ClientOptions&)>;
  explicit SecretChange(Probe probe =
                            [](const ClientOptions& client) {
                              return Client::Connect(client, client.timeout).ok();
                            })
      : probe_(std::move(probe)) {}

  // For a node that is about to be opened: returns `wanted`, of GroupSecurityOf, with the
  // former secrets. Their StorableSecret is kept in `file`, unless this is empty.
  SecurityOptions Load(const std::filesystem::path& file, SecurityOptions wanted);
  // kFailedPrecondition: the node, just opened, is locked, and would split its running group.
  // Not if it `awaits_password`, and the group has one.
  absl::Status Start(Node& node, bool awaits_password = false);
  // kFailedPrecondition: so would `wanted`.
  absl::Status Set(Node& node, const SecurityOptions& wanted);
  // Drops the former secrets if it can; else says who needs them. May wait for others.
  // `status` is the node's.
  absl::Status Finish(Node& node, const NodeStatus& status);
  // The secret that most voters can be expected to have: during a change, the oldest.
  std::string CommonSecret();

 private:
  SecurityOptions InForce(SecurityOptions wanted) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool GetsFirstPassword() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool LetsIn(const MemberStatus& voter, const std::vector<std::string>& secrets,
              absl::Duration wait) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Drops the former secrets but these.
  absl::Status Keep(Node& node, const std::vector<std::string>& former)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Remember(const NodeStatus& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Probe probe_;
  Mutex mutex_;
  std::filesystem::path file_ ABSL_GUARDED_BY(mutex_);
  SecurityOptions wanted_ ABSL_GUARDED_BY(mutex_);
  // What other voters may rely on, the latest first. Empty: no such voters.
  std::vector<std::string> shared_ ABSL_GUARDED_BY(mutex_);
  std::string saved_ ABSL_GUARDED_BY(mutex_);  // the text of the file
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_SECRET_CHANGE_H_
