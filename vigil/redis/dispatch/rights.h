// The ACL permission check. The same check serves single commands, EXEC, scripts and ACL DRYRUN.
#ifndef VIGIL_REDIS_DISPATCH_RIGHTS_H_
#define VIGIL_REDIS_DISPATCH_RIGHTS_H_

#include <optional>
#include <string>
#include <string_view>

#include "vigil/redis/acl/user.h"
#include "vigil/redis/dispatch/command_table.h"

namespace vigil::redis {

// Returns nullopt if `user` may run the command. A returned denial points into `command` and
// `arguments`. `reads_any_key` is true if the command also reads keys that its arguments do not
// name.
std::optional<acl::Denial> CheckRights(const acl::User& user, const RedisCommand& command,
                                       Arguments arguments, bool reads_any_key = false);

// The phrases that Redis uses for one kind of denial.
struct DenialWords {
  std::string_view reason;  // The "reason" field of ACL LOG.
  std::string_view in_exec;
};
const DenialWords& WordsFor(acl::Denial::Reason reason);
// Returns the error text for `denial`. The text names the denied key or channel only if
// `names_object` is true.
std::string DenialText(const acl::Denial& denial, const acl::User& user, bool names_object = false);

// Returns a Dialect in which ACL rules may name the commands of `table`, and also the Redis and
// Valkey commands that Vigil lacks. `table` must outlive the result.
acl::Dialect DialectOf(const CommandTable& table, bool all_channels = false);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_RIGHTS_H_
