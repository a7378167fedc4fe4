// A Service holds all the state that the sessions of one port share. It does not use sockets.
//
//   auto service = std::make_unique<Service>(nullptr, options);  // a sentinel has no node
//   AddConnectionCommands(service->commands());                  // commands/groups.h
//   service->commands().Add("", {{"sentinel|myid", 2, kAdmin, MyId}});
//   auto server = Serve(std::move(service));                     // net/server.h
//
// Thread-safety: thread-safe, once the table is filled.
// Lifetime: the node must outlive the service, and the service must outlive its sessions.
#ifndef VIGIL_REDIS_DISPATCH_SERVICE_H_
#define VIGIL_REDIS_DISPATCH_SERVICE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/base/random.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "vigil/cache_node.h"
#include "vigil/node.h"
#include "vigil/reason.h"
#include "vigil/redis.h"
#include "vigil/redis/dispatch/clients.h"
#include "vigil/redis/dispatch/command_table.h"
#include "vigil/redis/dispatch/ready_clients.h"
#include "vigil/redis/dispatch/statistics.h"
#include "vigil/redis/dispatch/users.h"
#include "vigil/redis/follower.h"
#include "vigil/redis/pubsub/channels.h"
#include "vigil/redis/pubsub/tracking.h"

namespace vigil::redis {

// The Redis version that Vigil reports. Clients use the version to decide which commands to send.
inline constexpr std::string_view kRedisVersion = "7.4.0";

// A snapshot of the node's status for INFO in a script. A transaction cannot query the node itself.
struct ShownNode {
  NodeStatus status;
  std::optional<RedisFollowerStatus> following;
};

class Service {
 public:
  // The limits of the node. `databases` and `max_value_bytes` are set by the node's group, and may
  // change at any time.
  struct Limits {
    int databases = 1;
    size_t max_value_bytes = 0;
    bool has_disk = false;
  };

  // `node` is null for a sentinel's port, and for the port of a `cache_node`. The command table must then have no data commands.
  Service(Node* node, const RedisServerOptions& options, CacheNode* cache_node = nullptr);

  Node* node() const { return node_; }
  CacheNode* cache_node() const { return cache_node_; }
  // Tells the replies of CACHE.STAMP from those of another process.
  const std::string stamp_prefix = std::to_string(RandomFromSystem()) + ":";
  // Returns the store of the locks, rate limiters and messages. Null on a sentinel's port.
  Store* store() const { return store_; }
  Limits limits() const;

  CommandTable& commands() { return commands_; }
  Statistics& statistics() { return statistics_; }
  Users& users() { return users_; }
  Clients& clients() { return clients_; }
  ReadyClients& ready_clients() { return ready_clients_; }
  Channels& channels() { return channels_; }
  Tracking& tracking() { return tracking_; }
  // Returns the thread pool for blocking calls. The threads that serve clients must never block.
  Executor& workers() { return workers_; }

  // Returns the current options. Once the port is open, `port` and `tls_port` are the numbers that
  // were actually bound. `ack` is never Ack::kDefault.
  std::shared_ptr<const RedisServerOptions> options() const;
  // Calls `change` on a copy of the options, under a lock. If the changed options are valid, each
  // session uses them from its next command on. The listening addresses cannot be changed.
  absl::Status ChangeOptions(absl::FunctionRef<void(RedisServerOptions&)> change);
  // Returns a number that increases with each change of the options.
  uint64_t options_version() const { return options_version_; }
  bool wants_events() const { return wants_events_; }

  // Replaces the ACL users. Before the first call, only the default user exists. A client is
  // disconnected if its user was deleted, or may no longer use a channel to which it is subscribed.
  void SetUsers(acl::UserMap users);

  // After Drain(), no client is accepted and no command starts. Each connection closes once its
  // replies are sent. With kHandOff, a connection that can move to another service stays open
  // instead.
  enum class Connections { kClose, kHandOff };
  void Drain(Connections connections = Connections::kClose);
  bool hands_off() const { return hands_off_; }
  bool draining() const { return draining_; }

  // Replication state that the hosting program knows, but the node does not.
  struct Standby {
    std::string master = {};  // The address in the server's `replicaof`.
    // The reason for refusing all writes, or kNone. kNotMaster means that the server is about to
    // follow `master`, whatever role its node has.
    Reason refusal = Reason::kNone;
    std::string explanation = {};  // Explains `refusal` to an operator.
    // Fields for the section Replication of INFO.
    std::vector<std::pair<std::string, std::string>> info = {};
  };
  void SetStandby(Standby standby);
  Reason refusal() const { return refusal_; }
  Standby standby() const;
  // Returns the node's status, adjusted to the role that clients should see.
  NodeStatus ShownStatus() const;

  // Returns true if the node is a replica without a link to its master. The result may be up to 100
  // ms old.
  bool IsStale(absl::Time now);

  // Must be set before the first client connects, if the node may follow a Redis server. The
  // follower must outlive the service.
  RedisFollower* follower = nullptr;
  // Returns the follower's status if this node is the master of a group that follows a Redis
  // server, and otherwise nullopt. Clients see such a node as a replica of the Redis server.
  std::optional<RedisFollowerStatus> Following() const;

  // Loads new TLS certificates and keys for future connections, or returns why they are unusable. A
  // server with a TLS port sets this function before it accepts the first client.
  std::function<absl::Status(const TlsOptions&)> load_tls;

  // Returns kInvalidArgument if `ack` requires a write to disk, and the node has no data directory.
  absl::Status CheckAck(Ack ack) const;
  void Log(LogSeverity severity, std::string_view line) const;

 private:
  Node* const node_;
  CacheNode* const cache_node_;
  Store* const store_;
  const bool has_disk_;

  Mutex change_mutex_;  // Serializes changes of the options.
  mutable Mutex options_mutex_;
  std::shared_ptr<const RedisServerOptions> options_ ABSL_GUARDED_BY(options_mutex_);
  Standby standby_ ABSL_GUARDED_BY(options_mutex_);
  std::atomic<Reason> refusal_ = Reason::kNone;
  std::atomic<uint64_t> options_version_ = 0;
  std::atomic<bool> wants_events_;
  std::atomic<bool> draining_ = false;
  std::atomic<bool> hands_off_ = false;
  std::atomic<bool> linked_ = false;
  std::atomic<int64_t> linked_tick_ = 0;  // When `linked_` was updated, in units of 100 ms.

  CommandTable commands_;
  Statistics statistics_;
  Users users_;
  Clients clients_;
  ReadyClients ready_clients_;
  Channels channels_;
  Tracking tracking_;
  // Declared last, because its tasks use the other members. `threads_max` limits how many clients
  // can be in a blocking call at once, such as a wait for the master or for back-pressure to end.
  Executor workers_{{.thread = "vigil-redis-job", .threads_max = 64}};
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_SERVICE_H_
