// ListeningSockets: the sockets on which a node listens; one for each IP address of its host name,
// or a Unix socket.
//
// Thread-safety: descriptors() may be called concurrently with Stop().
// Lifetime: the destructor stops and closes the sockets.
#ifndef VIGIL_REPLICATION_NET_LISTENING_SOCKETS_H_
#define VIGIL_REPLICATION_NET_LISTENING_SOCKETS_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace vigil::replication {

// Returns the kUnavailable error for an address on which the node cannot listen.
absl::Status CannotListen(const std::string& address, const std::string& why);

// Sets the TCP options of a connection or a listening socket. Accepted connections inherit the
// options of their listening socket.
void SetTcpOptions(int descriptor);

class ListeningSockets {
 public:
  // Listens on `address`, which is "host:port" or "unix:/path". On failure returns kUnavailable
  // with the reason.
  static absl::StatusOr<std::unique_ptr<ListeningSockets>> Open(const std::string& address);
  ~ListeningSockets();
  ListeningSockets(const ListeningSockets&) = delete;
  ListeningSockets& operator=(const ListeningSockets&) = delete;

  // Refuses connections from now on, wakes a thread that waits for one, and removes the file of a
  // Unix socket. Idempotent.
  void Stop();

  // Returns the endpoints (dns/address.h) to which the sockets are bound.
  // REQUIRES: Stop() has not been called.
  std::vector<std::string> endpoints() const;

  // Returns the sockets, which are non-blocking. There is at least one.
  const std::vector<int>& descriptors() const { return descriptors_; }
  // Returns the port that all the sockets share, or 0 for a Unix socket. If the address has port 0,
  // this is the port that the system chose.
  int port() const { return port_; }

 private:
  ListeningSockets() = default;
  absl::Status OpenUnix(const std::string& address);
  absl::Status OpenTcp(const std::string& address);

  std::vector<int> descriptors_;
  int port_ = 0;
  std::string path_;  // The path of the Unix socket, if any.
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_LISTENING_SOCKETS_H_
