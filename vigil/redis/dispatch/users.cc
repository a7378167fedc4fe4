#include "vigil/redis/dispatch/users.h"

#include <optional>

#include "engine/base/input_file.h"
#include "vigil/redis/config/user_lines.h"

namespace vigil::redis {

absl::StatusOr<acl::UserMap> LoadUsers(const RedisServerOptions& options,
                                       const acl::Dialect& dialect) {
  ConfigFile file{"users", ""};
  for (const std::string& user : options.users)
    file.text += "user " + user + "\n";
  if (!options.acl_file.empty()) {
    const std::optional<std::string> text = ReadWholeFile(options.acl_file);
    if (!text)
      return absl::InvalidArgumentError("the ACL file " + options.acl_file +
                                        " cannot be read");
    file = {options.acl_file, *text};
  }
  return ReadUsers(SplitAclFile(file), options.password, dialect);
}

acl::UserMap Users::all() const {
  const MutexLock lock(mutex_);
  return users_;
}

void Users::Replace(acl::UserMap users) {
  const MutexLock lock(mutex_);
  const uint64_t version = ++version_;
  std::erase_if(created_,
                [&](const auto& each) { return !users.contains(each.first); });
  for (const auto& [name, user] : users) created_.try_emplace(name, version);
  users_.swap(users);
}

Login Users::Find(std::string_view name) const {
  const MutexLock lock(mutex_);
  const auto found = users_.find(name);
  return {found == users_.end() ? nullptr : found->second, version_};
}

Login Users::Anonymous() const {
  Login login = Find(acl::kDefaultUser);
  login.authenticated = !login.needs_auth();
  return login;
}

bool Users::Renew(Login& login) const {
  const MutexLock lock(mutex_);
  const auto created = created_.find(login.user->name());
  if (created == created_.end() || created->second > login.version)
    return false;
  login.user = users_.at(created->first);
  login.version = version_;
  return true;
}

void Users::AddDenial(acl::DenialLog::Entry entry, size_t length_max) {
  const MutexLock lock(mutex_);
  log_.Add(std::move(entry), length_max);
}

std::deque<acl::DenialLog::Entry> Users::denials() const {
  const MutexLock lock(mutex_);
  return log_.entries();
}

void Users::ResetDenials() {
  const MutexLock lock(mutex_);
  log_ = {};
}

}  // namespace vigil::redis
