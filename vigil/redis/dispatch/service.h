// Service: all that the sessions of one port share. It knows no sockets.
//
//   auto service = std::make_unique<Service>(nullptr, options);  // a sentinel's
//   AddConnectionCommands(service->commands());                  // commands/groups.h
//   service->commands().Add("", {{"sentinel|myid", 2, kAdmin, MyId}});
//   auto server = Serve(std::move(service));                     // net/server.h
//
// Thread-safety: thread-safe, once the table is filled.
// Lifetime: the node outlives it, and it outlives its sessions.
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
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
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

// The version whose commands these are. Clients decide by it what they send.
inline constexpr std::string_view kRedisVersion = "7.4.0";

// The node as of one moment, for a transaction, which cannot ask it.
struct ShownNode {
  NodeStatus status;
  std::optional<RedisFollowerStatus> following;
};

class Service {
 public:
  // Of the node. The first two are its group's, and may change at any time.
  struct Limits {
    int databases = 1;
    size_t max_value_bytes = 0;
    bool has_disk = false;
  };

  // Without a node it is a sentinel's port, and its table has no data commands.
  Service(Node* node, const RedisServerOptions& options);

  Node* node() const { return node_; }
  Limits limits() const;

  CommandTable& commands() { return commands_; }
  Statistics& statistics() { return statistics_; }
  Users& users() { return users_; }
  Clients& clients() { return clients_; }
  ReadyClients& ready_clients() { return ready_clients_; }
  Channels& channels() { return channels_; }
  Tracking& tracking() { return tracking_; }
  // For calls that wait, so that the threads that serve clients never do.
  Executor& workers() { return workers_; }

  // Once the port is open, `port` and `tls_port` are those that it got.
  std::shared_ptr<const RedisServerOptions> options() const;
  // Calls `change` on a copy, under a lock. If the copy is valid, it holds for each
  // session from its next command on. Where the port listens does not change.
  absl::Status ChangeOptions(absl::FunctionRef<void(RedisServerOptions&)> change);
  // Rises with each change.
  uint64_t options_version() const { return options_version_; }
  bool wants_events() const { return wants_events_; }

  // Until this is called, there is only the default user. Clients whose user is gone are
  // disconnected, and so are subscribers of channels that they have lost.
  void SetUsers(acl::UserMap users);

  // From now on no client is accepted and no command begins. Each connection ends
  // when it has its replies; but with kHandOff, one that can move to another service waits for that.
  enum class Connections { kClose, kHandOff };
  void Drain(Connections connections = Connections::kClose);
  bool hands_off() const { return hands_off_; }
  bool draining() const { return draining_; }

  // What the program that owns the process knows, and the node does not.
  struct Standby {
    std::string master = {};  // the address of its `replicaof`
    // Of all writes. kNotMaster: the server is about to follow `master`, whatever its node is.
    Reason refusal = Reason::kNone;
    std::string explanation = {};  // of that, for an operator
    // Fields for the section Replication of INFO.
    std::vector<std::pair<std::string, std::string>> info = {};
  };
  void SetStandby(Standby standby);
  Reason refusal() const { return refusal_; }
  Standby standby() const;
  // The node's, with the role that clients are to see.
  NodeStatus ShownStatus() const;

  // Whether the node is a replica without a link to its master, as of a moment ago.
  bool IsStale(absl::Time now);

  // If the node may follow a Redis: set before the first client. It outlives the service.
  RedisFollower* follower = nullptr;
  // Of the master of a store that follows a Redis. To clients it is a replica of that.
  std::optional<RedisFollowerStatus> Following() const;

  // Makes new connections use these files, or says why they cannot. The server sets it
  // before its first client, if it has a TLS port.
  std::function<absl::Status(const TlsOptions&)> load_tls;

  // kInvalidArgument if no write of this node could ever reach `ack`.
  absl::Status CheckAck(Ack ack) const;
  void Log(LogSeverity severity, std::string_view line) const;

 private:
  Node* const node_;
  const bool has_disk_;

  Mutex change_mutex_;  // one change of options at a time
  mutable Mutex options_mutex_;
  std::shared_ptr<const RedisServerOptions> options_ ABSL_GUARDED_BY(options_mutex_);
  Standby standby_ ABSL_GUARDED_BY(options_mutex_);
  std::atomic<Reason> refusal_ = Reason::kNone;
  std::atomic<uint64_t> options_version_ = 0;
  std::atomic<bool> wants_events_;
  std::atomic<bool> draining_ = false;
  std::atomic<bool> hands_off_ = false;
  std::atomic<bool> linked_ = false;
  std::atomic<int64_t> linked_tick_ = 0;  // when that was asked

  CommandTable commands_;
  Statistics statistics_;
  Users users_;
  Clients clients_;
  ReadyClients ready_clients_;
  Channels channels_;
  Tracking tracking_;
  // The last, since its tasks use the others. So many clients at once can wait for
  // the master, or under back-pressure; each client has one task at most.
  Executor workers_{{.thread = "vigil-redis-job", .threads_max = 64}};
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_SERVICE_H_
