#include "tests/model/invariants.h"

#include "tests/model/rules/selection.h"

namespace vigil::model {
namespace {

// Invariant 2: "Two nodes with the same (epoch, index) hold the same prefix." So every record, with
// all before it, must be what the master of its epoch streamed.
bool IsMadeOfStreams(const State& state, const Log& log) {
  Epoch after = 0;
  for (int i = log.size(); i > 0; --i) {
    const Epoch epoch = log.At(i).epoch;
    if (epoch == after) continue;
    after = epoch;
    if (!state.streams[epoch].StartsWith(log.Prefix(i))) return false;
  }
  return true;
}

// An epoch without votes may end with its master, and a lower one follow it.
bool IsForgotten(const Model& model, const State& state, Epoch epoch) {
  return model.scope.IsWitnessed(epoch) && state.committed[epoch] == 0 &&
         std::ranges::none_of(state.members, [&](const Member& member) {
           return member.position().epoch() == epoch;
         });
}

// Every member that has not promised a higher epoch can follow this master, and is synced if it has
// lost something.
bool MasterCanGoOn(const Model& model, const State& state, int master) {
  const Member& self = state.members[master];
  Members replicas = 0;
  for (int i = 0; i < model.scope.nodes; ++i) {
    const Member& member = state.members[i];
    if (!member.gone && member.IsRecordedIn(self.log) &&
        model.Rank(member.promise) <= model.Rank(self.master)) {
      replicas |= 1 << i;
    }
  }
  return model.CommitQuorum(model.ConfigurationOf(self.log), replicas);
}

bool LeaderCanPromote(const Model& model, const State& state) {
  Answers answers{};
  Members present = 0;
  for (int i = 0; i < model.scope.nodes; ++i) {
    const Member& member = state.members[i];
    if (member.gone) continue;
    present |= 1 << i;
    const bool formed =
        member.formed && !(member.fuzzy && model.variant.full_sync_gives_up_old_log);
    answers[i] = {true, formed, !member.fuzzy, member.position(), member.new_identity != 0};
  }
  const Selection selection = Select(model, state, answers);
  return selection.eligible != 0 && model.CommitQuorum(selection.configuration, present);
}

}  // namespace

bool CanGoOn(const Model& model, const State& state) {
  if (LeaderCanPromote(model, state)) return true;
  for (int i = 0; i < model.scope.nodes; ++i) {
    if (state.members[i].master != 0 && MasterCanGoOn(model, state, i)) {
      return true;
    }
  }
  return false;
}

Violation Check(const Model& model, const State& state) {
  if (state.violation != Violation::kNone) return state.violation;
  for (int i = 0; i < model.scope.nodes; ++i) {
    if (!IsMadeOfStreams(state, state.members[i].log)) {
      return Violation::kTwoContents;
    }
  }
  // Invariant 3: "A write acknowledged at kQuorum is in every later master's data."
  for (Epoch older = 1; older < model.scope.epochs; ++older) {
    // With unclean elections or silent losses, only what has waited for the disks is promised.
    const bool needs_disks = model.scope.unclean || model.scope.silent_losses;
    const Log acknowledged =
        state.streams[older].Prefix(needs_disks ? 0 : state.Acknowledged(older));
    const Log durably = state.streams[older].Prefix(state.durably[older]);
    for (Epoch later = older + 1; later <= model.scope.epochs; ++later) {
      const Log& stream = state.streams[later];
      if (stream.empty() || IsForgotten(model, state, later)) continue;
      if (!IsMadeOfStreams(state, stream)) return Violation::kTwoContents;
      if (!stream.StartsWith(acknowledged) || !stream.StartsWith(durably)) {
        return Violation::kLostWrite;
      }
    }
  }
  return Violation::kNone;
}

std::string_view ToString(Violation violation) {
  switch (violation) {
    case Violation::kNone:
      return "nothing";
    case Violation::kTwoMasters:
      return "two masters in one epoch";
    case Violation::kTwoContents:
      return "equal (epoch, index), different prefix";
    case Violation::kLostWrite:
      return "a later master lacks what was acknowledged";
    case Violation::kStaleRead:
      return "a read missed what was acknowledged before it";
    case Violation::kUnformedMaster:
      return "an unformed member leads although a formed one exists";
    case Violation::kSecondLineage:
      return "an empty member leads although another one has data";
    case Violation::kNoWayOn:
      return "nobody can be promoted, and no master can go on";
  }
  return "unknown";
}

}  // namespace vigil::model
