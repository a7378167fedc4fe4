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
#include "absl/time/time.h"
#include "engine/concurrency/mutex.h"
#include "vigil/redis.h"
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
  bool needs_auth() const { return !authenticated && !(user->on() && user->nopass()); }
};

// An entry of ACL LOG.
struct LoggedDenial {
  // A longer object or user is cut.
  static constexpr size_t kNameBytesMax = 1024;

  std::string_view reason;        // a literal: "command", "key", "channel", "auth"
  std::string_view context = {};  // a literal: "toplevel", "multi", "lua"
  std::string object;
  std::string user;
  absl::Time at = {};
  std::string client = {};  // its line of CLIENT LIST
  int64_t count = 1;
  // AddDenial sets these two.
  int64_t id = 0;
  absl::Time first_at = {};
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

  // It replaces a recent entry that is alike, and adds that one's count.
  void AddDenial(LoggedDenial entry, size_t length_max);
  std::deque<LoggedDenial> denials() const;  // the newest first
  void ResetDenials();

 private:
  std::atomic<uint64_t> version_ = 0;  // changes under the lock
  mutable Mutex mutex_;
  acl::UserMap users_ ABSL_GUARDED_BY(mutex_);
  // The version that each user first was in.
  std::map<std::string, uint64_t> created_ ABSL_GUARDED_BY(mutex_);
  std::deque<LoggedDenial> log_ ABSL_GUARDED_BY(mutex_);
  int64_t next_denial_id_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_USERS_H_
