#include "vigil/redis/replica/command_stream.h"

#include <utility>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {

void CommandStream::Append(std::string_view bytes) {
  input_.erase(0, std::exchange(read_, 0));
  input_.append(bytes);
}

absl::StatusOr<std::optional<Unit>> CommandStream::Next() {
  constexpr size_t kUnitBytesMax = 1 << 30;  // Redis' client-query-buffer-limit
  while (read_ < input_.size()) {
    const std::string_view rest = std::string_view(input_).substr(read_);
    if (unit_.bytes + words_ * sizeof(std::string) + rest.size() +
            parser_.memory_bytes() >
        kUnitBytesMax)
      return absl::DataLossError("a command or transaction exceeds 1 GiB");
    // The parser takes a time stamp, or an empty line, for an inline command.
    const bool is_command = rest[0] == '*';
    if (!is_command && rest[0] != '#' && rest[0] != '\n')
      return absl::DataLossError("expected a command, and found " +
                                 Quoted(rest.substr(0, 1)));
    const RequestParser::Result parsed = parser_.Parse(rest, {});
    if (parsed == RequestParser::Result::kIncomplete) break;
    if (parsed == RequestParser::Result::kError)
      return absl::DataLossError(parser_.error());
    Consume(parser_.consumed());
    const Arguments words = parser_.arguments();
    if (!is_command || words.empty()) continue;
    if (Is(words[0], in_multi_ ? "exec" : "multi")) {
      in_multi_ = !in_multi_;
    } else {
      unit_.commands.emplace_back(words.begin(), words.end());
      words_ += words.size();
    }
    if (in_multi_) continue;
    words_ = 0;
    return std::exchange(unit_, {});
  }
  return std::nullopt;
}

}  // namespace vigil::redis
