// ReplicaCore: a replica's end of the stream from its master.
//
//            Follow            Welcome(continue)
//   idle ───────────▶ dialled ──────────────────▶ streaming
//    ▲                   │                            ▲ exact: commit
//    │                   └──────────────────────▶ resyncing
//    │                     Welcome(full or rewind)
//    └── from every phase: closed, refused, silent
//
// Upstream chooses whom to dial and when. ResyncProgress tracks a full sync or a
// rewind; if a rewind fails, a full sync follows.
//
// The staged data of a full sync survive a broken stream. The next stream
// resumes with them if it goes to the same master in the same epoch, and that
// master's log still reaches back. Anything else (another master, a fence, bad
// data) drops them. If the engine had freed the old data set, it then loads it
// again, and until that is done this node can only begin another full sync.
//
// A node whose old data are unloaded can neither serve reads nor be promoted. So
// it drops the staged data as soon as its master does not answer a new call,
// unless the old data are known to be damaged.
//
// A member whose machine went down with unsynced data is formed again when it
// holds the log up to the index that the master had when it read the nonce of
// this start.
//
// A node that a majority has outvoted (self_check.h) asks for a full sync. Like any other, that
// replaces its data in one step at its end, so it never lacks what it has acknowledged.
//
// In a group of two or three, what the master and this node hold is committed. So this node
// raises its commit index without waiting to be told.
//
// MemberState (lineage, history, configurations, formed) changes only by a
// Welcome of the epoch that this node was told to follow, and by configurations
// among the records. Those are on disk before the records are applied.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_REPLICA_CORE_H_
#define VIGIL_REPLICATION_CORE_REPLICA_CORE_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/core/resync_progress.h"
#include "replication/core/self_check.h"
#include "replication/core/upstream.h"
#include "replication/protocol/action.h"
#include "replication/protocol/commit_point.h"
#include "replication/protocol/options.h"
#include "vigil/status.h"

namespace vigil::replication {

// QueueingDelay: how long the last message of a stream has waited on its way, by the times at
// which messages were sent and have arrived (Lindley's recursion). The two clocks need no common
// origin, and their rates may differ by a tenth.
//
// A master announces the end of its log when it sends a message, and the message may then wait
// in a socket's buffer. So a replica behind a slow link sees no lag but this.
//
// Pure. Thread-compatible.
class QueueingDelay {
 public:
  absl::Duration OnMessage(MonoTime sent, MonoTime arrived) {
    if (arrived_) {
      const absl::Duration apart = sent - sent_;
      delay_ = std::max(absl::ZeroDuration(), delay_ + (arrived - *arrived_) - apart - apart / 10);
    }
    sent_ = sent;
    arrived_ = arrived;
    return delay_;
  }

 private:
  MonoTime sent_;
  std::optional<MonoTime> arrived_;
  absl::Duration delay_;
};

class ReplicaCore {
 public:
  // `options` and `state` are the member's, shared with ReplicationCore. They
  // must outlive this object.
  ReplicaCore(const Options& options, uint64_t nonce, MemberState& state);
  ReplicaCore(const ReplicaCore&) = delete;
  ReplicaCore& operator=(const ReplicaCore&) = delete;

  void OnOptionsChanged() { upstream_.ResetTimeout(); }

  // Follows `master`, and dials at once. `last` is the end of this node's log.
  // `handed_over`: this node gave up the role itself, and that is reported already.
  void Follow(const ReplicaOfRequest& master, uint64_t last, MonoTime now, Actions& actions,
              bool handed_over = false);
  // Follows nobody. Drops an unfinished full sync.
  void Stop(std::string_view why, Actions& actions);
  // See MemberState::old_copy and MemberState::expelled.
  void Retire(bool expelled, Actions& actions);

  // `progress` is the state of the log before the message.
  void OnMessage(MessageReceived& event, const LogProgressed& progress, MonoTime now,
                 Actions& actions);
  // Dials again after a back-off. A full sync may then be resumed.
  void OnLinkClosed(std::string_view why, MonoTime now, Actions& actions);
  void OnTailRead(std::vector<std::string> keys, MonoTime now, Actions& actions);
  void OnApplyFailed(std::string_view why, MonoTime now, Actions& actions);
  void OnProgress(const LogProgressed& progress, MonoTime now, Actions& actions);
  // This node was stalled: that the master was silent until now means nothing.
  void OnStalled(MonoTime now) { upstream_.OnHeard(now); }
  void OnTick(const LogProgressed& progress, MonoTime now, Actions& actions);

  // Asks the master for the read index of this node's reads up to the number
  // `read`. REQUIRES: linked().
  void RequestReadIndex(uint64_t read, const LogProgressed& progress, MonoTime now,
                        Actions& actions);
  // The master's last answer on this stream: reads up to the first number must
  // see the log up to the second.
  std::pair<uint64_t, uint64_t> read_index() const { return stream_.read_index; }

  const ReplicaOfRequest& master() const { return upstream_.master(); }
  bool following() const { return static_cast<bool>(epoch()); }
  // It follows under an identity that lasts for this start only, and that nobody counts.
  bool observer() const { return master().observer || state_.old_copy; }
  // The stream is up, and this node acknowledges what it holds.
  bool linked() const { return phase_ == Phase::kStreaming; }
  // The stream is up, and a log that ends at `last` has all that the master had when the
  // stream began.
  bool HasCaughtUp(uint64_t last) const;
  // A full sync or a rewind is under way.
  bool replacing() const { return phase_ == Phase::kResyncing; }
  LinkId link() const { return upstream_.link(); }
  // The log comes from another replica, not from the master.
  bool chained() const { return linked() && upstream_.chained(); }
  // The same, or another replica was dialled for it.
  bool dialled_replica() const { return upstream_.chained(); }
  // Why the master refuses this node, or it the master; empty: neither does.
  const std::string& refusal() const { return refusal_; }
  uint64_t commit() const { return stream_.commit; }
  uint64_t master_last() const { return stream_.master_last; }
  // `last` is the end of this node's log.
  FollowedLog Followed(uint64_t last) const;
  // The last message, also of a stream that has ended, had records and was late; or the next is overdue.
  bool is_congested() const { return congested_; }
  const ReplicaCounters& counters() const { return counters_; }
  void SendDigest(DigestReport report, Actions& actions) const;
  SelfCheck& self_check() { return self_check_; }
  const SelfCheck& self_check() const { return self_check_; }
  bool needs_repair() const { return self_check_.outvoted() && options_.auto_repair; }

 private:
  enum class Phase { kIdle, kDialled, kStreaming, kResyncing };

  // What is forgotten when the stream ends.
  struct Stream {
    uint64_t formed_at = 0;  // formed when the log is held up to here
    // The end of the master's log, as the first Records message has told it.
    std::optional<uint64_t> first_end;
    uint64_t commit = 0;
    uint64_t master_last = 0;
    uint64_t master_held = 0;
    uint64_t sync_requested = 0;
    uint64_t seen = 0;   // Records messages read
    uint64_t round = 0;  // of ReadIndex, to be echoed
    uint64_t read = 0;   // the newest read that wants a read index
    std::pair<uint64_t, uint64_t> read_index;
    // A resync has replaced the log, and no LogProgressed has said yet where
    // the new one ends.
    bool switched = false;
    bool ack_later = false;  // as the last message has said
    bool owes_ack = false;   // it holds more than it has acknowledged
    uint64_t acked_durable = 0;
    size_t bytes_since_ack = 0;
    bool asked_for_repair = false;  // in the Hello of this stream
    QueueingDelay delay;
  };

  const Epoch& epoch() const { return upstream_.master().epoch; }
  bool MayChain(uint64_t last, MonoTime now) const;
  void Connect(uint64_t last, MonoTime now, Actions& actions);
  void CloseStream(std::string_view why, Actions& actions);
  // Like OnLinkClosed, but drops the staged data, too.
  void Abort(std::string_view why, MonoTime now, Actions& actions);
  void DropResync(Actions& actions);

  bool Fits(const Welcome& welcome, uint64_t last) const;
  void OnWelcome(const Welcome& welcome, const LogProgressed& progress, MonoTime now,
                 Actions& actions);
  void BeginStreaming(const Welcome& welcome, Actions& actions);
  void BeginResync(const Welcome& welcome, uint64_t last, Actions& actions);
  void CommitResync(Actions& actions);
  void OnRecords(Records records, const std::vector<ConfigurationLog::Entry>& configurations,
                 const LogProgressed& progress, MonoTime now, Actions& actions);
  void Sync(uint64_t index, Actions& actions);
  bool CompletesQuorum(uint64_t last) const;
  void CommitWhatBothHold(const LogProgressed& progress);
  void Acknowledge(const LogProgressed& progress, MonoTime now, Actions& actions);

  const Options& options_;
  const uint64_t nonce_;
  MemberState& state_;

  Upstream upstream_;
  Phase phase_ = Phase::kIdle;
  Stream stream_;
  // While resyncing, and between the streams of a full sync.
  std::optional<ResyncProgress> resync_;
  bool rewind_failed_ = false;  // with this master
  bool dial_failed_ = false;    // the last stream has ended without a Welcome
  bool congested_ = false;
  MonoTime acked_;
  std::string refusal_;
  ReplicaCounters counters_;
  SelfCheck self_check_{state_.name};
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_REPLICA_CORE_H_
