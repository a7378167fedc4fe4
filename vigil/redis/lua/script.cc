#include "vigil/redis/lua/script.h"

#include <span>

#include "absl/status/status.h"
#include "absl/strings/str_split.h"
#include "vigil/redis/lua/openssl_sha1.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::lua {
namespace {

absl::Status BadScript(const std::string& message) {
  return absl::InvalidArgumentError("ERR " + message);
}

absl::Status ReadFlags(const std::string& list, Script& script) {
  if (list.empty()) return absl::OkStatus();
  for (const auto piece : absl::StrSplit(list, ',')) {
    const std::string flag(piece);
    const auto* known =
        std::ranges::find_if(kScriptFlags, [&](const auto& each) { return each.second == flag; });
    if (known == std::end(kScriptFlags))
      return BadScript("Unexpected flag in script shebang: " + flag);
    *script.flags |= known->first;
  }
  return absl::OkStatus();
}

absl::Status ReadShebang(std::string_view line, Script& script) {
  constexpr std::string_view kFlags = "flags=";
  const auto words = SplitWords(line);
  if (!words || words->empty()) {
    return BadScript("Invalid engine in script shebang");
  }
  if (words->front() != "#!lua") {
    return BadScript("Unexpected engine in script shebang: " + words->front());
  }
  for (const std::string& option : std::span(*words).subspan(1)) {
    if (!option.starts_with(kFlags)) {
      return BadScript("Unknown lua shebang option: " + option);
    }
    const absl::Status read = ReadFlags(option.substr(kFlags.size()), script);
    if (!read.ok()) return read;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Script> Script::Parse(std::string_view source) {
  Script script{.sha = Sha1Hex(source)};
  if (script.sha.empty()) return BadScript(kNoSha1);
  if (source.starts_with("#!")) {
    script.flags = 0;
    const size_t end = source.find('\n');
    if (end == source.npos) return BadScript("Invalid script shebang");
    const absl::Status read = ReadShebang(source.substr(0, end), script);
    if (!read.ok()) return read;
    script.shebang = source.substr(0, end);
    source.remove_prefix(end);
  }
  script.body = source;
  return script;
}

}  // namespace vigil::redis::lua
