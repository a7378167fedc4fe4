#include "vigil/redis/replica/command_stream.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {

void CommandStream::Append(std::string_view bytes) {
  input_.erase(0, std::exchange(read_, 0));
  input_.append(bytes);
}

absl::StatusOr<std::optional<Unit>> CommandStream::Next() {
  constexpr size_t kUnitBytesMax = 1 << 30;  // The default of Redis' client-query-buffer-limit.
  while (read_ < input_.size()) {
    const std::string_view rest = std::string_view(input_).substr(read_);
    if (unit_.bytes + words_ * sizeof(std::string) + rest.size() + parser_.memory_bytes() >
        kUnitBytesMax)
      return absl::DataLossError("a command or transaction exceeds 1 GiB");
    // Accept only a RESP array, a "#" timestamp line or an empty line. The last two are parsed as
    // inline commands, and skipped below.
    const bool is_command = rest[0] == '*';
    if (!is_command && rest[0] != '#' && rest[0] != '\n')
      return absl::DataLossError("expected a command, and found " + Quoted(rest.substr(0, 1)));
    const RequestParser::Result parsed = parser_.Parse(rest, {});
    if (parsed == RequestParser::Result::kIncomplete) break;
    if (parsed == RequestParser::Result::kError) return absl::DataLossError(parser_.error());
    read_ += parser_.consumed();
    unit_.bytes += parser_.consumed();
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

// Each line consists of name-value pairs: "file appendonly.aof.2.base.rdb seq 2 type b".
absl::StatusOr<std::vector<std::string>> ParseAofManifest(std::string_view text) {
  std::vector<std::string> files;
  bool has_base = false;
  int64_t last_increment = 0;
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.empty() || line == "\r" || line.starts_with('#')) continue;
    const auto words = SplitWords(line);
    std::map<std::string, std::string> fields;
    for (size_t i = 1; words && i < words->size(); i += 2) fields[(*words)[i - 1]] = (*words)[i];
    const std::string& name = fields["file"];
    const int64_t sequence = ParseInteger(fields["seq"]).value_or(0);
    const bool is_local = !name.empty() && name.find('/') == std::string::npos;
    if (is_local && fields["type"] == "b" && !std::exchange(has_base, true)) {
      files.insert(files.begin(), name);
    } else if (is_local && fields["type"] == "i" && sequence > last_increment) {
      last_increment = sequence;
      files.push_back(name);
    } else if (fields["type"] != "h") {  // "h" is a history file, which the base file replaces.
      return absl::DataLossError(absl::StrCat("line ", number, " of the manifest is malformed"));
    }
  }
  if (files.empty()) return absl::DataLossError("the manifest names no file");
  return files;
}

}  // namespace vigil::redis
