// The port of an address: "host:port", or "unix:/path", which has none. Pure.
#ifndef VIGIL_INTERNAL_CONFIG_PORTS_H_
#define VIGIL_INTERNAL_CONFIG_PORTS_H_

#include <charconv>
#include <optional>
#include <string>
#include <string_view>

namespace vigil {

inline std::optional<int> PortOf(std::string_view address) {
  const size_t colon = address.rfind(':');
  if (colon == std::string_view::npos || address.starts_with("unix:"))
    return std::nullopt;
  const char* const end = address.data() + address.size();
  int port = 0;
  const auto parsed = std::from_chars(address.data() + colon + 1, end, port);
  if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
  return port;
}

// REQUIRES: the address has a port.
inline std::string WithPort(const std::string& address, int port) {
  return address.substr(0, address.rfind(':') + 1) + std::to_string(port);
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_PORTS_H_
