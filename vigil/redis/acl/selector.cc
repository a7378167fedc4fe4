#include "vigil/redis/acl/selector.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::acl {
namespace {

constexpr std::pair<std::string_view, std::string_view> kRuleAliases[] = {
    {"allkeys", "~*"}, {"allchannels", "&*"}, {"allcommands", "+@all"}, {"nocommands", "-@all"}};

// ACL categories of Redis 8 that rules may name, although Vigil has none of their commands.
constexpr std::string_view kEmptyCategories[] = {
    "@array", "@bloom", "@cms", "@cuckoo", "@json", "@search", "@tdigest", "@timeseries", "@topk"};

absl::Status PatternAfterAll(std::string_view kind, std::string_view list) {
  return absl::InvalidArgumentError(
      Concat({"Adding a pattern after the * pattern (or the 'all", kind,
              "' flag) is not valid and does not have any effect. Try 'reset", kind,
              "' to start with an empty list of ", list}));
}

// Rejects an unknown command name, because a misspelt "-name" rule would silently forbid nothing.
absl::Status CheckCommandName(std::string_view name, bool allows, const Dialect& dialect) {
  if (!dialect.has_command || dialect.has_command(name) ||
      std::ranges::count(kEmptyCategories, name) != 0)
    return absl::OkStatus();
  // Also accept a rule such as "+select|1", which allows a command only with that first argument.
  const std::string_view command = name.substr(0, name.rfind('|'));
  if (allows && dialect.has_command(command)) {
    if (command.find('|') != command.npos)
      return absl::InvalidArgumentError("Allowing first-arg of a subcommand is not supported");
    if (name.ends_with('|')) return SyntaxError();
    const bool is_container = dialect.has_command(Concat({command, "|help"}));
    if (!is_container) return absl::OkStatus();
  }
  return absl::InvalidArgumentError("Unknown command or category name in ACL");
}

}  // namespace

bool Selector::CommandRule::Matches(const AccessRequest& request) const {
  if (category != 0) return (request.categories & category) != 0;
  const std::string_view called = request.command, named = name;
  if (called.starts_with(named))
    return called.size() == named.size() || called[named.size()] == '|';
  return named.starts_with(called) && named[called.size()] == '|' &&
         Is(request.first_argument, named.substr(called.size() + 1));
}

bool Selector::Pattern::Matches(std::string_view name) const {
  // Match on a copy of the Glob, because matching modifies it and threads share this selector.
  if (glob) return engine::Glob(*glob).Matches(name);
  return name.starts_with(std::string_view(text).substr(0, text.size() - 1));
}

Selector::Selector(const Dialect& dialect) {
  if (dialect.all_channels) Add(channels_, "*", kReadWrite);
}

absl::Status Selector::Apply(std::string_view rule, const Dialect& dialect) {
  for (const auto& [alias, meaning] : kRuleAliases) {
    if (Is(rule, alias)) rule = meaning;
  }
  if (rule.empty() || HasSpaces(rule)) return SyntaxError();
  if (rule[0] == '+' || rule[0] == '-') return ApplyToCommands(rule, dialect);
  if (rule[0] == '~' || rule[0] == '%') return ApplyToKeys(rule);
  if (rule[0] == '&') {
    if (IsAll(channels_) && rule != "&*") return PatternAfterAll("channels", "channels");
    Add(channels_, rule.substr(1), kReadWrite);
  } else if (Is(rule, "resetkeys")) {
    keys_.clear();
  } else if (Is(rule, "resetchannels")) {
    channels_.clear();
  } else if (!Is(rule, "alldbs")) {  // Valkey's "alldbs" is accepted, and has no effect.
    return SyntaxError();
  }
  return absl::OkStatus();
}

absl::Status Selector::ApplyToKeys(std::string_view rule) {
  if (IsAll(keys_) && rule != "~*") return PatternAfterAll("keys", "patterns");
  const size_t tilde = rule.find('~');
  int access = tilde == 0 ? kReadWrite : kAny;
  if (tilde == rule.npos) return SyntaxError();
  for (size_t i = 1; i < tilde; ++i) {
    const char letter = absl::ascii_toupper(rule[i]);
    if (letter != 'R' && letter != 'W') return SyntaxError();
    access |= letter == 'R' ? kRead : kWrite;
  }
  if (access == kAny) return SyntaxError();
  Add(keys_, rule.substr(tilde + 1), static_cast<Permission>(access));
  return absl::OkStatus();
}

void Selector::Add(Patterns& patterns, std::string_view text, Permission access) {
  auto pattern = std::ranges::find(patterns, text, &Pattern::text);
  if (pattern == patterns.end()) {
    pattern = patterns.insert(pattern, {std::string(text), access});
    if (!text.ends_with('*') || text.find_first_of("*?[\\") != text.size() - 1)
      pattern->glob.emplace(text, text.size());
  }
  pattern->access = static_cast<Permission>(pattern->access | access);
  if (text == "*" && pattern->access == kReadWrite) patterns = {*pattern};
}

absl::Status Selector::ApplyToCommands(std::string_view rule, const Dialect& dialect) {
  const bool allows = rule[0] == '+';
  const std::string name = absl::AsciiStrToLower(std::string(rule.substr(1)));
  if (name == "@all") {
    all_commands_ = allows;
    commands_.clear();
    return absl::OkStatus();
  }
  const Categories category = name.starts_with('@') ? CategoryNamed(name.substr(1)) : 0;
  if (category == 0) {
    if (auto s = CheckCommandName(name, allows, dialect); !s.ok()) return s;
  }
  std::erase_if(commands_, [&](const CommandRule& earlier) {
    return earlier.name == name || earlier.name.starts_with(name + "|");
  });
  commands_.push_back({allows, name, category});
  return absl::OkStatus();
}

bool Selector::AllowsCommand(const AccessRequest& request) const {
  for (auto rule = commands_.rbegin(); rule != commands_.rend(); ++rule) {
    if (rule->Matches(request)) return rule->allows;
  }
  return all_commands_;
}

bool Selector::AllowsChannel(std::string_view name, bool is_pattern) const {
  return IsAll(channels_) || std::ranges::any_of(channels_, [&](const Pattern& each) {
           return is_pattern ? each.text == name : each.Matches(name);
         });
}

std::optional<Denial> Selector::Check(const AccessRequest& request) const {
  if (!AllowsCommand(request)) return Denial{Denial::kCommand, 0, request.command};
  for (size_t i = 0; i < request.keys.size(); ++i) {
    const AccessRequest::Key& key = request.keys[i];
    const auto allows = [&](const Pattern& each) {
      return (key.access & ~each.access) == 0 && each.Matches(key.name);
    };
    if (std::ranges::none_of(keys_, allows)) return Denial{Denial::kKey, i, key.name};
  }
  const auto reads_all = [](const Pattern& each) {
    return each.text == "*" && (each.access & kRead) != 0;
  };
  if (request.reads_any_key && std::ranges::none_of(keys_, reads_all))
    return Denial{Denial::kKey, request.keys.size(), "*"};
  for (size_t i = 0; i < request.channels.size(); ++i) {
    if (!AllowsChannel(request.channels[i], request.channels_are_patterns))
      return Denial{Denial::kChannel, i, request.channels[i]};
  }
  return std::nullopt;
}

std::string Selector::CommandRules() const {
  std::string rules = all_commands_ ? "+@all" : "-@all";
  for (const CommandRule& each : commands_) rules += (each.allows ? " +" : " -") + each.name;
  return rules;
}

std::string Selector::KeyRules() const {
  constexpr std::string_view kSigns[] = {"", "%R~", "%W~", "~"};
  std::string rules;
  for (const Pattern& each : keys_)
    rules += Concat({rules.empty() ? "" : " ", kSigns[each.access], each.text});
  return rules;
}

std::string Selector::ChannelRules() const {
  std::string rules;
  for (const Pattern& each : channels_) rules += (rules.empty() ? "&" : " &") + each.text;
  return rules;
}

std::string Selector::Rules() const {
  return Concat({KeyRules(), keys_.empty() ? "" : " ", IsAll(channels_) ? "" : "resetchannels ",
                 ChannelRules(), channels_.empty() ? "" : " ", CommandRules()});
}

}  // namespace vigil::redis::acl
