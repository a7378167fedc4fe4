// Distinguishes gRPC connections from Redis connections by their first bytes.
#ifndef VIGIL_SERVER_PORT_FIRST_BYTES_H_
#define VIGIL_SERVER_PORT_FIRST_BYTES_H_

#include <cstddef>
#include <string_view>

namespace vigil::redis {

enum class WireProtocol { kUndecided, kRedis, kGrpc };

// This many bytes, the size of the largest TLS record, are always enough to decide.
inline constexpr size_t kFirstBytesMax = 5 + (16 << 10);

// Returns kGrpc for the HTTP/2 preface or, if `tls` is true, for a ClientHello that offers h2
// through ALPN. Returns kUndecided if more bytes are needed.
WireProtocol ProtocolOf(std::string_view first_bytes, bool tls);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PORT_FIRST_BYTES_H_
