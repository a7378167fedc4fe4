// ReplicationCore: the behaviour of one member, as a pure state machine.
//
//                        Promote(e)
//       ┌─────────┐ ──────────────────▶ ┌────────┐
//    ┌─▶│ replica │                     │ master │  of epoch e
//    │  └─────────┘ ◀────────────────── └────────┘
//    └──────┘          Fence, ReplicaOf or Hello of a higher epoch;
//    ReplicaOf, Fence  a broken disk
//
// This class maintains the promise (the highest epoch that the member has accepted) and the role.
// It passes each event to MasterRole, ReplicaCore, Relay or ConsistentReads.
//
// It enforces these rules. The numbers refer to the section "Invariants" in protocol.md.
//   - The promise never decreases, and is on disk before any reply is sent (4, 9).
//   - A message from a higher epoch first raises the promise. A message from a lower epoch is
//     refused.
//   - A member is promoted only in the epoch that it promised, and only once. Its position and
//     nonce must still be those that it reported to the leader of the failover (1).
//   - A master that has stepped down never writes in its old epoch again (2).
//   - Membership changes happen one at a time, as a joint and then a final configuration. Each is
//     in force as soon as it is appended (membership_change.h).
//   - Dropped records are reported only after the new epoch has committed a record. Until then,
//     another master could bring them back (7).
//
// Time is passed in as an argument, and randomness is seeded. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_REPLICATION_CORE_H_
#define VIGIL_REPLICATION_CORE_REPLICATION_CORE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/base/random.h"
#include "engine/concurrency/clock.h"
#include "replication/core/consistent_reads.h"
#include "replication/core/master_core.h"
#include "replication/core/master_role.h"
#include "replication/core/relay.h"
#include "replication/core/replica_core.h"
#include "replication/core/stall_detector.h"
#include "replication/protocol/action.h"
#include "replication/protocol/member_state.h"
#include "replication/protocol/options.h"

namespace vigil::replication {

class ReplicationCore {
 public:
  // `state` is as it was read from disk, `last` the end of the recovered log.
  // `nonce` is fresh and random for this start of the process.
  ReplicationCore(const Options& options, MemberState state, uint64_t last, uint64_t nonce,
                  uint64_t seed);

  Actions Step(Event event, MonoTime now);

  // Returns the member's state, given that its log ends at `last`.
  MemberView ViewAt(uint64_t last) const;

  bool is_master() const { return master_ != nullptr; }
  // Returns the epoch in which this node is master, or {} on a replica.
  Epoch master_epoch() const { return master_ ? epoch() : Epoch{}; }
  // True on a master that has committed the first record of its epoch. Records of older epochs are
  // then safe, and the role is reported to the application.
  //
  // In a group of two, witnesses (external monitors) can promote one member while the other is
  // down. Such a master cannot commit until the other member returns, so it counts as settled
  // immediately.
  bool is_settled_master() const { return master_ && (commit() > 0 || master_->witnessed()); }
  bool is_isolated() const { return master_ && master_->isolated(); }
  // True on a master whose records have waited too long for a commit (stall_detector.h).
  bool is_stalled() const { return master_ && stall_.stalled(); }
  bool is_interim() const { return master_ && master_->interim(); }
  // On a master, returns the number of records that the previous master had announced, but that no
  // reachable member had at the promotion.
  uint64_t missing_records() const { return master_ ? missing_records_ : 0; }
  // On a master, these return the number of good replicas (MasterCore::GoodReplicas), and whether
  // there are too few to accept writes.
  int good_replicas() const { return master_ ? master_->good_replicas() : 0; }
  bool lacks_replicas() const { return master_ && master_->lacks_replicas(); }
  // True if the group guarantees that writes acknowledged by a quorum survive (policy.h).
  bool is_strict() const;
  uint64_t commit() const;
  FollowedLog followed() const { return replica_.Followed(log_.last); }
  const MasterCore* master() const { return master_ ? &master_->core() : nullptr; }
  const ReplicaCore& replica() const { return replica_; }
  const Relay& relay() const { return relay_; }
  const MemberState& state() const { return state_; }
  const Options& options() const { return options_; }
  // On a master, returns the replica on each stream, including non-members.
  const std::map<LinkId, Follower>& replica_links() const;
  // The configuration that is in force.
  const Configuration& configuration() const;
  // On a master, returns MembershipChange::waits_for().
  std::string change_waits_for() const { return master_ ? master_->membership().waits_for() : ""; }
  bool all_keep_intents() const { return !master_ || master_->all_keep_intents(configuration()); }
  std::vector<UpgradeHold> upgrade_holds() const {
    if (!master_) return {};
    return master_->membership().upgrade_holds();
  }

 private:
  void On(const LogProgressed& event, MonoTime now);
  void On(const GateClosed& event, MonoTime now);
  void On(const StorageFailed& event, MonoTime now);
  void On(const Ticked& event, MonoTime now);
  void On(const OptionsChanged& event, MonoTime now);
  void On(const FenceAsked& event, MonoTime now);
  void On(const PromoteAsked& event, MonoTime now);
  void On(const ReplicaOfAsked& event, MonoTime now);
  void On(const DetachAsked& event, MonoTime now);
  void On(const DrainAsked& event, MonoTime now);
  void On(const ReplicationBegun& event, MonoTime now);
  void On(const ReadAsked& event, MonoTime now);
  void On(const CommitAsked& event, MonoTime now);
  void On(const RecordAsked& event, MonoTime now);
  void On(const ReadGivenUp& event, MonoTime now);
  void On(const ChangeAsked& event, MonoTime now);
  void On(const ConfigurationAppended& event, MonoTime now);
  void On(const CheckAsked& event, MonoTime now);
  void On(DigestTaken& event, MonoTime now);
  void On(const CheckResultApplied& event, MonoTime now);
  void On(MessageReceived& event, MonoTime now);
  void On(const LinkClosed& event, MonoTime now);
  void On(TailRead& event, MonoTime now);
  void On(const ApplyFailed& event, MonoTime now);

  // The epoch that this node is master of, or whose master it follows.
  const Epoch& epoch() const;
  bool IsUpstream(LinkId link) const;
  bool IsDownstream(LinkId link) const;
  void OnHello(const MessageReceived& event, const Hello& hello, MonoTime now);
  void Unlink(LinkId link);
  void OnDigestReport(LinkId link, DigestReport report);
  void AdvanceCheck(MonoTime now);
  void NoteIfVerified();
  bool resigns() const { return master_ && stall_.resigns(); }
  void DetectStall(MonoTime now);

  void RaisePromise(const Epoch& epoch, std::string_view why);
  void StepDown(std::string_view why);
  std::string RefusalToPromote(const PromoteRequest& request) const;
  void BecomeMaster(const PromoteRequest& request, MonoTime now);
  bool LossesAreFinal() const;
  void SettleDroppedRecords();

  ConsistentReads::Source ReadSource() const;
  void RequestReadIndex(uint64_t read, bool is_routine, MonoTime now);
  void AdvanceReads(MonoTime now);
  void AdvanceReadsByReceipt();

  Options options_;
  const uint64_t nonce_;
  const uint64_t last_at_start_;
  Random random_;
  MemberState state_;
  LogProgressed log_;
  bool healthy_ = true;
  // True if the commit of a full sync or a rewind has failed. The history in `state_` then does not
  // describe the data.
  bool has_other_data_ = false;
  std::optional<MonoTime> stalled_until_;
  Position announced_end_;  // the furthest log end that a master has announced
  uint64_t missing_records_ = 0;
  bool handed_over_ = false;   // True from a handover until this node follows a master.
  std::string possible_loss_;  // PromoteRequest::possible_loss of the last promotion.
  // The epoch and the number of resyncs at the time when the core last asked to report dropped
  // writes (the action SettleDropped).
  std::pair<Epoch, uint64_t> settled_;

  std::unique_ptr<MasterRole> master_;  // Null unless this node is master.
  ReplicaCore replica_;
  Relay relay_;
  ConsistentReads reads_;
  StallDetector stall_;

  Actions actions_;  // The actions collected during the current step.
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_REPLICATION_CORE_H_
