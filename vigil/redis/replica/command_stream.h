// CommandStream: cuts what Redis sends to a replica, or writes to an append-only file, into
// units that must be applied whole. A manifest lists such files.
//
// Pure. Thread-safety: thread-compatible.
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

// One command, or those between MULTI and EXEC.
struct Unit {
  std::vector<CommandWords> commands = {};  // none of them is empty
  uint64_t bytes = 0;                       // of the stream, since the unit before

  bool operator==(const Unit&) const = default;
};

class CommandStream {
 public:
  void Append(std::string_view bytes);
  // nullopt: more bytes are needed. kDataLoss: the stream is malformed, or one unit takes
  // more than 1 GiB; the rest has no meaning.
  absl::StatusOr<std::optional<Unit>> Next();

  // Whether the stream would be torn if it ended here. REQUIRES: Next has returned nullopt.
  bool is_within_unit() const { return in_multi_ || read_ < input_.size(); }

 private:
  std::string input_;
  size_t read_ = 0;  // of input_
  RequestParser parser_;
  Unit unit_;
  size_t words_ = 0;  // of unit_
  bool in_multi_ = false;
};

// The names of the files to load, in order: the base, and then the increments. All are in
// the manifest's own directory. kDataLoss: it is malformed, or names none.
absl::StatusOr<std::vector<std::string>> ParseAofManifest(std::string_view text);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_COMMAND_STREAM_H_
