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
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/descriptor.h"
#include "vigil/internal/dashboard/http.h"

namespace vigil::dashboard {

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

  explicit HttpServer(std::vector<Descriptor> listening)
      : listening_(std::move(listening)) {}
  void Poll(absl::Duration timeout, const Handler& handler);
  void Accept(int listening);

  std::vector<Descriptor> listening_;
  std::list<Connection> connections_;  // the oldest first
};

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_HTTP_SERVER_H_
