#include "replication/net/connection_table.h"

#include <fcntl.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "engine/base/descriptor.h"
#include "replication/dns/address.h"

namespace vigil::replication {
namespace {

// The members on one host rarely have more than this many unauthenticated connections at a time.
constexpr size_t kUsualOfOneHost = 16;

// Returns the inode of a socket, or 0 if the descriptor is closed or is not a socket.
ino_t InodeOf(int descriptor) {
  struct stat found {};
  if (fstat(descriptor, &found) != 0 || !S_ISSOCK(found.st_mode)) return 0;
  return found.st_ino;
}

// Returns zeros for a Unix socket.
tcp_info TcpInfoOf(int descriptor) {
  tcp_info info{};
  socklen_t bytes = sizeof(info);
  getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &bytes);
  return info;
}

// Returns the local endpoint of a connection as the peer would write it. An IPv4-mapped IPv6
// address is converted to IPv4.
std::string OwnEndpointOf(int descriptor) {
  sockaddr_storage storage{};
  socklen_t bytes = sizeof(storage);
  auto* const name = reinterpret_cast<sockaddr*>(&storage);
  if (getsockname(descriptor, name, &bytes) != 0 || storage.ss_family == AF_UNIX) return {};
  const std::string endpoint = EndpointOf(*name);
  return endpoint.starts_with("[::ffff:")
             ? absl::StrReplaceAll(endpoint, {{"[::ffff:", ""}, {"]", ""}})
             : endpoint;
}

// Shuts a socket down, so that gRPC sees the connection end and closes the descriptor. Returns
// false if gRPC has already closed it, or if the process is out of descriptors.
bool ShutDown(int descriptor, ino_t inode) {
  // Work on a duplicate. At any moment gRPC may close the original descriptor, and the application
  // may reuse its number.
  const int copy = fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
  if (copy < 0) return false;
  const bool same = InodeOf(copy) == inode;
  if (same) {
    shutdown(copy, SHUT_RDWR);
    // Discard the buffered input, which gRPC would otherwise still process.
    recv(copy, nullptr, INT_MAX, MSG_TRUNC | MSG_DONTWAIT);
  }
  close(copy);
  return same;
}

// Returns a peer's normalized host and port. For example, "::ffff:10.0.0.1:80" and
// "ipv4:10.0.0.1:80" give the same result, as do "fe80::1%eth0:80" and "ipv6:%5Bfe80::1%252%5D:80".
std::pair<std::string, std::string> HostAndPortOfPeer(const std::string& peer) {
  const std::string plain =
      absl::StrReplaceAll(peer, {{"ipv4:", ""}, {"ipv6:", ""}, {"%5B", ""}, {"[", ""}});
  const size_t colon = plain.rfind(':');
  const std::string host(absl::StripPrefix(plain.substr(0, colon), "::ffff:"));
  return {host.substr(0, host.find_first_of("%]")), plain.substr(colon + 1)};
}

}  // namespace

ConnectionTable::ConnectionTable(const Credentials& credentials)
    : credentials_(credentials), limits_(DescriptorLimit()) {}

bool ConnectionTable::needs_sweeps() const {
  return absl::c_any_of(connections_, [](const Connection& each) {
    return each.state == State::kUnauthenticated || each.state == State::kClosing;
  });
}

void ConnectionTable::Add(int descriptor, const std::string& peer, MonoTime now) {
  auto [host, port] = HostAndPortOfPeer(peer);
  limits_ = ConnectionLimits(DescriptorLimit());
  const bool stays = peer.empty() && CountAuthenticated() < limits_.authenticated;
  connections_.push_back({.descriptor = descriptor,
                          .inode = InodeOf(descriptor),
                          .host = peer.empty() ? "this machine" : std::move(host),
                          .port = std::move(port),
                          .accepted = now,
                          .state = stays ? State::kAuthenticated : State::kUnauthenticated});
  scarce_ = FreeDescriptors(DescriptorReserve()) < DescriptorReserve();
  MutexLock lock(mu_);
  collects_ = true;
  ends_[connections_.back().inode] = {HostAndPortOfPeer(peer), OwnEndpointOf(descriptor)};
}

std::string ConnectionTable::OwnEndpoint(const std::string& peer) {
  const auto wanted = HostAndPortOfPeer(peer);
  MutexLock lock(mu_);
  for (const auto& [inode, ends] : ends_) {
    if (ends.peer == wanted) return ends.own;
  }
  return {};
}

void ConnectionTable::Authenticated(std::string peer, Access access) {
  MutexLock lock(mu_);
  if (collects_) authenticated_.emplace(std::move(peer), access);
}

void ConnectionTable::CloseStalled() {
  for (const Connection& each : connections_) {
    pollfd writable{.fd = each.descriptor, .events = POLLOUT, .revents = 0};
    if (poll(&writable, 1, /*timeout=*/0) == 0) ShutDown(each.descriptor, each.inode);
  }
}

std::vector<ConnectionTable::Closed> ConnectionTable::Sweep(MonoTime now) {
  Refresh();
  std::vector<Closed> closed;
  const auto shut = [&](Connection& connection, const auto&... why) {
    if (!ShutDown(connection.descriptor, connection.inode)) return false;
    connection.state = State::kClosing;
    closed.push_back({connection.host, absl::StrCat(why...)});
    return true;
  };
  const auto credentials = credentials_.now();
  const bool asks = credentials->security.requires_authentication();
  const bool is_anonymous = asks && !credentials->security.requires_certificate();
  const uint64_t bytes_max = is_anonymous ? kAnonymousBytesMax : kUnauthenticatedBytesMax;
  size_t clients = 0;
  size_t operators = 0;
  for (Connection& each : connections_) {
    // Operators beyond kOperatorsMax count as ordinary clients.
    const bool client = each.state == State::kClient ||
                        (each.state == State::kOperator && ++operators > kOperatorsMax);
    if (client && ++clients > limits_.clients)
      shut(each, "clients have ", limits_.clients, " connections already");
    if (each.state != State::kUnauthenticated) continue;
    if (asks && each.received_bytes > bytes_max) {
      shut(each, "it sent more than ", bytes_max, " bytes before it authenticated");
    } else if (now - each.accepted > kUnauthenticatedTimeMax) {
      shut(each, asks ? "it did not authenticate" : "it made no call", " within ",
           absl::FormatDuration(kUnauthenticatedTimeMax));
    }
  }
  if (saw_flood_.exchange(false)) flooded_until_ = now + absl::Seconds(1);
  const uint64_t total_max = now < flooded_until_ ? kFloodedTotalBytesMax : kAnonymousTotalBytesMax;
  while (Connection* const victim = is_anonymous ? ChooseVictimByBytes(total_max) : nullptr) {
    if (!shut(*victim, "the connections that have not authenticated have sent too much")) break;
  }
  for (size_t open = CountAuthenticated(); open > limits_.authenticated; --open) {
    Connection* const victim = ChooseIdlest();
    if (victim == nullptr ||
        !shut(*victim, "more than ", limits_.authenticated,
              " connections are open, and this one is the idlest or the newest")) {
      break;
    }
  }
  const size_t allowed = ConnectionsMax();
  for (size_t open = CountOpen(); open > allowed; --open) {
    Connection* const victim = ChooseVictim();
    if (victim == nullptr ||
        !shut(*victim, scarce_ ? "few file descriptors are free" : "too many connections are open",
              ", and this one has not authenticated")) {
      break;
    }
  }
  MutexLock lock(mu_);
  collects_ = needs_sweeps();
  return closed;
}

void ConnectionTable::Refresh() {
  std::erase_if(connections_, [this](const Connection& each) {
    if (InodeOf(each.descriptor) == each.inode) return false;
    MutexLock lock(mu_);
    ends_.erase(each.inode);
    return true;
  });
  // Read the byte counts before the list of authenticated peers. Otherwise a member that
  // authenticates in between and then sends a lot would appear to exceed the limit.
  for (Connection& each : connections_) {
    if (each.state == State::kUnauthenticated)
      each.received_bytes = TcpInfoOf(each.descriptor).tcpi_bytes_received;
  }
  std::map<std::string, Access> peers;
  {
    MutexLock lock(mu_);
    peers.swap(authenticated_);
  }
  for (const auto& [peer, access] : peers) {
    const auto [host, port] = HostAndPortOfPeer(peer);
    for (Connection& each : connections_) {
      if (each.state == State::kUnauthenticated && each.port == port && each.host == host) {
        each.state = access >= Access::kMember  ? State::kAuthenticated
                     : access == Access::kAdmin ? State::kOperator
                                                : State::kClient;
      }
    }
  }
}

size_t ConnectionTable::CountOpen() const {
  return static_cast<size_t>(absl::c_count_if(
      connections_, [](const Connection& each) { return each.state != State::kClosing; }));
}

size_t ConnectionTable::CountAuthenticated() const {
  return static_cast<size_t>(absl::c_count_if(connections_, [](const Connection& each) {
    return each.state != State::kUnauthenticated && each.state != State::kClosing;
  }));
}

// When descriptors are scarce, allow only as many unauthenticated connections as members need in
// order to connect.
size_t ConnectionTable::ConnectionsMax() const {
  return std::min(limits_.total,
                  CountAuthenticated() + (scarce_ ? kUsualOfOneHost : kUnauthenticatedMax));
}

// Replication streams and the pings to and from a master are not idle for a second, so they stay.
// Other pings reconnect when they need to. If busy connections were closed, each would return at once and displace the next.
ConnectionTable::Connection* ConnectionTable::ChooseIdlest() {
  Connection* idlest = nullptr;
  Connection* newest = nullptr;
  uint32_t longest_ms = 1000;
  for (Connection& each : connections_) {
    if (each.state != State::kAuthenticated) continue;
    newest = &each;
    const uint32_t idle_ms = TcpInfoOf(each.descriptor).tcpi_last_data_recv;
    if (idle_ms < longest_ms) continue;
    idlest = &each;
    longest_ms = idle_ms;
  }
  return idlest != nullptr ? idlest : newest;
}

// Chooses the oldest unauthenticated connection, because a real member authenticates immediately.
// But if one host has unusually many, chooses that host's oldest, so that a flood displaces only
// its own connections.
ConnectionTable::Connection* ConnectionTable::ChooseVictim() {
  struct OfHost {
    Connection* oldest = nullptr;
    size_t count = 0;
  };
  std::map<std::string, OfHost> hosts;
  Connection* victim = nullptr;
  size_t most = kUsualOfOneHost;
  for (Connection& each : connections_) {
    if (each.state != State::kUnauthenticated) continue;
    if (victim == nullptr) victim = &each;
    OfHost& host = hosts.try_emplace(each.host, OfHost{&each}).first->second;
    if (++host.count > most) {
      most = host.count;
      victim = host.oldest;
    }
  }
  return victim;
}

ConnectionTable::Connection* ConnectionTable::ChooseVictimByBytes(uint64_t total_max) {
  // Choose the connection that has sent the most. If even that one has sent no more than a normal
  // login does, size does not reveal the attacker, so choose by age and host instead.
  constexpr uint64_t kLoginBytes = 2 << 10;
  uint64_t total = 0;
  Connection* largest = nullptr;
  for (Connection& each : connections_) {
    if (each.state != State::kUnauthenticated) continue;
    total += each.received_bytes;
    if (largest == nullptr || each.received_bytes > largest->received_bytes) largest = &each;
  }
  if (total <= total_max) return nullptr;
  return largest->received_bytes > kLoginBytes ? largest : ChooseVictim();
}

}  // namespace vigil::replication
