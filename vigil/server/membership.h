// Membership: the shell of Placement. It opens a server's node, and carries out each step.
//
//   Open ─▶ Attach ─▶ Tick, Tick, ... ─▶ wants_reopen ─▶ BeforeClose ─▶ Open
//
// Thread-safety: ReplicaOf, OnLead and Announce on any thread while the node is open; the rest on one. Decisions take
// turns under a lock, which is held while other servers are asked. Their answers do not need it.
// Lifetime: the arguments of the constructor outlive it.
#ifndef VIGIL_SERVER_MEMBERSHIP_H_
#define VIGIL_SERVER_MEMBERSHIP_H_

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/hooks.h"
#include "vigil/node.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/server/modes.h"
#include "vigil/server/node_access.h"
#include "vigil/server/node_folder.h"
#include "vigil/server/placement/placement.h"
#include "vigil/server/redis_files.h"
#include "vigil/server/server_files.h"

namespace vigil::redis {

class Membership {
 public:
  // `beside` is the sentinel.conf beside the server's file.
  Membership(const ServerHost& as_read, const SentinelConfig& beside,
             const Process& process, OpenNode open);

  // With the options of `config`, which CONFIG SET may have changed.
  absl::StatusOr<std::unique_ptr<Node>> Open(const Config& config);
  // Before the node's `service` has clients.
  void Attach(Service& service);
  // Call it several times a second. May wait for other servers.
  void Tick(Service& service);
  // As Host::replicaof.
  absl::Status ReplicaOf(Service& service,
                         const std::optional<Endpoint>& master, bool watched);
  // The next Tick looks there. Does not wait.
  void OnLead(Placement::Lead lead);
  // Publishes replica-announce-ip and -port of `changed`.
  absl::Status Announce(Node& node, const Config& changed) const;
  bool wants_reopen() const { return wants_reopen_; }
  // REQUIRES: the port is closed, so that no client writes any more.
  void BeforeClose(Node& node);

  NodeAccess& access() { return access_; }
  PortSwitch& port() { return *port_; }

 private:
  // To another directory.
  struct Move {
    bool forks = false;  // it takes its data along
    // It stays, with this placement, if its log has writes.
    std::optional<Placement> unless_empty = {};
    Descriptor snapshot{-1};    // what a server that stores nothing takes along
    LimitsInForce limits = {};  // within which the snapshot lies
    std::optional<uint32_t> protocol =
        {};  // of the group whose data it takes along
  };

  using Certificate =
      std::pair<TlsOptions, std::optional<absl::Time>>;  // and its end

  bool is_private() const { return files_.addresses().port() == 0; }
  absl::Status Place(const Config& config)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Options OptionsFor(const Config& config)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // `dump`: for a node without a data_dir, the RDB file to begin with; empty: none.
  absl::StatusOr<std::unique_ptr<Node>> OpenWith(Options options,
                                                 const std::string& dump,
                                                 const LoadContext& loading)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  ServerFacts FactsOf(Service& service, const NodeStatus& status)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Fork(Node& node) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::optional<ServerFacts> Look(const std::string& address);
  std::optional<Placement::Lead> TakeLead();
  // Tells clients and other servers what the placement says.
  void Show(Service& service, const NodeStatus& status)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The placement's part of Tick. Returns the status that it has used, which is
  // costly; nullopt if the node is about to be opened again.
  std::optional<NodeStatus> Review(Service& service);
  void FollowRenewal(Service& service, const NodeStatus& status);
  // Decides and acts. If the action fails, the placement is `fallback` again.
  absl::Status Advance(Service& service, const NodeStatus& status,
                       const std::optional<Placement::Lead>& lead,
                       const Placement& fallback)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Execute(const Placement::Step& step, Service& service)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WarnOnce(const std::string& what, const absl::Status& status) {
    process_.WarnOnce(what, status, last_errors_[what]);
  }

  const ServerHost& as_read_;
  const Process& process_;
  const OpenNode open_;
  ServerFiles files_;
  NodeFolder folder_;
  const std::shared_ptr<PortSwitch> port_;
  NodeAccess access_;
  std::atomic<bool> wants_reopen_ = false;
  Certificate certificate_;  // that the Redis port has read

  Mutex mutex_;
  std::optional<Placement> placement_ ABSL_GUARDED_BY(mutex_);
  std::optional<Move> move_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, absl::Status> last_errors_;  // under it, too

  Mutex lead_mutex_;  // for OnLead, which must not wait
  std::optional<Placement::Lead> lead_ ABSL_GUARDED_BY(lead_mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_MEMBERSHIP_H_
