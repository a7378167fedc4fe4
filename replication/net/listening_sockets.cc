#include "replication/net/listening_sockets.h"

#include <linux/tcp.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <set>
#include <system_error>
#include <utility>

#include "engine/base/fork.h"
#include "replication/dns/address.h"
#include "replication/net/unix_socket.h"

namespace vigil::replication {
namespace {

// Accepted connections inherit these.
void SetTcpOptions(int descriptor) {
  const auto set = [descriptor](int level, int option, int value) {
    setsockopt(descriptor, level, option, &value, sizeof(value));
  };
  set(SOL_SOCKET, SO_REUSEADDR, 1);   // a node that restarts gets its port back
  set(IPPROTO_IPV6, IPV6_V6ONLY, 0);  // "[::]" is every address, of IPv4 too
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  // A peer that has vanished without a word would keep its place among the
  // connections (connection_table.h). It loses it after 20 seconds.
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 10);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 2);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, 20'000);
}

// REQUIRES: `name` is of IPv4 or IPv6.
in_port_t& PortIn(sockaddr* name) {
  return name->sa_family == AF_INET6
             ? reinterpret_cast<sockaddr_in6*>(name)->sin6_port
             : reinterpret_cast<sockaddr_in*>(name)->sin_port;
}

int BoundPort(int descriptor) {
  sockaddr_storage storage{};
  auto* const name = reinterpret_cast<sockaddr*>(&storage);
  socklen_t bytes = sizeof(storage);
  return getsockname(descriptor, name, &bytes) == 0 ? ntohs(PortIn(name)) : 0;
}

}  // namespace

absl::StatusOr<std::unique_ptr<ListeningSockets>> ListeningSockets::Open(
    const std::string& address) {
  std::unique_ptr<ListeningSockets> sockets(new ListeningSockets);
  const absl::Status opened = address.starts_with("unix:")
                                  ? sockets->OpenUnix(address)
                                  : sockets->OpenTcp(address);
  if (!opened.ok()) return opened;
  return sockets;
}

ListeningSockets::~ListeningSockets() {
  Stop();
  for (const int descriptor : descriptors_) close(descriptor);
}

void ListeningSockets::Stop() {
  // First: a socket that nobody listens on may be replaced by another process.
  if (!path_.empty()) unlink(std::exchange(path_, {}).c_str());
  for (const int descriptor : descriptors_) shutdown(descriptor, SHUT_RDWR);
}

absl::Status ListeningSockets::OpenUnix(const std::string& address) {
  if (absl::Status s = CheckUnixSocket(address); !s.ok()) return s;
  const std::string path = UnixSocketPath(address);
  sockaddr_un name{.sun_family = AF_UNIX, .sun_path = {}};
  path.copy(name.sun_path, sizeof(name.sun_path) - 1);
  unlink(path.c_str());  // what a killed process has left
  if (const int error = Add(reinterpret_cast<sockaddr*>(&name), sizeof(name)))
    return CannotListen(address, std::generic_category().message(error));
  path_ = path;
  return absl::OkStatus();
}

absl::Status ListeningSockets::OpenTcp(const std::string& address) {
  const size_t colon = address.rfind(':');
  const std::string host = HostIn(address);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error =
          getaddrinfo(IsLocalhost(host) ? nullptr : host.c_str(),
                      address.substr(colon + 1).c_str(), &hints, &found)) {
    return CannotListen(address, std::string("the host is unknown to DNS: ") +
                                     gai_strerror(error));
  }
  int error = 0;
  std::set<std::string> tried;  // a host may have the same address twice
  // Not all of a host's addresses need to exist here. But where another process
  // has the port, it would get some of the calls.
  for (const addrinfo* each = found; each != nullptr && error != EADDRINUSE;
       each = each->ai_next) {
    const char* const name = reinterpret_cast<const char*>(each->ai_addr);
    if (!tried.emplace(name, each->ai_addrlen).second) continue;
    if (port_ != 0) PortIn(each->ai_addr) = htons(static_cast<uint16_t>(port_));
    error = Add(each->ai_addr, each->ai_addrlen);
    if (error == 0) port_ = BoundPort(descriptors_.back());
  }
  freeaddrinfo(found);
  if (error == EADDRINUSE) return CannotListen(address, "the port is taken");
  if (!descriptors_.empty()) return absl::OkStatus();
  if (host == "::" && error == EAFNOSUPPORT)  // a system without IPv6
    return OpenTcp("0.0.0.0" + address.substr(colon));
  return CannotListen(address, error == EADDRNOTAVAIL
                                   ? "the address is not this machine's"
                                   : std::generic_category().message(error));
}

std::vector<std::string> ListeningSockets::endpoints() const {
  if (!path_.empty()) return {"unix:" + path_};
  std::vector<std::string> endpoints;
  for (const int descriptor : descriptors_) {
    sockaddr_storage storage{};
    sockaddr* const name = reinterpret_cast<sockaddr*>(&storage);
    socklen_t name_bytes = sizeof(storage);
    if (getsockname(descriptor, name, &name_bytes) == 0)
      endpoints.push_back(EndpointOf(*name));
  }
  return endpoints;
}

int ListeningSockets::Add(const sockaddr* name, size_t name_bytes) {
  const int descriptor =
      socket(name->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (descriptor < 0) return errno;
  CloseOnFork(descriptor);
  if (name->sa_family != AF_UNIX) SetTcpOptions(descriptor);
  if (bind(descriptor, name, static_cast<socklen_t>(name_bytes)) != 0 ||
      listen(descriptor, SOMAXCONN) != 0) {
    const int error = errno;
    close(descriptor);
    return error;
  }
  descriptors_.push_back(descriptor);
  return 0;
}

}  // namespace vigil::replication
