// The syntax of redis.conf and of redis-server's command line: lines of words,
// the first of which names a directive. Pure.
#ifndef VIGIL_REDIS_CONFIG_LINES_H_
#define VIGIL_REDIS_CONFIG_LINES_H_

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace vigil::redis {

struct ConfigLine {
  std::string where;  // "redis.conf, line 12"
  std::string name;   // in lower case
  std::vector<std::string> values;

  // kInvalidArgument. It leaves out the values, which may be passwords.
  absl::Status Error(std::string_view what) const;
};
using ConfigLines = std::vector<ConfigLine>;

// All that is wrong with a file, so that its owner can mend it in one go.
class Faults {
 public:
  // Returns whether `status` is OK.
  bool Check(const absl::Status& status);
  // OK, or kInvalidArgument with a line for each fault.
  absl::Status status() const;
  template <typename T>
  absl::StatusOr<T> Or(T value) const {
    if (lines_.empty()) return value;
    return status();
  }

 private:
  std::string lines_;
};

struct ConfigFile {
  std::string path;
  std::string text;
};
// Returns the files that a path names; with wildcards there may be any number.
using ReadFiles = std::function<absl::StatusOr<std::vector<ConfigFile>>(const std::string& path)>;

// Without comments and empty lines.
absl::StatusOr<ConfigLines> SplitLines(const ConfigFile& file);
// Likewise, and without the lines that have a fault.
ConfigLines SplitLines(const ConfigFile& file, Faults& faults);
// Of an ACL file, in which quotes mean nothing.
ConfigLines SplitAclFile(const ConfigFile& file);

// Replaces each `include` by the lines of its files.
ConfigLines ExpandIncludes(const ConfigLines& lines, const ReadFiles& read, Faults& faults);

// [FILE] [--sentinel] [--directive value ...] ...
struct CommandLine {
  std::string file;  // empty: none
  bool sentinel = false;
  ConfigLines lines;  // they follow those of the file
};
absl::StatusOr<CommandLine> ParseCommandLine(const std::vector<std::string>& arguments);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_LINES_H_
