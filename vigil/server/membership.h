// Membership: finds a server its group (config/deployment.h), opens its node, and
// does for it what an application does with AddReadReplica and Failover.
//
// It never recovers a group, because it cannot tell lost servers from a partition.
// Data are set aside only by REPLICAOF: an operator's, or that of ClaimStrays.
//
//   Open ─▶ Prepare ─▶ Tick, Tick, ... ─▶ wants_reopen ─▶ BeforeClose ─▶ Open
//
// A replica must ask its master for the address of its node. Until that answers,
// it has a *provisional* node, whose directory is thrown away afterwards.
//
// Thread-safety: ReplicaOf and SetAccess on any thread while the node is open; the rest on one.
// Lifetime: `config` and `process` outlive it.
#ifndef VIGIL_SERVER_MEMBERSHIP_H_
#define VIGIL_SERVER_MEMBERSHIP_H_

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/mutex.h"
#include "vigil/client.h"
#include "vigil/node.h"
#include "vigil/redis/config/config.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/server/node_folder.h"
#include "vigil/server/peers/addresses.h"
#include "vigil/server/peers/openssl_connection.h"
#include "vigil/server/peers/secret_change.h"
#include "vigil/server/port/port_switch.h"
#include "vigil/server/process/process.h"

namespace vigil::redis {

class Membership {
 public:
  // `sentinel` is the sentinel.conf beside the server's file.
  Membership(const Config& config, const SentinelConfig& sentinel,
             const Process& process);

  // With the options of `config`, which CONFIG SET may have changed.
  absl::StatusOr<std::unique_ptr<Node>> Open(const Config& config);
  // Obeys what was edited in the files. False: no client may be served yet; unless
  // wants_reopen(), call it again.
  bool Prepare(Node& node);
  // Call it several times a second. May wait for other servers.
  void Tick(Node& node);
  // As Host::replicaof. `ack` is that of the port.
  absl::Status ReplicaOf(Node& node, const std::optional<Endpoint>& master,
                         Ack ack);
  // As Host::set_access.
  absl::Status SetAccess(Node& node, const Config& config);
  // As of the last SetAccess.
  Config access() const;
  // With which a client gets into this server's group; without addresses.
  ClientOptions ClientCredentials() const;
  PortSwitch& port() { return *port_; }
  bool wants_reopen() const;
  // REQUIRES: the port is closed, so that no client writes any more.
  void BeforeClose(Node& node);

 private:
  struct Move {
    Placement to;
    NodeFolder::OldData old;
    bool only_if_empty = false;
  };

  // A server to follow, and this one's place in its group.
  struct Target {
    ServerInfo info;
    Placement placement;
  };

  bool IsReplica(const Placement& placement) const;
  Credentials CredentialsOf(bool as_replica) const;
  SecurityOptions SecurityOf(const Config& config) const;
  void GuardPort(const Config& config);
  // Whether only this replica has a password. nullopt: its master does not answer.
  std::optional<bool> HasOpenMaster() const;
  absl::StatusOr<std::unique_ptr<Node>> OpenNode(const Config& config,
                                                 const Placement& placement);
  absl::Status Place();
  Options OptionsFor(const Config& config, const Placement& placement) const;
  Placement Alone() const;
  std::optional<Placement> Among(const MonitorConfig& monitor) const;
  absl::StatusOr<ServerInfo> Ask(const Endpoint& server) const;
  // kAlreadyExists: `own` is in that server's group.
  absl::StatusOr<Target> Following(const Endpoint& master,
                                   const NodeStatus* own) const;
  absl::Status Follow(const Endpoint& master, const NodeStatus& status,
                      Ack ack);
  absl::Status Promote(Node& node, const NodeStatus& status);
  void ScheduleMove(Placement to, NodeFolder::OldData old,
                    bool only_if_empty = false);
  std::optional<Move> TakeMove();
  void ObeyDirective(Node& node, const NodeStatus& status);
  void FindGroup();
  void WarnIfExpelled(const NodeStatus& status);
  void Enlist(const NodeStatus& status);
  void ClaimStrays(const NodeStatus& status);
  void AdjustOptions(Node& node, const NodeStatus& status);

  const Config& config_;
  const Process& process_;
  const Addresses addresses_;
  NodeFolder folder_;
  const std::shared_ptr<PortSwitch> port_;
  SecretChange secret_;
  // The node has no secret, like its master's, and therefore takes no calls.
  bool open_master_ = false;
  std::atomic<bool> open_master_changed_ = false;
  std::optional<MonitorConfig> monitor_;  // that names this server and others
  Placement placement_;                   // no name: not placed yet
  bool provisional_ = false;
  struct {
    bool first = true;
    bool wants_first_term = false;  // it runs with the best priority meanwhile
    int min_replicas = 0;           // as far as there were members for it
    absl::Status following, enlisting, claiming, expelled,
        secret;  // the last errors
  } ticks_;

  Mutex replicaof_mutex_;  // one ReplicaOf at a time
  mutable Mutex mutex_;
  std::optional<Move> move_ ABSL_GUARDED_BY(mutex_);
  Config access_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_MEMBERSHIP_H_
