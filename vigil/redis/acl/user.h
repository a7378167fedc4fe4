// User: a name, its passwords and its rights, in the rules of Redis' ACL. Pure.
//
//   on >secret ~cart:* +@hash (%R~price:* +get)
//
// The rules outside parentheses make the first selector. A request needs one selector that
// allows all of it.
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
    std::string why;  // empty: `rule` opens a parenthesis that is not closed
  };

  // It is off, and may do nothing.
  explicit User(std::string name, const Dialect& dialect = {});

  // After an error, the rules before the bad one have been applied.
  std::optional<BadRule> Apply(Arguments rules, const Dialect& dialect = {});

  // Of the selector that came closest.
  std::optional<Denial> Check(const AccessRequest& request) const;
  bool AllowsChannel(std::string_view name, bool is_pattern) const;
  bool allows_everything() const { return selectors_[0].allows_everything(); }

  // Whether AUTH succeeds with it.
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
  // The rules of the selectors.
  std::string Rights() const;
  // "user default on nopass sanitize-payload ~* &* +@all": a line of ACL LIST, and of an ACL file.
  std::string Line() const;

 private:
  absl::Status ApplyOne(std::string_view rule, const Dialect& dialect);
  absl::Status ApplyToPasswords(char sign, std::string_view operand);
  absl::Status AddSelector(std::string_view rules, const Dialect& dialect);

  std::string name_;
  bool on_ = false;
  bool nopass_ = false;
  // Only shown: it is about RESTORE.
  std::string payload_flag_ = "sanitize-payload";
  std::vector<std::string> hashes_;
  std::vector<Selector> selectors_;  // never empty
};

// By name. It always has the default user.
using UserMap = std::map<std::string, std::shared_ptr<const User>, std::less<>>;
inline constexpr char kDefaultUser[] = "default";

// What `requirepass` does: the default user has this one password; empty: needs none. If
// `users` lack that user, it is added with all rights.
UserMap WithDefaultPassword(UserMap users, std::string_view password);

}  // namespace vigil::redis::acl

#endif  // VIGIL_REDIS_ACL_USER_H_
