// Voter: gives this sentinel's vote, once per epoch number, and remembers the highest number it has
// seen.
//
// The voter grants a vote if the number is above every number that it voted in, and not below any
// epoch that it has seen, and if both candidate and voter are members. For a pre-vote the voter
// itself must also see the master down. A pre-vote changes no state, so an isolated sentinel does
// not raise the epoch (Raft's pre-vote, Ongaro's thesis section 9.6).
//
// Thread-safety: thread-compatible.
// Invariant: a vote is saved before anyone learns of it (the caller puts SaveState before the
// answer when `must_save` says so).
#ifndef VIGIL_SENTINEL_FAILOVER_VOTER_H_
#define VIGIL_SENTINEL_FAILOVER_VOTER_H_

#include <cstdint>
#include <string>

#include "sentinel/protocol/messages.h"
#include "sentinel/protocol/persistent_state.h"

namespace vigil::sentinel {

class Voter {
 public:
  Voter(NodeId id, const PersistentState& state) : state_(state) { state_.owner = id; }

  // What the voter knows when it is asked.
  struct Circumstances {
    bool voter_is_member = true;
    bool candidate_is_member = true;
    bool master_down = false;
    // This sentinel is itself a candidate that still asks for pre-votes.
    bool pre_candidate = false;
    // This sentinel asks for votes, or leads a failover.
    bool leads = false;
    // True if this node's disk hangs. The voter then refuses, because saving a vote would block
    // this sentinel, which could then not handle the winner's Fence request either.
    bool disk_hangs = false;
  };

  struct VoteDecision {
    VoteReply reply;
    bool must_save = false;
  };

  VoteDecision Evaluate(const VoteRequest& request, NodeId candidate, const Circumstances& now);

  // Votes for this sentinel in a new epoch and returns its number. The caller must save the state.
  uint64_t VoteForSelf();

  // Notes an epoch number. Returns true if it is the highest seen so far.
  bool Saw(uint64_t number);

  // Stops granting votes, because the state cannot be saved or trusted.
  void Retire(const std::string& why) { retired_ = why; }
  bool retired() const { return !retired_.empty(); }

  uint64_t epoch() const { return state_.epoch; }
  const PersistentState& state() const { return state_; }

 private:
  std::string Refusal(const VoteRequest& request, NodeId candidate, const Circumstances& now) const;

  PersistentState state_;
  std::string retired_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_VOTER_H_
