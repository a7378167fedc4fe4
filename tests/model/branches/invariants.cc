#include "tests/model/branches/invariants.h"

#include "tests/model/branches/outlook.h"

namespace vigil::model::branches {
namespace {

// It follows `other`, or waits until it can do so as a newcomer.
bool Yields(const Model& model, const State& state, int node, int other, Nodes side) {
  const Outlook outlook(model, state, node, side);
  const Epoch theirs = state.LastOf(other).branch.recovery;
  return outlook.StandingMaster() == other || (theirs > state.LastOf(node).branch.recovery &&
                                               outlook.configuration().branch.recovery == theirs);
}

bool HasMutualYield(const Model& model, const State& state) {
  const Nodes all = model.scope.all();
  const auto may_yield = [&](int node, int other) {
    for (Nodes side = 1; side <= all; ++side) {
      if (Has(side, node) && Has(side, other) && Yields(model, state, node, other, side))
        return true;
    }
    return false;
  };
  for (int a = 0; a < model.scope.nodes; ++a) {
    for (int b = 0; b < a; ++b) {
      if (state.nodes[a].master && state.nodes[b].master && may_yield(a, b) && may_yield(b, a))
        return true;
    }
  }
  return false;
}

}  // namespace

void MoveLog(State& state, int node, uint8_t last) {
  Node& self = state.nodes[node];
  const Branch from = state.LastOf(node).branch;
  const Branch to = state.records[last].branch;
  bool loses = false;
  const bool was_strict = state.LastOf(node).mode == Mode::kStrict;
  for (int i = self.last; !state.Holds(last, i); i = state.records[i].parent) {
    const Record& record = state.records[i];
    if (was_strict && record.mode == Mode::kStrict && record.committed && !record.excused)
      state.violation = Violation::kStrictWriteDropped;
  }
  for (int i = self.last; !state.Holds(last, i); i = state.records[i].parent)
    loses |= state.records[i].committed && !(state.records[i].excused && to == from);
  self.last = last;
  if (!self.steady) return;
  // To an approved takeover, or to the group that its own unclean election has left.
  const bool may_yield = to.recovery == from.recovery
                             ? to.leap < from.leap
                             : to.recovery > from.recovery && state.witnessed == 0;
  if (loses && !may_yield) state.violation = Violation::kQuorumOverwritten;
  if (to == from) return;
  for (Node& each : state.nodes) each.steady = false;
  state.witnessed = 0;
}

// In strict mode, only those that no member has any more.
void Excuse(const Scope& scope, State& state, int chosen) {
  for (int i = 1; i < state.size; ++i) {
    Record& record = state.records[i];
    const Nodes holders =
        state.Where(scope.all(), [&](int node) { return state.Holds(state.nodes[node].last, i); });
    if (record.committed && record.branch == state.LastOf(chosen).branch && !Has(holders, chosen))
      record.excused |=
          record.mode != Mode::kStrict || (state.IdentitiesOf(holders) & record.members) == 0;
  }
}

Violation Check(const Model& model, const State& state) {
  if (state.violation != Violation::kNone) return state.violation;
  for (int i = 1; i < state.size; ++i) {
    const Record& record = state.records[i];
    if (model.scope.strict && record.branch != Branch{}) return Violation::kStrictBranch;
    for (int j = 1; j < state.size; ++j) {
      const Record& other = state.records[j];
      // The handshake compares logs by their positions alone.
      if (i != j && record.position() == other.position()) return Violation::kTwoContents;
      // So a quorum write is lost only with its whole branch.
      if (record.committed && !record.excused && other.branch == record.branch &&
          other.epoch > record.epoch && !state.Holds(j, i))
        return Violation::kLostWrite;
    }
  }
  return HasMutualYield(model, state) ? Violation::kMutualYield : Violation::kNone;
}

std::string_view ToString(Violation violation) {
  switch (violation) {
    case Violation::kNone:
      return "nothing";
    case Violation::kStrictBranch:
      return "a strict group has branched";
    case Violation::kMutualYield:
      return "two masters yield to each other";
    case Violation::kQuorumOverwritten:
      return "a side that kept its quorum is overwritten";
    case Violation::kOlderTakeoverWins:
      return "a takeover ranks below an earlier one";
    case Violation::kLostWrite:
      return "a later master of the same branch lacks a quorum write";
    case Violation::kTwoContents:
      return "two records have the same position";
    case Violation::kStrictWriteDropped:
      return "a node drops a quorum write of a strict group";
    case Violation::kVoterLeftBehind:
      return "a member takes over, and another would never give way";
  }
  return "unknown";
}

}  // namespace vigil::model::branches
