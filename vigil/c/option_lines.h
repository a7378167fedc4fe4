// Options from the text that vigil_open takes (vigil/c.h).
#ifndef VIGIL_C_OPTION_LINES_H_
#define VIGIL_C_OPTION_LINES_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "vigil/options.h"

namespace vigil::c {

// The options of vigil_open that say where the node runs.
struct Sharing {
  bool shared = false;
  std::string socket_dir = {};
  uint64_t revision = 0;
  absl::Duration idle_timeout = absl::Seconds(30);
  // Longer than loading takes for any data that fit into memory.
  absl::Duration open_timeout = absl::Minutes(5);
};

// What a process has asked for. All paths are absolute, since a host has another working directory.
struct NodeConfig {
  // Validates the options, and creates the directory if it is missing.
  static absl::StatusOr<NodeConfig> Of(const std::string& text);
  // The options of a host for this process.
  std::string HostLines() const;

  std::string lines;  // of `options` alone, so that an owner of version 0.4 can read them
  Options options;
  std::string dir;  // of the lock and the socket; empty: there are none
  Sharing sharing = {};
};

// Does not check ranges; Node::Open does. kInvalidArgument names the line, but never its
// value, which may be a secret.
absl::StatusOr<Options> ParseOptionLines(const std::string& text);

// Whether a process may attach to an owner. kFailedPrecondition names the options that differ.
absl::Status CheckSameOptions(const std::string& owners_lines, const std::string& others_lines);

}  // namespace vigil::c

#endif  // VIGIL_C_OPTION_LINES_H_
