// As much of HTTP/1.1 (RFC 9112) as a server needs that only answers GET. Pure.
#ifndef VIGIL_INTERNAL_DASHBOARD_HTTP_H_
#define VIGIL_INTERNAL_DASHBOARD_HTTP_H_

#include <optional>
#include <string>

namespace vigil::dashboard {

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

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_HTTP_H_
