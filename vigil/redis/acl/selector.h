// A Selector is a set of allowed commands, together with the keys and channels on which the
// commands may be used. It is built from Redis ACL rules such as:
//
//   ~cart:* %R~price:* &orders +@all -@dangerous +info
//
// If several rules match a command, the last rule decides.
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

// The settings of a server that affect how it interprets ACL rules.
struct Dialect {
  // Returns true if a command or subcommand has the given lower-case name. If this function is not
  // set, the command names in rules are not checked.
  std::function<bool(std::string_view)> has_command = {};
  // True if a new selector allows all channels (the directive acl-pubsub-default).
  bool all_channels = false;
};

class Selector {
 public:
  explicit Selector(const Dialect& dialect);

  // Applies one ACL rule. If the rule is invalid, returns kInvalidArgument with Redis' error text
  // and leaves the selector unchanged.
  absl::Status Apply(std::string_view rule, const Dialect& dialect);

  std::optional<Denial> Check(const AccessRequest& request) const;
  // Returns true if the selector allows the channel `name`. If `is_pattern` is true, `name` must be
  // spelt exactly like the pattern in a rule, unless all channels are allowed.
  bool AllowsChannel(std::string_view name, bool is_pattern) const;
  bool allows_everything() const {
    return all_commands_ && commands_.empty() && IsAll(keys_) && IsAll(channels_);
  }

  // These three functions return the rules in the form that ACL GETUSER shows.
  std::string CommandRules() const;
  std::string KeyRules() const;
  std::string ChannelRules() const;
  // Returns the rules that turn a new selector into a copy of this selector, under any Dialect.
  std::string Rules() const;

 private:
  struct CommandRule {
    bool Matches(const AccessRequest& request) const;

    bool allows;
    std::string name;  // For example, "get", "config|set", "select|1" or "@read".
    Categories category;
  };
  struct Pattern {
    bool Matches(std::string_view name) const;

    std::string text;
    Permission access;
    // Not set if `text` is a plain prefix followed by *, which needs no glob matching.
    std::optional<engine::Glob> glob = {};
  };
  using Patterns = std::vector<Pattern>;

  // Returns true if `patterns` allow full access to every name. This check runs for every command,
  // so it avoids calling a string comparison function.
  static bool IsAll(const Patterns& patterns) {
    return !patterns.empty() && patterns[0].text.size() == 1 && patterns[0].text[0] == '*' &&
           patterns[0].access == kReadWrite;
  }
  static void Add(Patterns& patterns, std::string_view text, Permission access);
  absl::Status ApplyToKeys(std::string_view rule);
  absl::Status ApplyToCommands(std::string_view rule, const Dialect& dialect);
  bool AllowsCommand(const AccessRequest& request) const;

  bool all_commands_ = false;  // True if the commands that match no rule are allowed.
  std::vector<CommandRule> commands_;
  Patterns keys_;
  Patterns channels_;
};

// Returns true if `text` contains whitespace or a null byte, so that an ACL file could not store it
// as one word.
inline bool HasSpaces(std::string_view text) {
  return text.find_first_of(std::string_view(" \t\n\v\f\r\0", 7)) != text.npos;
}

inline absl::Status SyntaxError() { return absl::InvalidArgumentError("Syntax error"); }

}  // namespace vigil::redis::acl

#endif  // VIGIL_REDIS_ACL_SELECTOR_H_
