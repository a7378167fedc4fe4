// Functions that compute the new text of a redis.conf or sentinel.conf. They write no files.
//
// Only lines whose value has changed are edited, and included files are never edited. Each function
// verifies its result by parsing the text in the same way as the next startup will.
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

// All the configuration input that a server reads at startup.
struct ConfigSource {
  ConfigFile file;
  ReadFiles read = {};
  ConfigLines command_line = {};
  bool sentinel = false;
};
using Rewriter = std::function<absl::StatusOr<std::string>(ConfigSource)>;

// Returns the file's text, updated with the users of `present` and with the directives in
// `present.set_by_command`.
absl::StatusOr<std::string> RewriteConfig(const Config& present, ConfigSource source);

// Returns the file's text, updated with the sentinel id and the monitored masters of `present`. If
// a master is declared in an included file or on the command line, only its options are written.
absl::StatusOr<std::string> RewriteMonitors(const SentinelConfig& present, ConfigSource source);

// Returns the file's text, updated with the values that `present` has for `options`. Each element
// of `options` must be a key of `present.Globals()`.
absl::StatusOr<std::string> RewriteGlobals(const SentinelConfig& present,
                                           const std::vector<std::string>& options,
                                           ConfigSource source);

// Checks that the next startup would configure the monitored master `name` as `present` does, or
// that both lack that master. If so, returns the file's text unchanged. The master's address is
// compared only if `is_new` is true, because later the address is only a seed for discovery.
absl::StatusOr<std::string> CheckMonitorSaved(const SentinelConfig& present,
                                              const std::string& name, bool is_new,
                                              const ConfigSource& source);

// The facts about its group that a server records as comments in its configuration file. Addresses
// have the form "host:port".
struct KnownServers {
  // The addresses of the voters. The server's own address comes first.
  std::vector<std::string> voters = {};
  std::vector<std::string> names = {};  // The names of the server's current and former peers.
  // The address in the `replicaof` line, if the server wrote that line itself. Empty if an operator
  // chose the address.
  std::string last_master = {};
  friend bool operator==(const KnownServers&, const KnownServers&) = default;
};
// Returns the file's text with `replicaof` set to `master`, and with `known` recorded in the
// comments that NotedServers() parses.
absl::StatusOr<std::string> RewriteRole(const std::optional<Endpoint>& master,
                                        const KnownServers& known, ConfigSource source);
KnownServers NotedServers(const std::string& text);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_REWRITE_H_
