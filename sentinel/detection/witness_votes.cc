#include "sentinel/detection/witness_votes.h"

#include <algorithm>
#include <climits>

namespace vigil::sentinel {

void WitnessVotes::Hear(NodeId witness, const WitnessVote& witness_vote, MonoTime now) {
  constexpr size_t kWitnessesMax = 32;
  watched_ = true;
  if (const auto known = heard_.find(witness); known != heard_.end()) {
    known->second = {witness_vote, known->second.first, now};
  } else if (heard_.size() < kWitnessesMax) {
    heard_[witness] = {witness_vote, now, now};
  }
}

void WitnessVotes::Expire(MonoTime now) {
  std::erase_if(
      heard_, [now](const auto& each) { return now >= each.second.last + each.second.valid_for; });
}

int WitnessVotes::quorum() const {
  if (heard_.empty()) return watched_ ? 1 : 0;
  int lowest = INT_MAX;
  for (const auto& [witness, heard] : heard_) lowest = std::min(lowest, heard.quorum);
  return lowest;
}

absl::Duration WitnessVotes::validity() const {
  absl::Duration longest;
  for (const auto& [witness, heard] : heard_) longest = std::max(longest, heard.valid_for);
  return longest;
}

Epoch WitnessVotes::recovery() const {
  Epoch newest;
  for (const auto& [witness, heard] : heard_) newest = std::max(newest, heard.recovery);
  return newest;
}

const replication::MemberView* WitnessVotes::Master() const {
  for (const auto& [witness, heard] : heard_) {
    const auto names_it = [id = heard.supported](const WitnessVote& each) {
      return each.master && each.supported == id;
    };
    if (heard.master && !Oust(heard.supported) && Agree(names_it)) return &*heard.master;
  }
  return nullptr;
}

bool WitnessVotes::Support(NodeId node) const {
  if (Oust(node)) return false;
  return Any([&](const WitnessVote& each) { return each.ousted && each.supported == node; }) ||
         AgreeToAct([&](const WitnessVote& each) { return each.supported == node; });
}

bool WitnessVotes::GiveUp(NodeId master) const {
  return Oust(master) || AgreeToAct([&](const WitnessVote& each) {
           return each.supported && each.supported != master;
         });
}

bool WitnessVotes::Oust(NodeId master) const {
  return master && Any([&](const WitnessVote& each) { return each.ousted == master; });
}

bool WitnessVotes::HasExited(NodeId master) const {
  return master && Any([&](const WitnessVote& each) { return each.exited == master; }) &&
         !Any([&](const WitnessVote& each) { return each.master && each.supported == master; });
}

bool WitnessVotes::Any(Test says) const {
  return std::ranges::any_of(heard_, [&](const auto& each) { return says(each.second); });
}

bool WitnessVotes::Agree(Test says) const {
  return IsEnough([&](const Heard& each) { return says(each); });
}

// Like Agree(), but does not count a witness twice if it has restarted under a new identity. Only
// witnesses that were all heard both before and after one moment are counted together. They were
// alive at the same time, so they are different processes.
bool WitnessVotes::AgreeToAct(Test says) const {
  return std::ranges::any_of(heard_, [&](const auto& newest) {
    const MonoTime moment = newest.second.first;
    return IsEnough([&](const Heard& each) {
      const bool is_premature = each.refusing && !HasExited(each.refusing);
      return each.first <= moment && moment <= each.last && !is_premature && says(each);
    });
  });
}

bool WitnessVotes::IsEnough(absl::FunctionRef<bool(const Heard&)> counts) const {
  // Use the lowest quorum among the agreeing witnesses, as in Redis, where any of them could lead
  // the failover. So a witness with an outdated quorum blocks nobody.
  int quorum = INT_MAX;
  int agreeing = 0;
  for (const auto& [witness, heard] : heard_) {
    if (!counts(heard)) continue;
    ++agreeing;
    quorum = std::min(quorum, heard.quorum);
  }
  return agreeing >= quorum && 2 * agreeing > std::ssize(heard_);
}

}  // namespace vigil::sentinel
