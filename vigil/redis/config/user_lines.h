// The `user` lines of redis.conf, and ACL files. Pure.
#ifndef VIGIL_REDIS_CONFIG_USER_LINES_H_
#define VIGIL_REDIS_CONFIG_USER_LINES_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "vigil/redis/acl/user.h"
#include "vigil/redis/config/lines.h"

namespace vigil::redis {

// The users that `lines` declare. The default user gets `requirepass`, unless they declare
// it without nopass.
absl::StatusOr<acl::UserMap> ReadUsers(const ConfigLines& lines,
                                       std::string_view requirepass,
                                       const acl::Dialect& dialect);

// Unlike in redis.conf, quotes mean nothing here.
ConfigLines SplitAclFile(const ConfigFile& file);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_USER_LINES_H_
