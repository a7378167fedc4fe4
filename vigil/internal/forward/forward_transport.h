// The messages with which a node or client forwards writes to the master. They are plain values. A
// write may be sent several times, and each transmission is called a *copy*.
//
//   sender ── ForwardBatch 7: a, b, c ──────────────────────▶ master
//          ◀─ ForwardAnswer 7: the replies to a and c ─────── at once, if possible on the sender's
//                                                             replication stream
//          ◀─ ForwardAnswer: the reply to b ───────────────── when b has reached its Ack
#ifndef VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_
#define VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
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
// master keeps this many of its last answers to each replica, and resends one on request.
inline constexpr uint32_t kWindowBatches = 16;

struct ForwardRequest {
  uint64_t call = 0;  // Identifies this copy, and is returned in its reply. Never 0.
  SessionId session;
  uint32_t slot = 0;
  uint64_t sequence = 0;
  // Only the master of this epoch applies the write, so a late copy does nothing.
  Epoch epoch;
  // True if another copy may have been applied, or may still be. The master then records the result
  // even if nothing changes, so that all copies get the same result.
  bool in_doubt = false;
  // Never null. The command is shared, because it may be sent again. The master ignores the
  // command's own timeout and uses `time_left`.
  std::shared_ptr<const Command> command;
  absl::Duration time_left;
  // The write that the master must have executed before this one (write_order.h).
  std::optional<WriteId> predecessor = {};
};

struct ForwardBatch {
  uint64_t number = 0;  // Increases with each batch of a sender.
  std::vector<ForwardRequest> requests = {};
  // The sender's Replicator::nonce(), or 0 if the sender is a client. It lets the master send the
  // answer on the sender's replication stream.
  uint64_t replica = 0;
  // True if the master and the sender together form a quorum (see FollowedLog). The master may then
  // reply kUncommitted to a quorum write.
  bool completes_quorum = false;
  // If true, the batch has no requests. It asks the master to resend the answer to batch `number`,
  // if that answer was sent on the replication stream.
  bool repeat = false;
  // If the sender is busy, the round-trip time of its last batch. The master can expect the next
  // batch within that time. Zero if the sender is not busy.
  absl::Duration round_trip = {};
  // True if the sender is not a node of the group. The master's transport sets this field from the
  // sender's credentials; it is not part of the message.
  bool from_client = false;
  // The master's transport may set this, too. Batches with the same non-null value accept each
  // other's late replies. The Respond of each batch must keep the object at this address alive.
  const void* connection = nullptr;
};

struct ForwardReply {
  enum class Kind : uint8_t {
    kDone = 1,          // `status` is the final result, and the Ack is reached.
    kUnknown = 2,       // The write was applied, but the Ack is not reached.
    kNotMaster = 3,     // The receiver is not the master of the request's epoch, and did nothing.
    kRefused = 4,       // This copy did nothing, because of `status`.
    kBackPressure = 5,  // Like kRefused, but the cause is temporary. The sender may retry.
    kUncommitted = 6,   // Counts as kDone once `record` is committed in the request's epoch.
    kOutOfOrder = 7,    // This copy did nothing, because its predecessor has not been executed.
  };
  uint64_t call = 0;
  Kind kind = Kind::kNotMaster;
  bool duplicate = false;  // True if the result comes from an earlier copy of the write.
  absl::Status status;     // Can be OK only for kDone and kUncommitted.
  Receipt receipt;         // Set for kDone and kUnknown. Empty if nothing was applied.
  std::string outcome;     // The encoded result. Set for a successful kDone, and for kUnknown.
  bool popped = false;     // True if `outcome` holds popped elements (Outcome::popped).
  // Set for kUncommitted: the index of the record that holds the result, and whether the write
  // changed any data.
  uint64_t record = 0;
  bool changed = false;
  bool unseen = false;  // See Outcome::unseen. The sender sets this field; it is not sent.
};

struct ForwardAnswer {
  // The number of the answered batch. The master has begun all writes of that batch. 0 if these
  // replies are sent separately from the answer to their batch.
  uint64_t batch = 0;
  std::vector<ForwardReply> replies = {};
};

// Returns the error for a batch that was not sent for lack of a connection. After any other error,
// the batch may have arrived. A repeat request gets an ordinary error, because the original batch
// may have arrived.
inline absl::Status NotSentError(const ForwardBatch& batch, const std::string& why) {
  return batch.repeat ? absl::UnavailableError(why) : absl::FailedPreconditionError(why);
}
inline bool IsNotSent(const absl::Status& status) { return absl::IsFailedPrecondition(status); }

// ForwardTransport: the interface through which a node sends writes to its master. ForwardHandler:
// the master's side of it.
//
// Thread-safe. Lifetime: a listener must live until Close() has returned.
class ForwardTransport {
 public:
  // The methods are called on any thread with no lock held, possibly before Send() returns.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void OnAnswer(ForwardAnswer answer) = 0;
    // Reports that no further reply will come for this batch or any earlier batch. If `why` is a
    // NotSentError(), only this batch is affected.
    virtual void OnBroken(uint64_t batch, const absl::Status& why) = 0;
  };
  virtual ~ForwardTransport() = default;

  // Sends `batch` without blocking. Batches to one address arrive in order while the connection
  // lasts. The transport reconnects only after the listener has learnt that the old connection
  // broke.
  //
  // A batch never waits for a connection. It fails with NotSentError(), so that the sender always
  // knows whether the batch may arrive. The first batch after a broken connection fails in the same
  // way, because it could overtake the lost writes.
  // REQUIRES: one call at a time, always with the same listener.
  virtual void Send(const std::string& address, const ForwardBatch& batch, Listener& listener) = 0;
  // Makes the transport find out whether the connection to `address` has died silently, without
  // blocking. If it has, the listener gets OnBroken(). A transport whose connections always report
  // their end has nothing to do. REQUIRES: no concurrent call of Send() or KeepAlive().
  virtual void KeepAlive(const std::string& /*address*/) {}
  // Closes the connections to all other addresses.
  virtual void KeepOnly(const std::string& address) = 0;
  // Closes all connections. No callback runs after it has returned. Idempotent.
  virtual void Close() = 0;
};

class ForwardHandler {
 public:
  // Sends an answer. Must not block, and must not call the ForwardHandler.
  using Respond = std::function<void(ForwardAnswer)>;
  virtual ~ForwardHandler() = default;
  // Serves the writes of `batch` without waiting for another node. May call `respond` several times
  // and on any thread, as replies become ready.
  virtual void Serve(const ForwardBatch& batch, Respond respond) = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_
