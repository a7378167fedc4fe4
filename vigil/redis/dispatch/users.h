// Users holds the ACL users of one port, and the log of denied accesses. A Login records which user
// a client is logged in as.
//
// A user object is immutable, and a change replaces it. So checking a command needs no lock.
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
#include "absl/time/time.h"
#include "engine/concurrency/mutex.h"
#include "vigil/redis.h"
#include "vigil/redis/acl/user.h"

namespace vigil::redis {

// Returns the users that are declared in `options.users` or in `options.acl_file`.
absl::StatusOr<acl::UserMap> LoadUsers(const RedisServerOptions& options,
                                       const acl::Dialect& dialect);

struct Login {
  std::shared_ptr<const acl::User> user = {};
  uint64_t version = 0;  // The version of Users from which `user` was taken.
  bool authenticated = false;

  // Returns true if the client must still send AUTH. It need not if the default user, as which it
  // acts until then, is enabled and has no password.
  bool needs_auth() const { return !authenticated && !(user->on() && user->nopass()); }
};

// An entry of ACL LOG.
struct LoggedDenial {
  // `object` and `user` are truncated to this length.
  static constexpr size_t kNameBytesMax = 1024;

  std::string_view reason;        // One of the literals "command", "key", "channel", "auth".
  std::string_view context = {};  // One of the literals "toplevel", "multi", "lua".
  std::string object;
  std::string user;
  absl::Time at = {};
  std::string client = {};  // The client's line in CLIENT LIST.
  int64_t count = 1;
  // Users::AddDenial() sets `id` and `first_at`.
  int64_t id = 0;
  absl::Time first_at = {};
};

// Thread-safety: thread-safe.
class Users {
 public:
  explicit Users(acl::UserMap users) { Replace(std::move(users)); }

  acl::UserMap all() const;
  void Replace(acl::UserMap users);

  // Returns an unauthenticated login for the user `name`. Login::user is null if there is no such
  // user.
  Login Find(std::string_view name) const;
  // Returns the login that a new connection starts with.
  Login Anonymous() const;
  bool IsCurrent(const Login& login) const { return login.version == version_; }
  // Updates `login` to the user's current permissions. Returns false if the user was deleted, even
  // if a user of the same name has been created since.
  bool Renew(Login& login) const;

  // Adds `entry` to ACL LOG. If a recent entry describes the same denial, the two entries are
  // merged and their counts are added.
  void AddDenial(LoggedDenial entry, size_t length_max);
  std::deque<LoggedDenial> denials() const;  // Returns ACL LOG, newest entry first.
  void ResetDenials();

 private:
  std::atomic<uint64_t> version_ = 0;  // Changed only while `mutex_` is held.
  mutable Mutex mutex_;
  acl::UserMap users_ ABSL_GUARDED_BY(mutex_);
  // The value of `version_` at which each user was created, by user name.
  std::map<std::string, uint64_t> created_ ABSL_GUARDED_BY(mutex_);
  std::deque<LoggedDenial> log_ ABSL_GUARDED_BY(mutex_);
  int64_t next_denial_id_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_USERS_H_
