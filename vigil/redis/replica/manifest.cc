#include "vigil/redis/replica/manifest.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {

// A line is pairs of words: "file appendonly.aof.2.base.rdb seq 2 type b".
absl::StatusOr<std::vector<std::string>> ParseAofManifest(
    std::string_view text) {
  std::vector<std::string> files;
  bool has_base = false;
  int64_t last_increment = 0;
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.empty() || line.starts_with('#')) continue;
    const auto words = SplitWords(line);
    std::map<std::string, std::string> fields;
    for (size_t i = 1; words && i < words->size(); i += 2)
      fields[(*words)[i - 1]] = (*words)[i];
    const std::string& name = fields["file"];
    const int64_t sequence = ParseInteger(fields["seq"]).value_or(0);
    const bool is_local = !name.empty() && name.find('/') == std::string::npos;
    if (is_local && fields["type"] == "b" && !std::exchange(has_base, true)) {
      files.insert(files.begin(), name);
    } else if (is_local && fields["type"] == "i" && sequence > last_increment) {
      last_increment = sequence;
      files.push_back(name);
    } else if (fields["type"] != "h") {  // history, which the base replaces
      return absl::DataLossError(
          absl::StrCat("line ", number, " of the manifest is malformed"));
    }
  }
  if (files.empty()) return absl::DataLossError("the manifest names no file");
  return files;
}

}  // namespace vigil::redis
