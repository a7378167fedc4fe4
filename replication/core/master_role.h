// MasterRole: the state of a member while it is master of one epoch, from its promotion until it
// steps down. MasterRole tracks the streams to the replicas, and decides at each tick whether
// enough replicas are reachable. MasterCore counts their acknowledgements.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_MASTER_ROLE_H_
#define VIGIL_REPLICATION_CORE_MASTER_ROLE_H_

#include <cstdint>
#include <map>
#include <set>
#include <string_view>

#include "engine/concurrency/clock.h"
#include "replication/core/consistency_check.h"
#include "replication/core/drain.h"
#include "replication/core/master_core.h"
#include "replication/core/membership_change.h"
#include "replication/protocol/action.h"
#include "replication/protocol/options.h"

namespace vigil::replication {

class MasterRole {
 public:
  // The master's epoch is the last one in `state.history`. The epoch record will be appended after
  // `log.last`. `options` and `state` must outlive this object.
  MasterRole(const Options& options, MemberState& state, const PromoteRequest& promotion,
             const LogProgressed& log, MonoTime now);
  MasterRole(const MasterRole&) = delete;
  MasterRole& operator=(const MasterRole&) = delete;

  // Stops writes, closes the streams and fails pending requests. No method may be called
  // afterwards.
  void StepDown(std::string_view why, Actions& actions);

  // Takes the next steps of a membership change, and of draining writes for a handover. `last` is
  // the end of the log.
  void Advance(uint64_t last, MonoTime now, Actions& actions);
  void OnProgress(const LogProgressed& log, MonoTime now);
  // Call this before OnTick() if this node has not run for `pause`.
  void OnPaused(absl::Duration pause, MonoTime now);
  // Updates isolated(), good_replicas() and lacks_replicas().
  void OnTick(uint64_t last, MonoTime now, Actions& actions);
  // Updates only good_replicas() and lacks_replicas().
  void CountReplicas(MonoTime now, Actions& actions);

  // True if the sender of `hello` is allowed to have a different address than the recorded one.
  // False while a node with the same identity is connected from another address, because one of the
  // two must be a copy.
  bool MayHaveMoved(const Hello& hello) const;
  size_t CountFollowersExcept(NodeId id) const;
  // Adds the stream of a replica, and closes an older one of the same node.
  void Link(LinkId link, const Hello& hello, const Welcome& welcome, MonoTime now,
            Actions& actions);
  // Removes a stream, or does nothing if `link` is unknown. `silent` is true if the stream timed
  // out.
  void Unlink(LinkId link, bool silent = false);
  // Like Unlink(), but writes wait a moment for the replica's next stream. REQUIRES: `link` is in
  // links().
  void AwaitReconnection(LinkId link, MonoTime now);
  void CloseSilentLinks(MonoTime now, Actions& actions);
  void RefreshRecentHeartbeats(absl::Duration silence, MonoTime now) {
    core_.RefreshRecentHeartbeats(silence, now);
  }
  // `last` is the end of the log. REQUIRES: `link` is in links().
  void OnAck(LinkId link, const ReplicaAck& ack, uint64_t last, MonoTime now, Actions& actions);
  // Begins a ReadIndex round for the reads of `reader` up to the number `read`.
  // `awaited` is the number of the reader's newest read that is not routine, or 0. If nobody waits,
  // the round is left for the next heartbeat.
  void RequestReadIndex(LinkId reader, uint64_t read, uint64_t awaited, uint64_t last, MonoTime now,
                        Actions& actions);
  void OnDrain(const DrainRequest& request, Actions& actions);

  const MasterCore& core() const { return core_; }
  ReadIndex& read_index() { return core_.reads(); }
  MembershipChange& membership() { return membership_; }
  Drain& drain() { return drain_; }
  ConsistencyCheck& check() { return check_; }
  // See the PromoteRequest fields of the same names.
  bool interim() const { return interim_; }
  const std::string& preferred() const { return preferred_; }
  bool witnessed() const { return witnessed_; }
  // Returns the replica on each stream, including non-members.
  const std::map<LinkId, Follower>& links() const { return links_; }
  // Returns false if a connected node, or a member at its last connection, lacks Hello::keeps_intents.
  bool all_keep_intents(const Configuration& group) const;
  bool isolated() const { return isolated_; }
  int good_replicas() const { return good_replicas_; }
  bool lacks_replicas() const { return lacks_replicas_; }

 private:
  void SendRound(MonoTime now, Actions& actions);

  const Options& options_;
  MasterCore core_;
  std::map<LinkId, Follower> links_;
  std::set<NodeId> ignore_intents_;
  MembershipChange membership_;
  Drain drain_{core_};
  ConsistencyCheck check_;
  bool interim_;
  std::string preferred_;
  const bool witnessed_;
  uint64_t unsent_round_ = 0;  // The newest ReadIndex round, or 0 if it has been sent.
  MonoTime round_sent_at_;
  MonoTime all_committed_at_;  // The last tick at which the whole log was committed.
  bool isolated_ = false;
  int good_replicas_ = 0;
  bool lacks_replicas_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_MASTER_ROLE_H_
