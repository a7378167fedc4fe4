// What a client may do: connect, log in, and run a command. A refusal is Redis' error;
// empty: it may. What a user is refused goes to ACL LOG.
//
// Thread-safety: on the thread of the session.
#ifndef VIGIL_REDIS_SESSION_ADMISSION_H_
#define VIGIL_REDIS_SESSION_ADMISSION_H_

#include <string>
#include <string_view>

#include "vigil/redis/session/session.h"

namespace vigil::redis {

// It may evict a stranger to make room.
std::string_view ConnectionRefusal(Session& session);
std::string CommandRefusal(Session& session, const RedisCommand& command,
                           Arguments arguments);
// The part of CommandRefusal that is about the user's rights.
std::string RightsRefusal(Session& session, const RedisCommand& command,
                          Arguments arguments);
// Before EXEC: refuses the queued commands to which the user has lost the right since.
void RecheckQueue(Session& session);
void LogScriptDenials(Session& session, const Context::Effects& effects);

// If it fails, the client stays who it was. `command` is AUTH or HELLO, for the log.
bool LogIn(Session& session, std::string_view command, std::string_view user,
           std::string_view password);
// After a change of the users. False: the client's is gone, or has lost a channel that the
// client is subscribed to.
bool RenewLogin(Session& session);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_ADMISSION_H_
