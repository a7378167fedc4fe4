// ForwardCore: decides how the writes of this node reach the master: which are
// sent, which wait, and what to do when no answer comes.
//
//            Begin                        no slot
//              │          ┌───────────────────────────────── waiting (bounded)
//              ▼          ▼ a slot is free
//          ┌─ idle ◀── its time comes ◀── back-off ◀─┐
//          │   │  a master is known, and the         │ not master, no reply: in doubt,
//          │   ▼  window has room for a batch        │ back-pressure, Ack not reached
//          │ under way ──────────────── reply ───────┼─ uncommitted ─▶ committing ─┐
//          │   │                                     └─ done ◀─────────────────────┘
//          │   └─ another master: in doubt, idle at once  └─▶ this node has it ─▶ Finish
//          └──── the deadline ─▶ Finish: nothing was applied, or: the outcome is unknown
//
// A lone write is sent at once, and writes that begin meanwhile share the next batch. BatchWindow
// decides when that batch leaves: on a quick network after the previous answer, on a slow network
// sooner. The master answers each batch at once, so a write that waits for its Ack holds up no other.
//
// A write is *in doubt* when a copy of it was sent and the answer is missing:
// that copy may have been applied. So the refusal of another copy no longer
// means that nothing was applied. Only a decision tells the outcome, and the
// master records it. A write keeps its slot and sequence until it ends, so
// every master recognises it as the same write (write_session.h). A copy that
// found no connection was not sent, and leaves no doubt.
//
// A pop whose answer is missing outlasts Cancel(), until its deadline: the answer
// has the only copy of its element.
//
// Writes are sent in the order in which they began. When the connection breaks,
// the later ones wait until those that were lost have been sent again. Only a
// write that the master refuses for the moment may be overtaken.
//
// Pure: no thread, lock or clock. Time: passed by the caller. Random numbers
// come from a seed. Thread-safety: thread-compatible.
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
  bool here = false;  // this node is that master
  friend bool operator==(const ForwardRoute&, const ForwardRoute&) = default;
};

struct ForwardCoreOptions {
  uint32_t slots = kSessionSlots;
  size_t writes_max = 100'000;  // that have begun and not yet ended
  size_t bytes_max = 64 << 20;  // their size; a single write may be larger
  absl::Duration retry_min = absl::Milliseconds(5);
  absl::Duration retry_max = absl::Milliseconds(200);
  // How long a caller waits, after the answer, until this node has the write.
  absl::Duration catch_up_max = absl::Seconds(1);
  // How long this node may take to see a commit. If it lags, the others are a quorum sooner.
  absl::Duration commit_wait_max = absl::Milliseconds(250);
  // A larger write is sent alone. Every port takes messages of twice this size.
  size_t batch_bytes_max = 512 << 10;
  // An answer that goes with the log is lost if that stream ends, and late if this node is slow
  // to apply. So after this time the master is asked to repeat it.
  absl::Duration repeat_after = absl::Milliseconds(100);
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

    ForwardRequest Request(const SessionId& session, const ForwardRoute& route,
                           std::shared_ptr<const Command> command) const {
      return {call, session, slot, sequence, route.epoch, in_doubt, std::move(command), time_left};
    }
  };
  struct Send {
    uint64_t batch = 0;
    ForwardRoute route;
    std::vector<Copy> copies = {};
    bool repeat = false;  // these two as in ForwardBatch
    absl::Duration round_trip = {};
  };
  // Call OnCommitted() when this node knows that `index` is committed in `epoch`, or cannot
  // learn it.
  struct AwaitCommit {
    uint64_t call = 0;
    Epoch epoch;
    uint64_t index = 0;
    MonoTime deadline;
  };
  // Call OnCaughtUp() when this node's log has the record, or never will.
  struct CatchUp {
    uint64_t write = 0;
    Receipt receipt;
    MonoTime deadline;
  };
  struct Finish {
    uint64_t write = 0;
    // If OK: kDone with an OK status; or a kUnknown that has popped.
    absl::StatusOr<ForwardReply> result;
    uint32_t slot = 0;
    // Whether the entry of the slot should be freed (kOutcomeBytesMax).
    bool large_entry = false;
  };
  struct KeepOnly {
    std::string address;
  };
  using Action = std::variant<Send, AwaitCommit, CatchUp, Finish, KeepOnly>;

  ForwardCore(const ForwardCoreOptions& options, uint64_t seed);

  // Returns the number of the write. kResourceExhausted: too many writes, or
  // bytes, are being forwarded. `wait_if_full`: under back-pressure at the master, try
  // again until the deadline. `pops`: see IsPop.
  absl::StatusOr<uint64_t> Begin(MonoTime deadline, bool wait_if_full, size_t bytes, MonoTime now,
                                 bool pops = false);
  // Gives `slot` to the next write that begins. False: a write has it already.
  bool Prefer(uint32_t slot);
  void OnRoute(const std::optional<ForwardRoute>& route, MonoTime now);
  // Whether several batches may be in flight (kProtocolWithBatchWindow). At first they may.
  void set_pipelining(bool on) { window_.set_pipelining(on); }
  // As in ForwardTransport::Listener.
  void OnAnswer(ForwardAnswer answer, MonoTime now);
  void OnBroken(uint64_t batch, const absl::Status& why, MonoTime now);
  void OnCommitted(uint64_t call, bool committed, MonoTime now);
  void OnCaughtUp(uint64_t write);
  void OnTime(MonoTime now);
  void Cancel(uint64_t write);
  void CancelAll();

  // Makes the next batch, if one is due. Call it when all earlier actions are carried out: the
  // callers whom they wake may be back in time for it.
  void Flush(MonoTime now);

  // The actions that the calls since the last TakeActions() have caused. Carry
  // them out in this order.
  std::vector<Action> TakeActions();
  // When to call OnTime() and Flush() next.
  MonoTime next_time() const;
  ForwardingStatus counters() const;
  // Of the writes that have begun and not yet ended.
  size_t bytes() const { return bytes_; }
  bool empty() const { return writes_.empty(); }
  size_t batches_in_flight() const { return window_.size(); }

 private:
  enum class State { kWaiting, kIdle, kUnderWay, kCommitting, kCatchingUp };
  struct Write {
    State state = State::kWaiting;
    MonoTime deadline;  // of the present state
    MonoTime caller_deadline;
    bool wait_if_full = false;
    bool in_doubt = false;
    // The connection broke before the answer to the last copy, which may not
    // have arrived.
    bool lost = false;
    bool not_sent = false;  // the last copy found no connection
    size_t bytes = 0;
    bool holds_slot = false;
    uint32_t slot = 0;
    uint64_t sequence = 0;
    uint64_t call = 0;   // of the last copy
    uint64_t batch = 0;  // likewise
    Epoch epoch;         // likewise
    std::optional<MonoTime> first_sent;
    MonoTime retry_at;
    int tries = 0;
    absl::Status last;  // why it is not done yet
    std::optional<Receipt> receipt;
    std::optional<ForwardReply> done;  // while committing or catching up
    bool pops = false;
    bool cancelled = false;
    bool decided = false;                // the present master has answered kUnknown
    std::optional<ForwardReply> popped;  // the last such answer, if it has
    bool large_entry = false;

    bool may_be_applied() const { return in_doubt || state == State::kUnderWay; }
    bool lacks_popped() const {
      return pops && may_be_applied() && !decided && state != State::kCatchingUp;
    }
  };

  // Null unless `call` is the last copy of a write that is in this state.
  Write* Find(uint64_t call, State state);
  void TakeReply(uint64_t number, Write& write, ForwardReply reply, MonoTime now);
  void TakeUnknown(Write& write, ForwardReply reply);
  void Lose(uint64_t number, Write& write, const absl::Status& why, MonoTime now);
  void TakeSlots(MonoTime now);
  static bool IsTooLate(const Write& write, MonoTime now);
  Copy MakeCopy(uint64_t number, Write& write, MonoTime now);
  void Retry(uint64_t number, Write& write, MonoTime now);
  void Done(uint64_t number, Write& write, ForwardReply reply, MonoTime now);
  void End(uint64_t number, absl::StatusOr<ForwardReply> result);
  void EndUnknown(uint64_t number, const Write& write, absl::Status why);
  void EndCancelled(uint64_t number, Write& write);
  void EndInTime(uint64_t number, const Write& write);
  void SetDeadline(uint64_t number, Write& write, MonoTime deadline);
  void FreeSlot(Write& write);

  ForwardCoreOptions options_;
  Random random_;
  std::optional<ForwardRoute> route_;
  std::vector<uint64_t> sequences_;  // the last sequence of each slot
  std::vector<uint32_t> free_slots_;
  std::map<uint64_t, Write> writes_;
  std::set<uint64_t> waiting_;  // for a slot, in the order of Begin()
  std::set<uint64_t> idle_;     // have a slot, but no copy under way
  std::set<std::pair<MonoTime, uint64_t>> deadlines_;
  size_t bytes_ = 0;
  uint64_t numbers_ = 0;
  BatchWindow window_;
  std::vector<Action> actions_;
  ForwardingStatus counters_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARD_CORE_H_
