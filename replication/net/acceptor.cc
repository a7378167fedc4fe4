#include "replication/net/acceptor.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <span>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/fork.h"
#include "replication/dns/address.h"

namespace vigil::replication {
namespace {

// The pause after a failed accept. The connection is still pending, so without a pause poll() would
// spin.
constexpr int kPauseMs = 20;
// The interval between checks of the connection limits. An unauthenticated client can exceed its
// byte limit by as much as gRPC reads in this time.
constexpr int kSweepMs = 10;

std::string PeerIn(const sockaddr_storage& peer) {
  const auto* const name = reinterpret_cast<const sockaddr*>(&peer);
  return peer.ss_family == AF_UNIX ? "" : EndpointOf(*name);
}

}  // namespace

Acceptor::Acceptor(std::unique_ptr<ListeningSockets> sockets, ConnectionSource source,
                   ConnectionTable& connections, Intakes intakes, Logger logger)
    : sockets_(std::move(sockets)),
      source_(std::move(source)),
      connections_(connections),
      intakes_(std::move(intakes)),
      logger_(std::move(logger)),
      wake_(eventfd(0, EFD_CLOEXEC)),
      thread_("vigil-accept", [this] {
        while (!CatchBadAlloc([this] { Run(); })) poll(nullptr, 0, kPauseMs);
      }) {}

Acceptor::~Acceptor() {
  stopped_ = true;
  if (sockets_) sockets_->Stop();
  eventfd_write(wake_, 1);
  thread_.Join();
  if (wake_ >= 0) close(wake_);
  for (const Silent& each : silent_) close(each.descriptor);
}

void Acceptor::Run() {
  std::vector<pollfd> sockets = {{.fd = wake_, .events = POLLIN, .revents = 0}};
  for (const int socket : sockets_ ? sockets_->descriptors() : std::vector{source_.ready})
    sockets.push_back({.fd = socket, .events = POLLIN, .revents = 0});
  const size_t listening = sockets.size();
  while (!stopped_) {
    sockets.resize(listening);
    for (const Silent& each : silent_)
      sockets.push_back({.fd = each.descriptor, .events = POLLIN, .revents = 0});
    // A full table pauses accepting only on this node's own sockets. A ConnectionSource also
    // accepts connections for other services, which must not be delayed.
    if (sockets_ && connections_.full()) {
      poll(nullptr, 0, kSweepMs);
    } else if (poll(sockets.data(), sockets.size(), connections_.needs_sweeps() ? kSweepMs : -1) >
               0) {
      for (const pollfd& socket : std::span(sockets).first(listening)) {
        if (socket.revents == 0 || stopped_) continue;
        if (!sockets_) {
          AcceptFromSource();
        } else if (!Accept(socket.fd)) {
          poll(nullptr, 0, kPauseMs);
        }
      }
    }
    SortByFirstByte();
    for (const auto& [host, why] : connections_.Sweep(SystemClock().Mono()))
      Warn("closed a connection of " + host, why);
  }
}

bool Acceptor::Accept(int socket) {
  while (!connections_.full()) {
    sockaddr_storage peer{};
    socklen_t bytes = sizeof(peer);
    const int descriptor =
        accept4(socket, reinterpret_cast<sockaddr*>(&peer), &bytes, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (descriptor < 0) {
      const int error = errno;
      if (stopped_ || error == EAGAIN || error == ECONNABORTED) return true;
      Warn("cannot accept connections for now", std::generic_category().message(error));
      return false;
    }
    Admit(socket, descriptor, PeerIn(peer));
  }
  return true;
}

void Acceptor::AcceptFromSource() {
  for (const int descriptor : source_.accept()) {
    sockaddr_storage peer{};
    socklen_t bytes = sizeof(peer);
    if (connections_.full() ||
        getpeername(descriptor, reinterpret_cast<sockaddr*>(&peer), &bytes) != 0) {
      close(descriptor);
      continue;
    }
    SetTcpOptions(descriptor);
    Admit(/*listener=*/-1, descriptor, PeerIn(peer));
  }
}

void Acceptor::Admit(int listener, int descriptor, const std::string& peer) {
  CloseOnFork(descriptor);
  connections_.Add(descriptor, peer, SystemClock().Mono());
  if (!intakes_.plain) return intakes_.usual(listener, descriptor);
  silent_.push_back({listener, descriptor});
}

void Acceptor::SortByFirstByte() {
  constexpr char kTlsHandshake = 0x16;  // RFC 8446, 5.1
  for (auto it = silent_.begin(); it != silent_.end();) {
    const auto [listener, descriptor] = *it;
    char first = 0;
    if (recv(descriptor, &first, 1, MSG_PEEK | MSG_DONTWAIT) < 0 && errno == EAGAIN) {
      ++it;
      continue;
    }
    it = silent_.erase(it);
    (first == kTlsHandshake ? intakes_.usual : intakes_.plain)(listener, descriptor);
  }
}

void Acceptor::Warn(const std::string& what, const std::string& why) {
  if (log_limiter_.ShouldLog(why, SystemClock().Mono()))
    LogMessage(logger_, LogSeverity::kWarning, absl::StrCat(what, ": ", why));
}

}  // namespace vigil::replication
