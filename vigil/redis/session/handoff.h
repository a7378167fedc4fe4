// A Handoff carries the state of a client's session when the connection moves to another Service.
// It holds no references to the old service.
#ifndef VIGIL_REDIS_SESSION_HANDOFF_H_
#define VIGIL_REDIS_SESSION_HANDOFF_H_

#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "vigil/redis/pubsub/mailbox.h"
#include "vigil/redis/session/session_state.h"

namespace vigil::redis {

struct Handoff {
  uint64_t id = 0;
  absl::Time connected_at;
  ClientLibrary library;
  std::string user;    // The name of the user that the client is logged in as.
  SessionState state;  // Satisfies is_portable(). `login.user` and `last_write` are cleared.
  std::string input;   // Received bytes that have not been executed.
  std::string output;  // Replies that have not been sent.
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_HANDOFF_H_
