// Acceptor: a thread that accepts a node's connections, up to a bound, and hands
// them on.
//
// gRPC 1.51 would accept any number, so a stranger could use up the descriptors
// of the process, which the disk and the application need, too. And after one
// such failure it would never accept a connection again (grpc/grpc#31080).
//
// Thread-safety: `take` and the logger are called on its thread.
// Lifetime: the destructor stops listening; no call of `take` follows.
#ifndef VIGIL_REPLICATION_NET_ACCEPTOR_H_
#define VIGIL_REPLICATION_NET_ACCEPTOR_H_

#include <sys/types.h>

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/logger.h"
#include "engine/base/thread.h"
#include "replication/net/listening_sockets.h"
#include "replication/net/log_rate_limiter.h"

namespace vigil::replication {

class Acceptor {
 public:
  // The largest group has 38 other nodes, each with three connections, perhaps
  // all from one host. A stranger on another host leaves room for them.
  static constexpr size_t kOfOneHostMax = 128;
  // A quarter of the descriptors that a process usually may have.
  static constexpr size_t kConnectionsMax = 256;

  // Gets the descriptor of a connection, which does not block, and must close it
  // some time. `listener` is the socket that accepted it.
  using Take = std::function<void(int listener, int descriptor)>;

  Acceptor(std::unique_ptr<ListeningSockets> sockets, Take take, Logger logger);
  ~Acceptor();

 private:
  struct Connection {
    int descriptor;
    ino_t inode;  // tells it from a later use of the descriptor
    std::string host;
  };

  void Run();
  // False: the process has no descriptor or no memory left.
  bool Accept(int socket);
  bool HasRoomFor(const std::string& host);
  void Warn(const std::string& line);

  const std::unique_ptr<ListeningSockets> sockets_;
  const Take take_;
  const Logger logger_;
  std::vector<Connection> connections_;  // some may have been closed
  LogRateLimiter log_limiter_;
  std::atomic<bool> stopped_{false};
  Thread thread_;  // last: it uses the rest
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_ACCEPTOR_H_
