#include "vigil/redis/config/user_lines.h"

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

absl::Status DeclareUser(const ConfigLine& line, const acl::Dialect& dialect,
                         acl::UserMap& users) {
  if (line.name != "user" || line.values.empty() || line.values[0].empty() ||
      acl::HasSpaces(line.values[0]))
    return absl::InvalidArgumentError(
        line.where +
        ": should start with user keyword followed by the username");
  const auto user = std::make_shared<acl::User>(line.values[0], dialect);
  if (!users.emplace(user->name(), user).second)
    return line.Error("Duplicate user '" + user->name() + "'");
  const std::vector<std::string_view> rules(line.values.begin() + 1,
                                            line.values.end());
  const auto bad = user->Apply(rules, dialect);
  if (!bad) return absl::OkStatus();
  if (bad->why.empty()) return line.Error("Unmatched parenthesis");
  // Any other rule may be a mistyped password.
  const bool shown = bad->rule.find_first_of("+-~%&") == 0;
  return line.Error(shown ? bad->rule + ": " + bad->why : bad->why);
}

}  // namespace

absl::StatusOr<acl::UserMap> ReadUsers(const ConfigLines& lines,
                                       std::string_view requirepass,
                                       const acl::Dialect& dialect) {
  acl::UserMap users;
  Faults faults;
  for (const ConfigLine& line : lines)
    faults.Check(DeclareUser(line, dialect, users));
  // Redis would ignore requirepass beside a `nopass` that CONFIG REWRITE once left.
  if (!users.contains(acl::kDefaultUser) || users[acl::kDefaultUser]->nopass())
    users = acl::WithDefaultPassword(users, requirepass);
  return faults.Or(users);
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

}  // namespace vigil::redis
