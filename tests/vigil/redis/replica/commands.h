// Commands as Redis replicates them.
#ifndef VIGIL_TESTS_VIGIL_REDIS_REPLICA_COMMANDS_H_
#define VIGIL_TESTS_VIGIL_REDIS_REPLICA_COMMANDS_H_

#include <string>

#include "absl/strings/str_split.h"
#include "vigil/redis/resp/response_parser.h"

namespace vigil::redis {

// Of "set k v; incr n".
inline std::string StreamOf(const std::string& commands) {
  std::string bytes;
  for (const auto each : absl::StrSplit(commands, "; "))
    bytes += EncodeRequest(absl::StrSplit(each, ' '));
  return bytes;
}

// The key "n" is 5.
inline const std::string kSmallRdb =
    std::string("REDIS0009\0\1n\0015\xff", 15) + std::string(8, '\0');

}  // namespace vigil::redis

#endif  // VIGIL_TESTS_VIGIL_REDIS_REPLICA_COMMANDS_H_
