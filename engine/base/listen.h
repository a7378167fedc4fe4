// Opens listening sockets, for the node's port and the Redis port. They do not
// block, and are closed at an exec.
//
// Errors: the message says only why; the caller knows what the port is for.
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

// One socket for each address of `host` (null: loopback) that is of `family`
// (AF_UNSPEC: any) and this machine's. All get the same port; "0" is any free
// one. `configure` sets the options of each before it is bound.
absl::StatusOr<std::vector<Descriptor>> ListenOnTcp(const char* host, const std::string& port,
                                                    int family,
                                                    absl::FunctionRef<void(int socket)> configure);

// Replaces a socket that a killed process has left at `path`, and nothing else.
// The caller removes the file. kInvalidArgument: the path is too long.
absl::StatusOr<Descriptor> ListenOnUnixSocket(const std::string& path,
                                              std::optional<mode_t> permissions = {});

// REQUIRES: `socket` is of TCP.
int BoundPort(int socket);

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_LISTEN_H_
