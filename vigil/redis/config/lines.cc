#include "vigil/redis/config/lines.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// The nesting limit that stops files from including each other endlessly.
constexpr int kIncludeDepthMax = 16;

// Appends `lines` to `all`, expanding includes recursively. Returns false if includes form a cycle.
bool Include(const ConfigLines& lines, const ReadFiles& read, int depth, ConfigLines& all,
             Faults& faults) {
  for (const ConfigLine& line : lines) {
    if (line.name != "include") {
      all.push_back(line);
    } else if (line.values.size() != 1) {
      faults.Check(line.Error("wrong number of arguments"));
    } else if (depth == kIncludeDepthMax) {
      return faults.Check(line.Error("a file includes itself"));
    } else if (const auto files = read(line.values[0]); !files.ok()) {
      faults.Check(line.Error(std::string(files.status().message())));
    } else {
      for (const ConfigFile& file : *files) {
        if (!Include(SplitLines(file, faults), read, depth + 1, all, faults)) return false;
      }
    }
  }
  return true;
}

}  // namespace

absl::Status ConfigLine::Error(std::string_view what) const {
  return absl::InvalidArgumentError(absl::StrCat(where, ": ", name, ": ", std::string(what)));
}

bool Faults::Check(const absl::Status& status) {
  if (!status.ok()) absl::StrAppend(&lines_, lines_.empty() ? "" : "\n", status.message());
  return status.ok();
}

absl::Status Faults::status() const {
  return lines_.empty() ? absl::OkStatus() : absl::InvalidArgumentError(lines_);
}

absl::StatusOr<ConfigLines> SplitLines(const ConfigFile& file) {
  Faults faults;
  return faults.Or(SplitLines(file, faults));
}

ConfigLines SplitLines(const ConfigFile& file, Faults& faults) {
  ConfigLines lines;
  int number = 0;
  for (const auto raw : absl::StrSplit(file.text, '\n')) {
    ++number;
    const std::string text(absl::StripAsciiWhitespace(raw));
    if (text.starts_with('#')) continue;
    std::string where = absl::StrCat(file.path, ", line ", number);
    const auto words = SplitWords(text);
    if (!words) faults.Check(absl::InvalidArgumentError(where + ": unbalanced quotes"));
    if (!words || words->empty()) continue;
    lines.push_back({std::move(where),
                     absl::AsciiStrToLower(words->front()),
                     {words->begin() + 1, words->end()}});
  }
  return lines;
}

ConfigLines SplitAclFile(const ConfigFile& file) {
  ConfigLines lines;
  int number = 0;
  for (const auto raw : absl::StrSplit(file.text, '\n')) {
    ++number;
    const std::string text(absl::StripAsciiWhitespace(raw));
    if (text.empty() || text.starts_with('#')) continue;
    const std::vector<std::string_view> words = SplitAtSpaces(text);
    lines.push_back({absl::StrCat(file.path, ", line ", number),
                     std::string(words[0]),
                     {words.begin() + 1, words.end()}});
  }
  return lines;
}

ConfigLines ExpandIncludes(const ConfigLines& lines, const ReadFiles& read, Faults& faults) {
  ConfigLines all;
  Include(lines, read, 0, all, faults);
  return all;
}

absl::StatusOr<CommandLine> ParseCommandLine(const std::vector<std::string>& arguments) {
  CommandLine command;
  ConfigLines lines;
  for (const std::string& argument : arguments) {
    if (argument.starts_with("--")) {
      // Split the argument into words, because "--port 6380" may come as one argument.
      const auto more = SplitLines({.text = argument.substr(2)});
      if (!more.ok() || more->size() != 1)
        return absl::InvalidArgumentError("'" + argument + "' is not a valid directive");
      lines.push_back(more->front());
      lines.back().where = "the command line";
    } else if (!lines.empty()) {
      lines.back().values.push_back(argument);
    } else if (command.file.empty()) {
      command.file = argument;
    } else {
      return absl::InvalidArgumentError("'" + argument +
                                        "' follows the file, but does not begin with --");
    }
  }
  for (ConfigLine& line : lines) {
    command.sentinel |= line.name == "sentinel";
    if (line.name != "sentinel" || line.values.size() > 1) {
      command.lines.push_back(std::move(line));
    } else if (!line.values.empty()) {
      if (!command.file.empty()) return line.Error("only one configuration file may be given");
      command.file = line.values[0];
    }
  }
  return command;
}

}  // namespace vigil::redis
