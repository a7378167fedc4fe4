// Acceptor: a thread that accepts a node's connections, passes them to gRPC, and enforces the
// limits of a ConnectionTable. The thread sleeps while all connections are authenticated.
//
// gRPC 1.51 would accept any number of connections. An unauthenticated client could then exhaust
// the process's file descriptors, which the storage and the application also need. Worse, after one
// failed accept gRPC would never accept a connection again (grpc/grpc#31080).
//
// Thread-safety: the Intakes callbacks and the logger run on the acceptor's thread.
// Lifetime: the destructor stops listening. No callback runs after it returns.
#ifndef VIGIL_REPLICATION_NET_ACCEPTOR_H_
#define VIGIL_REPLICATION_NET_ACCEPTOR_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/logger.h"
#include "engine/concurrency/thread.h"
#include "replication/net/connection_table.h"
#include "replication/net/listening_sockets.h"
#include "replication/net/log_rate_limiter.h"

namespace vigil::replication {

// Supplies connections to a node that has no listening socket of its own. See
// vigil/internal/hooks.h.
struct ConnectionSource {
  int ready = -1;  // A descriptor that becomes readable when `accept` should be called.
  std::function<std::vector<int>()> accept = {};
};

class Acceptor {
 public:
  // A callback that takes ownership of a connection's non-blocking descriptor. `listener` is the
  // socket that accepted the connection, or -1.
  using Take = std::function<void(int listener, int descriptor)>;
  struct Intakes {
    Take usual;
    // If set, receives the connections that do not begin with a TLS handshake. The acceptor then
    // holds each connection until its first byte arrives, subject to the ConnectionTable's limits.
    Take plain = {};
  };

  // `connections` must outlive the acceptor. If `sockets` is null, connections come from `source`.
  Acceptor(std::unique_ptr<ListeningSockets> sockets, ConnectionSource source,
           ConnectionTable& connections, Intakes intakes, Logger logger);
  ~Acceptor();

 private:
  struct Silent {
    int listener;
    int descriptor;
  };

  void Run();
  // Accepts pending connections until the table is full. Returns false if the process is out of
  // descriptors or memory.
  bool Accept(int socket);
  void AcceptFromSource();
  void Admit(int listener, int descriptor, const std::string& peer);
  // Passes each connection in `silent_` that has sent a byte or has closed to the matching
  // callback.
  void SortByFirstByte();
  // Logs each distinct `why` at most once a minute, even if an attacker connects from many hosts.
  void Warn(const std::string& what, const std::string& why);

  const std::unique_ptr<ListeningSockets> sockets_;
  const ConnectionSource source_;
  ConnectionTable& connections_;
  const Intakes intakes_;
  std::vector<Silent> silent_;
  const Logger logger_;
  LogRateLimiter log_limiter_;
  std::atomic<bool> stopped_{false};
  // An eventfd that wakes the thread for shutdown, or -1. Shutting down a socket also wakes the
  // thread on Linux, but not in every sandbox.
  const int wake_;
  Thread thread_;  // Declared last, because the thread uses the other members.
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_ACCEPTOR_H_
