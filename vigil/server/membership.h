// Membership: opens a server's node, and performs the I/O for Placement, which decides which group
// the server is in. It implements PlacementDriver::Host.
//
// The server calls Open() and Attach(), and then calls Tick() regularly. When wants_reopen()
// returns true, the server calls BeforeClose() and Retire(), and starts again with Open().
//
// Thread-safety: ReplicaOf() and Announce() may be called on any thread while the node is open. All
// other methods must be called on one thread. A lock serializes the decisions. Answering other
// servers' probes does not need that lock.
// Lifetime: the constructor's arguments must outlive this object.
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
  // `beside` is the sentinel.conf in the same directory as the server's config file.
  Membership(const ServerHost& as_read, const SentinelConfig& beside, const Process& process,
             OpenNode open);

  // Opens the node with the options in `config`, which CONFIG SET may have changed since the start.
  absl::StatusOr<std::unique_ptr<Node>> Open(const Config& config);
  // Connects this object to the node's Redis service. Call this before `service` has clients.
  void Attach(Service& service);
  // Call this several times a second. May block while probing other servers.
  void Tick();
  // Like Process::Sleep(). While a master refuses writes for lack of voters, this also polls, so
  // that writes resume as soon as the voters have joined.
  bool Sleep(absl::Duration time);
  // Executes REPLICAOF. Implements ServerHost::replicaof.
  absl::Status ReplicaOf(const std::optional<Endpoint>& master);
  // Publishes replica-announce-ip and replica-announce-port from `changed` as labels of the node.
  absl::Status Announce(Node& node, const Config& changed) const;
  bool wants_reopen() const { return wants_reopen_; }
  // REQUIRES: the port is closed, so that no client writes any more.
  void BeforeClose(Node& node);
  // Closes a node that another one will replace. A server without a disk keeps the closed node until
  // it has the data of its new group. REQUIRES: BeforeClose() has been called.
  void Retire(std::unique_ptr<Node> node);
  // Call this after the last node has closed. If the node handed over to another master, saves that
  // master as `replicaof`.
  void BeforeExit();

  NodeAccess& access() { return access_; }
  PortSwitch& port() { return *port_; }

 private:
  // The TLS options, and the time at which their certificate expires.
  using Certificate = std::pair<TlsOptions, std::optional<absl::Time>>;

  bool is_private() const { return files_.addresses().port() == 0; }
  absl::Status Place(const Config& config) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Fails if the server that wrote `saved` still answers at its address. Opens no port.
  absl::Status CheckIsNoCopy(PlacementState saved, const std::string& address,
                             const Config& config);
  Options OptionsFor(const Config& config) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // `dump` is the RDB file to load into a node that has no data_dir, or empty to load nothing.
  absl::StatusOr<std::unique_ptr<Node>> OpenWith(Options options, const std::string& dump,
                                                 const LoadContext& loading)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Review();
  void FinishMove(Node& node);
  void FollowRenewal(const NodeStatus& status);
  // Gets a server's facts by logging in to its Redis port. This is needed if the server is a real
  // Redis, or has a secret that this node lacks.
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
  Certificate certificate_;     // The certificate that the Redis port has loaded.
  Service* service_ = nullptr;  // Set by Attach().
  // True from when the old data are set aside, on disk or in backup_, until the new node is ready.
  std::atomic<bool> has_moved_ = false;

  Mutex mutex_;
  std::optional<PlacementDriver> driver_ ABSL_GUARDED_BY(mutex_);
  // The old data of a server without a disk.
  std::shared_ptr<const engine::Engine> backup_ ABSL_GUARDED_BY(mutex_);

  Mutex events_mutex_;  // Never held while blocking.
  std::set<std::string> claimers_ ABSL_GUARDED_BY(events_mutex_);
  std::map<std::string, absl::Status> last_errors_ ABSL_GUARDED_BY(events_mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_MEMBERSHIP_H_
