// Membership: the shell of Placement. It opens a server's node, and is the host of PlacementDriver.
//
//   Open ─▶ Attach ─▶ Tick, Tick, ... ─▶ wants_reopen ─▶ BeforeClose ─▶ Open
//
// Thread-safety: ReplicaOf and Announce on any thread while the node is open; the rest on one.
// Decisions take turns under a lock. The answers to other servers do not need it.
// Lifetime: the arguments of the constructor outlive it.
#ifndef VIGIL_SERVER_MEMBERSHIP_H_
#define VIGIL_SERVER_MEMBERSHIP_H_

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/mutex.h"
#include "vigil/node.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/server/modes.h"
#include "vigil/server/node_access.h"
#include "vigil/server/node_folder.h"
#include "vigil/server/placement_driver.h"
#include "vigil/server/redis_files.h"
#include "vigil/server/server_files.h"

namespace vigil::redis {

class Membership final : private PlacementDriver::Host {
 public:
  // `beside` is the sentinel.conf beside the server's file.
  Membership(const ServerHost& as_read, const SentinelConfig& beside, const Process& process,
             OpenNode open);

  // With the options of `config`, which CONFIG SET may have changed.
  absl::StatusOr<std::unique_ptr<Node>> Open(const Config& config);
  // Before the node's `service` has clients.
  void Attach(Service& service);
  // Call it several times a second. May wait for other servers.
  void Tick();
  // As Process::Sleep. A master that waits for voters takes writes as soon as it has them.
  bool Sleep(absl::Duration time);
  // As ServerHost::replicaof.
  absl::Status ReplicaOf(const std::optional<Endpoint>& master);
  // Publishes replica-announce-ip and -port of `changed`.
  absl::Status Announce(Node& node, const Config& changed) const;
  bool wants_reopen() const { return wants_reopen_; }
  // REQUIRES: the port is closed, so that no client writes any more.
  void BeforeClose(Node& node);
  // After the last node has closed. A master that has handed over saves its new `replicaof`.
  void BeforeExit();

  NodeAccess& access() { return access_; }
  PortSwitch& port() { return *port_; }

 private:
  using Certificate = std::pair<TlsOptions, std::optional<absl::Time>>;  // and its end

  bool is_private() const { return files_.addresses().port() == 0; }
  absl::Status Place(const Config& config) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Options OptionsFor(const Config& config) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // `dump`: for a node without a data_dir, the RDB file to begin with; empty: none.
  absl::StatusOr<std::unique_ptr<Node>> OpenWith(Options options, const std::string& dump,
                                                 const LoadContext& loading)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Review();
  void FollowRenewal(const NodeStatus& status);
  // For the operator's master, which may be a real Redis, or have a secret that the node lacks.
  std::optional<ServerFacts> LogIn(const Endpoint& server);
  absl::Status WarnOnce(const std::string& what, absl::Status status);

  // --- PlacementDriver::Host
  ServerFacts ReadFacts() override;
  bool HasWrites() override { return MayHaveWrites(*service_->node()); }
  Probes Probe(const PlacementDriver::Query& query) override;
  void Publish(const Placement& placement, const ServerFacts& own) override;
  absl::Status Execute(const Placement::Step& step) override;
  absl::Status Save(const PlacementState& state) override;
  absl::Status RewriteConfig(const std::string& replicaof, const KnownServers& known) override;
  absl::Status SetDataAside() override;

  const ServerHost& as_read_;
  const Process& process_;
  const OpenNode open_;
  const ServerFiles files_;
  NodeFolder folder_;
  const std::shared_ptr<PortSwitch> port_;
  NodeAccess access_;
  std::atomic<bool> wants_reopen_ = false;
  Certificate certificate_;              // that the Redis port has read
  Service* service_ = nullptr;           // since Attach
  std::atomic<bool> has_moved_ = false;  // since the last RemoveReplaced with a node

  Mutex mutex_;
  std::optional<PlacementDriver> driver_ ABSL_GUARDED_BY(mutex_);

  Mutex events_mutex_;  // never held during a wait
  std::set<std::string> claimers_ ABSL_GUARDED_BY(events_mutex_);
  std::map<std::string, absl::Status> last_errors_ ABSL_GUARDED_BY(events_mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_MEMBERSHIP_H_
