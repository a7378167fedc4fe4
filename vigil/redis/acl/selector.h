// Selector: a set of commands, with the keys and channels on which they may be used. Pure.
//
//   ~cart:* %R~price:* &orders +@all -@dangerous +info
//
// Of the rules that name a command, the last one decides.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_ACL_SELECTOR_H_
#define VIGIL_REDIS_ACL_SELECTOR_H_

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "engine/record/glob.h"
#include "vigil/redis/acl/request.h"

namespace vigil::redis::acl {

// How a server reads rules.
struct Dialect {
  // Whether there is a command or subcommand of this name, which is in lower case.
  // Empty: names are not checked.
  std::function<bool(std::string_view)> has_command = {};
  // Whether a new selector has all channels. (acl-pubsub-default)
  bool all_channels = false;
};

class Selector {
 public:
  explicit Selector(const Dialect& dialect);

  // kInvalidArgument has Redis' words; nothing was changed.
  absl::Status Apply(std::string_view rule, const Dialect& dialect);

  std::optional<Denial> Check(const AccessRequest& request) const;
  // A pattern must be spelt as in the rule.
  bool AllowsChannel(std::string_view name, bool is_pattern) const;
  bool allows_everything() const {
    return all_commands_ && commands_.empty() && IsAll(keys_) && IsAll(channels_);
  }

  // As ACL GETUSER shows them.
  std::string CommandRules() const;
  std::string KeyRules() const;
  std::string ChannelRules() const;
  // The rules that make this selector of a new one, in any dialect.
  std::string Rules() const;

 private:
  struct CommandRule {
    bool Matches(const AccessRequest& request) const;

    bool allows;
    std::string name;  // "get", "config|set", "select|1", "@read"
    Categories category;
  };
  struct Pattern {
    bool Matches(std::string_view name) const;

    std::string text;
    Permission access;
    std::optional<engine::Glob> glob = {};  // none: `text` is a prefix and a *
  };
  using Patterns = std::vector<Pattern>;

  // Every command asks this, so it calls no function to compare strings.
  static bool IsAll(const Patterns& patterns) {
    return !patterns.empty() && patterns[0].text.size() == 1 && patterns[0].text[0] == '*' &&
           patterns[0].access == kReadWrite;
  }
  static void Add(Patterns& patterns, std::string_view text, Permission access);
  absl::Status ApplyToKeys(std::string_view rule);
  absl::Status ApplyToCommands(std::string_view rule, const Dialect& dialect);
  bool AllowsCommand(const AccessRequest& request) const;

  bool all_commands_ = false;  // for those that no rule names
  std::vector<CommandRule> commands_;
  Patterns keys_;
  Patterns channels_;
};

// Whether an ACL file could not hold it as one word.
inline bool HasSpaces(std::string_view text) {
  return text.find_first_of(std::string_view(" \t\n\v\f\r\0", 7)) != text.npos;
}

inline absl::Status SyntaxError() { return absl::InvalidArgumentError("Syntax error"); }

}  // namespace vigil::redis::acl

#endif  // VIGIL_REDIS_ACL_SELECTOR_H_
