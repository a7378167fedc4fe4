#include "engine/base/listen.h"

#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <memory>
#include <set>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil {
namespace {

absl::Status SocketError(int error) {
  if (error == EADDRINUSE) return absl::UnavailableError("the port is taken");
  if (error == EADDRNOTAVAIL) return absl::NotFoundError("the address is not this machine's");
  return absl::Status(LacksDescriptors(error) ? absl::StatusCode::kResourceExhausted
                      : error == EAFNOSUPPORT ? absl::StatusCode::kNotFound
                                              : absl::StatusCode::kUnavailable,
                      std::generic_category().message(error));
}

Descriptor NewSocket(int family) {
  return Descriptor(socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

// REQUIRES: `name` is an IPv4 or IPv6 address.
in_port_t& PortIn(sockaddr* name) {
  return name->sa_family == AF_INET6 ? reinterpret_cast<sockaddr_in6*>(name)->sin6_port
                                     : reinterpret_cast<sockaddr_in*>(name)->sin_port;
}

// Returns OK if the path is unused, is an empty file, or is a socket on which no process listens.
absl::Status CheckReplaceable(const sockaddr_un& name) {
  const std::string path = name.sun_path;
  const std::string folder = path.substr(0, path.rfind('/') + 1);
  if (!folder.empty() && faccessat(AT_FDCWD, folder.c_str(), W_OK | X_OK, AT_EACCESS) != 0) {
    return absl::UnavailableError(
        absl::StrCat("'", folder, "': ", std::generic_category().message(errno)));
  }
  struct stat found {};
  if (lstat(path.c_str(), &found) != 0)
    return errno == ENOENT ? absl::OkStatus() : SocketError(errno);
  // An empty file may be replaced, because mkstemp creates such a file to reserve a name.
  if (S_ISREG(found.st_mode) && found.st_size == 0) return absl::OkStatus();
  if (!S_ISSOCK(found.st_mode))
    return absl::UnavailableError("the path exists and is not a socket");
  const Descriptor probe = NewSocket(AF_UNIX);
  if (probe.get() < 0) return SocketError(errno);
  // EAGAIN means that a process is listening, but its backlog is full.
  if (connect(probe.get(), reinterpret_cast<const sockaddr*>(&name), sizeof(name)) == 0 ||
      errno == EAGAIN)
    return absl::UnavailableError("another process listens on it");
  return errno == ECONNREFUSED ? absl::OkStatus() : SocketError(errno);
}

}  // namespace

absl::StatusOr<std::vector<Descriptor>> ListenOnTcp(const char* host, const std::string& port,
                                                    int family,
                                                    absl::FunctionRef<void(int socket)> configure) {
  addrinfo hints{};
  hints.ai_family = family;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host, port.c_str(), &hints, &found)) {
    return absl::NotFoundError(absl::StrCat("the host is unknown to DNS: ", gai_strerror(error)));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, freeaddrinfo);
  std::vector<Descriptor> sockets;
  std::set<std::string> tried;  // Used to skip duplicate addresses.
  int error = 0;
  // Listen on each address, and skip the addresses that fail. Two errors fail the whole call. After
  // EADDRINUSE, the port's other owner would get some of the connections. After a lack of
  // descriptors, a usable address would refuse all connections.
  const auto must_fail = [&error] { return error == EADDRINUSE || LacksDescriptors(error); };
  for (const addrinfo* each = found; each != nullptr && !must_fail(); each = each->ai_next) {
    const char* const name = reinterpret_cast<const char*>(each->ai_addr);
    if (!tried.emplace(name, each->ai_addrlen).second) continue;
    if (!sockets.empty()) {
      PortIn(each->ai_addr) = htons(static_cast<uint16_t>(BoundPort(sockets[0].get())));
    }
    Descriptor made = NewSocket(each->ai_family);
    if (made.get() < 0) {
      error = errno;
      continue;
    }
    const int on = 1;  // SO_REUSEADDR lets a restarted process bind its port again at once.
    setsockopt(made.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    configure(made.get());
    if (bind(made.get(), each->ai_addr, each->ai_addrlen) == 0 &&
        listen(made.get(), SOMAXCONN) == 0) {
      sockets.push_back(std::move(made));
    } else {
      error = errno;
    }
  }
  if (must_fail() || sockets.empty()) return SocketError(error);
  return sockets;
}

absl::StatusOr<Descriptor> ListenOnUnixSocket(const std::string& path,
                                              std::optional<mode_t> permissions) {
  sockaddr_un name{.sun_family = AF_UNIX, .sun_path = {}};
  if (path.size() >= sizeof(name.sun_path))
    return absl::InvalidArgumentError("the path must have at most 107 bytes");
  path.copy(name.sun_path, path.size());
  if (absl::Status s = CheckReplaceable(name); !s.ok()) return s;
  unlink(path.c_str());
  Descriptor made = NewSocket(AF_UNIX);
  // Set the permissions before listen(), so that they apply even to the first client.
  if (made.get() < 0 || bind(made.get(), reinterpret_cast<sockaddr*>(&name), sizeof(name)) != 0 ||
      (permissions && chmod(path.c_str(), *permissions) != 0) || listen(made.get(), SOMAXCONN) != 0)
    return SocketError(errno);
  return made;
}

int BoundPort(int socket) {
  sockaddr_storage storage{};
  auto* const name = reinterpret_cast<sockaddr*>(&storage);
  socklen_t bytes = sizeof(storage);
  return getsockname(socket, name, &bytes) == 0 ? ntohs(PortIn(name)) : 0;
}

}  // namespace vigil
