#include "vigil/redis/net/sockets.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace vigil::redis {
namespace {

constexpr int kSocketFlags = SOCK_NONBLOCK | SOCK_CLOEXEC;

union SocketAddress {
  sockaddr any;
  sockaddr_in v4;
  sockaddr_in6 v6;
  sockaddr_un local;
};

void SetOption(int socket, int level, int name, int value) {
  setsockopt(socket, level, name, &value, sizeof value);
}

SocketAddress LocalAddress(int socket) {
  SocketAddress address{.local = {}};
  socklen_t size = sizeof address;
  getsockname(socket, &address.any, &size);
  return address;
}

int PortOf(const SocketAddress& address) {
  return ntohs(address.any.sa_family == AF_INET ? address.v4.sin_port
                                                : address.v6.sin6_port);
}

std::string AddressText(const SocketAddress& address) {
  char host[INET6_ADDRSTRLEN] = "?";
  if (address.any.sa_family == AF_UNIX)
    return absl::StrCat(address.local.sun_path, ":0");
  if (address.any.sa_family == AF_INET) {
    inet_ntop(AF_INET, &address.v4.sin_addr, host, sizeof host);
    return absl::StrCat(host, ":", PortOf(address));
  }
  inet_ntop(AF_INET6, &address.v6.sin6_addr, host, sizeof host);
  return absl::StrCat("[", host, "]:", PortOf(address));
}

bool IsLoopback(const SocketAddress& address) {
  return address.any.sa_family == AF_INET
             ? ntohl(address.v4.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET
             : IN6_IS_ADDR_LOOPBACK(&address.v6.sin6_addr);
}

bool IsShortage(int error) {
  return error == EMFILE || error == ENFILE || error == ENOBUFS ||
         error == ENOMEM;
}

// Of errno. kNotFound: this machine has no such address.
absl::Status ListenError(const std::string& where) {
  const int error = errno;
  const bool absent = error == EADDRNOTAVAIL || error == EAFNOSUPPORT;
  return absl::Status(
      IsShortage(error) ? absl::StatusCode::kResourceExhausted
      : absent          ? absl::StatusCode::kNotFound
                        : absl::StatusCode::kUnavailable,
      absl::StrCat("cannot listen for Redis clients on ", where, ": ",
                   std::generic_category().message(error)));
}

absl::StatusOr<Descriptor> ListenTcp(const std::string& host, int port) {
  const std::string name = host == "*"     ? "0.0.0.0"
                           : host == "::*" ? "::"
                                           : host;
  addrinfo hints{};
  hints.ai_family = name.find(':') == std::string::npos ? AF_INET : AF_INET6;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(name.c_str(), std::to_string(port).c_str(),
                                    &hints, &found)) {
    return absl::NotFoundError(
        absl::StrCat("cannot listen for Redis clients on ", host, ": ",
                     gai_strerror(error)));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found,
                                                             freeaddrinfo);
  const std::string where = absl::StrCat(host, ":", port);
  Descriptor socket(::socket(found->ai_family, SOCK_STREAM | kSocketFlags, 0));
  if (socket.get() < 0) return ListenError(where);
  SetOption(socket.get(), SOL_SOCKET, SO_REUSEADDR, 1);
  if (found->ai_family == AF_INET6)
    SetOption(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, 1);
  if (bind(socket.get(), found->ai_addr, found->ai_addrlen) != 0 ||
      listen(socket.get(), SOMAXCONN) != 0)
    return ListenError(where);
  return socket;
}

absl::Status ListenOnAll(const std::vector<std::string>& hosts, int port,
                         bool tls, std::vector<ListeningSocket>& sockets) {
  absl::Status outcome;  // the last error, until there is a socket
  const size_t before = sockets.size();
  for (const std::string& host : hosts) {
    const bool optional = host.starts_with('-');
    absl::StatusOr<Descriptor> socket = ListenTcp(host.substr(optional), port);
    if (socket.ok()) {
      port = PortOf(LocalAddress(socket->get()));
      sockets.push_back({*std::move(socket), port, tls});
      continue;
    }
    if (!absl::IsNotFound(socket.status())) return socket.status();
    outcome = absl::UnavailableError(socket.status().message());
    if (!optional) return outcome;
  }
  return sockets.size() > before ? absl::OkStatus() : outcome;
}

absl::StatusOr<Descriptor> ListenUnix(const std::string& path,
                                      int permissions) {
  SocketAddress address{.local = {AF_UNIX, {}}};
  if (path.size() >= sizeof address.local.sun_path) {
    return absl::InvalidArgumentError(absl::StrCat(
        "unix_socket is ", path, ", but must have at most 107 bytes"));
  }
  path.copy(address.local.sun_path, path.size());
  struct stat file;
  if (const Descriptor probe(::socket(AF_UNIX, SOCK_STREAM | kSocketFlags, 0));
      lstat(path.c_str(), &file) == 0 && S_ISSOCK(file.st_mode) &&
      connect(probe.get(), &address.any, sizeof address.local) != 0 &&
      errno == ECONNREFUSED)
    unlink(path.c_str());
  Descriptor socket(::socket(AF_UNIX, SOCK_STREAM | kSocketFlags, 0));
  // Nobody can connect before listen(), so the mode holds from the first client on.
  if (socket.get() >= 0 &&
      bind(socket.get(), &address.any, sizeof address.local) == 0 &&
      chmod(path.c_str(), static_cast<mode_t>(permissions)) == 0 &&
      listen(socket.get(), SOMAXCONN) == 0)
    return socket;
  return ListenError(path);
}

}  // namespace

Descriptor::~Descriptor() {
  if (number_ >= 0) close(number_);
}

ListeningSockets::~ListeningSockets() {
  if (!file.empty()) unlink(file.c_str());
}

absl::StatusOr<std::shared_ptr<const ListeningSockets>> ListeningSockets::Open(
    const RedisServerOptions& options) {
  const auto sockets = std::make_shared<ListeningSockets>();
  for (const bool tls : {false, true}) {
    const std::optional<int> port = tls ? options.tls_port : options.port;
    if (!port) continue;
    if (absl::Status s = ListenOnAll(options.bind, *port, tls, sockets->all);
        !s.ok())
      return s;
  }
  if (!options.unix_socket.empty()) {
    auto socket =
        ListenUnix(options.unix_socket, options.unix_socket_permissions);
    if (!socket.ok()) return socket.status();
    sockets->all.push_back({*std::move(socket)});
    sockets->file = std::filesystem::absolute(options.unix_socket);
  }
  return sockets;
}

absl::StatusOr<std::optional<AcceptedSocket>> Accept(int listening,
                                                     absl::Duration keepalive) {
  SocketAddress remote{.local = {}};
  socklen_t size = sizeof remote;
  const int socket = accept4(listening, &remote.any, &size, kSocketFlags);
  if (socket < 0 && IsShortage(errno))
    return absl::ResourceExhaustedError(std::generic_category().message(errno));
  if (socket < 0) return std::nullopt;
  Descriptor descriptor(socket);
  const SocketAddress local = LocalAddress(socket);
  const bool is_unix = local.any.sa_family == AF_UNIX;
  if (!is_unix) SetOption(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  if (!is_unix && keepalive > absl::ZeroDuration()) {
    // As in Redis, three probes end a dead connection after twice the time.
    const int seconds = static_cast<int>(absl::ToInt64Seconds(keepalive));
    SetOption(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
    SetOption(socket, IPPROTO_TCP, TCP_KEEPIDLE, std::max(seconds, 1));
    SetOption(socket, IPPROTO_TCP, TCP_KEEPINTVL, std::max(seconds / 3, 1));
    SetOption(socket, IPPROTO_TCP, TCP_KEEPCNT, 3);
  }
  return AcceptedSocket{std::move(descriptor),
                        local.any.sa_family,
                        {.address = AddressText(is_unix ? local : remote),
                         .local_address = AddressText(local),
                         .descriptor = socket,
                         .is_local = is_unix || IsLoopback(remote),
                         .is_unix = is_unix}};
}

}  // namespace vigil::redis
