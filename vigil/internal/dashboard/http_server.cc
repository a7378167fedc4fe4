#include "vigil/internal/dashboard/http_server.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "engine/base/listen.h"

namespace vigil::dashboard {
namespace {

// The maximum size of the request line and headers. It is generous, because browsers also send the
// cookies of other ports on the same host.
constexpr size_t kHeadBytesMax = 16 << 10;
constexpr size_t kConnectionsMax = 32;  // Kept low to leave file descriptors for the node.
// The maximum lifetime of a connection, which equals Prometheus' default scrape timeout.
constexpr absl::Duration kConnectionTime = absl::Seconds(10);

bool IsFromLoopback(const sockaddr_storage& peer) {
  if (peer.ss_family == AF_INET) {
    const in_addr v4 = reinterpret_cast<const sockaddr_in*>(&peer)->sin_addr;
    return ntohl(v4.s_addr) >> 24 == IN_LOOPBACKNET;
  }
  const in6_addr v6 = reinterpret_cast<const sockaddr_in6*>(&peer)->sin6_addr;
  return IN6_IS_ADDR_LOOPBACK(&v6) ||
         (IN6_IS_ADDR_V4MAPPED(&v6) && v6.s6_addr[12] == IN_LOOPBACKNET);
}

HttpResponse ResponseTo(const std::string& head, bool is_local,
                        const HttpServer::Handler& handler) {
  if (head.size() > kHeadBytesMax) return {.status = "431 Request Header Fields Too Large"};
  std::optional<HttpRequest> request = ParseRequest(head);
  if (!request) return {.status = "400 Bad Request"};
  if (request->method != "GET")
    return {.status = "405 Method Not Allowed", .headers = "Allow: GET\r\n"};
  request->is_local = is_local;
  return handler(*request);
}

}  // namespace

std::optional<HttpRequest> ParseRequest(const std::string& head) {
  const std::vector<std::string> lines = absl::StrSplit(head, "\r\n");
  const std::vector<std::string> words = absl::StrSplit(lines[0], ' ');
  if (words.size() != 3 || !words[1].starts_with('/') || !words[2].starts_with("HTTP/1."))
    return std::nullopt;
  HttpRequest request{.method = words[0], .path = words[1].substr(0, words[1].find('?'))};
  for (size_t i = 1; i < lines.size(); ++i) {
    std::pair<std::string, std::string> field = absl::StrSplit(lines[i], absl::MaxSplits(':', 1));
    auto& [name, value] = field;
    absl::AsciiStrToLower(&name);
    absl::StripAsciiWhitespace(&value);
    if (name == "authorization") request.authorization = value;
    if (name == "host") {
      request.host =
          absl::AsciiStrToLower(value.ends_with(']') ? value : value.substr(0, value.rfind(':')));
    }
  }
  return request;
}

std::string Encode(const HttpResponse& response) {
  return absl::StrCat("HTTP/1.1 ", response.status, "\r\nContent-Type: ", response.type,
                      "\r\nContent-Length: ", response.body.size(),
                      "\r\nCache-Control: no-store"
                      "\r\nX-Content-Type-Options: nosniff"
                      "\r\nConnection: close\r\n",
                      response.headers, "\r\n", response.body);
}

std::optional<HttpResponse> RefuseRebinding(const HttpRequest& request) {
  const std::string& host = request.host;
  if (host == "localhost" || host.starts_with('[') ||
      host.find_first_not_of("0123456789.") == host.npos)
    return std::nullopt;
  return HttpResponse{.status = "403 Forbidden",
                      .body = "Use localhost or an IP address in the URL.\n"};
}

absl::StatusOr<HttpServer> HttpServer::Listen(const std::string& host, int port) {
  auto sockets = ListenOnTcp(host.c_str(), std::to_string(port), AF_UNSPEC, [](int) {});
  if (sockets.ok()) return HttpServer(*std::move(sockets));
  return absl::Status(sockets.status().code(), absl::StrCat("cannot listen on ", host, ":", port,
                                                            ": ", sockets.status().message()));
}

int HttpServer::port() const { return BoundPort(listening_[0].get()); }

void HttpServer::ServeFor(absl::Duration time, const Handler& handler) {
  const MonoTime end = SystemClock().Mono() + time;
  for (; time > absl::ZeroDuration(); time = end - SystemClock().Mono()) Poll(time, handler);
}

void HttpServer::Poll(absl::Duration timeout, const Handler& handler) {
  std::vector<pollfd> polled;
  for (const Connection& each : connections_) {
    const short events = each.output.empty() ? POLLIN : POLLOUT;
    polled.push_back({each.socket.get(), events});
  }
  for (const Descriptor& each : listening_) polled.push_back({each.get(), POLLIN});
  const timespec time = absl::ToTimespec(timeout);
  ppoll(polled.data(), polled.size(), &time, nullptr);

  const MonoTime now = SystemClock().Mono();
  auto ready = polled.begin();
  for (auto it = connections_.begin(); it != connections_.end(); ++ready) {
    const bool open = ready->revents == 0 || (it->output.empty() ? it->Read(handler) : it->Write());
    it = open && now < it->deadline ? std::next(it) : connections_.erase(it);
  }
  for (; ready != polled.end(); ++ready) {
    if (ready->revents != 0) Accept(ready->fd);
  }
}

void HttpServer::Accept(int listening) {
  sockaddr_storage peer{};
  socklen_t bytes = sizeof peer;
  Descriptor accepted(
      accept4(listening, reinterpret_cast<sockaddr*>(&peer), &bytes, SOCK_CLOEXEC | SOCK_NONBLOCK));
  if (accepted.get() < 0) {
    // Sleep when out of descriptors, because the listening socket stays ready and polling would
    // spin.
    if (LacksDescriptors(errno)) absl::SleepFor(absl::Milliseconds(100));
    return;
  }
  // At the limit, close the oldest connection, so that idle connections cannot lock out new
  // clients.
  if (connections_.size() == kConnectionsMax) connections_.pop_front();
  connections_.push_back({.socket = std::move(accepted),
                          .deadline = SystemClock().Mono() + kConnectionTime,
                          .is_local = IsFromLoopback(peer)});
}

bool HttpServer::Connection::Read(const Handler& handler) {
  char block[4096];
  const ssize_t got = recv(socket.get(), block, sizeof block, 0);
  if (got <= 0) return got < 0 && errno == EAGAIN;
  if (answered) return true;
  input.append(block, got);
  const size_t end = input.find("\r\n\r\n");
  if (end == input.npos && input.size() <= kHeadBytesMax) return true;
  output = Encode(ResponseTo(input.substr(0, end), is_local, handler));
  answered = true;
  return Write();
}

bool HttpServer::Connection::Write() {
  const ssize_t sent = send(socket.get(), output.data(), output.size(), MSG_NOSIGNAL);
  if (sent < 0) return errno == EAGAIN;
  output.erase(0, sent);
  // Only half-close the socket. Closing it with unread input would reset the connection and lose
  // the response.
  if (output.empty()) shutdown(socket.get(), SHUT_WR);
  return true;
}

}  // namespace vigil::dashboard
