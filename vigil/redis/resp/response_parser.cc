#include "vigil/redis/resp/response_parser.h"

#include <cstdint>
#include <utility>

#include "vigil/redis/resp/reply.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {

std::string EncodeRequest(const std::vector<std::string>& words) {
  std::string bytes;
  Reply(bytes, 2).Bulks(words);
  return bytes;
}

void ResponseParser::Append(std::string_view bytes) {
  input_.erase(0, std::exchange(read_, 0));
  input_.append(bytes);
}

absl::StatusOr<std::optional<Response>> ResponseParser::Next() {
  constexpr size_t kHeaderBytesMax = 64 << 10;
  const auto bad = [] { return absl::DataLossError("the reply is malformed or too large"); };
  for (; missing_ > 0; --missing_) {
    const std::string_view rest = std::string_view(input_).substr(read_);
    size_t end = rest.substr(0, kHeaderBytesMax).find("\r\n", 1);
    if (end == std::string_view::npos) {
      if (rest.size() >= kHeaderBytesMax) return bad();
      return std::nullopt;
    }
    const char type = rest[0];
    std::string_view word = rest.substr(1, end - 1);
    if (type == '$' || type == '*') {
      const int64_t size = ParseInteger(std::exchange(word, {})).value_or(-2);
      if (size < -1 || std::cmp_greater(size, bytes_max_)) return bad();
      if (type == '*' && size >= 0) {
        response_.last_array = response_.words.size();
        missing_ += size;
        bytes_ += size * sizeof(std::string);
      } else if (size >= 0) {
        if (rest.size() < end + size + 4) return std::nullopt;
        word = rest.substr(end + 2, size);
        end += size + 2;
      }
    } else if (type != '+' && type != '-' && type != ':') {
      return bad();
    }
    bytes_ += word.size();
    if (bytes_ > bytes_max_) return bad();
    if (type != '*') response_.words.emplace_back(word);
    response_.is_error |= type == '-';
    read_ += end + 2;
  }
  bytes_ = 0;
  missing_ = 1;
  return std::exchange(response_, {});
}

}  // namespace vigil::redis
