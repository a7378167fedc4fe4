#include "vigil/redis/config/config.h"

#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

absl::Status CheckRenaming(const ConfigLine& line, const acl::Dialect& dialect) {
  if (line.values.size() != 2) return line.Error("wrong number of arguments");
  const std::string name = absl::AsciiStrToLower(line.values[0]);
  if (name.find('|') != name.npos || (dialect.has_command && !dialect.has_command(name)))
    return line.Error("there is no command " + name);
  return absl::OkStatus();
}

absl::Status DeclareUser(const ConfigLine& line, const acl::Dialect& dialect, acl::UserMap& users) {
  if (line.name != "user" || line.values.empty() || line.values[0].empty() ||
      acl::HasSpaces(line.values[0]))
    return absl::InvalidArgumentError(line.where +
                                      ": should start with user keyword followed by the username");
  const auto user = std::make_shared<acl::User>(line.values[0], dialect);
  if (!users.emplace(user->name(), user).second)
    return line.Error("Duplicate user '" + user->name() + "'");
  const std::vector<std::string_view> rules(line.values.begin() + 1, line.values.end());
  const auto bad = user->Apply(rules, dialect);
  if (!bad) return absl::OkStatus();
  if (bad->why.empty()) return line.Error("Unmatched parenthesis");
  // Quote the invalid rule in the error only if it is about commands, keys or channels. Any other
  // rule may be a mistyped password.
  const bool shown = bad->rule.find_first_of("+-~%&") == 0;
  return line.Error(shown ? bad->rule + ": " + bad->why : bad->why);
}

// Returns the values of `line`, with the eviction policy "sieve" replaced by "s3-fifo". Vigil has
// no SIEVE policy, but an old file that CONFIG REWRITE has written may name it.
std::vector<std::string> PresentValuesOf(const ConfigLine& line) {
  if (line.name == "maxmemory-policy" && line.values.size() == 1 &&
      absl::EqualsIgnoreCase(line.values[0], "sieve"))
    return {"s3-fifo"};
  return line.values;
}

}  // namespace

absl::StatusOr<acl::UserMap> ReadUsers(const ConfigLines& lines, std::string_view requirepass,
                                       const acl::Dialect& dialect) {
  acl::UserMap users;
  Faults faults;
  for (const ConfigLine& line : lines) faults.Check(DeclareUser(line, dialect, users));
  // Apply requirepass to the default user if that user is undeclared or has `nopass`. Redis ignores
  // requirepass in the second case, but `nopass` may be a mere leftover of an earlier CONFIG
  // REWRITE.
  if (!users.contains(acl::kDefaultUser) || users[acl::kDefaultUser]->nopass())
    users = acl::WithDefaultPassword(users, requirepass);
  return faults.Or(users);
}

Config::Config() {
  for (const Directive& each : AllDirectives()) values_[each.name] = each.initial;
}

absl::StatusOr<Config> Config::Read(const ConfigLines& lines, bool sentinel, acl::Dialect dialect) {
  Config config;
  if (sentinel) {
    config.values_["port"] = "26379";
    config.values_["protected-mode"] = "no";
  }
  Faults faults;
  ConfigLines user_lines;
  for (const ConfigLine& line : lines) {
    const Directive* const directive = FindDirective(line.name);
    const std::string save_points = config.Text("save");
    if (line.name == "sentinel") {
      if (!sentinel) return line.Error("this is a sentinel's file; add --sentinel");
    } else if (line.name == "user") {
      user_lines.push_back(line);
    } else if (line.name == "rename-command") {
      if (faults.Check(CheckRenaming(line, dialect))) config.renamings.push_back(line);
    } else if (directive == nullptr && IsTuningOfAnotherVersion(line.name)) {
      config.of_other_versions_.insert(line.name);
    } else if (directive == nullptr) {
      faults.Check(line.Error("unknown directive"));
    } else if (const auto set = config.Set(*directive, PresentValuesOf(line)); !set.ok()) {
      faults.Check(line.Error(std::string(set.message())));
    } else if (line.name == "save" && !save_points.empty() && !config.Text("save").empty()) {
      config.values_["save"].insert(0, save_points + " ");
    }
  }
  if (!user_lines.empty() && !config.Text("aclfile").empty())
    faults.Check(user_lines[0].Error("declare users either here or in the aclfile"));
  dialect.all_channels = config.grants_all_channels();
  const auto declared = ReadUsers(user_lines, config.Text("requirepass"), dialect);
  if (faults.Check(declared.status())) config.users = *declared;
  return faults.Or(std::move(config));
}

absl::Status Config::Set(const Directive& directive, const std::vector<std::string>& values) {
  const auto parsed = directive.Parse(values, Text(directive.name));
  if (!parsed.ok()) return parsed.status();
  values_[directive.name] = *parsed;
  set_.insert(directive.name);
  return absl::OkStatus();
}

int64_t Config::Number(std::string_view name) const { return ParseInteger(Text(name)).value_or(0); }

std::optional<Endpoint> Config::replicaof() const {
  const std::string& text = Text("replicaof");
  const size_t space = text.rfind(' ');
  if (space == std::string::npos) return std::nullopt;
  return Endpoint::Of(text.substr(0, space), text.substr(space + 1));
}

bool Config::wants_no_disk() const {
  return was_set("save") && Text("save").empty() && !Flag("appendonly") &&
         Text("write-ack") != "disk" && Text("write-ack") != "quorum-durable";
}

std::string Config::ValidRequirepass() const {
  const std::string& password = Text("requirepass");
  for (const auto& [name, user] : users) {
    if (user->Accepts(password) && (name == acl::kDefaultUser || !user->nopass())) return password;
  }
  return "";
}

std::string Config::GroupPassword(bool as_replica) const {
  const std::string& master = Text("masterauth");
  std::string own = ValidRequirepass();
  if (master.empty()) return own;
  return own.empty() || as_replica || !Text("masteruser").empty() ? master : own;
}

std::vector<std::string> Config::WithoutEffect() const {
  std::map<std::string, std::vector<std::string>> by_reason;
  for (const Directive& each : AllDirectives()) {
    if (each.effect == Directive::kNone && set_.contains(each.name))
      by_reason[each.why].emplace_back(each.name);
  }
  for (const std::string& name : of_other_versions_)
    by_reason["this tunes another version of Redis, or Valkey"].push_back(name);
  std::vector<std::string> lines;
  for (const auto& [why, names] : by_reason)
    lines.push_back(absl::StrCat(absl::StrJoin(names, ", "), ": ", why));
  return lines;
}

}  // namespace vigil::redis
