#include "tests/benchmarks/harness/delaying_proxy.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "absl/status/status.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/stopwatch.h"

namespace vigil::bench {
namespace {

// An idle proxy notices within this time that it is to stop.
constexpr int64_t kIdleWaitNs = 50'000'000;

process::UniqueFd NewSocket() {
  return process::UniqueFd(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
}

void Enable(int fd, int level, int option) {
  const int on = 1;
  setsockopt(fd, level, option, &on, sizeof(on));
}

// Calls bind or connect with this port of the loopback device.
bool AtPort(decltype(connect) call, int fd, int port) {
  const sockaddr_in address{.sin_family = AF_INET,
                            .sin_port = htons(static_cast<uint16_t>(port)),
                            .sin_addr = {htonl(INADDR_LOOPBACK)}};
  return call(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
}

}  // namespace

DelayingProxy::DelayingProxy(int port, int server_port, absl::Duration round_trip)
    : server_port_(server_port),
      delay_ns_(absl::ToInt64Nanoseconds(round_trip / 2)),
      listener_(NewSocket()) {
  Enable(listener_.get(), SOL_SOCKET, SO_REUSEADDR);
  if (!AtPort(bind, listener_.get(), port) || listen(listener_.get(), SOMAXCONN) != 0)
    Must(absl::ErrnoToStatus(errno, "the proxy cannot listen"));
  thread_ = std::jthread([this](std::stop_token stop) { Run(stop); });
}

void DelayingProxy::Run(std::stop_token stop) {
  prctl(PR_SET_TIMERSLACK, 1);  // the default adds 50 microseconds to each wait
  std::vector<pollfd> polled;
  while (!stop.stop_requested()) {
    polled.clear();
    for (const Direction& each : directions_) polled.push_back({each.from->get(), POLLIN, 0});
    polled.push_back({listener_.get(), POLLIN, 0});
    const timespec wait = absl::ToTimespec(absl::Nanoseconds(
        in_flight_.empty() ? kIdleWaitNs
                           : std::max<int64_t>(0, in_flight_.front().due_ns - MonoNs())));
    ppoll(polled.data(), polled.size(), &wait, nullptr);
    SendWhatIsDue();
    for (size_t i = directions_.size(); i-- > 0;) {
      if (polled[i].revents != 0 && !Receive(directions_[i]))
        directions_.erase(directions_.begin() + i);
    }
    if (polled.back().revents != 0) Accept();
  }
}

void DelayingProxy::Accept() {
  const auto caller =
      std::make_shared<process::UniqueFd>(accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
  const auto server = std::make_shared<process::UniqueFd>(NewSocket());
  if (!caller->valid() || !AtPort(connect, server->get(), server_port_)) return;
  Enable(caller->get(), IPPROTO_TCP, TCP_NODELAY);
  Enable(server->get(), IPPROTO_TCP, TCP_NODELAY);
  directions_.push_back({caller, server});
  directions_.push_back({server, caller});
}

bool DelayingProxy::Receive(const Direction& direction) {
  char bytes[64 << 10];
  const ssize_t size = recv(direction.from->get(), bytes, sizeof(bytes), 0);
  in_flight_.push_back(
      {MonoNs() + delay_ns_, direction.to, std::string(bytes, std::max<ssize_t>(0, size))});
  return size > 0;
}

void DelayingProxy::SendWhatIsDue() {
  while (!in_flight_.empty() && in_flight_.front().due_ns <= MonoNs()) {
    const auto& [due_ns, to, bytes] = in_flight_.front();
    // If the receiver has gone, the opposite direction notices that.
    if (bytes.empty()) {
      shutdown(to->get(), SHUT_WR);
    } else {
      send(to->get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    }
    in_flight_.pop_front();
  }
}

}  // namespace vigil::bench
