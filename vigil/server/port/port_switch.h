// PortSwitch: the server's port. It runs on the thread with which the node accepts,
// so a busy Redis port keeps no server out. Between two nodes, connections wait.
//
//   accept ─▶ first bytes ─┬─ gRPC, from a host that is admitted ─▶ the node
//                          └─ all others ─▶ a pipe ─▶ the Redis port
//
// A server with a plain port and a TLS port shares both. The TLS port takes only TLS. The plain
// port takes TLS, too, because its group may know the server by that port while it moves to TLS.
//
// It holds few connections, and briefly. One that stays undecided is a Redis client, to
// which that port's limits and time-outs apply.
//
// Thread-safety: Admit, RefuseClients and the methods that lock on any thread; the rest one call at a time.
#ifndef VIGIL_SERVER_PORT_PORT_SWITCH_H_
#define VIGIL_SERVER_PORT_PORT_SWITCH_H_

#include <atomic>
#include <list>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/server_node.h"
#include "vigil/redis/net/sockets.h"

namespace vigil::redis {

class PortSwitch final : public SharedPort {
 public:
  // `port` is the node's. Unless it is 0, the TCP sockets that `options` name are shared.
  PortSwitch(RedisServerOptions options, int port)
      : options_(std::move(options)), is_shared_(port != 0) {}

  absl::StatusOr<int> Listen() override;  // opens all the sockets, once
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
  void OnHandedOver(const std::string& address) override {
    const MutexLock lock(mutex_);
    successor_ = address;
  }

  // Returns whether the route has changed.
  bool Set(const NodeRoute& route, std::string note) {
    const MutexLock lock(mutex_);
    note_ = std::move(note);
    return std::exchange(route_, route) != route;
  }
  // Returns the address of the last OnHandedOver, once. Empty: there was none.
  std::string TakeSuccessor() {
    const MutexLock lock(mutex_);
    return std::exchange(successor_, {});
  }

  // For Serve(). Call it once, after Listen.
  std::shared_ptr<const PortSockets> TakeRedisSockets() { return std::move(redis_sockets_); }

  // Listens, and returns duplicates of all sockets, for a Redis port that accepts by itself
  // because no node does yet. It takes other servers for Redis clients, too.
  absl::StatusOr<std::shared_ptr<const PortSockets>> DuplicateSockets();

  enum class Hosts { kNone, kLocal, kAll };
  // Whose new connections may reach the node.
  void Admit(Hosts hosts) { admitted_ = hosts; }
  // While it is set, Redis clients are disconnected, and Leave closes the port for good.
  void RefuseClients(bool refuses) { refuses_clients_ = refuses; }

 private:
  struct Undecided {
    AcceptedSocket socket;
    MonoTime deadline;
    bool tls;
    bool has_news = true;
  };

  // False: descriptors are scarce.
  bool AcceptSome(MonoTime now);
  // False: it has to wait for more bytes.
  bool Route(Undecided& connection, bool may_wait, std::vector<int>& to_node);

  const RedisServerOptions options_;
  const bool is_shared_;
  std::vector<ListeningSocket> listeners_;
  std::shared_ptr<const PortSockets> redis_sockets_;
  std::weak_ptr<const PortSockets> in_use_;  // the same, also when they are taken
  Descriptor epoll_{-1}, timer_{-1}, to_redis_{-1}, to_redis_tls_{-1};
  std::list<Undecided> undecided_;  // the oldest first
  std::atomic<Hosts> admitted_ = Hosts::kNone;
  std::atomic<bool> refuses_clients_ = false;

  mutable Mutex mutex_;
  NodeRoute route_ ABSL_GUARDED_BY(mutex_);
  std::string note_ ABSL_GUARDED_BY(mutex_);
  std::string successor_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PORT_PORT_SWITCH_H_
