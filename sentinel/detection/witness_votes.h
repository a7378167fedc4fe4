// WitnessVotes: what the witnesses have lately told this member. They *agree* if a majority of
// those who speak says the same, and as many as one of those demands.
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
  // Returns the lowest quorum that a witness demands. Returns 1 if all votes have expired, and 0
  // if no witness has spoken since this node started.
  int quorum() const;
  // The longest time for which one of them may be outdated.
  absl::Duration validity() const;
  Epoch recovery() const;  // the newest

  // The master that they agree on; nullptr: none. Valid until the next change.
  const replication::MemberView* Master() const;
  // Whether they agree that `node` is master, or should be.
  bool Support(NodeId node) const;
  // Whether they agree that another node than `master` is, or should be.
  bool GiveUp(NodeId master) const;
  // An operator's word needs no agreement.
  bool Oust(NodeId master) const;

  using Test = absl::FunctionRef<bool(const WitnessVote&)>;
  bool Any(Test says) const;
  bool Agree(Test says) const;

 private:
  struct Heard : WitnessVote {
    MonoTime first;
    MonoTime last;
  };

  // As Agree, but a witness that has restarted under a new identity counts once.
  bool AgreeToAct(Test says) const;
  bool IsEnough(absl::FunctionRef<bool(const Heard&)> counts) const;

  std::map<NodeId, Heard> heard_;
  bool watched_ = false;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DETECTION_WITNESS_VOTES_H_
