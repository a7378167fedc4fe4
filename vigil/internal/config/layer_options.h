// Converts the Options of a node into the options of the layers below.
//
// Pure, except for the sentinel's random seed.
#ifndef VIGIL_INTERNAL_CONFIG_LAYER_OPTIONS_H_
#define VIGIL_INTERNAL_CONFIG_LAYER_OPTIONS_H_

#include <charconv>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "engine/draft/limits.h"
#include "engine/options.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/member.h"
#include "replication/protocol/options.h"
#include "sentinel/protocol/options.h"
#include "vigil/internal/hooks.h"
#include "vigil/options.h"

namespace vigil {

// The address of the member `name`; empty if there is none.
std::string AddressOf(const Options& options, std::string_view name);

// The port of an address: "host:port", or "unix:/path", which has none.
inline std::optional<int> PortOf(std::string_view address) {
  const size_t colon = address.rfind(':');
  if (colon == std::string_view::npos || address.starts_with("unix:")) return std::nullopt;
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

// The members that the options name; none if the node joins a group.
replication::Configuration ToConfiguration(const Options& options);
// The limits that the options ask for.
replication::GroupLimits ToLimits(const Options& options);
inline LimitsInForce ToLimitsInForce(const engine::WriteLimits& limits) {
  return {limits.databases, limits.max_key_bytes, limits.max_value_bytes};
}

// Options::log_memory_bytes, or its default.
size_t LogMemoryBytes(const Options& options);
// How many bytes of writes a node may be forwarding at a time.
size_t ForwardedBytesMax(const Options& options);

engine::EngineOptions MakeEngineOptions(const Options& options);
replication::Options MakeReplicationOptions(const Options& options);
// `member` knows the identity of this node, and the present members of the
// group.
sentinel::Options MakeSentinelOptions(const Options& options,
                                      const replication::MemberPort& member);

// The named value of the engine that stores the sentinel's vote beside the
// data.
inline constexpr char kSentinelMeta[] = "sentinel";

// A message of a stream may be this much larger than its records. It holds at
// least one record, however large.
inline constexpr size_t kMessageOverhead = 64 << 10;
// The largest message that a node's port takes, which strangers reach, too.
size_t MessageBytesMax(const Options& options);
// The largest write that can be forwarded. It is sent in parts.
size_t CommandBytesMax(const engine::WriteLimits& limits);

// The largest message of a master. It does not depend on max_key_bytes and
// max_value_bytes, because the data may be from a time when they were higher.
size_t MastersMessageBytesMax();

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_LAYER_OPTIONS_H_
