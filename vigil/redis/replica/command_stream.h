// A CommandStream splits Redis' replication stream, or an append-only file, into units that must be
// applied atomically. This file also parses the manifest that lists Redis' append-only files. The
// code does no I/O.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_REPLICA_COMMAND_STREAM_H_
#define VIGIL_REDIS_REPLICA_COMMAND_STREAM_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/redis/resp/request_parser.h"

namespace vigil::redis {

using CommandWords = std::vector<std::string>;

// A single command, or all commands between MULTI and EXEC.
struct Unit {
  std::vector<CommandWords> commands = {};  // Each command has at least one word.
  uint64_t bytes = 0;  // The bytes of the stream since the previous unit ended.

  bool operator==(const Unit&) const = default;
};

class CommandStream {
 public:
  void Append(std::string_view bytes);
  // Returns the next unit, or nullopt if more bytes are needed. Returns kDataLoss if the stream is
  // malformed or a unit exceeds 1 GiB. The stream is unusable after an error.
  absl::StatusOr<std::optional<Unit>> Next();

  // Returns true if the input so far ends in the middle of a unit.
  // REQUIRES: Next() has returned nullopt.
  bool is_within_unit() const { return in_multi_ || read_ < input_.size(); }

 private:
  std::string input_;
  size_t read_ = 0;  // The number of bytes of `input_` that have been parsed.
  RequestParser parser_;
  Unit unit_;
  size_t words_ = 0;  // The total number of words in `unit_`.
  bool in_multi_ = false;
};

// Returns the names of the files to load, in order: the base file, then the incremental files. All
// files are in the manifest's directory. Returns kDataLoss if the manifest is malformed or names no
// file.
absl::StatusOr<std::vector<std::string>> ParseAofManifest(std::string_view text);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_COMMAND_STREAM_H_
