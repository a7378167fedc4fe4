// An Endpoint is a host and a port. Redis' configuration files and replies identify servers this
// way.
#ifndef VIGIL_REDIS_CONFIG_ENDPOINT_H_
#define VIGIL_REDIS_CONFIG_ENDPOINT_H_

#include <optional>
#include <string>
#include <string_view>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {

struct Endpoint {
  std::string host = {};
  int port = 0;

  // Returns nullopt if `host` is empty or `port` is not a number from 1 to 65535.
  static std::optional<Endpoint> Of(std::string_view host, std::string_view port) {
    const int64_t number = ParseInteger(port).value_or(0);
    if (host.empty() || number < 1 || number > 65535) return std::nullopt;
    return Endpoint{std::string(host), static_cast<int>(number)};
  }

  // Parses the format that ToString() produces. Returns nullopt if `text` is malformed.
  static std::optional<Endpoint> Parse(std::string_view text) {
    const size_t colon = text.rfind(':');
    if (colon == std::string_view::npos) return std::nullopt;
    std::string_view name = text.substr(0, colon);
    if (name.starts_with('[') && name.ends_with(']')) name = name.substr(1, name.size() - 2);
    return Of(name, text.substr(colon + 1));
  }

  // Returns a string such as "10.0.0.1:6379" or "[::1]:6379".
  std::string ToString() const {
    const bool v6 = host.find(':') != std::string::npos;
    return (v6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
  }

  // Returns true if `host` is a host name rather than an IP address.
  bool has_host_name() const {
    return host.find(':') == host.npos && host.find_first_not_of("0123456789.") != host.npos;
  }

  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_ENDPOINT_H_
