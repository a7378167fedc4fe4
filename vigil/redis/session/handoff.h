// Handoff: what a client's session leaves to its next one, when the connection moves to another
// Service. It refers to nothing of the former.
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
  std::string user;    // the client is logged in to that of this name
  SessionState state;  // is_portable(); without its user and its last write
  std::string input;   // which has not run
  std::string output;  // which was not sent
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_HANDOFF_H_
