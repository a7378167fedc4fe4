// What a client may do: log in, and run a command. A refusal is Redis' error;
// empty: it may. What a user is refused goes to ACL LOG.
//
// Thread-safety: on the thread of the session.
#ifndef VIGIL_REDIS_SESSION_ADMISSION_H_
#define VIGIL_REDIS_SESSION_ADMISSION_H_

#include <optional>
#include <string>
#include <string_view>

#include "vigil/redis/session/client_connection.h"

namespace vigil::redis {

std::string CommandRefusal(ClientConnection& client, const RedisCommand& command,
                           Arguments arguments);
// The end of the CLIENT PAUSE that holds the command back, if one does.
std::optional<absl::Time> PausedUntil(ClientConnection& client, const RedisCommand& command,
                                      Arguments arguments);
// The part of CommandRefusal that is about the user's rights.
std::string RightsRefusal(ClientConnection& client, const RedisCommand& command,
                          Arguments arguments);
// Before EXEC: refuses the queued commands to which the user has lost the right since.
void RecheckQueue(ClientConnection& client);
void LogScriptDenials(ClientConnection& client, const Context::Effects& effects);

// If it fails, the client stays who it was. `command` is AUTH or HELLO, for the log.
bool LogIn(ClientConnection& client, std::string_view command, std::string_view user,
           std::string_view password);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_ADMISSION_H_
