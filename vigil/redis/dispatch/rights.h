// The one check of rights. It serves a client's commands, those of EXEC and of scripts, and
// ACL DRYRUN.
#ifndef VIGIL_REDIS_DISPATCH_RIGHTS_H_
#define VIGIL_REDIS_DISPATCH_RIGHTS_H_

#include <optional>
#include <string>
#include <string_view>

#include "vigil/redis/acl/user.h"
#include "vigil/redis/dispatch/command_table.h"

namespace vigil::redis {

// nullopt: `user` may. The denial refers to `command` and `arguments`.
// `reads_any_key`: also keys that the arguments do not name.
std::optional<acl::Denial> CheckRights(const acl::User& user, const RedisCommand& command,
                                       Arguments arguments, bool reads_any_key = false);

// Redis' words for a denial.
struct DenialWords {
  std::string_view reason;  // in ACL LOG
  std::string_view in_exec;
};
const DenialWords& WordsFor(acl::Denial::Reason reason);
// Only with `names_object` does it tell the key or channel.
std::string DenialText(const acl::Denial& denial, const acl::User& user, bool names_object = false);

// Rules may name the commands of `table`, and those of Redis and Valkey that Vigil lacks.
// `table` outlives the result.
acl::Dialect DialectOf(const CommandTable& table, bool all_channels = false);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_RIGHTS_H_
