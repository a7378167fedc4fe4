// PortSwitch: shares the server's TCP port between the node (gRPC) and Redis clients. It runs on
// the node's accepting thread, so a busy Redis port cannot block other servers. While the node is
// being reopened, new connections wait.
//
//   accept ─▶ first bytes ─┬─ gRPC, from a host that is admitted ─▶ the node
//                          └─ all others ─▶ a pipe ─▶ the Redis port
//
// If a server has a plain port and a TLS port, both are shared. The TLS port accepts only TLS. The
// plain port also accepts TLS, because the group may still know the server by that port during a
// migration to TLS.
//
// The switch holds only a few connections, for a short time. A connection whose protocol stays
// unclear is passed to the Redis port, whose limits and timeouts then apply.
//
// Thread-safety: Admit(), RefuseClients(), route(), note(), Set(), IsRemoved(),
// SetRemovedCommands(), OnHandedOver() and TakeSuccessor() are thread-safe. Calls of the other methods must not overlap.
#ifndef VIGIL_SERVER_PORT_PORT_SWITCH_H_
#define VIGIL_SERVER_PORT_PORT_SWITCH_H_

#include <atomic>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/server_node.h"
#include "vigil/redis/net/sockets.h"

namespace vigil::redis {

class PortSwitch final : public SharedPort {
 public:
  // `port` is the node's port. Unless it is 0, the TCP sockets in `options` are shared with the
  // node.
  PortSwitch(RedisServerOptions options, int port)
      : options_(std::move(options)), is_shared_(port != 0) {}

  absl::StatusOr<int> Listen() override;  // Opens all sockets. Idempotent.
  std::vector<int> Accept() override;
  void Leave() override;
  NodeRoute route() const override {
    const MutexLock lock(mutex_);
    return route_;
  }
  std::string note() const override {
    const MutexLock lock(mutex_);
    return note_;
  }
  bool IsRemoved(std::string_view command) const override {
    const MutexLock lock(mutex_);
    return removed_commands_.contains(std::string(command));
  }
  void OnHandedOver(const std::string& address) override {
    const MutexLock lock(mutex_);
    successor_ = address;
  }

  // Sets the values that the node reads through route() and note(). Returns true if `route` differs
  // from the previous value.
  bool Set(const NodeRoute& route, std::string note) {
    NodeRoute former;  // It may own a backup, which takes long to free.
    const MutexLock lock(mutex_);
    note_ = std::move(note);
    former = std::exchange(route_, route);
    return former != route;
  }
  void SetRemovedCommands(std::set<std::string> commands) {
    const MutexLock lock(mutex_);
    removed_commands_ = std::move(commands);
  }
  // Returns and clears the address from the last OnHandedOver(). Empty if there was no handover.
  std::string TakeSuccessor() {
    const MutexLock lock(mutex_);
    return std::exchange(successor_, {});
  }

  // Returns the sockets to pass to Serve(). Call this once, after Listen().
  std::shared_ptr<const PortSockets> TakeRedisSockets() { return std::move(redis_sockets_); }

  // Starts listening, and returns duplicates of all sockets. They let a Redis port accept
  // connections directly while no node is open. That port treats other servers as Redis clients
  // too.
  absl::StatusOr<std::shared_ptr<const PortSockets>> DuplicateSockets();

  enum class Hosts { kNone, kLocal, kAll };
  // Sets which hosts may open new connections to the node.
  void Admit(Hosts hosts) { admitted_ = hosts; }
  // While `refuses` is true, new Redis clients are disconnected, and Leave() closes the port
  // permanently.
  void RefuseClients(bool refuses) { refuses_clients_ = refuses; }

 private:
  struct Undecided {
    AcceptedSocket socket;
    MonoTime deadline;
    bool tls;
    bool is_readable = true;
  };

  // Returns false if too few file descriptors are free.
  bool AcceptSome(MonoTime now);
  // Passes the connection to the node or the Redis port. Returns false if more bytes are needed
  // first.
  bool Route(Undecided& connection, bool may_wait, std::vector<int>& to_node);

  const RedisServerOptions options_;
  const bool is_shared_;
  std::vector<ListeningSocket> listeners_;
  std::shared_ptr<const PortSockets> redis_sockets_;
  // Refers to redis_sockets_, even after TakeRedisSockets().
  std::weak_ptr<const PortSockets> in_use_;
  Descriptor epoll_{-1}, timer_{-1}, to_redis_{-1}, to_redis_tls_{-1};
  std::list<Undecided> undecided_;  // Ordered from oldest to newest.
  std::atomic<Hosts> admitted_ = Hosts::kNone;
  std::atomic<bool> refuses_clients_ = false;

  mutable Mutex mutex_;
  NodeRoute route_ ABSL_GUARDED_BY(mutex_);
  std::string note_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> removed_commands_ ABSL_GUARDED_BY(mutex_);
  std::string successor_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PORT_PORT_SWITCH_H_
