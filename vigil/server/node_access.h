// NodeAccess: keeps access to a server's node as restricted as access to its Redis port, while
// passwords, users and certificates change. It also logs in to other servers.
//
// The group's secret is derived from a password, but a server may have only the hashes of its
// users' passwords. A server with a masterauth therefore sends ("offers") that password to its
// master, and to servers that prove that they have the password's hash. The receiver keeps the
// password in memory, in place of a masterauth, and needs a new offer after a restart. If the group
// has dropped the receiver, a sentinel asks the master to make the offer.
//
// Thread-safety: call Prepare() only while no node is open, and Tick() on one thread. The other
// methods are thread-safe.
// Lifetime: `port` and `process` must outlive this object.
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

  // Returns the security options for a node that is about to be opened.
  SecurityOptions Prepare(const PlacementState& placement_state, const std::string& secret_file);
  // Returns the security options for a probe that is sent before any node is open.
  SecurityOptions ProbeSecurity() const;
  // Call this after opening the node. Returns kFailedPrecondition if the node's credentials cannot
  // work with its group.
  absl::Status Start(Node& node);
  // Applies changed passwords, users and certificates to the node. See ServerHost::set_access.
  absl::Status Set(Node& node, const Config& changed);
  // Receives a password from another server (ServerHost::offer_password). The next Tick() applies
  // the password.
  void Offer(std::string_view user, std::string_view password);
  // Makes the next Tick() offer the password to `server` (ServerHost::offer_to).
  void OfferTo(const Endpoint& server);
  // Exchanges password offers, and advances a change of the secret. May block on other servers.
  // Returns true if the node must be reopened.
  bool Tick(Node& node, const NodeStatus& status);
  // Saves the secrets in use, because the server may restart with a different password.
  void BeforeClose(Node& node) { secret_.Finish(node, node.status()).IgnoreError(); }

  // Switches the node to a master's secret. Call this when it has become the master of a new group.
  absl::Status OnDetached(Node& node);

  // Logs in to `server`, which sends the password, and returns its INFO. Returns kUnimplemented if
  // the server is a real Redis.
  // REQUIRES: an operator has named `server`, or the server has proved its identity.
  absl::StatusOr<ServerInfo> Ask(const Endpoint& server) const;
  // Returns true if `server` reports that it is loading its data. Sends no password.
  bool IsLoading(const Endpoint& server) const;
  // Returns the options that authenticate a Client to this server's group. `addresses` is left
  // empty.
  ClientOptions ClientCredentials() const;
  // Returns the secret for sentinels. See ServerHost::witness_secret.
  std::string witness_secret() const;
  // Returns true if most voters rejected this node's secret at the last Tick().
  bool is_shut_out() const { return shut_out_; }
  // Returns the configuration as of the last Set().
  Config config() const;
  // Returns true if this replica has a password but its master has none. The node then has no
  // secret, and therefore accepts no incoming calls.
  bool has_open_master() const { return open_master_; }

 private:
  // Returns `from`, with the offered login filled in if `from` lacks a usable password.
  Config Completed(const Config& from) const;
  SecurityOptions SecurityOf(const Config& from) const;
  // Returns the credentials with which this server logs in to other servers.
  ServerCredentials LoginOf(const Config& from) const;
  std::optional<TlsOptions> optional_tls() const;
  // Gives the node the secret that is derived from the offered password.
  void TakeOffer(Node& node);
  // Offers the password to the servers that reject this node's secret, and to the server that a
  // sentinel has named.
  void MakeOffers(const NodeStatus& status);
  // Recomputes which hosts may reach the node. Call this after the settings, secrets or members
  // change.
  void Refresh(const std::vector<MemberStatus>& members);
  // Returns the new value for has_open_master(), or nullopt if the master does not answer.
  std::optional<bool> AskIfMasterIsOpen() const;
  // A replica's masterauth may be a password that its own Redis port refuses. The secret derived
  // from it is called "foreign" (ForeignSecretOf). This method lets the node accept that secret
  // only while the group uses it. Otherwise an old password would keep granting access for as long
  // as it is left in masterauth.
  void ReviewForeignSecret(Node& node, const NodeStatus& status);
  // Returns whether this server needs `secret` to reach its group, or nullopt if that is not known.
  std::optional<bool> AskIfNeeded(const std::string& secret, const NodeStatus& status) const;
  std::string SetUnneededSecret(std::string secret);  // Returns the former value.

  PortSwitch& port_;
  const Process& process_;
  SecretChange secret_;
  // The master named by an operator, if the node was opened to follow that master without a vote.
  std::optional<Endpoint> operators_master_;
  std::atomic<bool> is_replica_ = false;  // True if the node was opened as a replica.
  std::atomic<bool> open_master_ = false;
  std::atomic<bool> shut_out_ = false;
  absl::Status last_error_;
  MonoTime next_offers_;
  MonoTime next_review_;
  std::atomic<bool> has_offer_ = false;
  Mutex turn_;  // Serializes changes to the node's secrets.
  mutable Mutex mutex_;
  Config config_ ABSL_GUARDED_BY(mutex_);
  std::optional<TlsOptions> optional_tls_ ABSL_GUARDED_BY(mutex_);
  std::string unneeded_secret_ ABSL_GUARDED_BY(mutex_);  // See ReviewForeignSecret.
  ServerCredentials offered_ ABSL_GUARDED_BY(mutex_);
  std::optional<Endpoint> offer_to_ ABSL_GUARDED_BY(mutex_);
  // A cached copy of secret_.CommonSecret(), which can block while `secret_` probes other servers.
  std::string common_secret_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_NODE_ACCESS_H_
