#include "vigil/server/port/port_switch.h"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "vigil/server/port/first_bytes.h"
#include "vigil/server/process/system.h"

namespace vigil::redis {
namespace {

// A connection whose protocol is still unclear after this time is treated as a Redis client. gRPC
// sends immediately, and reconnects if it was mistaken for one.
constexpr absl::Duration kUndecidedTimeMax = absl::Seconds(1);
constexpr char kTlsHandshake = 0x16;  // RFC 8446, 5.1
constexpr int kSwitchedAtOnce = 64;
constexpr absl::Duration kSwitchPause = absl::Milliseconds(10);

// Uses edge triggering, because bytes that were only peeked at keep the socket readable.
bool WatchInput(const Descriptor& epoll, const Descriptor& watched, int operation = EPOLL_CTL_ADD) {
  epoll_event event{EPOLLIN | EPOLLET, {.fd = watched.get()}};
  return epoll_ctl(epoll.get(), operation, watched.get(), &event) == 0;
}

}  // namespace

absl::StatusOr<int> PortSwitch::Listen() {
  if (epoll_.get() >= 0) return epoll_.get();
  const auto opened = PortSockets::Open(options_);
  if (!opened.ok()) return opened.status();
  in_use_ = redis_sockets_ = *opened;
  epoll_ = Descriptor(epoll_create1(EPOLL_CLOEXEC));
  timer_ = Descriptor(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC));
  if (!WatchInput(epoll_, timer_)) return SystemError("cannot open the port");
  if (!is_shared_) return epoll_.get();
  std::vector<ListeningSocket>& all = (*opened)->all;
  for (ListeningSocket& each : std::exchange(all, {})) {
    if (each.port != 0 && !WatchInput(epoll_, each.descriptor))
      return SystemError("cannot open the port");
    (each.port != 0 ? listeners_ : all).push_back(std::move(each));
  }
  for (const bool tls : {false, true}) {
    const std::optional<int> port = tls ? options_.tls_port : options_.port;
    if (!port) continue;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) return SystemError("cannot open the port");
    all.push_back({Descriptor(ends[0]), *port, tls, /*relay=*/true});
    (tls ? to_redis_tls_ : to_redis_) = Descriptor(ends[1]);
  }
  return epoll_.get();
}

absl::StatusOr<std::shared_ptr<const PortSockets>> PortSwitch::DuplicateSockets() {
  if (absl::Status s = Listen().status(); !s.ok()) return s;
  const auto duplicate = [](const Descriptor& socket) {
    return Descriptor(fcntl(socket.get(), F_DUPFD_CLOEXEC, 0));
  };
  const auto sockets = std::make_shared<PortSockets>();
  for (const ListeningSocket& each : listeners_)
    sockets->all.push_back({duplicate(each.descriptor), each.port, each.tls});
  if (const auto others = in_use_.lock()) {
    for (const auto& [socket, port, tls, relay] : others->all)
      sockets->all.push_back({duplicate(socket), port, tls, relay});
  }
  return sockets;
}

std::vector<int> PortSwitch::Accept() {
  epoll_event events[kSwitchedAtOnce];
  for (int i = epoll_wait(epoll_.get(), events, kSwitchedAtOnce, 0); i-- > 0;) {
    for (Undecided& each : undecided_)
      each.is_readable |= each.socket.descriptor.get() == events[i].data.fd;
  }
  const MonoTime now = SystemClock().Mono();
  absl::Duration next = AcceptSome(now) ? absl::InfiniteDuration() : kSwitchPause;
  const size_t undecided_max = DescriptorReserve() / 4;
  std::vector<int> to_node;
  for (auto it = undecided_.begin(); it != undecided_.end();) {
    const bool may_wait = now < it->deadline && undecided_.size() <= undecided_max;
    const bool due = std::exchange(it->is_readable, false) || !may_wait;
    it = due && Route(*it, may_wait, to_node) ? undecided_.erase(it) : std::next(it);
  }
  if (!undecided_.empty()) next = std::min(next, undecided_.front().deadline - now);
  itimerspec alarm{};
  if (next != absl::InfiniteDuration()) alarm.it_value = absl::ToTimespec(next);
  timerfd_settime(timer_.get(), 0, &alarm, nullptr);
  return to_node;
}

bool PortSwitch::AcceptSome(MonoTime now) {
  // Pause if half of the reserved descriptors are in use. That gives the Redis port time to restore
  // the reserve by evicting and refusing clients.
  const size_t spared = DescriptorReserve() / 2;
  if (FreeDescriptors(spared) < spared) return false;
  for (const auto& [listener, port, tls, relay] : listeners_) {
    auto accepted = redis::Accept(listener.get(), absl::ZeroDuration());
    if (!accepted.ok()) return false;
    if (*accepted && WatchInput(epoll_, (*accepted)->descriptor))
      undecided_.push_back({std::move(**accepted), now + kUndecidedTimeMax, tls});
    WatchInput(epoll_, listener, EPOLL_CTL_MOD);  // Re-arm, in case more connections are waiting.
  }
  return true;
}

bool PortSwitch::Route(Undecided& connection, bool may_wait, std::vector<int>& to_node) {
  AcceptedSocket& socket = connection.socket;
  const int number = socket.descriptor.get();
  WireProtocol protocol = WireProtocol::kRedis;
  if (admitted_ >= (socket.peer.is_local ? Hosts::kLocal : Hosts::kAll)) {
    char bytes[kFirstBytesMax];
    const ssize_t size = recv(number, bytes, sizeof bytes, MSG_PEEK);
    if (size < 0 && errno == EAGAIN) protocol = WireProtocol::kUndecided;
    if (size > 0) {
      connection.tls |= options_.tls_port && bytes[0] == kTlsHandshake;
      protocol = ProtocolOf({bytes, static_cast<size_t>(size)}, connection.tls);
    }
  }
  if (protocol == WireProtocol::kUndecided && may_wait) return false;
  epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, number, nullptr);
  const Descriptor& to_redis = connection.tls ? to_redis_tls_ : to_redis_;
  if (protocol == WireProtocol::kGrpc) {
    to_node.push_back(socket.descriptor.Release());
  } else if (!refuses_clients_ && write(to_redis.get(), &number, sizeof number) > 0) {
    socket.descriptor.Release();
  }
  return true;
}

void PortSwitch::Leave() {
  if (!refuses_clients_) return;
  listeners_.clear();
  undecided_.clear();
}

}  // namespace vigil::redis
