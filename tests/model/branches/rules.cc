#include "tests/model/branches/rules.h"

#include <algorithm>
#include <utility>

#include "tests/model/branches/invariants.h"
#include "tests/model/branches/outlook.h"

namespace vigil::model::branches {
namespace {

// Between two leaps the time grows by more than there are elections.
constexpr int kTimeStep = 10;
constexpr int kEpochLeap = 100;
// For Scope::slow_clock and Scope::reused_address.
constexpr int kSlowNode = 2;
constexpr int kMovedNode = 1;
constexpr int kStranger = 3;

Nodes Only(int node) { return static_cast<Nodes>(1 << node); }

// Those that have the whole log of `master`, and still acknowledge to it.
Nodes LevelWith(const State& state, int master) {
  return state.Where((1 << kNodes) - 1, [&](int i) {
    const Node& node = state.nodes[i];
    return node.formed && node.last == state.nodes[master].last &&
           node.promise == state.nodes[master].promise;
  });
}

void Commit(State& state, int master) {
  Record& last = state.records[state.nodes[master].last];
  last.committed |= IsCommitQuorum(last.members, state.IdentitiesOf(LevelWith(state, master)));
}

// `record`: the last one of `master`, with what is to change.
void Append(State& state, int master, Record record) {
  Node& self = state.nodes[master];
  self.master = self.formed = true;
  self.lacks_configuration = false;
  record.epoch = self.promise;
  ++record.index;
  record.parent = self.last;
  record.committed = record.excused = false;
  state.records.at(state.size) = record;
  MoveLog(state, master, state.size++);
  Commit(state, master);
}

class Rules {
 public:
  Rules(const Model& model, const State& state)
      : model_(model), scope_(model.scope), state_(state) {}

  std::vector<Move> All() && {
    for (int node = 0; node < scope_.nodes; ++node) {
      const Node& self = state_.nodes[node];
      Follow(node);
      if (self.master) Write(node);
      if (self.master) ChangeMode(node);
      for (Nodes side = 1; side <= scope_.all(); ++side) {
        if (!Has(side, node)) continue;
        Elect(node, side);
        if (!IsQuorumOf(node, side)) continue;
        ChangeMembers(node, side);
        StaySteady(node, side);
      }
      if (self.steady || self.last == 0) continue;
      TakeOver(node, /*new_epoch=*/true);
      if (self.master || model_.flaw == Flaw::kTakeoverKeepsEpoch)
        TakeOver(node, /*new_epoch=*/false);
      if (node == kInitialMaster) BecomeProvisional(node);
      CutPower(node);
      Wipe(node);
    }
    return std::move(moves_);
  }

 private:
  // Returns the state after the move, for the caller to complete.
  State& Add(int node, std::string_view does, Nodes others = 0) {
    moves_.push_back({node, does, others, state_});
    return moves_.back().next;
  }

  Epoch EpochAfter(int number, int leader) const {
    return static_cast<Epoch>((number + 1) * kLeaders +
                              std::countr_zero(state_.nodes[leader].identity));
  }

  // "The number leaps to the time, or by a million if it is above that already."
  Epoch Leap(State& next, Epoch known, int leader) const {
    const int number = known / kLeaders;
    if (model_.flaw == Flaw::kNoLeap) return EpochAfter(number, leader);
    next.time += kTimeStep;
    const int now = scope_.slow_clock && leader == kSlowNode ? 0 : next.time;
    return EpochAfter(now > number ? now : number + kEpochLeap, leader);
  }

  // --- Masters and replicas

  void Write(int master) {
    if (state_.left.writes == 0) return;
    State& next = Add(master, "writes");
    --next.left.writes;
    Append(next, master, state_.LastOf(master));
  }

  // "All voters ask for the other mode": any node may do so at any time. The second record waits
  // until all voters hold the first.
  void ChangeMode(int master) {
    const Record& last = state_.LastOf(master);
    const bool is_changing = last.mode == Mode::kChanging;
    const Identities level = state_.IdentitiesOf(LevelWith(state_, master));
    if (state_.left.mode_records == 0 || !last.committed ||
        (is_changing && (last.members & ~level) != 0))
      return;
    for (const Mode mode : {Mode::kStrict, Mode::kChanging, Mode::kAvailable}) {
      const bool is_next = is_changing != (mode == Mode::kChanging);
      if (mode == last.mode || !(is_next || model_.flaw == Flaw::kModeInOneRecord)) continue;
      State& next = Add(master, mode == Mode::kStrict     ? "records the strict mode"
                                : mode == Mode::kChanging ? "begins to change the mode"
                                                          : "records the available mode");
      --next.left.mode_records;
      Record record = last;
      record.mode = mode;
      Append(next, master, record);
    }
  }

  // Whether the leader that has fenced `node`, or its own sentinel, may point it to `master`.
  bool IsPointedTo(int node, int master) const {
    const Node& self = state_.nodes[node];
    const Epoch epoch = state_.nodes[master].promise;
    if (epoch <= self.promise) return epoch == self.promise;
    const bool may_have_restarted = scope_.has_initial_master() && !self.steady;
    for (Nodes side = 1; side <= scope_.all(); ++side) {
      if (!Has(side, node) || !Has(side, master)) continue;
      if (Outlook(model_, state_, node, side).StandingMaster() == master ||
          (may_have_restarted &&
           Outlook(model_, state_, node, side, /*restarted=*/true).StandingMaster() == master))
        return true;
    }
    return false;
  }

  void Follow(int node) {
    for (int master = 0; master < scope_.nodes; ++master) {
      if (!state_.nodes[master].master || Has(LevelWith(state_, master), node) ||
          !IsPointedTo(node, master))
        continue;
      State& next = Add(node, "follows", Only(master));
      Node& self = next.nodes[node];
      self.promise = state_.nodes[master].promise;
      self.master = self.lacks_configuration = false;
      self.formed = true;
      MoveLog(next, node, state_.nodes[master].last);
      Commit(next, master);
    }
  }

  bool IsQuorumOf(int master, Nodes side) const {
    return state_.nodes[master].master && (side & ~LevelWith(state_, master)) == 0 &&
           IsCommitQuorum(state_.LastOf(master).members, state_.IdentitiesOf(side));
  }

  // The newcomers of `side` get votes, perhaps in place of a member. Both records at once.
  void ChangeMembers(int master, Nodes side) {
    const Identities before = state_.LastOf(master).members;
    const Identities present = state_.IdentitiesOf(side);
    if (state_.left.changes == 0 || (present & ~before) == 0 || Steady(side) != 0) return;
    for (int leaves = 0; leaves < scope_.nodes; ++leaves) {
      const Nodes members = (NodesOf(before) | side) & ~(leaves == master ? 0 : Only(leaves));
      const Nodes absent = members & ~side;
      Record record = state_.LastOf(master);
      record.members = state_.IdentitiesOf(members & side) | (before & (absent | absent << kNodes));
      if (record.members == before || !IsCommitQuorum(record.members, present)) continue;
      State& next = Add(master, "changes the members to", members);
      --next.left.changes;
      Append(next, master, record);
      for (int i = 0; i < scope_.nodes; ++i) {
        if (Has(side, i)) next.nodes[i].last = next.nodes[master].last;
      }
      Commit(next, master);
    }
  }

  Nodes Steady(Nodes among) const {
    return state_.Where(among, [&](int i) { return state_.nodes[i].steady; });
  }

  void StaySteady(int master, Nodes side) {
    if (state_.left.steady_sides == 0 ||
        (state_.IdentitiesOf(side) & ~state_.LastOf(master).members) != 0)
      return;
    for (const bool witnessed : {false, true}) {
      if (witnessed && !scope_.allows_takeovers()) return;
      State& next =
          Add(master, witnessed ? "keeps the witnesses and its quorum" : "keeps its quorum", side);
      --next.left.steady_sides;
      if (witnessed) next.witnessed = state_.nodes[master].identity;
      for (int i = 0; i < scope_.nodes; ++i) next.nodes[i].steady = Has(side, i);
    }
  }

  // --- Elections. Any node may stand at any time.

  struct Election {
    Record configuration;
    Epoch known;  // the highest promise in reach
    Nodes intact;
    Nodes wiped = 0;
    Nodes replaced = 0;  // the members for which `wiped` answer
    bool unclean = false;
    bool leap = false;
  };

  void Elect(int leader, Nodes side) {
    if (state_.left.elections == 0) return;
    const Outlook outlook(model_, state_, leader, side);
    const Nodes members = NodesOf(outlook.configuration().members);
    const Nodes voters = state_.Where(outlook.reachable() & members, [&](int i) {
      return !outlook.IsExpelled(i) &&
             (i == leader || Outlook(model_, state_, i, side).Obeys(leader, outlook.NewestLeap()));
    });
    if (!Has(voters, leader)) return;
    const Nodes intact = voters & outlook.counted();
    Election election{outlook.configuration(), state_.HighestPromise(side | voters), intact};
    const Nodes formed = state_.Where(intact, [&](int i) { return state_.nodes[i].formed; });
    if (IsCommitQuorum(members, intact) && IsFenceQuorum(members, formed)) {
      if (Has(intact, leader)) PromoteGreatest(election, formed);
      return;
    }
    // "A node that answers with a member's name and address, but another identity, is that member
    // wiped."
    election.wiped = election.replaced = voters & ~intact;
    if (scope_.reused_address && model_.flaw == Flaw::kWipedByAddress && Has(side, kStranger) &&
        !Has(side, kMovedNode)) {
      election.wiped |= Only(kStranger);
      election.replaced |= Only(kMovedNode);
    }
    // "A takeover is an unclean election without F members that kept their identities and
    // configurations."
    election.unclean = true;
    election.leap = !IsFenceQuorum(
        members, state_.Where(intact, [&](int i) { return !state_.nodes[i].lacks_configuration; }));
    const Nodes present = intact | election.replaced;
    if (outlook.configuration().mode == Mode::kStrict ? present == members && !election.leap
                                                      : IsCommitQuorum(members, present))
      PromoteGreatest(election, intact | election.wiped);
  }

  void PromoteGreatest(const Election& election, Nodes among) {
    const auto rank = [&](int i) {
      return std::pair(state_.LastOf(i).position(), state_.nodes[i].formed);
    };
    for (int node = 0; node < scope_.nodes; ++node) {
      if (Has(among, node) && state_.nodes[node].last != 0 &&
          state_.Where(among, [&](int i) { return rank(i) > rank(node); }) == 0)
        Promote(election, node);
    }
  }

  void Promote(const Election& election, int chosen) {
    const Record& configuration = election.configuration;
    Record record = state_.LastOf(chosen);
    if (election.wiped != 0) {
      record.members =
          (configuration.members & ~(election.replaced | election.replaced << kNodes)) |
          state_.IdentitiesOf(election.wiped);
      record.branch.recovery = configuration.branch.recovery;
    }
    if ((record.members & state_.nodes[chosen].identity) == 0) return;
    const Nodes fenced = election.intact | election.wiped;
    State& next =
        Add(chosen, election.unclean ? "wins an unclean election among" : "is elected by", fenced);
    --next.left.elections;
    const Epoch known =
        election.unclean ? std::max(election.known, configuration.branch.recovery) : election.known;
    // The leader's identity only breaks ties. That of the winner does, too, with fewer states.
    const Epoch epoch =
        election.leap ? Leap(next, known, chosen) : EpochAfter(known / kLeaders, chosen);
    if (election.leap) record.branch.leap = epoch;
    for (int i = 0; i < scope_.nodes; ++i) {
      if (!Has(fenced, i)) continue;
      next.nodes[i].promise = epoch;
      next.nodes[i].master = false;
      if (Has(election.wiped, i)) next.nodes[i].formed = false;
    }
    // The witnesses follow an election within the branch.
    const Nodes named = NodesOf(state_.witnessed);
    if (named != 0 &&
        record.branch.recovery == state_.LastOf(std::countr_zero(named)).branch.recovery &&
        Steady(fenced) != 0)
      next.witnessed = state_.IdentitiesOf(Steady(Only(chosen)));
    if (election.unclean) Excuse(scope_, next, chosen);
    Append(next, chosen, record);
  }

  // --- Takeovers by one node. Witnesses or an operator may approve any node at any time.

  // "A forced recovery in which it is the only participant. A node that is master already records
  // it without a new epoch."
  void TakeOver(int node, bool new_epoch) {
    if (state_.left.takeovers == 0 ||
        (state_.LastOf(node).mode != Mode::kAvailable && model_.flaw != Flaw::kStrictTakesOver))
      return;
    State& next = Add(node, new_epoch ? "takes over" : "takes over in its epoch");
    --next.left.takeovers;
    Node& self = next.nodes[node];
    Record record = state_.LastOf(node);
    Epoch newest = 0;
    for (const Record& each : state_.records) newest = std::max(newest, each.branch.recovery);
    const bool is_told = scope_.slow_clock && model_.flaw != Flaw::kWitnessesPassNothingOn;
    const Epoch recovery =
        Leap(next, std::max(self.promise, is_told ? newest : record.branch.recovery), node);
    if (recovery <= newest) next.violation = Violation::kOlderTakeoverWins;
    const auto stays_out = [&](int i) {
      const uint8_t last = state_.nodes[i].last;
      return last != 0 && state_.LastOf(i).mode == Mode::kStrict && state_.Holds(self.last, last);
    };
    if (!scope_.strict && state_.Where(NodesOf(record.members), stays_out) != 0)
      next.violation = Violation::kVoterLeftBehind;
    if (new_epoch) self.promise = recovery;
    if (model_.flaw != Flaw::kTakeoverUnrecorded) record.branch.recovery = recovery;
    record.members = self.identity;
    Append(next, node, record);
  }

  // "The members stay, and the history marks the epoch as a takeover."
  void BecomeProvisional(int node) {
    Record record = state_.LastOf(node);
    const Node& self = state_.nodes[node];
    if (state_.left.provisionals == 0 || record.mode != Mode::kAvailable ||
        (record.members & self.identity) == 0 || record.members == self.identity)
      return;
    State& next = Add(node, "restarts alone, and is a provisional master");
    --next.left.provisionals;
    record.branch.leap = Leap(next, std::max(self.promise, record.branch.recovery), node);
    next.nodes[node].promise = record.branch.leap;
    Append(next, node, record);
  }

  // --- Faults

  // Only the first record and the node's own takeovers are synced for certain.
  void CutPower(int node) {
    if (state_.left.power_cuts == 0) return;
    for (uint8_t last = state_.nodes[node].last; last != 0; last = state_.records[last].parent) {
      State& next = Add(node, "loses power");
      --next.left.power_cuts;
      Node& self = next.nodes[node];
      for (; self.last != last; self.last = next.LastOf(node).parent)
        self.lacks_configuration |=
            NodesOf(next.LastOf(node).members) != NodesOf(state_.records[last].members);
      self.master = self.formed = false;
      const Record& kept = state_.records[last];
      const bool is_own_takeover =
          kept.members == self.identity &&
          kept.branch.recovery != state_.records[kept.parent].branch.recovery;
      if (is_own_takeover && model_.flaw != Flaw::kTakeoverNotSynced) return;
    }
  }

  void Wipe(int node) {
    if (state_.left.wipes == 0 || state_.nodes[node].identity != Only(node)) return;
    State& next = Add(node, "is wiped");
    --next.left.wipes;
    next.nodes[node] = {.identity = Only(kNodes + node)};
  }

  const Model& model_;
  const Scope& scope_;
  const State& state_;
  std::vector<Move> moves_;
};

}  // namespace

State Initial(const Scope& scope) {
  State state{.left = scope.budget, .size = 2};
  state.records[1] = {.branch = {},
                      .epoch = kLeaders,
                      .index = 1,
                      .members = 0b111,
                      .committed = true,
                      .mode = scope.begins_strict ? Mode::kStrict : Mode::kAvailable};
  for (int i = 0; i < scope.nodes; ++i)
    state.nodes[i] = {
        .promise = kLeaders, .identity = Only(i), .last = 1, .master = i == 0, .formed = true};
  return state;
}

std::vector<Move> MovesOf(const Model& model, const State& state) {
  return Rules(model, state).All();
}

}  // namespace vigil::model::branches
