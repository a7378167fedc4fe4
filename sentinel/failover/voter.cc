#include "sentinel/failover/voter.h"

#include <cassert>

#include "absl/strings/str_cat.h"

namespace vigil::sentinel {

std::string Voter::Refusal(const VoteRequest& request, NodeId candidate,
                           const Circumstances& now) const {
  if (retired()) return absl::StrCat("no voter: ", retired_);
  if (now.disk_hangs) return "no voter: its disk, a transaction or a thread hangs";
  if (!now.voter_is_member) return "no voter: not in the group's configuration";
  if (!now.candidate_is_member) return "the candidate is not in the group's configuration";
  if (!request.pre && request.number == state_.vote.number) {
    // Grant a repeated request again, because the first answer may have been lost.
    if (candidate == state_.vote.candidate) return "";
    return absl::StrCat("voted for ", ToString(state_.vote.candidate));
  }
  // Refuse an epoch number if this voter has seen a higher one, or has already voted in that epoch
  // or a later one. A number equal to the highest epoch seen is allowed, because this voter may
  // have learnt it from the candidate's own ping.
  if (request.number < state_.epoch || request.number <= state_.vote.number) {
    return absl::StrCat("has seen epoch ", state_.epoch);
  }
  if (!request.pre) return "";
  if (!now.master_down) return "does not see the master down, or not yet";
  if (now.leads) return "leads a failover itself";
  // If two candidates ask each other for a pre-vote, the candidate with the higher id yields.
  if (now.pre_candidate && state_.owner < candidate) return "is a candidate itself";
  return "";
}

Voter::VoteDecision Voter::Evaluate(const VoteRequest& request, NodeId candidate,
                                    const Circumstances& now) {
  VoteDecision decision;
  decision.reply.refusal = Refusal(request, candidate, now);
  decision.reply.granted = decision.reply.refusal.empty();
  decision.reply.voter = state_.owner;
  if (decision.reply.granted && !request.pre) {
    const Vote vote{request.number, candidate};
    assert(vote == state_.vote || vote.number > state_.vote.number);
    decision.must_save = vote != state_.vote;
    state_.vote = vote;
    Saw(request.number);
  }
  decision.reply.epoch = state_.epoch;
  return decision;
}

uint64_t Voter::VoteForSelf() {
  ++state_.epoch;
  state_.vote = {state_.epoch, state_.owner};
  return state_.epoch;
}

bool Voter::Saw(uint64_t number) {
  if (number <= state_.epoch) return false;
  state_.epoch = number;
  return true;
}

}  // namespace vigil::sentinel
