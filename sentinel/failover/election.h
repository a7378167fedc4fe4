// Election: this sentinel's part in electing the leader of the next failover, as a voter and as a
// candidate.
//
//            odown, and an attempt is allowed
//    idle ──────────────────────────────────────▶ delay     (random)
//     ▲ ▲                                           │ still so
//     │ └── refused: again after a ping period ── pre-vote  (changes nothing)
//     │                                             │ majority and quorum
//     └──── lost or late: back-off ────────────── vote      (own vote saved first)
//                                                   │ majority and quorum
//                                                   ▼
//                                                 won       (Failover begins)
//
// An attempt is not allowed
//   - in TILT (tilt.h), during the back-off, and while a peer suspects this node of running on a
//     copy of a live member's data_dir;
//   - just after a vote or pre-vote for another candidate, which must get its
//     chance;
//   - for down_after after another leader has fenced a member for an epoch that has no master yet,
//     because that leader may be about to promote one;
//   - while too few members are reachable to promote anyone.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_FAILOVER_ELECTION_H_
#define VIGIL_SENTINEL_FAILOVER_ELECTION_H_

#include <optional>
#include <string>

#include "engine/base/random.h"
#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"
#include "sentinel/failover/back_off.h"
#include "sentinel/failover/ballot.h"
#include "sentinel/failover/outbox.h"
#include "sentinel/failover/unclean_plan.h"
#include "sentinel/failover/voter.h"
#include "sentinel/protocol/options.h"

namespace vigil::sentinel {

class Election {
 public:
  // All arguments except `state` must outlive this object.
  Election(const Options& options, const PersistentState& state, Topology& topology, Outbox& outbox,
           MonoTime now);
  void OnOptionsChanged() {
    back_off_ = BackOff(options_.election_timeout(), options_.failover_timeout);
  }

  // What the rest of the sentinel knows.
  struct Situation {
    bool master_down = false;
    bool odown = false;
    bool trusted = true;                   // False in TILT.
    bool leads = false;                    // True if this sentinel is running a failover.
    const UncleanPlan* unclean = nullptr;  // The unclean election that is due, if any.
  };

  // As a voter: answers a question whose body is a VoteRequest.
  void Vote(const QuestionAsked& asked, const Situation& situation, MonoTime now);

  // These three methods drive this sentinel's own candidacy.
  void Advance(const Situation& situation, MonoTime now);
  void OnReply(const Answered& answered);
  void OnFailure(const AskFailed& failed);
  // Asks for votes at once, for a handover: without a pre-vote, and although there is a master
  // (Raft's TimeoutNow). REQUIRES: !active(), and Retire() has not been called.
  void StandNow(MonoTime now);
  void Withdraw() { Idle(); }

  struct Win {
    Epoch epoch;
    uint64_t fresh_from = 0;  // The number of the first ping of this attempt.
    std::string votes;
    std::optional<UncleanPlan> unclean = {};
  };
  // Returns the election that the last Advance() won, if any, and clears it.
  std::optional<Win> TakeWin();

  // Starts a back-off, because the failover that this sentinel was elected for has been aborted.
  void FailoverAborted(MonoTime now);

  // Records that some node has mentioned this epoch number.
  void Saw(uint64_t number);
  // Stops this sentinel from voting and from standing for election, because its state cannot be
  // saved or trusted.
  void Retire(const std::string& why);

  const Voter& voter() const { return voter_; }
  bool active() const { return phase_ == Phase::kPreVote || phase_ == Phase::kVote; }
  MonoTime deadline() const { return deadline_; }
  // Gives the round its full time again. Called after this process has stalled.
  void RestartTimeouts(MonoTime now);

 private:
  enum class Phase { kIdle, kDelay, kPreVote, kVote };

  bool MayTry(const Situation& situation, MonoTime now);
  const replication::Configuration& Voters(const Situation& situation) const;
  Ballot NewBallot() const;
  void AdvanceBallot(MonoTime now);
  void BeginPreVote(MonoTime now);
  void BeginVote(MonoTime now);
  void AskAll(bool pre, uint64_t number, MonoTime now);
  void Idle();
  void Hold(MonoTime until);

  const Options& options_;
  Topology& topology_;
  Outbox& outbox_;
  const MonoTime began_;
  Random random_;
  Voter voter_;
  BackOff back_off_;

  Phase phase_ = Phase::kIdle;
  bool for_handover_ = false;
  uint64_t round_ = 0;
  uint64_t number_ = 0;  // the epoch number that this round is about
  Ballot ballot_;
  // Set if this is an unclean election, that is, one without a regular quorum. The plan is fixed
  // before the votes are requested (protocol.md, "Wiped members").
  std::optional<UncleanPlan> unclean_;
  MonoTime until_;  // end of the delay or of the round
  std::string refusals_;
  uint64_t fresh_from_ = 0;
  std::optional<Win> win_;

  MonoTime not_before_{INT64_MIN};     // when the next attempt may begin
  MonoTime yielded_until_{INT64_MIN};  // The end of the pause after granting a pre-vote.
  Epoch promise_;                      // The highest epoch that a member was fenced for.
  MonoTime promise_since_;
  bool announced_refused_ = false;
  bool announced_infeasible_ = false;
  MonoTime deadline_ = MonoTime::InfiniteFuture();
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_ELECTION_H_
