// Parses the syntax of redis.conf and of redis-server's command line. Both consist of lines of
// words, and the first word of a line names a directive. This code does no I/O.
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
  std::string where;  // The location for error messages, such as "redis.conf, line 12".
  std::string name;   // The name of the directive, in lower case.
  std::vector<std::string> values;

  // Returns a kInvalidArgument error about this line. The message omits the values, because they
  // may be passwords.
  absl::Status Error(std::string_view what) const;
};
using ConfigLines = std::vector<ConfigLine>;

// Collects all errors in a configuration file, so that the operator can fix them all at once.
class Faults {
 public:
  // Records `status` if it is an error. Returns true if `status` is OK.
  bool Check(const absl::Status& status);
  // Returns OK if no error was recorded, and otherwise kInvalidArgument with one line per error.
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
// Reads the files that match `path`. A path with wildcards may match any number of files.
using ReadFiles = std::function<absl::StatusOr<std::vector<ConfigFile>>(const std::string& path)>;

// Splits `file` into lines of words, skipping comments and empty lines.
absl::StatusOr<ConfigLines> SplitLines(const ConfigFile& file);
// Like the overload above, but skips each malformed line and records its error in `faults`.
ConfigLines SplitLines(const ConfigFile& file, Faults& faults);
// Splits an ACL file into lines of words. Quotes have no special meaning in an ACL file.
ConfigLines SplitAclFile(const ConfigFile& file);

// Replaces each `include` by the lines of its files.
ConfigLines ExpandIncludes(const ConfigLines& lines, const ReadFiles& read, Faults& faults);

// A parsed command line of the form: [FILE] [--sentinel] [--directive value ...] ...
struct CommandLine {
  std::string file;  // The configuration file. Empty if none was given.
  bool sentinel = false;
  ConfigLines lines;  // The directives, which are applied after the lines of the file.
};
absl::StatusOr<CommandLine> ParseCommandLine(const std::vector<std::string>& arguments);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_LINES_H_
