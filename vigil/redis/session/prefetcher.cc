#include "vigil/redis/session/prefetcher.h"

#include <array>
#include <optional>

#include "vigil/internal/hooks.h"
#include "vigil/redis/resp/short_header.h"

namespace vigil::redis {
namespace {

// Returns the command's first argument, which is empty if it has none; nullopt: the command
// is incomplete, or inline. It follows the lengths, and leaves all checks to RequestParser.
std::optional<std::string_view> SkipCommand(std::string_view& input) {
  const ShortHeader words = ReadShortHeader(input);
  if (words.bytes == 0 || input[0] != '*') return std::nullopt;
  input.remove_prefix(words.bytes);
  std::string_view argument;
  for (size_t i = 0; i < words.number; ++i) {
    const auto [header, size] = ReadShortHeader(input);
    if (header == 0 || input.size() < header + size + 2) return std::nullopt;
    if (i == 1) argument = input.substr(header, size);
    input.remove_prefix(header + size + 2);
  }
  return argument;
}

}  // namespace

void Prefetcher::BeforeCommand(Node& node, int database, std::string_view input,
                               size_t bytes) {
  // What fits the first-level cache, with the values and the replies.
  constexpr size_t kCommandsMax = 32, kBytesMax = 8 << 10;
  if (covered_ == 0 && bytes < input.size()) {
    std::array<std::string_view, kCommandsMax> keys;
    size_t count = 0;
    for (input = input.substr(0, kBytesMax); covered_ < kCommandsMax;
         ++covered_) {
      const std::optional<std::string_view> key = SkipCommand(input);
      if (!key) break;
      if (!key->empty()) keys[count++] = *key;
    }
    if (count > 1) Hooks(node).Prefetch({keys.data(), count}, {database});
  }
  if (covered_ > 0) --covered_;
}

}  // namespace vigil::redis
