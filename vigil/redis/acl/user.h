// A User has a name, passwords and permissions. A user is described by Redis ACL rules such as:
//
//   on >secret ~cart:* +@hash (%R~price:* +get)
//
// The rules outside parentheses form the first selector, and each pair of parentheses adds another.
// A request is allowed if a single selector allows its command, keys and channels.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_ACL_USER_H_
#define VIGIL_REDIS_ACL_USER_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/redis/acl/selector.h"

namespace vigil::redis::acl {

class User {
 public:
  struct BadRule {
    std::string rule;
    std::string why;  // The error text. Empty if `rule` opens a parenthesis that is never closed.
  };

  // Creates a user that is disabled ("off") and may run no command.
  explicit User(std::string name, const Dialect& dialect = {});

  // Applies `rules` in order. Stops at the first invalid rule and returns it. The rules before the
  // invalid rule stay applied.
  std::optional<BadRule> Apply(Arguments rules, const Dialect& dialect = {});

  // Returns nullopt if the user may make `request`. Otherwise returns the denial from the selector
  // that came closest to allowing the request.
  std::optional<Denial> Check(const AccessRequest& request) const;
  bool AllowsChannel(std::string_view name, bool is_pattern) const;
  bool allows_everything() const { return selectors_[0].allows_everything(); }

  // Returns true if AUTH with `password` succeeds for this user.
  bool Accepts(std::string_view password) const {
    return on_ && (nopass_ || HasPassword(password));
  }
  bool HasPassword(std::string_view password) const;
  bool on() const { return on_; }
  bool nopass() const { return nopass_; }

  const std::string& name() const { return name_; }
  const std::vector<std::string>& hashes() const { return hashes_; }
  const std::vector<Selector>& selectors() const { return selectors_; }
  std::vector<std::string_view> Flags() const;
  // Returns the rules of all selectors, without the user's flags and passwords.
  std::string Rights() const;
  // Returns the user's line in ACL LIST and in an ACL file, for example "user default on nopass
  // sanitize-payload ~* &* +@all".
  std::string Line() const;

 private:
  absl::Status ApplyOne(std::string_view rule, const Dialect& dialect);
  absl::Status ApplyToPasswords(char sign, std::string_view operand);
  absl::Status AddSelector(std::string_view rules, const Dialect& dialect);

  std::string name_;
  bool on_ = false;
  bool nopass_ = false;
  // In Redis this flag controls how RESTORE validates its input. Vigil only displays the flag.
  std::string payload_flag_ = "sanitize-payload";
  std::vector<std::string> hashes_;
  std::vector<Selector> selectors_;  // Never empty.
};

// Maps each user name to its user. The map always contains the default user.
using UserMap = std::map<std::string, std::shared_ptr<const User>, std::less<>>;
inline constexpr char kDefaultUser[] = "default";

// Implements `requirepass`: returns `users` with `password` as the only password of the default
// user. If `password` is empty, the default user needs no password. If `users` has no default user,
// one is added with all permissions.
UserMap WithDefaultPassword(UserMap users, std::string_view password);

}  // namespace vigil::redis::acl

#endif  // VIGIL_REDIS_ACL_USER_H_
