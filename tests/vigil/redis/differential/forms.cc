#include "tests/vigil/redis/differential/forms.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

constexpr char kFolder[] = VIGIL_SOURCE_DIR "/tests/vigil/redis/forms/";

[[noreturn]] void RefuseLine(const std::string& line) {
  std::cerr << "A file in " << kFolder << " has a bad line: " << line << "\n";
  std::exit(2);
}

std::vector<Words> LinesOf(const std::string& group) {
  std::vector<Words> lines;
  std::ifstream file(kFolder + group + ".txt");
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('#')) continue;
    if (line.starts_with(HasNewRedis() ? "old " : "new ")) continue;
    if (line.starts_with("old ") || line.starts_with("new ")) line.erase(0, 4);
    const auto words = SplitWords(line);
    if (!words) RefuseLine(line);
    if (!words->empty()) lines.push_back(*words);
  }
  return lines;
}

void AddLine(Forms& forms, const Words& line) {
  static const std::map<std::string, Comparison::Rule> kRules = {
      {"exactly", Comparison::kExactly},
      {"any-order", Comparison::kAnyOrder},
      {"pairs", Comparison::kPairs},
      {"cursor", Comparison::kCursor},
      {"shape", Comparison::kShape},
      {"type", Comparison::kType},
      {"floats", Comparison::kFloats},
      {"seconds", Comparison::kSeconds},
      {"milliseconds", Comparison::kMilliseconds}};
  const std::string& kind = line[0];
  if (kind == "needs-new-redis") {
    forms.needs_new_redis = true;
    return;
  }
  if (line.size() < 2) RefuseLine(kind);
  const Words all(line.begin() + 1, line.end()), rest(line.begin() + 2, line.end());
  if (kind == "form") {
    forms.own.push_back(all);
  } else if (kind == "pool" && !rest.empty()) {
    forms.pools[line[1]] = rest;
  } else if (kind == "fill") {
    forms.fills.emplace_back(std::stoi(line[1]), rest);
  } else if (kind == "read") {
    forms.reads.emplace_back(line[1], rest);
  } else if (kind == "compare" && kRules.contains(line[1])) {
    for (const std::string& name : rest) forms.rules.emplace_back(name, kRules.at(line[1]));
  } else if (kind == "mask") {
    for (const std::string& path : rest)
      forms.masks.emplace_back(line[1], Words(absl::StrSplit(path, '/')));
  } else if (kind == "undo" && rest.size() == 1) {
    forms.undo[line[1]] = rest[0];
  } else if (kind == "intact") {
    forms.intact.insert(forms.intact.end(), all.begin(), all.end());
  } else if (kind == "without") {
    forms.DropCommon(all);
  } else if (kind != "sample") {
    RefuseLine(absl::StrJoin(line, " "));
  }
}

// `pattern` is "name" or "name+argument".
bool Fits(const std::string& pattern, const Words& command) {
  const size_t plus = pattern.find('+');
  if (pattern.compare(0, plus, command[0]) != 0) return false;
  return plus == std::string::npos || std::ranges::any_of(command, [&](const std::string& word) {
           return absl::EqualsIgnoreCase(word, pattern.substr(plus + 1));
         });
}

}  // namespace

void Forms::DropCommon(const Words& names) {
  std::erase_if(common, [&](const Words& form) { return std::ranges::count(names, form[0]) > 0; });
  std::erase_if(reads,
                [&](const auto& read) { return std::ranges::count(names, read.second[0]) > 0; });
}

Comparison Forms::ComparisonOf(const Words& command) const {
  Comparison comparison;
  for (const auto& [pattern, rule] : rules) {
    if (Fits(pattern, command)) comparison.rule = rule;
  }
  for (const auto& [pattern, mask] : masks) {
    if (Fits(pattern, command)) comparison.masks.push_back(mask);
  }
  return comparison;
}

bool Forms::MayDamage(const Words& command) const {
  return std::ranges::none_of(intact,
                              [&](const std::string& pattern) { return Fits(pattern, command); });
}

bool HasNewRedis() {
  static const bool has = std::system("command -v new-redis-server >/dev/null") == 0;
  return has;
}

Words FormGroups() {
  Words groups;
  for (const auto& file : std::filesystem::directory_iterator(kFolder)) {
    if (file.path().extension() == ".txt" && file.path().stem() != "common")
      groups.push_back(file.path().stem());
  }
  std::ranges::sort(groups);
  return groups;
}

Forms ReadForms(const std::string& group) {
  Forms forms;
  for (const Words& line : LinesOf("common")) AddLine(forms, line);
  forms.common.swap(forms.own);
  for (const std::string& other : FormGroups()) {
    for (const Words& line : LinesOf(other)) {
      if (line[0] == "sample") forms.common.emplace_back(line.begin() + 1, line.end());
    }
  }
  for (const Words& line : LinesOf(group)) AddLine(forms, line);
  return forms;
}

}  // namespace vigil::redis
