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

// Returns the address of the member `name`, or an empty string if there is no such member.
std::string AddressOf(const Options& options, std::string_view name);

// Returns the port of a "host:port" address. Returns nullopt for "unix:/path" or an invalid port.
inline std::optional<int> PortOf(std::string_view address) {
  const size_t colon = address.rfind(':');
  if (colon == std::string_view::npos || address.starts_with("unix:")) return std::nullopt;
  const char* const end = address.data() + address.size();
  int port = 0;
  const auto parsed = std::from_chars(address.data() + colon + 1, end, port);
  if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
  return port;
}

// Returns `address` with its port replaced by `port`. REQUIRES: the address has a port.
inline std::string WithPort(const std::string& address, int port) {
  return address.substr(0, address.rfind(':') + 1) + std::to_string(port);
}

// Returns the members that the options name. The result is empty if Options::join is set.
replication::Configuration ToConfiguration(const Options& options);
// Returns the limits on databases, key size and value size that the options ask for.
replication::GroupLimits ToLimits(const Options& options);
inline LimitsInForce ToLimitsInForce(const engine::WriteLimits& limits) {
  return {limits.databases, limits.max_key_bytes, limits.max_value_bytes};
}

// Returns Options::log_memory_bytes, or the default if that option is 0.
size_t LogMemoryBytes(const Options& options);
// Returns the maximum total size of the writes that a node may be forwarding at a time.
size_t ForwardedBytesMax(const Options& options);

engine::EngineOptions MakeEngineOptions(const Options& options);
replication::Options MakeReplicationOptions(const Options& options);
// Returns the options of this node's sentinel. The node's ID is read from `member`.
sentinel::Options MakeSentinelOptions(const Options& options,
                                      const replication::MemberPort& member);

// The engine's metadata key under which the sentinel's vote is stored.
inline constexpr char kSentinelMeta[] = "sentinel";

// A replication message may be this much larger than its records. A message holds at least one
// record, however large that record is.
inline constexpr size_t kMessageOverhead = 64 << 10;
// Returns the largest message that a node's port accepts. Unauthenticated clients can send messages
// of this size too.
size_t MessageBytesMax(const Options& options);
// Returns the size of the largest write that can be forwarded. A large write is sent in parts.
size_t CommandBytesMax(const engine::WriteLimits& limits);

// Returns the largest message that a master may send. The size does not depend on max_key_bytes and
// max_value_bytes, because the data may have been written when those limits were higher.
size_t MastersMessageBytesMax();

// Returns takeover_after or its default. The result is infinite in the strict mode.
inline absl::Duration TakeoverAfter(const SentinelOptions& options) {
  if (options.failover_mode == FailoverMode::kStrict) return absl::InfiniteDuration();
  return options.takeover_after.value_or(absl::Seconds(5));
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_LAYER_OPTIONS_H_
