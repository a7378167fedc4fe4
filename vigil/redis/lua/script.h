// Script: a source text, its name, and what its first line declares.
#ifndef VIGIL_REDIS_LUA_SCRIPT_H_
#define VIGIL_REDIS_LUA_SCRIPT_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace vigil::redis::lua {

struct Script {
  // Reads a line such as "#!lua flags=no-writes". Does not compile. The message
  // of an error is the reply.
  static absl::StatusOr<Script> Parse(std::string_view source);

  std::string sha;
  std::string body;  // with an empty line in place of the shebang
  bool has_shebang = false;
  bool allow_oom = false;
  bool no_writes = false;    // Redis' other flags have no effect here
  std::string shebang = {};  // followed by `body`, it is the source
};

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SCRIPT_H_
