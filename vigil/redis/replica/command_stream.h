// CommandStream: cuts what Redis sends to a replica, or writes to an append-only file, into
// units that must be applied whole.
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
  uint64_t bytes = 0;  // of the stream, since the unit before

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
  void Consume(size_t bytes) {
    read_ += bytes;
    unit_.bytes += bytes;
  }

  std::string input_;
  size_t read_ = 0;  // of input_
  RequestParser parser_;
  Unit unit_;
  size_t words_ = 0;  // of unit_
  bool in_multi_ = false;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_COMMAND_STREAM_H_
