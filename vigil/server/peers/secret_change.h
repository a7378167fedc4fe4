// SecretChange: keeps a group connected while its servers get a new password one by one, by command
// or by restart. In addition to its configured secrets, a node keeps its former secrets until every
// other voter accepts a new secret. The node also waits for a voter that is down, because that
// voter may be a master that must still learn of its successor.
//
// "No password" counts as a former secret too (kPublicSecret). Because that secret admits anybody,
// only voters keep it, and they do not wait for a minority that is down.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_SERVER_PEERS_SECRET_CHANGE_H_
#define VIGIL_SERVER_PEERS_SECRET_CHANGE_H_

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "vigil/client.h"
#include "vigil/node.h"

namespace vigil::redis {

// Returns true if most voters reject this node's secret. The node has then missed a password
// change, and would not learn of a new master.
bool IsShutOut(const NodeStatus& status);
// Returns how many other voters refuse this node's secrets.
int64_t CountRefusingVoters(const NodeStatus& status);

class SecretChange {
 public:
  // Returns true if a client with these options can connect within its timeout.
  using Probe = std::function<bool(const ClientOptions&)>;
  explicit SecretChange(Probe probe =
                            [](const ClientOptions& client) {
                              return Client::Connect(client, client.default_timeout).ok();
                            })
      : probe_(std::move(probe)) {}

  // Returns `wanted` (from GroupSecurityOf) plus the former secrets, for a node that is about to be
  // opened. Secrets are saved in `file` in their StorableSecret form. An empty `file` disables
  // saving.
  SecurityOptions Load(const std::filesystem::path& file, SecurityOptions wanted);
  // Call this after opening the node. Returns kFailedPrecondition if none of the server's passwords
  // can serve as the group's secret, so that the node would be cut off from its running group.
  // `awaits_password` is true if another server may still send the password (see node_access.h). In
  // that case there is no error, provided that the group has a password.
  absl::Status Start(Node& node, bool awaits_password = false);
  // Switches the node to `wanted`. Returns kFailedPrecondition if that would cut a voter off from
  // its group.
  absl::Status Set(Node& node, const SecurityOptions& wanted);
  // Drops the former secrets, or returns an error that names a voter that still needs them. May
  // block on other servers. `status` is the status of `node`.
  absl::Status Finish(Node& node, const NodeStatus& status);
  // Returns the secret that most voters can be expected to have. During a change, that is the
  // oldest secret.
  std::string CommonSecret();
  // Returns true if the file that Load has read lists secrets, but not `secret`. The node then did
  // not accept `secret` when it last ran.
  bool HadDropped(const std::string& secret);

 private:
  SecurityOptions InForce(SecurityOptions wanted) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool GetsFirstPassword() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool AcceptsAnySecret(const MemberStatus& voter, const std::vector<std::string>& secrets,
                        absl::Duration wait) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Drops all former secrets except `former`.
  absl::Status Keep(Node& node, const std::vector<std::string>& former)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Remember(const NodeStatus& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Probe probe_;
  Mutex mutex_;
  std::filesystem::path file_ ABSL_GUARDED_BY(mutex_);
  SecurityOptions wanted_ ABSL_GUARDED_BY(mutex_);
  // The secrets that other voters may be using, newest first. Empty if there are no such voters.
  std::vector<std::string> shared_ ABSL_GUARDED_BY(mutex_);
  std::optional<std::string> saved_ ABSL_GUARDED_BY(mutex_);  // The contents of file_, if known.
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_SECRET_CHANGE_H_
