// NodeAccess: keeps a server's node as closed as its Redis port, while passwords, users and
// certificates change; and logs in to other servers.
//
// A server may have only the hashes of its users' passwords, from which no secret of the group
// follows. So a server with a masterauth offers that to its master, and to servers that prove that
// they have its hash. They keep it in memory, in place of the masterauth that they lack. After a
// restart they need a new offer. If the group has dropped them, a sentinel asks the master for it.
//
// Thread-safety: Prepare while no node is open; Tick on one thread; the rest on any.
// Lifetime: `port` and `process` outlive it.
#ifndef VIGIL_SERVER_NODE_ACCESS_H_
#define VIGIL_SERVER_NODE_ACCESS_H_

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "vigil/client.h"
#include "vigil/node.h"
#include "vigil/redis/config/config.h"
#include "vigil/server/peers/group_access.h"
#include "vigil/server/peers/openssl_connection.h"
#include "vigil/server/peers/secret_change.h"
#include "vigil/server/placement/placement_state.h"
#include "vigil/server/port/port_switch.h"
#include "vigil/server/process/process.h"

namespace vigil::redis {

class NodeAccess {
 public:
  NodeAccess(const Config& given, PortSwitch& port, const Process& process)
      : port_(port),
        process_(process),
        config_(given),
        optional_tls_(OptionalTlsOf(given, process)) {}

  // For a node that is about to be opened.
  SecurityOptions Prepare(const PlacementState& placement_state, const std::string& secret_file);
  // kFailedPrecondition: the node, just opened, cannot work with its group.
  absl::Status Start(Node& node);
  // As Host::set_access.
  absl::Status Set(Node& node, const Config& changed);
  // As Host::offer_password. The next Tick acts on it.
  void Offer(std::string_view user, std::string_view password);
  // As Host::offer_to. The next Tick acts on it.
  void OfferTo(const Endpoint& server);
  // May wait for other servers. True: the node must be opened again.
  bool Tick(Node& node, const NodeStatus& status);
  // The next start may have another password.
  void BeforeClose(Node& node) { secret_.Finish(node, node.status()).IgnoreError(); }

  // The node has become the master of a new group, so it needs a master's secret.
  absl::Status OnDetached(Node& node);

  // Logs in, so it sends the password. kUnimplemented: it is a real Redis.
  // REQUIRES: an operator has named `server`, or it has proved itself.
  absl::StatusOr<ServerInfo> Ask(const Endpoint& server) const;
  // Whether `server` says that it is loading its data. Sends no password.
  bool IsLoading(const Endpoint& server) const;
  // With which a client gets into this server's group; without addresses.
  ClientOptions ClientCredentials() const;
  // As Host::witness_secret.
  std::string witness_secret() const;
  // As IsShutOut, at the last Tick.
  bool is_shut_out() const { return shut_out_; }
  // As of the last Set.
  Config config() const;
  // Only this replica has a password. Its node has no secret, and therefore takes no calls.
  bool has_open_master() const { return open_master_; }

 private:
  // `from`, with the login that was offered, if it needs that.
  Config Completed(const Config& from) const;
  SecurityOptions SecurityOf(const Config& from) const;
  // With which it logs in to others.
  ServerCredentials LoginOf(const Config& from) const;
  std::optional<TlsOptions> optional_tls() const;
  // Gives the node the secret of the login that was offered.
  void TakeOffer(Node& node);
  // To the servers that refuse this node's secret, and to the one that a sentinel has named.
  void MakeOffers(const NodeStatus& status);
  // After a change of the settings, the secrets or the members.
  void Refresh(const std::vector<MemberStatus>& members);
  // nullopt: it does not answer.
  std::optional<bool> AskIfMasterIsOpen() const;
  // Lets the node accept ForeignSecretOf only while the group uses that password. Otherwise a
  // replaced requirepass would stay valid for as long as it is left in masterauth.
  void ReviewForeignSecret(Node& node, const NodeStatus& status);
  // Returns whether this server needs `secret` to reach its group, or nullopt if that is not known.
  std::optional<bool> AskIfNeeded(const std::string& secret, const NodeStatus& status) const;

  PortSwitch& port_;
  const Process& process_;
  SecretChange secret_;
  std::optional<Endpoint> operators_master_;  // if the node was opened to follow it, without a vote
  std::atomic<bool> is_replica_ = false;      // when the node was opened
  std::atomic<bool> open_master_ = false;
  std::atomic<bool> shut_out_ = false;
  absl::Status last_error_;
  MonoTime next_offers_;
  MonoTime next_review_;
  std::atomic<bool> has_offer_ = false;
  Mutex turn_;  // one change of the node's secrets at a time
  mutable Mutex mutex_;
  Config config_ ABSL_GUARDED_BY(mutex_);
  std::optional<TlsOptions> optional_tls_ ABSL_GUARDED_BY(mutex_);
  std::string unneeded_secret_ ABSL_GUARDED_BY(mutex_);  // See ReviewForeignSecret.
  ServerCredentials offered_ ABSL_GUARDED_BY(mutex_);
  std::optional<Endpoint> offer_to_ ABSL_GUARDED_BY(mutex_);
  // A copy, because `secret_` is locked while it asks other servers.
  std::string common_secret_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_NODE_ACCESS_H_
