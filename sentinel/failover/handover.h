// Handover: the steps by which the sentinel of a master passes the role to another member, with no
// write lost (Redis' FAILOVER, Raft's leadership transfer).
//
//                                none ◀─────────────────────────────────┐
//                                  │ it is asked to, or the own member   │
//                                  │ should not be master; there is a    │
//                                  ▼ successor                           │
//   wait_votes     elected, without a pre-vote; writes go on ───────────┤ abort:
//                                  │ DrainMember                         │ writes
//                                  ▼                                     │ go on
//   wait_drain     writes are paused, and the whole log is committed ───┘
//                                  │
//                                  ▼
//   failover       as any other (failover.h), with the successor preferred
//
// Committed records survive every failover. So from the first Fence on, nothing needs to be undone
// or remembered, whatever fails.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_FAILOVER_HANDOVER_H_
#define VIGIL_SENTINEL_FAILOVER_HANDOVER_H_

#include <string>

#include "engine/base/random.h"
#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"
#include "sentinel/failover/back_off.h"
#include "sentinel/failover/election.h"
#include "sentinel/failover/failover.h"
#include "sentinel/failover/outbox.h"
#include "sentinel/protocol/options.h"

namespace vigil::sentinel {

class Handover {
 public:
  // The arguments must outlive this object.
  Handover(const Options& options, Topology& topology, Election& election, Failover& failover,
           Outbox& outbox);

  // Begins a handover, if the local member is the master of request.epoch and can hand over now.
  // Otherwise drops the request, which the requester must repeat. If the target is the local member
  // itself, that member stops waiting to hand over to a member with a better priority.
  void Request(const HandoverRequest& request, const std::string& reason, MonoTime now);

  // Call it after Election::Advance. It consumes the win of an election that this handover started.
  void Advance(MonoTime now);

  bool running() const {
    return state_ == State::kFailover ? failover_.running() : state_ != State::kNone;
  }
  bool draining() const { return state_ == State::kWaitDrain; }
  MonoTime deadline() const { return deadline_; }

 private:
  enum class State { kNone, kWaitVotes, kWaitDrain, kFailover };

  const replication::MemberView& own() const { return *topology_.own().view; }
  bool IsOwnMemberMaster() const;
  void ShedRole(MonoTime now);
  void YieldToPreferred(MonoTime now);
  void AdvanceAttempt(MonoTime now);
  void Abort(const std::string& why, MonoTime now);
  void SendDrainRequest(replication::DrainRequest::Kind kind, NodeId successor = {});

  const Options& options_;
  Topology& topology_;
  Election& election_;
  Failover& failover_;
  Outbox& outbox_;

  State state_ = State::kNone;
  struct Attempt {
    std::string successor;
    std::string reason;
    Election::Win win = {};
  } attempt_;
  MonoTime deadline_ = MonoTime::InfiniteFuture();  // When the drain times out.

  // State that lasts while the local member is master of one epoch.
  struct Term {
    Epoch epoch;
    MonoTime since;
    MonoTime not_before;  // The earliest time of the next attempt.
    BackOff back_off;
    MonoTime yields_until = {};  // When to stop trying to hand over to MemberView::preferred.
  } term_;
  Random random_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_HANDOVER_H_
