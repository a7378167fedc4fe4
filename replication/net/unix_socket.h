// Checks whether a node may listen on a Unix socket, and replace what is at its
// path.
#ifndef VIGIL_REPLICATION_NET_UNIX_SOCKET_H_
#define VIGIL_REPLICATION_NET_UNIX_SOCKET_H_

#include <string>

#include "absl/status/status.h"

namespace vigil::replication {

// The kUnavailable of any address that cannot be used.
absl::Status CannotListen(const std::string& address, const std::string& why);

// REQUIRES: `address` is "unix:/path" or "unix:///path".
std::string UnixSocketPath(const std::string& address);

// OK if the address is not a Unix socket, if nothing exists at its path, or if
// no process listens on the socket any more (a killed process left it there).
// Else kUnavailable says what is wrong.
absl::Status CheckUnixSocket(const std::string& address);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_UNIX_SOCKET_H_
