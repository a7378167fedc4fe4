// HttpServer: answers one GET request per connection, on the caller's thread.
//
//   accept ─▶ read the headers ─▶ handler ─▶ write ─▶ read until the peer closes
//
// All I/O is non-blocking, so a slow peer does not delay other peers. The number of connections,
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

// The parts of an HTTP/1.1 request (RFC 9112) that a GET-only server needs.
struct HttpRequest {
  std::string method;
  std::string path;  // Excludes the query string.
  std::string host;  // The Host header, in lower case and without the port.
  std::string authorization;
  bool is_local = false;  // True if the request came from a loopback address.
};

struct HttpResponse {
  std::string status = "200 OK";
  std::string type = "text/plain; charset=utf-8";
  std::string headers;  // Additional headers, each ending with "\r\n".
  std::string body;
};

// Parses `head`, the request line and headers. Returns nullopt if the request is malformed.
std::optional<HttpRequest> ParseRequest(const std::string& head);
std::string Encode(const HttpResponse& response);

// Returns a 403 response if the request's host is neither localhost nor an IP address, and
// otherwise nullopt. A server without a password needs this check against DNS rebinding, in which a
// web site points its own name at a server behind the firewall and reads it through a visitor's
// browser.
std::optional<HttpResponse> RefuseRebinding(const HttpRequest& request);

class HttpServer {
 public:
  using Handler = std::function<HttpResponse(const HttpRequest&)>;

  // Port 0 selects any free port. Returns the same errors as ListenOnTcp().
  static absl::StatusOr<HttpServer> Listen(const std::string& host, int port);
  HttpServer(HttpServer&&) = default;

  int port() const;
  // Serves requests for `time`. Returns later if `handler` is still running at that point.
  void ServeFor(absl::Duration time, const Handler& handler);

 private:
  struct Connection {
    // Read() and Write() return false if the connection must be closed.
    bool Read(const Handler& handler);
    bool Write();

    Descriptor socket;
    MonoTime deadline;
    bool is_local = false;
    bool answered = false;
    std::string input;
    std::string output;  // The part of the response that has not been sent yet.
  };

  explicit HttpServer(std::vector<Descriptor> listening) : listening_(std::move(listening)) {}
  void Poll(absl::Duration timeout, const Handler& handler);
  void Accept(int listening);

  std::vector<Descriptor> listening_;
  std::list<Connection> connections_;  // Ordered from oldest to newest.
};

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_HTTP_SERVER_H_
