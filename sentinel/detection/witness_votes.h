// WitnessVotes: the recent votes that witnesses have sent to this member. The witnesses *agree* if
// a majority of the unexpired votes says the same, and that majority reaches the quorum that at
// least one of its witnesses demands.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_DETECTION_WITNESS_VOTES_H_
#define VIGIL_SENTINEL_DETECTION_WITNESS_VOTES_H_

#include <map>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/clock.h"
#include "sentinel/protocol/messages.h"

namespace vigil::sentinel {

class WitnessVotes {
 public:
  void Hear(NodeId witness, const WitnessVote& witness_vote, MonoTime now);
  void Expire(MonoTime now);

  // Whether a witness has spoken since this node started.
  bool watched() const { return watched_; }
  // Returns the number of witnesses whose votes have not expired.
  int size() const { return static_cast<int>(heard_.size()); }
  // Returns the lowest quorum that a witness demands. Returns 1 if all votes have expired, and 0 if
  // no witness has spoken since this node started.
  int quorum() const;
  // Returns the longest validity among the votes, which bounds how outdated a vote can be.
  absl::Duration validity() const;
  // Returns the epoch of the newest forced recovery or takeover that any witness has seen.
  Epoch recovery() const;

  // Returns the master that the witnesses agree on, or nullptr. Valid until the votes change.
  const replication::MemberView* Master() const;
  // True if the witnesses agree that `node` is the master, or should be.
  bool Support(NodeId node) const;
  // True if the witnesses agree that a node other than `master` is the master, or should be.
  bool GiveUp(NodeId master) const;
  // True if an operator has asked any witness to replace `master`. That needs no agreement.
  bool Oust(NodeId master) const;
  // True if a witness on the host of `master` has seen its process end, and no witness reaches it.
  // Until then, Support() and GiveUp() ignore the votes that rest only on refused connections.
  bool HasExited(NodeId master) const;

  using Test = absl::FunctionRef<bool(const WitnessVote&)>;
  bool Any(Test says) const;
  bool Agree(Test says) const;

 private:
  struct Heard : WitnessVote {
    MonoTime first;
    MonoTime last;
  };

  // Like Agree, but counts a witness only once if it has restarted under a new identity.
  bool AgreeToAct(Test says) const;
  bool IsEnough(absl::FunctionRef<bool(const Heard&)> counts) const;

  std::map<NodeId, Heard> heard_;
  bool watched_ = false;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DETECTION_WITNESS_VOTES_H_
