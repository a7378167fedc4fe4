#include "vigil/server/port/first_bytes.h"

namespace vigil::redis {
namespace {

// Reads the fields of a TLS message. Reading past the end yields empty strings and zeros.
struct TlsReader {
  std::string_view Bytes(size_t count) {
    const std::string_view taken = rest.substr(0, count);
    rest.remove_prefix(taken.size());
    return taken;
  }
  size_t Number(size_t width) {
    size_t number = 0;
    for (const unsigned char byte : Bytes(width)) number = number << 8 | byte;
    return number;
  }
  // Reads a variable-length field that has a length prefix of `width` bytes.
  TlsReader Vector(size_t width) { return {Bytes(Number(width))}; }

  std::string_view rest;
};

// Returns true if a ClientHello (RFC 8446, 4.1.2) lists h2 in its ALPN extension (RFC 7301, 3.1).
bool OffersHttp2(TlsReader hello) {
  constexpr size_t kAlpn = 16;
  hello.Bytes(1 + 3 + 2 + 32);  // Skip the type, length, version and random bytes.
  hello.Vector(1);              // Skip the session ID.
  hello.Vector(2);              // Skip the cipher suites.
  hello.Vector(1);              // Skip the compression methods.
  for (TlsReader extensions = hello.Vector(2); !extensions.rest.empty();) {
    const size_t type = extensions.Number(2);
    TlsReader names = extensions.Vector(2).Vector(2);
    while (type == kAlpn && !names.rest.empty()) {
      if (names.Vector(1).rest == "h2") return true;
    }
  }
  return false;
}

}  // namespace

WireProtocol ProtocolOf(std::string_view first_bytes, bool tls) {
  using enum WireProtocol;
  const std::string_view start = tls ? "\x16\x03" : "PRI * HTTP/2.0";
  if (!first_bytes.starts_with(start)) return start.starts_with(first_bytes) ? kUndecided : kRedis;
  if (!tls) return kGrpc;
  constexpr size_t kHeaderBytes = 5;
  TlsReader record{first_bytes};
  record.Bytes(3);  // Skip the record's type and version.
  const size_t length = record.Number(2);
  if (kHeaderBytes + length > kFirstBytesMax) return kRedis;
  if (kHeaderBytes + length > first_bytes.size()) return kUndecided;
  return OffersHttp2({record.Bytes(length)}) ? kGrpc : kRedis;
}

}  // namespace vigil::redis
