// Decides whether a client may log in or run a command. A function named ...Refusal returns Redis'
// error reply, or an empty string if the command is allowed. ACL denials are recorded in ACL LOG.
//
// Thread-safety: call these functions only on the thread of the client's session.
#ifndef VIGIL_REDIS_SESSION_ADMISSION_H_
#define VIGIL_REDIS_SESSION_ADMISSION_H_

#include <optional>
#include <string>
#include <string_view>

#include "vigil/redis/session/client_connection.h"

namespace vigil::redis {

std::string CommandRefusal(ClientConnection& client, const RedisCommand& command,
                           Arguments arguments);
// If CLIENT PAUSE delays the command, returns when the pause ends. Otherwise returns nullopt.
std::optional<absl::Time> PausedUntil(ClientConnection& client, const RedisCommand& command,
                                      Arguments arguments);
// Performs only the ACL check of CommandRefusal().
std::string RightsRefusal(ClientConnection& client, const RedisCommand& command,
                          Arguments arguments);
// Called before EXEC. Marks each queued command as refused if the user has lost the permission for
// it since it was queued.
void RecheckQueue(ClientConnection& client);
void LogScriptDenials(ClientConnection& client, const Context::Effects& effects);

// Logs the client in as `user`. On failure, returns false, and the client keeps its previous login.
// `command` is AUTH or HELLO, and is recorded in ACL LOG.
bool LogIn(ClientConnection& client, std::string_view command, std::string_view user,
           std::string_view password);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_ADMISSION_H_
