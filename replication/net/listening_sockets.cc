#include "replication/net/listening_sockets.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "engine/base/listen.h"
#include "engine/concurrency/fork.h"
#include "replication/dns/address.h"

namespace vigil::replication {

void SetTcpOptions(int descriptor) {
  const auto set = [descriptor](int level, int option, int value) {
    setsockopt(descriptor, level, option, &value, sizeof(value));
  };
  set(IPPROTO_IPV6, IPV6_V6ONLY, 0);  // Make "[::]" accept IPv4 connections too.
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  // Disconnect an unresponsive peer after 20 seconds. A peer that vanished without closing its
  // connection would otherwise occupy a slot in the ConnectionTable forever.
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 10);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 2);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, 20'000);
}

absl::Status CannotListen(const std::string& address, const std::string& why) {
  return absl::UnavailableError("cannot listen on '" + address + "': " + why);
}

absl::StatusOr<std::unique_ptr<ListeningSockets>> ListeningSockets::Open(
    const std::string& address) {
  std::unique_ptr<ListeningSockets> sockets(new ListeningSockets);
  const absl::Status opened =
      address.starts_with("unix:") ? sockets->OpenUnix(address) : sockets->OpenTcp(address);
  if (!opened.ok()) return CannotListen(address, std::string(opened.message()));
  for (const int descriptor : sockets->descriptors_) CloseOnFork(descriptor);
  return sockets;
}

ListeningSockets::~ListeningSockets() {
  Stop();
  for (const int descriptor : descriptors_) close(descriptor);
}

void ListeningSockets::Stop() {
  // Unlink before shutting down. Once nobody listens, another process may replace the socket file,
  // and its file must not be removed.
  if (!path_.empty()) unlink(std::exchange(path_, {}).c_str());
  for (const int descriptor : descriptors_) shutdown(descriptor, SHUT_RDWR);
}

absl::Status ListeningSockets::OpenUnix(const std::string& address) {
  const std::string path = address.substr(address.starts_with("unix://") ? 7 : 5);
  absl::StatusOr<Descriptor> socket = ListenOnUnixSocket(path);
  if (!socket.ok()) return socket.status();
  descriptors_.push_back(socket->Release());
  path_ = path;
  return absl::OkStatus();
}

absl::Status ListeningSockets::OpenTcp(const std::string& address) {
  const std::string host = HostIn(address);
  const std::string port = address.substr(address.rfind(':') + 1);
  auto sockets =
      ListenOnTcp(IsLocalhost(host) ? nullptr : host.c_str(), port, AF_UNSPEC, SetTcpOptions);
  // Fall back from "::" to IPv4 if the system has no IPv6.
  if (host == "::" && absl::IsNotFound(sockets.status())) return OpenTcp("0.0.0.0:" + port);
  if (!sockets.ok()) return sockets.status();
  for (Descriptor& socket : *sockets) descriptors_.push_back(socket.Release());
  port_ = BoundPort(descriptors_[0]);
  return absl::OkStatus();
}

std::vector<std::string> ListeningSockets::endpoints() const {
  if (!path_.empty()) return {"unix:" + path_};
  std::vector<std::string> endpoints;
  for (const int descriptor : descriptors_) {
    sockaddr_storage storage{};
    sockaddr* const name = reinterpret_cast<sockaddr*>(&storage);
    socklen_t name_bytes = sizeof(storage);
    if (getsockname(descriptor, name, &name_bytes) == 0) endpoints.push_back(EndpointOf(*name));
  }
  return endpoints;
}

}  // namespace vigil::replication
