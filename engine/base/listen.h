// Opens listening sockets for the node's port and the Redis port. The sockets are non-blocking and
// close-on-exec.
//
// Errors: a message gives only the cause. The caller adds what the port is for.
//   kNotFound           this machine has no such address
//   kResourceExhausted  the process lacks descriptors
//   kUnavailable        anything else, such as a port that is taken
#ifndef VIGIL_ENGINE_BASE_LISTEN_H_
#define VIGIL_ENGINE_BASE_LISTEN_H_

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/base/descriptor.h"

namespace vigil {

// Returns one listening socket for each address of `host` in `family`. An address that cannot be
// bound is skipped, but the call fails if none is left, or if the port is taken on any of them. A
// null `host` means loopback, and AF_UNSPEC means any family. All sockets get the same port, and
// the port "0" picks a free one. `configure` is called to set each socket's options before binding.
// The call also fails if the process lacks a descriptor for any of the addresses.
absl::StatusOr<std::vector<Descriptor>> ListenOnTcp(const char* host, const std::string& port,
                                                    int family,
                                                    absl::FunctionRef<void(int socket)> configure);

// Listens at `path`. Replaces a socket that a killed process has left there, or an empty file, but
// no other file. The caller must remove the socket file later. Returns kInvalidArgument if the path
// is too long.
absl::StatusOr<Descriptor> ListenOnUnixSocket(const std::string& path,
                                              std::optional<mode_t> permissions = {});

// Returns the local port of `socket`. REQUIRES: `socket` is a TCP socket.
int BoundPort(int socket);

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_LISTEN_H_
