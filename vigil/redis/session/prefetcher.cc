#include "vigil/redis/session/prefetcher.h"

#include <array>

#include "vigil/redis/resp/request_parser.h"

namespace vigil::redis {

void Prefetcher::BeforeCommand(const Node& node, int database,
                               std::string_view input, size_t bytes) {
  // What fits the first-level cache, with the values and the replies.
  constexpr size_t kCommandsMax = 32, kBytesMax = 8 << 10;
  if (covered_ == 0 && bytes < input.size()) {
    std::array<std::string_view, kCommandsMax> keys;
    size_t count = 0;
    RequestParser parser;
    // The words of an inline command would not outlast the next Parse.
    for (input = input.substr(0, kBytesMax);
         covered_ < kCommandsMax && input.starts_with('*') &&
         parser.Parse(input, {}) == RequestParser::Result::kComplete;
         ++covered_) {
      if (parser.arguments().size() > 1) keys[count++] = parser.arguments()[1];
      input.remove_prefix(parser.consumed());
    }
    if (count > 1) node.Prefetch({keys.data(), count}, {database});
  }
  if (covered_ > 0) --covered_;
}

}  // namespace vigil::redis
