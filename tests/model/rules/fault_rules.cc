// Kills, power cuts, wiped directories. A restart follows at once: being down for a while is the
// same as receiving nothing, which is always possible.
#include "tests/model/rules/member_rules.h"
#include "tests/model/rules/rules.h"

namespace vigil::model {
namespace {

// "A restart's nonce is fresh": what the member sent or was sent before is void.
void Restart(const Model& model, State& state, int member, Log log) {
  const bool resumes = model.variant.restarted_master_resumes;
  // "A member that stops never acts again as master of an epoch it had."
  if (!resumes) StepDown(state, member);
  Member& self = state.members[member];
  self.log = log;
  const auto size = static_cast<uint8_t>(log.size());
  if (self.durable > size) self.durable = size;
  if (self.held > size) self.held = size;
  for (Dealings& with : self.with) {
    with.answer_stale = with.answered;
    with.promote_stale = with.promote;
    if (!model.variant.sync_without_nonce) with.formed_at = 0;
  }
  if (model.variant.promise_not_durable) {
    self.promise = log.LastPosition().epoch();
  }
}

// "A killed process loses nothing" that it has handed to the operating system.
// A master may have streamed more than that; any part of the rest may be lost.
void Kill(const Model& model, const State& state, int member, Moves& moves) {
  const Member& self = state.members[member];
  const int from = self.master != 0 ? self.held : self.log.size();
  for (int size = from; size <= self.log.size(); ++size) {
    State next = state;
    --next.left.kills;
    Restart(model, next, member, self.log.Prefix(size));
    moves.Add({Action::kKill, static_cast<uint8_t>(member), 0, static_cast<uint8_t>(size)}, next);
  }
}

// "The machine itself went down, and the data was not fsynced: unformed."
void PowerCut(const Model& model, const State& state, int member, Moves& moves) {
  const Member& self = state.members[member];
  for (int size = self.durable; size <= self.log.size(); ++size) {
    State next = state;
    --next.left.power_cuts;
    Restart(model, next, member, self.log.Prefix(size));
    if (self.durable < self.log.size() && !model.scope.silent_losses)
      next.members[member].formed = false;
    moves.Add({Action::kPowerCut, static_cast<uint8_t>(member), 0, static_cast<uint8_t>(size)},
              next);
  }
}

// The highest epoch that it may have promised, and that others know of by their votes.
Epoch VotedPromise(const Model& model, const State& state, const Member& self) {
  if (!model.scope.IsWitnessed(self.promise)) return self.promise;
  const Epoch voted = self.promise - 1;
  const bool has_begun = std::ranges::any_of(state.members, [&](const Member& each) {
    return each.with[voted].answered || each.with[voted].promote;
  });
  return has_begun ? voted : voted - 1;
}

// "A node without a persisted id is never taken for the member of that name."
void Wipe(const Model& model, const State& state, int member, Moves& moves) {
  State next = state;
  --next.left.wipes;
  Restart(model, next, member, Log{});
  Member& self = next.members[member];
  if (self.master != 0) StepDown(next, member);
  if (model.scope.wiped_return) {
    self.new_identity = static_cast<uint8_t>(1 << next.left.wipes);
    if (!model.variant.lost_promise_ignored) self.lost_promise = VotedPromise(model, state, self);
  }
  self.promise = 0;
  self.begun = 0;
  self.formed = false;
  self.gone = !model.variant.newcomer_keeps_identity && !model.scope.wiped_return;
  moves.Add({Action::kWipe, static_cast<uint8_t>(member)}, next);
}

// "A member that is told that it is an old copy counts for nothing": in the design that is a Wipe.
// Without the rule it is back with a part of its log.
void PutBackOldCopy(const Model& model, const State& state, int member, Moves& moves) {
  const Member& self = state.members[member];
  for (int size = 1; size < self.log.size(); ++size) {
    State next = state;
    --next.left.wipes;
    Restart(model, next, member, self.log.Prefix(size));
    moves.Add({Action::kWipe, static_cast<uint8_t>(member), 0, static_cast<uint8_t>(size)}, next);
  }
}

}  // namespace

void AddFaultMoves(const Model& model, const State& state, Moves& moves) {
  for (int i = 0; i < model.scope.nodes; ++i) {
    if (state.members[i].gone) continue;
    if (state.left.kills > 0) Kill(model, state, i, moves);
    const bool is_diskless = (model.scope.diskless >> i & 1) != 0;
    if (state.left.power_cuts > 0 && !is_diskless) PowerCut(model, state, i, moves);
    if (model.scope.diskless != 0 && !is_diskless) continue;
    if (state.left.wipes > 0 && state.members[i].new_identity == 0) Wipe(model, state, i, moves);
    if (state.left.wipes > 0 && model.variant.old_copy_counts)
      PutBackOldCopy(model, state, i, moves);
  }
}

}  // namespace vigil::model
