#include "vigil/redis/net/sockets.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>

#include "absl/strings/str_cat.h"
#include "engine/base/listen.h"
#include "engine/concurrency/fork.h"

namespace vigil::redis {
namespace {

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
  return ntohs(address.any.sa_family == AF_INET ? address.v4.sin_port : address.v6.sin6_port);
}

std::string AddressText(const SocketAddress& address) {
  char host[INET6_ADDRSTRLEN] = "?";
  if (address.any.sa_family == AF_UNIX) return absl::StrCat(address.local.sun_path, ":0");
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

absl::Status ListenError(const std::string& where, const absl::Status& why) {
  return absl::Status(
      absl::IsNotFound(why) ? absl::StatusCode::kUnavailable : why.code(),
      absl::StrCat("cannot listen for Redis clients on ", where, ": ", why.message()));
}

// As in Redis, a socket listens on either IPv4 or IPv6, never on both.
absl::StatusOr<std::vector<Descriptor>> ListenAsRedis(const std::string& host, int port) {
  const std::string name = host == "*" ? "0.0.0.0" : host == "::*" ? "::" : host;
  const bool v6 = name.find(':') != std::string::npos;
  return ListenOnTcp(name.c_str(), std::to_string(port), v6 ? AF_INET6 : AF_INET, [v6](int socket) {
    if (v6) SetOption(socket, IPPROTO_IPV6, IPV6_V6ONLY, 1);
  });
}

absl::Status ListenOnAll(const std::vector<std::string>& hosts, int port, bool tls,
                         std::vector<ListeningSocket>& sockets) {
  absl::Status outcome;  // The last error. It is returned if no socket could be opened.
  const size_t before = sockets.size();
  for (const std::string& each : hosts) {
    const bool optional = each.starts_with('-');
    const std::string host = each.substr(optional);
    auto opened = ListenAsRedis(host, port);
    if (!opened.ok()) {
      outcome = ListenError(absl::StrCat(host, ":", port), opened.status());
      if (optional && absl::IsNotFound(opened.status())) continue;
      return outcome;
    }
    port = BoundPort(opened->front().get());
    for (Descriptor& socket : *opened) sockets.push_back({std::move(socket), port, tls});
  }
  return sockets.size() > before ? absl::OkStatus() : outcome;
}

}  // namespace

PortSockets::~PortSockets() {
  if (!file.empty()) unlink(file.c_str());
}

absl::StatusOr<std::shared_ptr<PortSockets>> PortSockets::Open(const RedisServerOptions& options) {
  const auto sockets = std::make_shared<PortSockets>();
  for (const bool tls : {false, true}) {
    const std::optional<int> port = tls ? options.tls_port : options.port;
    if (!port) continue;
    if (absl::Status s = ListenOnAll(options.bind, *port, tls, sockets->all); !s.ok()) return s;
  }
  if (!options.unix_socket.empty()) {
    auto socket = ListenOnUnixSocket(options.unix_socket,
                                     static_cast<mode_t>(options.unix_socket_permissions));
    if (!socket.ok()) return ListenError(options.unix_socket, socket.status());
    sockets->all.push_back({*std::move(socket)});
    sockets->file = std::filesystem::absolute(options.unix_socket);
  }
  for (const ListeningSocket& each : sockets->all) CloseOnFork(each.descriptor.get());
  return sockets;
}

absl::StatusOr<std::optional<AcceptedSocket>> Accept(int listening, absl::Duration keepalive,
                                                     bool relay) {
  SocketAddress remote{.local = {}};
  socklen_t size = sizeof remote;
  int socket = -1;
  if (relay) {
    if (read(listening, &socket, sizeof socket) <= 0) return std::nullopt;
    getpeername(socket, &remote.any, &size);
  } else {
    socket = accept4(listening, &remote.any, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
  }
  if (socket < 0 && LacksDescriptors(errno)) return absl::ErrnoToStatus(errno, "accept");
  if (socket < 0) return std::nullopt;
  Descriptor descriptor(socket);
  CloseOnFork(socket);
  const SocketAddress local = LocalAddress(socket);
  const bool is_unix = local.any.sa_family == AF_UNIX;
  if (!is_unix) SetOption(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  if (!is_unix && keepalive > absl::ZeroDuration()) {
    // As in Redis, three unanswered probes close a dead connection after twice the `keepalive`
    // time.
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

absl::StatusOr<std::pair<AcceptedSocket, Descriptor>> ConnectLocally() {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return absl::ErrnoToStatus(errno, "socketpair");
  Descriptor own(ends[0]), clients(ends[1]);
  // Close the server's end in forked children. A copy there would keep the client from seeing the
  // connection close.
  CloseOnFork(own.get());
  const Peer peer{.address = "in-process:0",
                  .local_address = "in-process:0",
                  .descriptor = own.get(),
                  .is_unix = true};
  return std::pair(AcceptedSocket{std::move(own), AF_UNIX, peer}, std::move(clients));
}

}  // namespace vigil::redis
