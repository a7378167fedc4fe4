// RedisFollower: makes a store the replica of a running Redis or Valkey, so that an application can
// move to Vigil without stopping. docs/server/migrating.md has the procedure.
//
//   auto follower = vigil::RedisFollower::Attach(*node, {.password = "secret"});
//   follower->Follow("10.0.0.1:6379");  // once, on the master
//   ...                                 // stop Redis' writers, and wait for status().offset
//   follower->Promote();                // the store takes writes
//
// Until it is promoted, the store is an external replica of that Redis: it serves reads and refuses
// writes. The store itself records which Redis it follows, and the replication offset it has
// reached. So attach a follower to each node of a group whenever that node is opened. Whichever
// node is master then resumes the replication, and each of Redis' writes is applied exactly once.
//
// It is part of the library vigil::redis.
//
// Thread-safety: thread-safe. It has a thread only while this node follows.
// Lifetime: destroy it before the node, and not in a callback of the node.
#ifndef VIGIL_REDIS_FOLLOWER_H_
#define VIGIL_REDIS_FOLLOWER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/node.h"
#include "vigil/security.h"

#pragma GCC visibility push(default)
namespace vigil {

// The directive of redis.conf that has the same meaning is given in parentheses.
struct RedisFollowerOptions {
  // The credentials for Redis. The user must be allowed to run PSYNC and REPLCONF. An empty `user`
  // means the default user, and an empty `password` means none. (masteruser, masterauth)
  std::string user = {};
  std::string password = {};

  // If set, the follower connects to Redis with TLS. Of the TlsOptions, only the file names and the
  // field `optional` are used. Any certificate signed by the CA is accepted. (tls-replication)
  std::optional<TlsOptions> tls = {};

  // The address under which Redis lists this replica. If the host is empty, Redis uses the
  // connection's source address. (replica-announce-ip, replica-announce-port)
  std::string announced_host = {};
  int announced_port = 0;

  // If set, receives messages about syncs and errors, on the follower's thread.
  std::function<void(LogSeverity, std::string_view)> logger = {};
};

struct RedisFollowerStatus {
  std::string source = {};  // The Redis, as "host:port". Empty if the store follows none.
  bool has_copy = false;    // True once a full sync has ended, so that the store serves reads.
  uint64_t offset = 0;      // The replication offset, comparable with Redis' master_repl_offset.

  // The remaining fields are set only on the master.
  bool linked = false;  // True while Redis' writes are arriving.
  absl::Duration unlinked_for = absl::ZeroDuration();
  absl::Status error = {};  // Why the follower is not linked.
  // True if Redis has sent something that Vigil cannot apply, so the copy needs a full sync. The
  // sync starts automatically unless `error` is kUnimplemented. In that case, remove the cause and
  // call Follow.
  bool stopped = false;
};

class RedisFollower {
 public:
  static std::unique_ptr<RedisFollower> Attach(Node& node,
                                               const RedisFollowerOptions& options = {});

  virtual ~RedisFollower() = default;
  RedisFollower(const RedisFollower&) = delete;
  RedisFollower& operator=(const RedisFollower&) = delete;

  // Records that the store follows the Redis at `source` ("host:port"), in place of any Redis that
  // it has followed so far. Does not wait for the data; use Node::WaitUntilReady for that. A full
  // sync needs room for Redis' snapshot in the data_dir, or in the temporary directory if the node
  // has no data_dir.
  //   kInvalidArgument     `source` is not a valid address
  //   kFailedPrecondition  this node is not the master, or the store has keys of its own
  //   others               those of a write with Ack::kQuorum
  [[nodiscard]] virtual absl::Status Follow(const std::string& source) = 0;

  // Stops following, for good. OK means that the store takes writes, and that no failover loses
  // what it has copied. It is no error if the store follows nobody.
  //   kFailedPrecondition  this node is not the master, or the copy is incomplete or stopped
  //   others               those of a write with Ack::kQuorum
  [[nodiscard]] virtual absl::Status Promote() = 0;

  // Replaces the options. The new options apply from the next connection on.
  virtual void SetOptions(const RedisFollowerOptions& options) = 0;

  virtual RedisFollowerStatus status() const = 0;

 protected:
  RedisFollower() = default;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_REDIS_FOLLOWER_H_
