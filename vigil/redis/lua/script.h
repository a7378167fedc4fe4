// Script: the source of a Lua script, its SHA-1, and the flags that its shebang line declares.
#ifndef VIGIL_REDIS_LUA_SCRIPT_H_
#define VIGIL_REDIS_LUA_SCRIPT_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"

namespace vigil::redis::lua {

// The flags that a script or a function can declare. The flags 8 and 16 have no enumerator, because
// they concern only Redis Cluster.
enum ScriptFlag : uint32_t { kNoWrites = 1, kAllowOom = 2, kAllowStale = 4 };
inline constexpr std::pair<uint32_t, std::string_view> kScriptFlags[] = {
    {kNoWrites, "no-writes"},
    {kAllowOom, "allow-oom"},
    {kAllowStale, "allow-stale"},
    {8, "no-cluster"},
    {16, "allow-cross-slot-keys"}};

// Returns true if `name` is a valid name for a function or a library.
inline bool IsFunctionName(std::string_view name) {
  return !name.empty() &&
         std::ranges::all_of(name, [](char c) { return absl::ascii_isalnum(c) || c == '_'; });
}
inline constexpr std::string_view kFunctionNameRule =
    "Library names can only contain letters, numbers, or underscores(_) and must be at least one "
    "character long";

struct Script {
  // Parses the optional shebang line, such as "#!lua flags=no-writes". Does not compile the script.
  // An error's message is the text of the reply to the client.
  static absl::StatusOr<Script> Parse(std::string_view source);

  std::string sha;
  std::string body = {};               // The source, with its shebang line left empty.
  std::optional<uint32_t> flags = {};  // nullopt if the script has no shebang.
  std::string shebang = {};            // shebang + body is the original source.
};

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SCRIPT_H_
