// The first bytes on vigil-server's port: the verdict is the same however they are cut up.
#include "tests/fuzz/fuzz_target.h"
#include "vigil/server/port/first_bytes.h"

namespace vigil::fuzz::first_bytes_fuzz {

void TryOne(std::string_view bytes) {
  using enum redis::WireProtocol;
  for (const bool tls : {false, true}) {
    const auto verdict = redis::ProtocolOf(bytes, tls);
    Require(verdict != kUndecided || bytes.size() < redis::kFirstBytesMax, "so many bytes decide");
    for (size_t size = 0; size < bytes.size(); size += 1 + size / 64) {
      const auto early = redis::ProtocolOf(bytes.substr(0, size), tls);
      Require(early == kUndecided || early == verdict, "a verdict stays");
    }
  }
}

std::vector<std::string> Seeds() {
  using std::string_literals::operator""s;
  return {"PING\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
          "\x16\3\1\0\x35\1\0\0\x31\3\3"s + std::string(36, '\0') + "\0\x09\0\x10\0\5\0\3\2h2"s};
}

const bool kAdded = Add({"first_bytes", TryOne, Seeds});

}  // namespace vigil::fuzz::first_bytes_fuzz
