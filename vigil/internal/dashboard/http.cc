#include "vigil/internal/dashboard/http.h"

#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace vigil::dashboard {

std::optional<HttpRequest> ParseRequest(const std::string& head) {
  const std::vector<std::string> lines = absl::StrSplit(head, "\r\n");
  const std::vector<std::string> words = absl::StrSplit(lines[0], ' ');
  if (words.size() != 3 || !words[1].starts_with('/') ||
      !words[2].starts_with("HTTP/1."))
    return std::nullopt;
  HttpRequest request{.method = words[0],
                      .path = words[1].substr(0, words[1].find('?'))};
  for (size_t i = 1; i < lines.size(); ++i) {
    std::pair<std::string, std::string> field =
        absl::StrSplit(lines[i], absl::MaxSplits(':', 1));
    auto& [name, value] = field;
    absl::AsciiStrToLower(&name);
    absl::StripAsciiWhitespace(&value);
    if (name == "authorization") request.authorization = value;
    if (name == "host") {
      request.host = absl::AsciiStrToLower(
          value.ends_with(']') ? value : value.substr(0, value.rfind(':')));
    }
  }
  return request;
}

std::string Encode(const HttpResponse& response) {
  return absl::StrCat("HTTP/1.1 ", response.status,
                      "\r\nContent-Type: ", response.type,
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

}  // namespace vigil::dashboard
