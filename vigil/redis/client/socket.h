// Functions that open blocking sockets.
#ifndef VIGIL_REDIS_CLIENT_SOCKET_H_
#define VIGIL_REDIS_CLIENT_SOCKET_H_

#include <netdb.h>

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/descriptor.h"
#include "vigil/redis/config/endpoint.h"

namespace vigil::redis {

// Converts errno to a status with a message such as "<what>: No such file or directory". The code
// is kNotFound for ENOENT, and kUnavailable otherwise.
absl::Status SystemError(const std::string& what);

// Resolves `at`, and calls `use` with a new socket for each address in turn. Returns the first
// socket for which `use` returns true.
absl::StatusOr<Descriptor> FirstSocket(
    const Endpoint& at, int type,
    const std::function<bool(const Descriptor&, const addrinfo&)>& use);
bool ConnectTo(const Descriptor& socket, const addrinfo& to);

// Makes each read and write on `socket` time out after `timeout`.
void SetTimeout(const Descriptor& socket, absl::Duration timeout);
absl::StatusOr<Descriptor> Connect(const Endpoint& to, absl::Duration timeout);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CLIENT_SOCKET_H_
