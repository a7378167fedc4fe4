// Script: a source text, its name, and what its first line declares.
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

// What a script or a function declares. Flags without a name here concern only Redis Cluster.
enum ScriptFlag : uint32_t { kNoWrites = 1, kAllowOom = 2, kAllowStale = 4 };
inline constexpr std::pair<uint32_t, std::string_view> kScriptFlags[] = {
    {kNoWrites, "no-writes"},
    {kAllowOom, "allow-oom"},
    {kAllowStale, "allow-stale"},
    {8, "no-cluster"},
    {16, "allow-cross-slot-keys"}};

// Also of a library.
inline bool IsFunctionName(std::string_view name) {
  return !name.empty() &&
         std::ranges::all_of(name, [](char c) { return absl::ascii_isalnum(c) || c == '_'; });
}
inline constexpr std::string_view kFunctionNameRule =
    "Library names can only contain letters, numbers, or underscores(_) and must be at least one "
    "character long";

struct Script {
  // Reads a line such as "#!lua flags=no-writes". Does not compile. The message
  // of an error is the reply.
  static absl::StatusOr<Script> Parse(std::string_view source);

  std::string sha;
  std::string body = {};               // with an empty line in place of the shebang
  std::optional<uint32_t> flags = {};  // nullopt: it has no shebang
  std::string shebang = {};            // followed by `body`, it is the source
};

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SCRIPT_H_
