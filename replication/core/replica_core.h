// ReplicaCore: a replica's end of the stream from its master.
//
//            Follow            Welcome(continue)
//   idle ───────────▶ dialled ──────────────────▶ streaming
//    ▲                   │                            ▲ the new data are complete
//    │                   └──────────────────────▶ resyncing
//    │                     Welcome(full or rewind)
//    └── from every phase: closed, refused, silent
//
// Upstream chooses whom to dial and when. ResyncProgress tracks a full sync or a rewind; if a
// rewind fails, a full sync follows.
//
// The staged data of a full sync survive a broken stream. The next stream resumes the sync if it
// connects to the same master in the same epoch, and that master still has the required log. A new
// master, a fence or bad data discards the staged data. If the engine had unloaded the old data
// set, it then reloads it. Until the reload is done, this node can only start another full sync.
//
// A node whose old data are unloaded can neither serve reads nor be promoted. It therefore discards
// the staged data as soon as a reconnection to its master fails, unless the old data are known to
// be corrupt.
//
// A member whose machine went down with unsynced data is not "formed", and does not count towards
// quorums. It becomes formed again once it has the log up to Welcome::target, which is where the
// master's log ended when it received a Hello from this process.
//
// A node whose digest differs from the majority's (self_check.h) requests a full sync. Every full
// sync replaces the data atomically at its end, so the node never lacks a record that it has
// acknowledged.
//
// In a group of two or three, a record that both the master and this node have persisted is
// committed. So this node advances its commit index without waiting for the master to report it.
//
// The lineage, history and configurations in MemberState change only through a Welcome from the
// followed epoch, or through configuration records. A configuration is persisted before its record
// is applied.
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

// QueueingDelay: estimates how long a stream's latest message was queued in the network, from the
// send and arrival times of the messages (Lindley's recursion). The two clocks need no common
// origin, and their rates may differ by 10%.
//
// A master announces the end of its log when it sends a message, but the message may then wait in a
// socket buffer. For a replica behind a slow link, this delay is therefore the only sign of lag.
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
  // `options` and `state` are the member's, shared with ReplicationCore. They must outlive this
  // object.
  ReplicaCore(const Options& options, uint64_t nonce, MemberState& state);
  ReplicaCore(const ReplicaCore&) = delete;
  ReplicaCore& operator=(const ReplicaCore&) = delete;

  void OnOptionsChanged() { upstream_.ResetTimeout(); }

  // Starts following `master`, and dials immediately. `last` is the end of this node's log.
  // `handed_over` is true if this node has just handed over the master role. The role change is
  // then logged only at debug level.
  void Follow(const ReplicaOfRequest& master, uint64_t last, MonoTime now, Actions& actions,
              bool handed_over = false);
  // Stops following, and discards an unfinished full sync.
  void Stop(std::string_view why, Actions& actions);
  // Marks this member's data as an outdated copy, so that it no longer counts towards quorums. See
  // MemberState::old_copy and MemberState::expelled.
  void Retire(bool expelled, Actions& actions);

  // `progress` is the state of the log before the message.
  void OnMessage(MessageReceived& event, const LogProgressed& progress, MonoTime now,
                 Actions& actions);
  // Dials again after a back-off. A full sync may then be resumed.
  void OnLinkClosed(std::string_view why, MonoTime now, Actions& actions);
  void OnTailRead(std::vector<std::string> keys, MonoTime now, Actions& actions);
  void OnApplyFailed(std::string_view why, MonoTime now, Actions& actions);
  void OnProgress(const LogProgressed& progress, MonoTime now, Actions& actions);
  // Restarts the master's timeout, because this node was stalled and could not receive messages.
  void OnStalled(MonoTime now) { upstream_.OnHeard(now); }
  void OnTick(const LogProgressed& progress, MonoTime now, Actions& actions);

  // Asks the master for the read index of this node's reads up to the number `read`. REQUIRES:
  // linked().
  void RequestReadIndex(uint64_t read, bool is_routine, const LogProgressed& progress, MonoTime now,
                        Actions& actions);
  // Returns the master's last answer on this stream as (read, index). The reads numbered up to
  // `read` must see the log up to `index`.
  std::pair<uint64_t, uint64_t> read_index() const { return stream_.read_index; }

  const ReplicaOfRequest& master() const { return upstream_.master(); }
  bool following() const { return static_cast<bool>(epoch()); }
  // True if this node follows under a temporary identity, and does not count towards quorums.
  bool observer() const { return master().observer || state_.old_copy; }
  // True if the stream is up and no resync is in progress.
  bool linked() const { return phase_ == Phase::kStreaming; }
  // True if the stream is up, and a log that ends at `last` has every record that the master had
  // when the stream began.
  bool HasCaughtUp(uint64_t last) const;
  // True during a full sync or a rewind.
  bool replacing() const { return phase_ == Phase::kResyncing; }
  LinkId link() const { return upstream_.link(); }
  // True if the log comes from another replica instead of the master.
  bool chained() const { return linked() && upstream_.chained(); }
  // True if the node dialled last was another replica, whether or not the stream is up.
  bool dialled_replica() const { return upstream_.chained(); }
  // Returns why the master refused this node or this node refused the master, or "" if neither did.
  const std::string& refusal() const { return refusal_; }
  uint64_t commit() const { return stream_.commit; }
  uint64_t master_last() const { return stream_.master_last; }
  // True if the master counts this node as in sync, according to a report that is not outdated.
  bool in_sync() const { return stream_.in_sync; }
  // `last` is the end of this node's log.
  FollowedLog Followed(uint64_t last) const;
  // True if more records seem to be queued in the network: the last message carried records and
  // arrived late, or the next message is overdue. The value outlasts the stream.
  bool is_congested() const { return congested_; }
  const ReplicaCounters& counters() const { return counters_; }
  void SendDigest(DigestReport report, Actions& actions) const;
  SelfCheck& self_check() { return self_check_; }
  const SelfCheck& self_check() const { return self_check_; }
  bool needs_repair() const { return self_check_.outvoted() && options_.auto_repair; }

 private:
  enum class Phase { kIdle, kDialled, kStreaming, kResyncing };

  // The state that is reset when the stream ends.
  struct Stream {
    uint64_t formed_at = 0;  // The member is formed once it has persisted this index.
    // The end of the master's log according to the first Records message.
    std::optional<uint64_t> first_end;
    uint64_t commit = 0;
    uint64_t master_last = 0;
    uint64_t master_held = 0;
    uint64_t sync_requested = 0;
    uint64_t seen = 0;          // The number of Records messages read, for ReplicaAck::seen.
    uint64_t round = 0;         // The ReadIndex round to echo.
    uint64_t read = 0;          // The number of the newest read that needs a read index.
    uint64_t awaited_read = 0;  // The number of the newest read that is not routine.
    bool has_unsent_read = false;
    std::pair<uint64_t, uint64_t> read_index;
    // True if a resync has replaced the log, and no LogProgressed has reported the new log's end
    // yet.
    bool switched = false;
    bool ack_later = false;  // True if the last message allows deferring the acknowledgement.
    bool owes_ack = false;   // True if the log has progressed since the last acknowledgement.
    uint64_t acked_durable = 0;
    uint64_t bytes = 0;  // A lower bound of the data that have arrived, for ReplicaAck::starved.
    size_t bytes_since_ack = 0;
    bool asked_for_repair = false;  // True if this stream's Hello had `damaged` set.
    QueueingDelay delay;
    bool in_sync = false;
    MonoTime records_at;  // When the last whole Records message arrived.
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
  void OnPart(const Arriving& part, const LogProgressed& progress, MonoTime now, Actions& actions);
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
  // Set during a resync, and while an interrupted full sync waits to be resumed.
  std::optional<ResyncProgress> resync_;
  bool rewind_failed_ = false;  // True if a rewind from the current master has failed.
  bool dial_failed_ = false;    // True if the last stream ended without a Welcome.
  bool congested_ = false;
  MonoTime acked_;
  std::string refusal_;
  ReplicaCounters counters_;
  SelfCheck self_check_{state_.name};
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_REPLICA_CORE_H_
