#include "vigil/redis/dispatch/users.h"

#include <algorithm>
#include <optional>

#include "engine/base/text_file.h"
#include "vigil/redis/config/config.h"

namespace vigil::redis {

absl::StatusOr<acl::UserMap> LoadUsers(const RedisServerOptions& options,
                                       const acl::Dialect& dialect) {
  ConfigFile file{"users", ""};
  for (const std::string& user : options.users) file.text += "user " + user + "\n";
  if (!options.acl_file.empty()) {
    const absl::StatusOr<std::string> text = ReadTextFile(options.acl_file);
    if (!text.ok())
      return absl::InvalidArgumentError("the ACL file cannot be read: " +
                                        std::string(text.status().message()));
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
  std::erase_if(created_, [&](const auto& each) { return !users.contains(each.first); });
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
  if (created == created_.end() || created->second > login.version) return false;
  login.user = users_.at(created->first);
  login.version = version_;
  return true;
}

void Users::AddDenial(LoggedDenial entry, size_t length_max) {
  // As in Redis, merge `entry` with a matching entry among the newest 10, if that entry is at most
  // a minute old.
  constexpr size_t kRecentCount = 10;
  constexpr absl::Duration kRecentTime = absl::Minutes(1);
  entry.object = entry.object.substr(0, LoggedDenial::kNameBytesMax);
  entry.user = entry.user.substr(0, LoggedDenial::kNameBytesMax);
  const MutexLock lock(mutex_);
  const auto end = log_.begin() + std::min(kRecentCount, log_.size());
  const auto alike = std::find_if(log_.begin(), end, [&](const auto& old) {
    return old.reason == entry.reason && old.context == entry.context &&
           old.object == entry.object && old.user == entry.user && entry.at - old.at <= kRecentTime;
  });
  entry.id = alike != end ? alike->id : next_denial_id_++;
  entry.first_at = alike != end ? alike->first_at : entry.at;
  if (alike != end) {
    entry.count += alike->count;
    log_.erase(alike);
  }
  log_.push_front(std::move(entry));
  if (log_.size() > length_max) log_.resize(length_max);
}

std::deque<LoggedDenial> Users::denials() const {
  const MutexLock lock(mutex_);
  return log_;
}

void Users::ResetDenials() {
  const MutexLock lock(mutex_);
  log_.clear();
  next_denial_id_ = 0;
}

}  // namespace vigil::redis
