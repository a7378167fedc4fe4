// The messages between a node and its master about a forwarded write. Plain
// values.
#ifndef VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_
#define VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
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

// ForwardTransport: the interface through which a node sends writes to its
// master. ForwardHandler: the master's side of it.
//
// Thread-safe. Lifetime: what `answered` uses must live until Close() has
// returned.
class ForwardTransport {
 public:
  using Answered = std::function<void(absl::StatusOr<ForwardReply>)>;
  virtual ~ForwardTransport() = default;

  // Does not block. Requests to one address arrive in the order of the calls
  // while the connection lives. When it breaks, the requests without an answer
  // get an error, in their order, whether they were applied or not. There is no
  // new connection to that address before they all have it. `answered` is
  // called exactly once, on any thread, under no lock, perhaps before this
  // returns. A request does not wait for a connection to be made: it gets a
  // NotSentError(), so that its sender always knows whether it may arrive.
  virtual void Call(const std::string& address, const ForwardRequest& request,
                    Answered answered) = 0;
  // Closes the connections to all other addresses.
  virtual void KeepOnly(const std::string& address) = 0;
  // Closes all connections. No callback runs after it has returned. Idempotent.
  virtual void Close() = 0;
};

class ForwardHandler {
 public:
  using Answer = std::function<void(ForwardReply)>;
  virtual ~ForwardHandler() = default;
  // Does not block. Calls `answer` exactly once, on any thread; `answer` does
  // not block, either.
  virtual void Serve(const ForwardRequest& request, Answer answer) = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_
