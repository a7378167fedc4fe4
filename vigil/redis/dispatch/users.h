// Users: those of one port, and what they were refused. Login: which of them a client is.
//
// A user is never changed, but replaced. So a client checks its commands without a lock.
#ifndef VIGIL_REDIS_DISPATCH_USERS_H_
#define VIGIL_REDIS_DISPATCH_USERS_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "engine/base/mutex.h"
#include "vigil/redis.h"
#include "vigil/redis/acl/denial_log.h"
#include "vigil/redis/acl/user.h"

namespace vigil::redis {

// Those that `options` declare, or that are in their acl_file.
absl::StatusOr<acl::UserMap> LoadUsers(const RedisServerOptions& options,
                                       const acl::Dialect& dialect);

struct Login {
  std::shared_ptr<const acl::User> user = {};
  uint64_t version = 0;  // of Users, as of which `user` is
  bool authenticated = false;

  // One that has not authenticated is the default user.
  bool needs_auth() const {
    return !authenticated && !(user->on() && user->nopass());
  }
};

// Thread-safety: thread-safe.
class Users {
 public:
  explicit Users(acl::UserMap users) { Replace(std::move(users)); }

  acl::UserMap all() const;
  void Replace(acl::UserMap users);

  // Its user is null if there is none of this name.
  Login Find(std::string_view name) const;
  // That of a new connection.
  Login Anonymous() const;
  bool IsCurrent(const Login& login) const { return login.version == version_; }
  // Takes the user's present rights. False: it was deleted, even if its name is back.
  bool Renew(Login& login) const;

  void AddDenial(acl::DenialLog::Entry entry, size_t length_max);
  std::deque<acl::DenialLog::Entry> denials() const;
  void ResetDenials();

 private:
  std::atomic<uint64_t> version_ = 0;  // changes under the lock
  mutable Mutex mutex_;
  acl::UserMap users_ ABSL_GUARDED_BY(mutex_);
  // The version that each user first was in.
  std::map<std::string, uint64_t> created_ ABSL_GUARDED_BY(mutex_);
  acl::DenialLog log_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_USERS_H_
