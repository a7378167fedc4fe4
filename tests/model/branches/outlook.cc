#include "tests/model/branches/outlook.h"

#include <algorithm>
#include <utility>

namespace vigil::model::branches {

Outlook::Outlook(const Model& model, const State& state, int self, Nodes reach, bool restarted)
    : model_(model),
      state_(state),
      self_(state.nodes[self]),
      own_(state.LastOf(self)),
      restarted_(restarted),
      strict_(own_.mode == Mode::kStrict && (own_.members & self_.identity) != 0) {
  if (self_.steady)
    reach |= state.Where(model.scope.all(), [&](int i) { return state.nodes[i].steady; });
  const Nodes remain = state.Where(reach, [&](int i) {
    return state.nodes[i].formed && state.LastOf(i).branch.leap <= own_.branch.leap;
  });
  keeps_quorum_ = (own_.members & self_.identity) != 0 &&
                  IsCommitQuorum(own_.members, state.IdentitiesOf(remain));
  for (int i = 0; i < kNodes; ++i) {
    if (Has(reach, i) && Accepts(i))
      accepted_leap_ = std::max(accepted_leap_, state.LastOf(i).branch.leap);
  }
  reachable_ = state.Where(reach, [&](int i) { return !IsRival(i); });
  // "A node gives way to a greater recovery."
  const auto rank = [](const Record& record) {
    return std::pair(record.branch.recovery, record.position());
  };
  for (int i = 0; i < kNodes; ++i) {
    const Record& theirs = state.LastOf(i);
    if (Has(reachable_, i) && IsOurs(theirs) && rank(theirs) > rank(*configuration_))
      configuration_ = &theirs;
  }
  counted_ = state.Where(reachable_, [&](int i) {
    return (configuration_->members & state.nodes[i].identity) != 0 && !IsExpelled(i);
  });
}

// "A node gives way to a provisional master if it names that address too and has seen no master, or
// if that master has a quorum and the node has none."
bool Outlook::Accepts(int node) const {
  if (strict_ || !model_.scope.has_initial_master() || !state_.nodes[node].master) return false;
  return (state_.HasCommitted(node) && !keeps_quorum_) ||
         (node == kInitialMaster && (restarted_ || model_.flaw == Flaw::kInitialMasterAlwaysWins));
}

// "A node whose history lacks the takeover ignores all nodes that have it, as long as C of its own
// members lack it, too."
bool Outlook::IsRivalLeap(Epoch leap) const {
  if (leap <= own_.branch.leap || leap == self_.promise || leap == accepted_leap_ ||
      model_.flaw == Flaw::kNoRivals)
    return false;
  if (strict_) return keeps_quorum_ || model_.flaw != Flaw::kStrictObeysLeap;
  return keeps_quorum_ || (model_.scope.has_initial_master() && self_.last != 0);
}

bool Outlook::IsRival(int node) const {
  const Record& theirs = state_.LastOf(node);
  if (theirs.branch.recovery <= own_.branch.recovery)
    return IsRivalLeap(theirs.branch.leap) && !Accepts(node);
  // "A node whose log says strict never gives way to a takeover."
  if (strict_ && model_.flaw != Flaw::kStrictGivesWay) return true;
  // "It does not give way while the witnesses agree on another master."
  return self_.steady && state_.witnessed != 0 && (theirs.members & state_.witnessed) == 0 &&
         model_.flaw != Flaw::kWitnessedMasterYields;
}

bool Outlook::IsOurs(const Record& theirs) const {
  return (own_.members & self_.identity) == 0 || theirs.branch.recovery > own_.branch.recovery ||
         (theirs.members & own_.members) != 0;
}

// "A node that the recovery left out, or whose log went on without it, is expelled."
bool Outlook::IsExpelled(int node) const {
  const Record& theirs = state_.LastOf(node);
  const Identities identity = state_.nodes[node].identity;
  const Epoch recovery = configuration_->branch.recovery;
  if (theirs.branch.recovery >= recovery || (theirs.members & identity) == 0) return false;
  if ((configuration_->members & identity) == 0) return true;
  return theirs.epoch > recovery && model_.flaw != Flaw::kOlderRecoveryCounts;
}

int Outlook::StandingMaster() const {
  const Epoch highest = state_.HighestPromise(counted_);
  const Nodes masters = state_.Where(counted_, [&](int i) {
    return state_.nodes[i].master && state_.nodes[i].promise == highest;
  });
  return masters == 0 ? -1 : std::countr_zero(masters);
}

// "A leader that may promote a node of a takeover counts as one of them."
Epoch Outlook::NewestLeap() const {
  Epoch newest = own_.branch.leap;
  if (model_.flaw == Flaw::kLeaderHidesTakeover) return newest;
  for (int i = 0; i < kNodes; ++i) {
    if (Has(reachable_ & NodesOf(configuration_->members), i))
      newest = std::max(newest, state_.LastOf(i).branch.leap);
  }
  return newest;
}

bool Outlook::Obeys(int leader, Epoch leap) const {
  if (model_.flaw == Flaw::kRivalFences) return true;
  const Nodes members = NodesOf(configuration_->members);
  return Has(members, leader) && (members & NodesOf(self_.identity)) != 0 && !IsExpelled(leader) &&
         !IsRivalLeap(leap);
}

}  // namespace vigil::model::branches
