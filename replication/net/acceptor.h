// Acceptor: a thread that accepts a node's connections, hands them on, and keeps
// them within the bounds of a ConnectionTable. It sleeps while all have
// authenticated.
//
// gRPC 1.51 would accept any number, so a stranger could use up the descriptors
// of the process, which the disk and the application need, too. And after one
// such failure it would never accept a connection again (grpc/grpc#31080).
//
// Thread-safety: the intakes and the logger are called on its thread.
// Lifetime: the destructor stops listening; no call of an intake follows.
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

// The connections of a node that does not listen itself. Explained in
// vigil/internal/hooks.h.
struct ConnectionSource {
  int ready = -1;  // a descriptor that is readable when `accept` is due
  std::function<std::vector<int>()> accept = {};
};

class Acceptor {
 public:
  // Gets the descriptor of a connection, which does not block, and must close it
  // some time. `listener` is the socket that accepted it, or -1.
  using Take = std::function<void(int listener, int descriptor)>;
  struct Intakes {
    Take usual;
    // If it is set, it gets the connections that do not begin with a TLS handshake. Each
    // connection then stays here until its first byte, within the bounds of the table.
    Take plain = {};
  };

  // `connections` must outlive it. If `sockets` is null, `source` takes their place.
  Acceptor(std::unique_ptr<ListeningSockets> sockets, ConnectionSource source,
           ConnectionTable& connections, Intakes intakes, Logger logger);
  ~Acceptor();

 private:
  struct Silent {
    int listener;
    int descriptor;
  };

  void Run();
  // Accepts all that wait and have room. False: the process has no descriptor or
  // no memory left.
  bool Accept(int socket);
  void AcceptFromSource();
  void Admit(int listener, int descriptor, const std::string& peer);
  // Hands on those of `silent_` that have spoken, or ended.
  void SortByFirstByte();
  // Logs each `why` once a minute, however many hosts a stranger has.
  void Warn(const std::string& what, const std::string& why);

  const std::unique_ptr<ListeningSockets> sockets_;
  const ConnectionSource source_;
  ConnectionTable& connections_;
  const Intakes intakes_;
  std::vector<Silent> silent_;
  const Logger logger_;
  LogRateLimiter log_limiter_;
  std::atomic<bool> stopped_{false};
  // An eventfd, or -1. Linux also wakes the thread when a socket is shut down,
  // but not every sandbox does.
  const int wake_;
  Thread thread_;  // last: it uses the rest
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_ACCEPTOR_H_
