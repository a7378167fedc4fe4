// HTTP requests: whatever is accepted was in the input, and no header changes the target.
#include "tests/fuzz/fuzz_target.h"
#include "vigil/internal/dashboard/http_server.h"

namespace vigil::fuzz::http_fuzz {

void TryOne(std::string_view bytes) {
  const auto request = dashboard::ParseRequest(std::string(bytes));
  if (!request) return;
  Require(bytes.starts_with(request->method + " " + request->path),
          "the method and the path are those of the first line");
  Require(bytes.find(request->authorization) != bytes.npos,
          "the credentials are as they were sent");
}

std::vector<std::string> Seeds() {
  return {"GET / HTTP/1.0", "POST /a?b HTTP/1.1\r\nHost: [::1]:80",
          "GET /metrics HTTP/1.1\r\nhost:a\r\nAuthorization: Basic YTpi"};
}

const bool kAdded = Add({"http", TryOne, Seeds});

}  // namespace vigil::fuzz::http_fuzz
