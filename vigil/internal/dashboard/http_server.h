// HttpServer: answers one GET on each connection, on its caller's thread.
//
//   accept ─▶ read the head ─▶ handler ─▶ write ─▶ read until the peer closes
//
// It never waits for one peer, so a slow one delays nobody. The number of connections,
// their lifetime and the size of a request are bounded.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_DASHBOARD_HTTP_SERVER_H_
#define VIGIL_INTERNAL_DASHBOARD_HTTP_SERVER_H_

#include <functional>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/descriptor.h"
#include "engine/concurrency/clock.h"

namespace vigil::dashboard {

// As much of HTTP/1.1 (RFC 9112) as a server needs that only answers GET. Pure.
struct HttpRequest {
  std::string method;
  std::string path;  // without the query
  std::string host;  // in lower case, without the port
  std::string authorization;
  bool is_local = false;  // it comes from a loopback address
};

struct HttpResponse {
  std::string status = "200 OK";
  std::string type = "text/plain; charset=utf-8";
  std::string headers;  // further ones, each ending with "\r\n"
  std::string body;
};

// `head` is what precedes the empty line. nullopt: it is no request.
std::optional<HttpRequest> ParseRequest(const std::string& head);
std::string Encode(const HttpResponse& response);

// Any web site can point its own name at a server behind the firewall, and then read it
// through a visitor's browser (DNS rebinding). So a server without a password refuses
// requests for a host other than localhost or an IP address.
std::optional<HttpResponse> RefuseRebinding(const HttpRequest& request);

class HttpServer {
 public:
  using Handler = std::function<HttpResponse(const HttpRequest&)>;

  // Port 0 is any free one. Errors: as ListenOnTcp.
  static absl::StatusOr<HttpServer> Listen(const std::string& host, int port);
  HttpServer(HttpServer&&) = default;

  int port() const;
  // Returns after `time`, or as much later as `handler` takes.
  void ServeFor(absl::Duration time, const Handler& handler);

 private:
  struct Connection {
    // These two return false if the connection is to be closed.
    bool Read(const Handler& handler);
    bool Write();

    Descriptor socket;
    MonoTime deadline;
    bool is_local = false;
    bool answered = false;
    std::string input;
    std::string output;  // not sent yet
  };

  explicit HttpServer(std::vector<Descriptor> listening) : listening_(std::move(listening)) {}
  void Poll(absl::Duration timeout, const Handler& handler);
  void Accept(int listening);

  std::vector<Descriptor> listening_;
  std::list<Connection> connections_;  // the oldest first
};

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_HTTP_SERVER_H_
