// Parses the option text that vigil_open takes (vigil/c.h).
#ifndef VIGIL_C_OPTION_LINES_H_
#define VIGIL_C_OPTION_LINES_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/cache_node.h"
#include "vigil/cache_options.h"
#include "vigil/options.h"

namespace vigil::c {

// The options of vigil_open that say where the node runs.
struct Sharing {
  bool shared = false;
  std::string socket_dir = {};
  absl::Duration idle_timeout = absl::Seconds(30);
  // How long vigil_open waits for the host process of a shared node. The default is long enough to
  // load any data that fit into memory.
  absl::Duration open_timeout = absl::Minutes(5);
};

// The parsed options of one vigil_open call. All paths are absolute, because a host process has a
// different working directory.
struct NodeConfig {
  // Validates the options, and creates the directory if it is missing.
  static absl::StatusOr<NodeConfig> Of(const std::string& text);
  // Returns the option text for a host that this process starts.
  std::string HostLines() const;
  // Returns whether the node is a CacheNode that shares its caches with other machines.
  bool has_cache_group() const {
    return cache_node && (!cache_node->peers.empty() || cache_node->registry != nullptr);
  }
  // Writes to the option log_descriptor, or else to standard error.
  void Warn(const std::string& text) const;

  // The text of `options`, which is sent to the process that runs a shared node. It omits
  // log_descriptor and the options in Sharing, which are not options of the node. Comments in it name
  // Vigil's version and the idle_timeout.
  std::string lines;
  // In a spawned host, the version of the process that has spawned it. That differs from the host's
  // version if the package was replaced on disk while the process ran.
  std::string spawner_version;
  Options options;
  // Set if the option `peers` or `registry` is given. Of `options`, only the logger is used then.
  std::optional<CacheNodeOptions> cache_node;
  // The directory of the node's lock file and Unix socket: data_dir or socket_dir. Empty if neither
  // option is set.
  std::string dir;
  Sharing sharing = {};
};

// Parses `text`, and leaves the range checks to Node::Open. A kInvalidArgument error names the line
// but never its value, which may be a secret.
absl::StatusOr<Options> ParseOptionLines(const std::string& text);

// Likewise for the options of vigil_cache_open. The result has a `timeout`.
absl::StatusOr<CacheOptions> ParseCacheLines(const std::string& text);

// Returns kInvalidArgument if a line of a file has a comment after its value, quotes around it, or a
// "=" before it. These would become a part of the value, and so name another directory, for example.
// Secrets and the registry are exempt, because a secret or a password may have any characters, and a
// wrong one gets its own error.
absl::Status CheckOptionFile(const std::string& text);

// Returns the version of the process whose NodeConfig::lines these are.
std::string VersionOf(const std::string& lines);
// Likewise for two of its options. The idle_timeout is empty if the lines do not name it.
std::string IdleTimeoutOf(const std::string& lines);
Ack DefaultAckOf(const std::string& lines);

// Returns a phrase for each option in which a node that runs with `owners_lines` differs from
// `others_lines`, which may come from a later version. No phrase shows a secret. Returns
// OtherNodeError() if the lines describe different nodes.
absl::StatusOr<std::vector<std::string>> CompareOptions(const std::string& owners_lines,
                                                        const std::string& others_lines);
// The code is kUnavailable, because the directory becomes free when its node is no longer used.
absl::Status OtherNodeError(const std::string& difference);

}  // namespace vigil::c

#endif  // VIGIL_C_OPTION_LINES_H_
