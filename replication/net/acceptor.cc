#include "replication/net/acceptor.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "engine/base/clock.h"

namespace vigil::replication {
namespace {

// After a failure, the connection still waits, and would be reported at once.
constexpr int kPauseMs = 20;
// In case the system does not wake the thread when a socket is shut down.
constexpr int kLookMs = 1000;

// 0: the descriptor is closed, or is no socket.
ino_t InodeOf(int descriptor) {
  struct stat found {};
  if (fstat(descriptor, &found) != 0 || !S_ISSOCK(found.st_mode)) return 0;
  return found.st_ino;
}

std::string HostIn(const sockaddr_storage& peer, socklen_t bytes) {
  char host[NI_MAXHOST];
  if (peer.ss_family == AF_UNIX ||
      getnameinfo(reinterpret_cast<const sockaddr*>(&peer), bytes, host,
                  sizeof(host), nullptr, 0, NI_NUMERICHOST) != 0) {
    return "this machine";
  }
  return host;
}

}  // namespace

Acceptor::Acceptor(std::unique_ptr<ListeningSockets> sockets, Take take,
                   Logger logger)
    : sockets_(std::move(sockets)),
      take_(std::move(take)),
      logger_(std::move(logger)),
      thread_("vigil-accept", [this] { Run(); }) {}

Acceptor::~Acceptor() {
  stopped_ = true;
  sockets_->Stop();
  thread_.Join();
}

void Acceptor::Run() {
  std::vector<pollfd> sockets;
  for (const int socket : sockets_->descriptors())
    sockets.push_back({.fd = socket, .events = POLLIN, .revents = 0});
  while (!stopped_) {
    if (poll(sockets.data(), sockets.size(), kLookMs) <= 0) continue;
    for (const pollfd& socket : sockets) {
      if (socket.revents != 0 && !Accept(socket.fd)) poll(nullptr, 0, kPauseMs);
    }
  }
}

bool Acceptor::Accept(int socket) {
  sockaddr_storage peer{};
  socklen_t bytes = sizeof(peer);
  const int descriptor = accept4(socket, reinterpret_cast<sockaddr*>(&peer),
                                 &bytes, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (descriptor < 0) {
    const int error = errno;
    if (stopped_ || error == EAGAIN || error == ECONNABORTED) return true;
    Warn("cannot accept connections for now: " +
         std::generic_category().message(error));
    return false;
  }
  std::string host = HostIn(peer, bytes);
  if (!HasRoomFor(host)) {
    close(descriptor);
    Warn(absl::StrCat("refused ", host, ": too many connections are open (",
                      kOfOneHostMax, " of one host, or ", kConnectionsMax,
                      " in all)"));
    return true;
  }
  connections_.push_back({descriptor, InodeOf(descriptor), std::move(host)});
  take_(socket, descriptor);
  return true;
}

// gRPC does not tell when it closes a connection.
bool Acceptor::HasRoomFor(const std::string& host) {
  std::erase_if(connections_, [](const Connection& each) {
    return InodeOf(each.descriptor) != each.inode;
  });
  const auto of_host = absl::c_count_if(
      connections_, [&](const Connection& each) { return each.host == host; });
  return connections_.size() < kConnectionsMax &&
         static_cast<size_t>(of_host) < kOfOneHostMax;
}

void Acceptor::Warn(const std::string& line) {
  if (log_limiter_.ShouldLog(line, SystemClock().Mono()))
    LogMessage(logger_, LogLevel::kWarning, line);
}

}  // namespace vigil::replication
