// The messages between a node and its master about a forwarded write. Plain
// values.
#ifndef VIGIL_INTERNAL_FORWARD_FORWARD_MESSAGE_H_
#define VIGIL_INTERNAL_FORWARD_FORWARD_MESSAGE_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "replication/protocol/position.h"
#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/write/command.h"
#include "vigil/operation.h"

namespace vigil {

struct ForwardRequest {
  SessionId session;
  uint32_t slot = 0;
  uint64_t sequence = 0;
  // Only the master of this epoch applies the write, so a late copy does
  // nothing.
  Epoch epoch;
  // Another copy may have been applied, or may still be. So the master records
  // its decision, whatever it is, and all copies get the same one.
  bool in_doubt = false;
  // Not null. Shared, because the same command may be sent again. Its timeout
  // does not count; `time_left` does.
  std::shared_ptr<const Command> command;
  absl::Duration time_left;
};

struct ForwardReply {
  enum class Kind : uint8_t {
    kDone = 1,          // decided for good, with `status`; the Ack is reached
    kUnknown = 2,       // applied, but the Ack is not reached
    kNotMaster = 3,     // not the master of that epoch; nothing was done
    kRefused = 4,       // this copy did nothing, because of `status`
    kBackPressure = 5,  // likewise, but only for the moment; try again
  };
  Kind kind = Kind::kNotMaster;
  bool duplicate = false;  // decided before, by an earlier copy
  absl::Status status;     // OK only for kDone
  Receipt receipt;         // of kDone and kUnknown; {}: nothing was applied
  std::string outcome;     // of kDone, if OK, and of kUnknown: Outcome::tuple
  bool popped = false;     // as in that outcome
};

// The error of a request that has not left this node, for lack of a connection.
// After any other error the request may have arrived.
inline absl::Status NotSentError(const std::string& why) {
  return absl::FailedPreconditionError(why);
}
inline bool IsNotSent(const absl::Status& status) {
  return absl::IsFailedPrecondition(status);
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARD_MESSAGE_H_
