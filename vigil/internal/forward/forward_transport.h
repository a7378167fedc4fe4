// The messages between a node and its master about forwarded writes. Plain values.
//
//   sender ── ForwardBatch 7: a, b, c ──────────────────────▶ master
//          ◀─ ForwardAnswer 7: the replies to a and c ─────── at once; with the log, if it can
//          ◀─ ForwardAnswer: the reply to b ───────────────── when b has reached its Ack
#ifndef VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_
#define VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replication/protocol/position.h"
#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/write/command.h"
#include "vigil/operation.h"

namespace vigil {

// A sender has at most this many batches in flight, counted from its oldest unanswered batch. A
// master can repeat as many answers to each replica.
inline constexpr uint32_t kWindowBatches = 16;
// A master of version 0.4 can repeat only its last answer. So a replica has only one batch in
// flight until the group has this protocol. A client never asks for a repeat, and need not wait.
inline constexpr uint32_t kProtocolWithBatchWindow = 8;

struct ForwardRequest {
  uint64_t call = 0;  // of this copy, for its reply; never 0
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

struct ForwardBatch {
  uint64_t number = 0;  // rises
  std::vector<ForwardRequest> requests = {};
  // Replicator::nonce() of the sender, whose stream may then carry the answer. 0: a client.
  uint64_t replica = 0;
  // As in FollowedLog. Then a quorum write may get kUncommitted.
  bool completes_quorum = false;
  // No requests. If the answer to the batch of this number went with the log, send it again.
  bool repeat = false;
  // If the sender is busy, how long its last batch took: the next batch comes within that time.
  // Else zero.
  absl::Duration round_trip = {};
  // True if the sender is not a node of the group. The master's transport sets this field from the
  // sender's credentials; it is not part of the message.
  bool from_client = false;
};

struct ForwardReply {
  enum class Kind : uint8_t {
    kDone = 1,          // decided for good, with `status`; the Ack is reached
    kUnknown = 2,       // applied, but the Ack is not reached
    kNotMaster = 3,     // not the master of that epoch; nothing was done
    kRefused = 4,       // this copy did nothing, because of `status`
    kBackPressure = 5,  // likewise, but only for the moment; try again
    kUncommitted = 6,   // kDone, once `record` is committed in the request's epoch
  };
  uint64_t call = 0;
  Kind kind = Kind::kNotMaster;
  bool duplicate = false;  // decided before, by an earlier copy
  absl::Status status;     // OK only for kDone and kUncommitted
  Receipt receipt;         // of kDone and kUnknown; {}: nothing was applied
  std::string outcome;     // of kDone, if OK, and of kUnknown: Outcome::tuple
  bool popped = false;     // as in that outcome
  // Of kUncommitted: the index that has the decision, and whether it changed any data.
  uint64_t record = 0;
  bool changed = false;
};

struct ForwardAnswer {
  uint64_t batch = 0;  // the master has begun all its writes; 0: these replies have waited
  std::vector<ForwardReply> replies = {};
};

// The error of a batch that has not left this node, for lack of a connection.
// After any other error the batch may have arrived. That holds for a repeat, too.
inline absl::Status NotSentError(const ForwardBatch& batch, const std::string& why) {
  return batch.repeat ? absl::UnavailableError(why) : absl::FailedPreconditionError(why);
}
inline bool IsNotSent(const absl::Status& status) { return absl::IsFailedPrecondition(status); }

// ForwardTransport: the interface through which a node sends writes to its
// master. ForwardHandler: the master's side of it.
//
// Thread-safe. Lifetime: a listener must live until Close() has returned.
class ForwardTransport {
 public:
  // Called on any thread, under no lock, perhaps before Send() returns.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void OnAnswer(ForwardAnswer answer) = 0;
    // No further reply comes for this batch, or for an earlier one. A NotSentError() is about
    // this batch alone.
    virtual void OnBroken(uint64_t batch, const absl::Status& why) = 0;
  };
  virtual ~ForwardTransport() = default;

  // Does not block. Batches to one address arrive in order while the connection
  // lives. There is no new connection to that address before the listener has learnt that the
  // old one is broken. A batch does not wait for a connection to be made: it gets a
  // NotSentError(), so that its sender always knows whether it may arrive. So does the first
  // batch after a connection broke, which could overtake the writes that were lost.
  // REQUIRES: one call at a time, always with the same listener.
  virtual void Send(const std::string& address, const ForwardBatch& batch, Listener& listener) = 0;
  // Closes the connections to all other addresses.
  virtual void KeepOnly(const std::string& address) = 0;
  // Closes all connections. No callback runs after it has returned. Idempotent.
  virtual void Close() = 0;
};

class ForwardHandler {
 public:
  // Does not block or call back in.
  using Respond = std::function<void(ForwardAnswer)>;
  virtual ~ForwardHandler() = default;
  // Waits for no other node. Calls `respond` on any thread, as often as it has something to say.
  virtual void Serve(const ForwardBatch& batch, Respond respond) = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_
