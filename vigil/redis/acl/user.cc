#include "vigil/redis/acl/user.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "vigil/redis/acl/openssl_password.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::acl {

User::User(std::string name, const Dialect& dialect)
    : name_(std::move(name)), selectors_{Selector(dialect)} {}

std::optional<User::BadRule> User::Apply(Arguments rules, const Dialect& dialect) {
  for (size_t i = 0; i < rules.size(); ++i) {
    const std::string_view first = rules[i];
    std::string rule(first);
    // Join the words of a parenthesized selector into one rule.
    while (rule.starts_with('(') && !rule.ends_with(')')) {
      if (++i == rules.size()) return BadRule{std::string(first), ""};
      rule += Concat({" ", rules[i]});
    }
    if (const absl::Status s = ApplyOne(rule, dialect); !s.ok())
      return BadRule{rule, std::string(s.message())};
  }
  return std::nullopt;
}

absl::Status User::ApplyOne(std::string_view rule, const Dialect& dialect) {
  if (rule.find_first_of("><#!") == 0) return ApplyToPasswords(rule[0], rule.substr(1));
  if (rule.starts_with('(')) return AddSelector(rule.substr(1, rule.size() - 2), dialect);
  if (Is(rule, "on") || Is(rule, "off")) {
    on_ = Is(rule, "on");
  } else if (Is(rule, "nopass") || Is(rule, "resetpass")) {
    nopass_ = Is(rule, "nopass");
    hashes_.clear();
  } else if (Is(rule, "sanitize-payload") || Is(rule, "skip-sanitize-payload")) {
    payload_flag_ = absl::AsciiStrToLower(std::string(rule));
  } else if (Is(rule, "clearselectors")) {
    selectors_.erase(selectors_.begin() + 1, selectors_.end());
  } else if (Is(rule, "reset")) {
    *this = User(name_, dialect);
  } else if (!rule.empty()) {
    return selectors_[0].Apply(rule, dialect);
  }
  return absl::OkStatus();
}

absl::Status User::ApplyToPasswords(char sign, std::string_view operand) {
  const std::string hash =
      sign == '>' || sign == '<' ? HashPassword(operand) : std::string(operand);
  if (hash.size() != 64 || hash.find_first_not_of("0123456789abcdef") != hash.npos) {
    return absl::InvalidArgumentError(
        "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
        "characters");
  }
  if (sign == '>' || sign == '#') {
    if (std::ranges::count(hashes_, hash) == 0) hashes_.push_back(hash);
    nopass_ = false;
  } else if (std::erase(hashes_, hash) == 0) {
    return absl::InvalidArgumentError(
        "The password you are trying to remove from the user does not exist");
  }
  return absl::OkStatus();
}

absl::Status User::AddSelector(std::string_view rules, const Dialect& dialect) {
  Selector selector(dialect);
  for (const std::string_view rule : SplitAtSpaces(rules)) {
    // Reject a rule that ends with ")". When the user is saved and loaded again, that parenthesis
    // would be read as the end of the selector.
    if (rule.ends_with(')')) return SyntaxError();
    if (absl::Status s = selector.Apply(rule, dialect); !s.ok()) return s;
  }
  selectors_.push_back(std::move(selector));
  return absl::OkStatus();
}

std::optional<Denial> User::Check(const AccessRequest& request) const {
  std::optional<Denial> closest;
  for (const Selector& selector : selectors_) {
    const std::optional<Denial> denial = selector.Check(request);
    if (!denial) return std::nullopt;
    if (!closest ||
        std::tie(denial->reason, denial->index) > std::tie(closest->reason, closest->index))
      closest = denial;
  }
  return closest;
}

bool User::AllowsChannel(std::string_view name, bool is_pattern) const {
  return std::ranges::any_of(
      selectors_, [&](const Selector& each) { return each.AllowsChannel(name, is_pattern); });
}

bool User::HasPassword(std::string_view password) const {
  const std::string guess = HashPassword(password);
  return std::ranges::any_of(
      hashes_, [&](const std::string& hash) { return ConstantTimeEquals(guess, hash); });
}

std::vector<std::string_view> User::Flags() const {
  std::vector<std::string_view> flags = {on_ ? "on" : "off"};
  if (nopass_) flags.push_back("nopass");
  flags.push_back(payload_flag_);
  return flags;
}

std::string User::Rights() const {
  std::string rules = selectors_[0].Rules();
  for (size_t i = 1; i < selectors_.size(); ++i)
    rules += Concat({" (", selectors_[i].Rules(), ")"});
  return rules;
}

std::string User::Line() const {
  std::string line = "user " + name_;
  for (const std::string_view flag : Flags()) line += Concat({" ", flag});
  for (const std::string& hash : hashes_) line += " #" + hash;
  return line + " " + Rights();
}

UserMap WithDefaultPassword(UserMap users, std::string_view password) {
  std::shared_ptr<const User>& present = users[kDefaultUser];
  User user = present ? *present : User(kDefaultUser);
  if (!present) user.Apply(SplitAtSpaces("on ~* &* +@all"));
  const std::string rule = password.empty() ? "nopass" : Concat({">", password});
  const std::string_view rules[] = {"resetpass", rule};
  user.Apply(rules);
  present = std::make_shared<const User>(std::move(user));
  return users;
}

}  // namespace vigil::redis::acl
