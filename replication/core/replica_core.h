// ReplicaCore: a replica's end of the stream from its master.
//
//            Follow            Welcome(continue)
//   idle ───────────▶ dialled ──────────────────▶ streaming ◀───────┐
//    ▲                   │  Welcome(full)                          │ exact:
//    │                   ├──────────────────────▶ staging ─────────┤ commit
//    │                   │  Welcome(rewind)                        │
//    │                   └──────────────────────▶ rewinding ───────┘
//    │ closed, refused, silent: back-off             │
//    └───────────────────────────────────────────────┘
//
// A rewind is a full sync of only some keys. The tail is the part of this
// node's log above the common index: records that the group does not have. The
// replica reads the tail, asks the master for the keys in it, piece by piece,
// and then gets the log. If a rewind fails, a full sync follows. Both save the
// tail first, to hand it to the application.
//
// While staging or rewinding, the old data set stays complete on disk, and is
// the one that counts. One atomic write replaces it when the new one is exact:
// all entries have arrived, and the staged log has reached the index where the
// master was then. The old data set also stays in memory, unless the engine is
// told to free it for a full sync. Then it is loaded again if the sync is
// dropped, and until that is done this node can only begin another full sync.
//
// The staged data of a full sync survive a broken stream. The next stream
// continues with them if it goes to the same master in the same epoch, and that
// master's log still reaches back. Anything else (another master, a fence, bad
// data) drops them.
//
// A member whose machine went down with unsynced data is formed again when it
// holds the log up to the index that the master had when it read the nonce of
// this start.
//
// A tick commits the new data set, not the message that completed it. By then
// every piece is known to be staged, so the state in CommitStaging is never
// ahead of the data. The acknowledgement waits for the next LogProgressed,
// which tells the new log's end.
//
// A read replica may follow another replica instead of the master
// (Options::replicate_from). If that replica cannot serve it, it follows the
// master, and tries the replica again after a pause.
//
// MemberState (lineage, history, configurations, formed) changes only by a
// Welcome of the epoch that this node was told to follow, and by configurations
// among the records. Those are on disk before the records are applied.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_REPLICA_CORE_H_
#define VIGIL_REPLICATION_CORE_REPLICA_CORE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/clock.h"
#include "engine/base/random.h"
#include "replication/protocol/action.h"
#include "replication/protocol/options.h"

namespace vigil::replication {

// The master to follow.
struct MasterInfo {
  Epoch epoch;
  std::string name;
  std::string address;
  NodeId id;
  friend bool operator==(const MasterInfo&, const MasterInfo&) = default;
};

class ReplicaCore {
 public:
  // `state` is the member's, shared with ReplicationCore. It must outlive this
  // object.
  ReplicaCore(const Options& options, uint64_t nonce, MemberState& state);

  // Follows `leader`, and dials at once. `last` is the end of this node's log.
  void Follow(const MasterInfo& leader, uint64_t last, MonoTime now,
              Actions& actions);
  // Follows nobody. Drops an unfinished full sync.
  void Stop(std::string_view why, Actions& actions);

  // `progress` is the state of the log before the message.
  void OnMessage(MessageReceived& event, const LogProgressed& progress,
                 MonoTime now, Actions& actions);
  void OnLinkClosed(std::string_view why, MonoTime now, Actions& actions);
  void OnTailRead(std::vector<std::string> keys, MonoTime now,
                  Actions& actions);
  void OnApplyFailed(std::string_view why, MonoTime now, Actions& actions);
  void OnProgress(const LogProgressed& progress, MonoTime now,
                  Actions& actions);
  // This node was stalled: that the master was silent until now means nothing.
  void OnStalled(MonoTime now);
  void OnTick(const LogProgressed& progress, MonoTime now, Actions& actions);
  // Reads of this node up to the number `read` wait for the master's answer.
  // REQUIRES: linked().
  void AskRead(uint64_t read, const LogProgressed& progress, MonoTime now,
               Actions& actions);
  // The master's last answer on this stream: reads up to the first number must
  // see the log up to the second.
  std::pair<uint64_t, uint64_t> read_answer() const { return read_answer_; }

  const MasterInfo& leader() const { return leader_; }
  bool following() const { return static_cast<bool>(leader_.epoch); }
  // The stream is up, and this node acknowledges what it holds.
  bool linked() const { return phase_ == Phase::kStreaming; }
  // A full sync or a rewind is under way.
  bool replacing() const {
    return phase_ == Phase::kStaging || phase_ == Phase::kRewinding;
  }
  LinkId link() const { return link_; }
  // The log comes from another replica, not from the master.
  bool chained() const { return linked() && chained_; }
  // The same, or another replica was dialled for it.
  bool asks_replica() const { return chained_; }
  // Why the master refuses this node; empty: it does not.
  const std::string& refusal() const { return refusal_; }
  uint64_t commit() const { return commit_; }
  uint64_t master_last() const { return master_last_; }
  uint64_t full_syncs() const { return full_syncs_; }
  uint64_t rewinds() const { return rewinds_; }
  // Streams that resumed a full sync.
  uint64_t resumed_syncs() const { return resumed_syncs_; }

 private:
  enum class Phase { kIdle, kDialled, kStreaming, kStaging, kRewinding };

  // The pause before the other replica is tried again. Meanwhile this node
  // follows the master, and each attempt interrupts that stream.
  static constexpr absl::Duration kChainPauseMin = absl::Seconds(1);
  static constexpr absl::Duration kChainPauseMax = absl::Minutes(1);
  // In link time-outs. By default enough for a message at 130 kbit/s.
  static constexpr int kPatienceMax = 16;

  void Redial(uint64_t last, MonoTime now, Actions& actions);
  bool MayChain(uint64_t last, MonoTime now) const;
  // Drop gives up the stream and the staged data; DropLink only the stream, so
  // that the next one may resume a full sync.
  void Drop(std::string_view why, MonoTime now, Actions& actions);
  void DropLink(std::string_view why, MonoTime now, Actions& actions);
  void Reset(std::string_view why, Actions& actions);
  void DropStaged(Actions& actions);
  std::optional<StagedSync> Staged() const;
  void OnWelcome(const Welcome& welcome, const LogProgressed& progress,
                 MonoTime now, Actions& actions);
  void OnRecords(Records records,
                 const std::vector<ConfigurationLog::Entry>& configurations,
                 const LogProgressed& progress, MonoTime now, Actions& actions);
  void Learn(const std::vector<ConfigurationLog::Entry>& configurations,
             Actions& actions);
  bool Fits(const Welcome& welcome, uint64_t last) const;
  void Resume(const Welcome& welcome, const LogProgressed& progress,
              MonoTime now, Actions& actions);
  void BeginReplacing(const Welcome& welcome, const LogProgressed& progress,
                      MonoTime now, Actions& actions);
  bool AwaitsEntries() const {
    return phase_ == Phase::kRewinding
               ? asked_
               : phase_ == Phase::kStaging && exact_at_ == 0;
  }
  void OnEntries(Entries entries, MonoTime now, Actions& actions);
  void OnEntriesEnd(const EntriesEnd& end, MonoTime now, Actions& actions);
  void SendNextKeys(Actions& actions);
  void Sync(uint64_t index, Actions& actions);
  void CommitStaged(Actions& actions);
  void Acknowledge(const LogProgressed& progress, MonoTime now,
                   Actions& actions);

  const Options options_;
  const uint64_t nonce_;
  MemberState& state_;

  MasterInfo leader_;
  Phase phase_ = Phase::kIdle;
  LinkId link_ = 0;
  uint64_t links_dialled_ = 0;
  MonoTime dial_at_;
  Random random_;
  absl::Duration pause_;  // doubled at each dial, until one succeeds
  MonoTime heard_;
  // How long the master may be silent. On a slow network one message of a
  // backlog can take longer than link_timeout, and would be asked for again for
  // ever. So this doubles each time it runs out, until this node has caught up.
  absl::Duration patience_ = options_.link_timeout;
  MonoTime acked_;
  bool chained_ = false;  // another replica was dialled instead of the master
  MonoTime chain_at_;     // not before this time
  absl::Duration chain_pause_ = kChainPauseMin;  // doubled each time it fails

  uint64_t formed_at_ = 0;         // formed when the log is held up to here
  bool has_staged_ = false;        // after a full sync also without a stream
  Welcome staged_;                 // describes the staged data set
  uint64_t staged_last_ = 0;       // the end of the staged log
  engine::SnapshotCursor walked_;  // how far the walk has come
  uint64_t exact_at_ = 0;          // 0: the walk or the look-up has not ended
  // The new log is in force, but the core may not have been told yet where it
  // ends.
  bool switched_ = false;
  // For a rewind.
  bool no_rewind_ = false;         // one has failed with this master
  std::vector<std::string> keys_;  // pieces not sent yet, the next one last
  bool asked_ = false;             // waits for the answer to a piece

  std::string refusal_;
  uint64_t commit_ = 0;
  // For the current stream.
  uint64_t sync_asked_ = 0;
  uint64_t seen_ = 0;  // Records messages read
  uint64_t round_ = 0;
  uint64_t read_asked_ = 0;
  std::pair<uint64_t, uint64_t> read_answer_;
  uint64_t master_last_ = 0;
  uint64_t full_syncs_ = 0;
  uint64_t rewinds_ = 0;
  uint64_t resumed_syncs_ = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_REPLICA_CORE_H_
