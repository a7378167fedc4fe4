// ForwardCore: decides how the writes of this node reach the master: which are sent, which wait,
// and what to do when no answer comes.
//
// A write normally passes through these states. Only a reply that leaves this node to see the
// commit in its own log leads through kCommitting.
//
//   kWaiting ─▶ kIdle ─▶ kInFlight ─┬─────────────────┬─▶ kCatchingUp ─▶ finished
//                                   └─▶ kCommitting ──┘
//
// These are the transitions. The terms "slot" and "in doubt" are explained below.
//
//   From         Event                                                    To
//   (none)       Begin() accepts the write.                               kWaiting
//   kWaiting     A slot is free.                                          kIdle
//   kIdle        A master is known, any back-off has ended, and the       kInFlight
//                next batch may leave.
//   kInFlight    The master replies that the write has succeeded.         kCatchingUp
//   kInFlight    The master replies that the write is applied, but is     kCommitting
//                not committed yet.
//   kInFlight    The master replies with a final error.                   finished
//   kInFlight    The connection breaks.                                   kIdle, with back-off
//   kInFlight    The receiver replies that it is not the master, or that  kIdle, with back-off
//                the write has not reached its Ack.
//   kInFlight    The master refuses temporarily. Unless the write is in   kIdle, with back-off
//                doubt, only back-pressure with `wait_if_full` counts
//                as temporary.
//   kInFlight    The master has not executed the write's predecessor.     kIdle, with a pause
//   kInFlight    Another master becomes known.                            kIdle, in doubt
//   kCommitting  Another master becomes known.                            kIdle, in doubt
//   kCommitting  This node sees the commit.                               kCatchingUp
//   kCommitting  This node cannot see the commit within commit_wait_max.  kIdle, with back-off
//   kCatchingUp  This node's log has the write, or will never have it.    finished
//   kCatchingUp  catch_up_max has passed, and the write may go unseen.    finished
//   any state    The deadline passes, or the write is cancelled.          finished
//
// The caller of a write expects to read it on this node. So a write that leaves kCatchingUp without
// having reached this node's log fails, with an unknown outcome and its receipt. The exception is a
// write that *may go unseen*, because an error would discard what the write has taken. In any other
// state, the error says either that nothing was applied or that the outcome is unknown.
//
// A lone write is sent at once, and writes that begin meanwhile share the next batch. BatchWindow
// decides when that batch leaves: on a quick network after the previous answer, on a slow network
// sooner. The master answers each batch at once, so a write that waits for its Ack does not delay
// other writes.
//
// Each transmission of a write is called a *copy*. A sender has a fixed number of *slots*, each of
// which carries one write at a time and numbers its writes in sequence. A write keeps its slot and
// sequence number until it ends, so every master recognises all copies as the same write
// (write_session.h).
//
// A write is *in doubt* when a copy was sent and its answer is missing, so that the copy may have
// been applied. The refusal of another copy then no longer means that nothing was applied. Only a
// result that the master has recorded in its log settles the outcome. A copy that could not be sent
// for lack of a connection does not put the write in doubt.
//
// A connection can die silently: the master drops it during an outage, and the sender has nothing
// left to transmit, so no reset ever comes. A sender that waits for the master therefore sends a
// keep-alive after each second in which it has sent no batch.
//
// Cancel() does not end a pop whose answer is missing, because the popped element exists only in
// that answer. The pop continues until the answer arrives or its deadline passes.
//
// A pop with the default Ack *awaits its fate* once its elements have arrived: neither its deadline
// nor Cancel() ends it. It is resent until a master confirms it. When a resend is no longer safe
// (kRetryFor), its copies only ask the master whether the group has kept the pop's record. A pop that
// this node has applied as master has no dedup entry, and so asks from the start.
//
// Writes are sent in the order in which they began. When the connection breaks, later writes wait
// until the lost writes have been resent. Each copy names its predecessor (write_order.h), and is
// held back while the predecessor waits to be resent, because the master would only refuse it.
//
// Pure: no thread, lock or clock. Time: passed by the caller. Random numbers come from a seed.
// Thread-safety: thread-compatible.
// Invariant: each write that has begun is finished exactly once.
#ifndef VIGIL_INTERNAL_FORWARD_FORWARD_CORE_H_
#define VIGIL_INTERNAL_FORWARD_FORWARD_CORE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/random.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/position.h"
#include "vigil/internal/forward/batch_window.h"
#include "vigil/internal/forward/forward_transport.h"
#include "vigil/internal/forward/write_session.h"
#include "vigil/status.h"

namespace vigil {

// The master to which writes are sent.
struct ForwardRoute {
  Epoch epoch;
  std::string address;
  bool here = false;  // True if this node itself is the master.
  friend bool operator==(const ForwardRoute&, const ForwardRoute&) = default;
};

struct ForwardCoreOptions {
  uint32_t slots = kSessionSlots;
  size_t writes_max = 100'000;  // The maximum number of unfinished writes.
  // The maximum total size of unfinished writes. A single write may be larger.
  size_t bytes_max = 64 << 20;
  absl::Duration retry_min = absl::Milliseconds(5);
  absl::Duration retry_max = absl::Milliseconds(200);
  // After the master's answer, a write that may go unseen waits at most this long to reach this node.
  absl::Duration catch_up_max = absl::Seconds(1);
  // The master may reply to a quorum write before the write is committed, and leave it to this node
  // to see the commit in its own log. This is how long the node waits for that before it resends
  // the write. The master then waits for the quorum itself, which is faster if this node lags
  // behind the other members.
  absl::Duration commit_wait_max = absl::Milliseconds(250);
  // The maximum size of a batch. A larger write is sent alone. Every node accepts messages of twice
  // this size.
  size_t batch_bytes_max = 512 << 10;
  // If a batch has no answer after this time, the master is asked to repeat the answer. An answer
  // on the replication stream is lost if the stream ends, and late if this node applies records
  // slowly.
  absl::Duration repeat_after = absl::Milliseconds(100);
  // TCP gives up an unacknowledged keep-alive after three seconds, so a dead connection is replaced
  // within four seconds.
  absl::Duration keep_alive_period = absl::Seconds(1);
};

// The place of a write among the other writes of its thread (write_order.h).
struct WriteOrder {
  uint64_t thread = 0;           // Identifies the thread.
  bool may_be_overtaken = true;  // If false, the thread's later writes wait for this one.
};

// What the core must know about a write's command. See the functions of these names in command.h.
struct WriteTraits {
  static WriteTraits Of(const Command& command) {
    return {IsPop(command), MayGoUnseen(command), AwaitsFate(command),
            command.kind == Command::Kind::kWait};
  }

  bool pops = false;
  bool may_go_unseen = true;
  bool awaits_fate = false;
  bool is_wait = false;  // True for a Wait command, which names a record of any age.
};

class ForwardCore {
 public:
  struct Copy {
    uint64_t write = 0;
    uint64_t call = 0;
    uint32_t slot = 0;
    uint64_t sequence = 0;
    bool in_doubt = false;
    absl::Duration time_left;
    std::optional<WriteId> predecessor;
    // If set, the copy is not the write itself, but a Wait for this record of the write.
    std::optional<LogPosition> asks_about = {};

    ForwardRequest Request(const SessionId& session, const ForwardRoute& route,
                           std::shared_ptr<const Command> command) const;
  };
  struct Send {
    uint64_t batch = 0;
    ForwardRoute route;
    std::vector<Copy> copies = {};
    // `repeat` and `round_trip` are copied to the ForwardBatch fields of the same names.
    bool repeat = false;
    absl::Duration round_trip = {};
  };
  // Asks the caller to call OnCommitted() when this node knows that `index` is committed in
  // `epoch`, or knows that it cannot find out.
  struct AwaitCommit {
    uint64_t call = 0;
    Epoch epoch;
    uint64_t index = 0;
    MonoTime deadline;
  };
  // Asks the caller to call OnCaughtUp() when this node's log has the record, or will never have
  // it.
  struct CatchUp {
    uint64_t write = 0;
    Receipt receipt;
    MonoTime deadline;
    MonoTime first_sent;  // No master had the write before this time. {} if that is not known.
    // True if the record was the end of the master's log a moment ago. A node that has the record
    // has then caught up with the master.
    bool is_recent = false;
  };
  struct Finish {
    uint64_t write = 0;
    // An OK result holds either a kDone reply with an OK status, or a kUnknown reply that carries
    // popped elements.
    absl::StatusOr<ForwardReply> result;
    uint32_t slot = 0;
    // True if the master has stored a result larger than kOutcomeBytesMax for this slot. The caller
    // should free that result by sending an empty write in the same slot.
    bool large_entry = false;
  };
  // These two ask the caller to call the ForwardTransport methods of the same names.
  struct KeepAlive {
    std::string address;
  };
  struct KeepOnly {
    std::string address;
  };
  using Action = std::variant<Send, AwaitCommit, CatchUp, Finish, KeepAlive, KeepOnly>;

  ForwardCore(const ForwardCoreOptions& options, uint64_t seed);
  ForwardCore(ForwardCore&&) = default;  // A copy would point into the original.
  ForwardCore& operator=(ForwardCore&&) = default;

  // Begins a write and returns its number. Returns kResourceExhausted if too many writes or bytes
  // are being forwarded. If `wait_if_full` is true, a write that meets back-pressure at the master
  // is retried until the deadline.
  absl::StatusOr<uint64_t> Begin(MonoTime deadline, bool wait_if_full, size_t bytes, MonoTime now,
                                 const WriteTraits& traits = {}, const WriteOrder& order = {});
  // Begins to await the fate of a pop that this node has applied as master, and returns its number.
  // `missed` is the error with which the wait for the pop's Ack has ended.
  // REQUIRES: `missed` has a receipt.
  uint64_t BeginAwaitingFate(const Outcome& popped, const absl::Status& missed, MonoTime now);
  // Returns the predecessor that the next write of `thread` would have.
  std::optional<WriteId> PredecessorFor(uint64_t thread) const;
  // Returns false if PredecessorFor() is nullopt for every thread.
  bool has_predecessors() const { return !predecessors_.empty(); }
  // Gives `slot` to the next write that begins. Returns false if the slot is in use.
  bool Prefer(uint32_t slot);
  void OnRoute(const std::optional<ForwardRoute>& route, MonoTime now);
  // OnAnswer() and OnBroken() receive the events of ForwardTransport::Listener.
  void OnAnswer(ForwardAnswer answer, MonoTime now);
  void OnBroken(uint64_t batch, const absl::Status& why, MonoTime now);
  void OnCommitted(uint64_t call, bool committed, MonoTime now);
  void OnCaughtUp(uint64_t write, bool has_record = true);
  void OnTime(MonoTime now);
  void Cancel(uint64_t write);
  void CancelAll();
  // Call this when this node has failed, and so will learn of no further master. Pops then no longer
  // await their fate.
  void OnNodeFailed();

  // Builds the next batch, if one is due. Call this after all earlier actions have been executed,
  // so that the callers woken by those actions can add their next writes to the batch.
  void Flush(MonoTime now);

  // Returns the actions produced since the last call. The caller must execute them in order.
  std::vector<Action> TakeActions();
  // Returns the time at which OnTime() and Flush() must be called next.
  MonoTime next_time() const;
  ForwardingStatus counters() const;
  // Returns the total size of the unfinished writes.
  size_t bytes() const { return bytes_; }
  bool empty() const { return writes_.empty(); }
  size_t batches_in_flight() const { return window_.size(); }

 private:
  enum class State { kWaiting, kIdle, kInFlight, kCommitting, kCatchingUp };
  struct Write;
  using Deadlines = std::set<std::pair<MonoTime, uint64_t>>;
  // The key is the thread and the number of the write.
  using Predecessors = std::map<std::pair<uint64_t, uint64_t>, const Write*>;
  struct Write {
    State state = State::kWaiting;
    MonoTime deadline;  // The deadline of the current state.
    MonoTime caller_deadline;
    bool wait_if_full = false;
    bool in_doubt = false;
    // True if the connection broke before the last copy was answered. That copy may not have
    // reached the master.
    bool lost = false;
    bool not_sent = false;  // True if the last copy was not sent for lack of a connection.
    size_t bytes = 0;
    uint64_t thread = 0;
    bool holds_slot = false;
    uint32_t slot = 0;
    uint64_t sequence = 0;
    uint64_t call = 0;   // The call ID of the last copy.
    uint64_t batch = 0;  // The batch that contained the last copy.
    Epoch epoch;         // The epoch for which the last copy was sent.
    std::optional<MonoTime> first_sent;
    MonoTime retry_at;
    int tries = 0;
    absl::Status last;  // The error of the most recent failed attempt.
    std::optional<Receipt> receipt;
    std::optional<ForwardReply> done;  // The master's reply, in kCommitting and kCatchingUp.
    WriteTraits traits;
    bool cancelled = false;
    bool only_asks = false;           // True if the copies ask about the record of `popped`.
    bool sent_in_two_epochs = false;  // True if two masters may each have applied the write.
    // True if the current master has logged a result for the write, but the record is not yet known
    // to be as durable as the write's Ack requires.
    bool decided = false;
    std::optional<ForwardReply> popped;  // The last kUnknown reply, if it has popped elements.
    bool large_entry = false;
    // The write's places in deadlines_ and in predecessors_.
    Deadlines::iterator in_deadlines = {};
    std::optional<Predecessors::iterator> in_predecessors = {};

    bool may_be_applied() const { return in_doubt || state == State::kInFlight; }
    bool awaits_fate() const { return traits.awaits_fate && popped.has_value(); }
    // Returns true if Cancel() does not end the write.
    bool outlasts_cancel() const {
      return awaits_fate() ||
             (traits.pops && may_be_applied() && !decided && state != State::kCatchingUp);
    }
    MonoTime final_deadline() const {
      return awaits_fate() ? MonoTime::InfiniteFuture() : caller_deadline;
    }
  };

  // Returns the write whose last copy has the ID `call`, if that write is in `state`. Otherwise
  // returns null.
  Write* Find(uint64_t call, State state);
  // Returns the predecessor of the write `number`, or null if it has none.
  const Write* FindPredecessor(uint64_t number, const Write& write) const;
  // Returns the write of `thread` that comes just before `place`, or null.
  const Write* WriteBefore(Predecessors::const_iterator place, uint64_t thread) const;
  void StopPreceding(Write& write);
  bool IsHeldBack(uint64_t number, const Write& write) const;
  static std::optional<WriteId> IdOf(const Write* write);
  void TakeReply(uint64_t number, Write& write, ForwardReply reply, MonoTime now);
  void TakeUnknown(Write& write, ForwardReply reply);
  // Handles the master's final answer to a copy that asks about a pop's record.
  void TakeFate(uint64_t number, Write& write, ForwardReply reply, MonoTime now);
  uint64_t Add(Write write, MonoTime now);
  void Lose(uint64_t number, Write& write, const absl::Status& why, MonoTime now);
  // Returns the time of the next keep-alive, or the infinite future if none is needed.
  MonoTime next_keep_alive() const;
  void TakeSlots(MonoTime now);
  static bool IsTooLate(const Write& write, MonoTime now);
  Copy MakeCopy(uint64_t number, Write& write, MonoTime now);
  void Retry(uint64_t number, Write& write, MonoTime now);
  void RetryAt(uint64_t number, Write& write, MonoTime at);
  void Done(uint64_t number, Write& write, ForwardReply reply, MonoTime now);
  void End(uint64_t number, absl::StatusOr<ForwardReply> result);
  void EndUnknown(uint64_t number, const Write& write, absl::Status why);
  // Ends a write that the master has confirmed, but that this node's log does not have.
  void EndUnseen(uint64_t number, Write& write, absl::StatusCode code);
  void EndCancelled(uint64_t number, Write& write);
  void EndAtDeadline(uint64_t number, const Write& write);
  void SetDeadline(uint64_t number, Write& write, MonoTime deadline);
  void FreeSlot(Write& write);

  ForwardCoreOptions options_;
  Random random_;
  std::optional<ForwardRoute> route_;
  std::vector<uint64_t> sequences_;  // The last sequence number used in each slot.
  std::vector<uint32_t> free_slots_;
  std::map<uint64_t, Write> writes_;
  // Writes get their slots in the order of Begin(). So those from this number on wait for a slot.
  uint64_t first_waiting_ = 1;
  std::set<uint64_t> idle_;  // The writes that have a slot, but no copy in flight.
  Deadlines deadlines_;
  Predecessors predecessors_;  // The writes that may still be sent, and must not be overtaken.
  size_t bytes_ = 0;
  uint64_t numbers_ = 0;
  BatchWindow window_;
  // The time of the last keep-alive, or of the last batch that was sent while none was in flight.
  MonoTime sent_at_;
  std::vector<Action> actions_;
  ForwardingStatus counters_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARD_CORE_H_
