// Tells a connection of gRPC from one of a Redis client by its first bytes. Pure.
#ifndef VIGIL_SERVER_PORT_FIRST_BYTES_H_
#define VIGIL_SERVER_PORT_FIRST_BYTES_H_

#include <cstddef>
#include <string_view>

namespace vigil::redis {

enum class WireProtocol { kUndecided, kRedis, kGrpc };

// So many always decide: the largest record of TLS.
inline constexpr size_t kFirstBytesMax = 5 + (16 << 10);

// kGrpc: HTTP/2's preface, or with `tls` a ClientHello that offers h2 by ALPN.
WireProtocol ProtocolOf(std::string_view first_bytes, bool tls);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PORT_FIRST_BYTES_H_
