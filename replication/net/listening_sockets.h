// ListeningSockets: the sockets on which a node listens; one for each IP address
// of its host name, or a Unix socket.
//
// Thread-safety: descriptors() may be called beside Stop().
// Lifetime: the destructor stops and closes them.
#ifndef VIGIL_REPLICATION_NET_LISTENING_SOCKETS_H_
#define VIGIL_REPLICATION_NET_LISTENING_SOCKETS_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace vigil::replication {

// The kUnavailable of any address that cannot be used.
absl::Status CannotListen(const std::string& address, const std::string& why);

// Of a connection, or of a listening socket, whose connections inherit them.
void SetTcpOptions(int descriptor);

class ListeningSockets {
 public:
  // `address` is "host:port" or "unix:/path". kUnavailable says why the node
  // cannot listen there.
  static absl::StatusOr<std::unique_ptr<ListeningSockets>> Open(const std::string& address);
  ~ListeningSockets();
  ListeningSockets(const ListeningSockets&) = delete;
  ListeningSockets& operator=(const ListeningSockets&) = delete;

  // Refuses connections from now on, wakes a thread that waits for one, and
  // removes the file of a Unix socket. Idempotent.
  void Stop();

  // What they are bound to (dns/address.h). REQUIRES: not stopped.
  std::vector<std::string> endpoints() const;

  // They do not block. Never empty.
  const std::vector<int>& descriptors() const { return descriptors_; }
  // The same for all; the system's choice if the address says 0. 0: Unix socket.
  int port() const { return port_; }

 private:
  ListeningSockets() = default;
  absl::Status OpenUnix(const std::string& address);
  absl::Status OpenTcp(const std::string& address);

  std::vector<int> descriptors_;
  int port_ = 0;
  std::string path_;  // of a Unix socket
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_LISTENING_SOCKETS_H_
