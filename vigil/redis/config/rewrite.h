// The new text of a redis.conf or sentinel.conf. Pure.
//
// Only lines whose value has changed are touched, and never included files. Each
// result has been read back as the next start will read it.
#ifndef VIGIL_REDIS_CONFIG_REWRITE_H_
#define VIGIL_REDIS_CONFIG_REWRITE_H_

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/redis/config/config.h"
#include "vigil/redis/config/sentinel_config.h"

namespace vigil::redis {

// All that a start reads.
struct ConfigSource {
  ConfigFile file;
  ReadFiles read = {};
  ConfigLines command_line = {};
  bool sentinel = false;
};
using Rewriter = std::function<absl::StatusOr<std::string>(ConfigSource)>;

// With the users of `present`, and its directives that were `set_by_command`.
absl::StatusOr<std::string> RewriteConfig(const Config& present, ConfigSource source);

// With the id and the monitors of `present`.
// A monitor of an included file or of the command line gets only its options.
absl::StatusOr<std::string> RewriteMonitors(const SentinelConfig& present, ConfigSource source);

// With the values that `present` has for `options`, which are names of its Globals().
absl::StatusOr<std::string> RewriteGlobals(const SentinelConfig& present,
                                           const std::vector<std::string>& options,
                                           ConfigSource source);

// Returns the text as it is, if the next start would have the monitor `name` as `present`
// has it, or lack it likewise. Its address counts only if it `is_new`: later it is a seed.
absl::StatusOr<std::string> CheckMonitorSaved(const SentinelConfig& present,
                                              const std::string& name, bool is_new,
                                              const ConfigSource& source);

// What the file of a server says about its group, in comments. Addresses are "host:port".
struct KnownServers {
  std::vector<std::string> voters = {};  // addresses, that of the server itself first
  std::vector<std::string> names = {};   // of its present and former peers
  // The address in `replicaof`, if no operator has chosen it.
  std::string last_master = {};
  friend bool operator==(const KnownServers&, const KnownServers&) = default;
};
// With `master` as replicaof, and `known` where NotedServers reads it.
absl::StatusOr<std::string> RewriteRole(const std::optional<Endpoint>& master,
                                        const KnownServers& known, ConfigSource source);
KnownServers NotedServers(const std::string& text);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_REWRITE_H_
