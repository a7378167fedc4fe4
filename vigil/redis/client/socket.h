// Blocking sockets.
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

// "what: No such file or directory", from errno. kNotFound for that one, else
// kUnavailable.
absl::Status SystemError(const std::string& what);

// A socket for the first address of `at` with which `use` returns true.
absl::StatusOr<Descriptor> FirstSocket(
    const Endpoint& at, int type,
    const std::function<bool(const Descriptor&, const addrinfo&)>& use);
bool ConnectTo(const Descriptor& socket, const addrinfo& to);

// Each read and write of the socket ends after `timeout`.
void SetTimeout(const Descriptor& socket, absl::Duration timeout);
absl::StatusOr<Descriptor> Connect(const Endpoint& to, absl::Duration timeout);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CLIENT_SOCKET_H_
