#include "vigil/redis/client/socket.h"

#include <sys/socket.h>

#include <cerrno>
#include <memory>
#include <system_error>

namespace vigil::redis {

absl::Status SystemError(const std::string& what) {
  const int error = errno;
  return {error == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kUnavailable,
          what + ": " + std::generic_category().message(error)};
}

absl::StatusOr<Descriptor> FirstSocket(
    const Endpoint& at, int type,
    const std::function<bool(const Descriptor&, const addrinfo&)>& use) {
  const addrinfo hints{.ai_socktype = type};
  addrinfo* all = nullptr;
  if (const int failed =
          getaddrinfo(at.host.c_str(), std::to_string(at.port).c_str(), &hints, &all))
    return absl::UnavailableError(at.host + ": " + gai_strerror(failed));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(all, freeaddrinfo);
  absl::Status last;
  for (const addrinfo* each = all; each != nullptr; each = each->ai_next) {
    Descriptor made(socket(each->ai_family, type | SOCK_CLOEXEC, 0));
    if (made.get() >= 0 && use(made, *each)) return made;
    if (errno == EINPROGRESS) errno = ETIMEDOUT;
    last = SystemError(at.ToString());
  }
  return last;
}

bool ConnectTo(const Descriptor& socket, const addrinfo& to) {
  return connect(socket.get(), to.ai_addr, to.ai_addrlen) == 0;
}

void SetTimeout(const Descriptor& socket, absl::Duration timeout) {
  const timeval time = absl::ToTimeval(timeout);
  for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
    setsockopt(socket.get(), SOL_SOCKET, option, &time, sizeof time);
}

absl::StatusOr<Descriptor> Connect(const Endpoint& to, absl::Duration timeout) {
  return FirstSocket(to, SOCK_STREAM, [&](auto& socket, auto& address) {
    SetTimeout(socket, timeout);  // Linux also applies the timeout to connect().
    return ConnectTo(socket, address);
  });
}

}  // namespace vigil::redis
