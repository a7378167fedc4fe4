// Writing, streaming, acknowledging; becoming formed and exact.
#include <algorithm>
#include <bit>

#include "tests/model/rules/member_rules.h"
#include "tests/model/rules/rules.h"

namespace vigil::model {
namespace {

uint8_t Narrow(int value) { return static_cast<uint8_t>(value); }

// "The master pauses its writes, and sends no Fence before its whole log is committed." The fencing
// and the promotion are those of any failover. From now on every write counts as acknowledged at
// kQuorum, whatever its Ack was.
void HandOver(const Model& model, const State& state, int master, Moves& moves) {
  const Member& self = state.members[master];
  if (state.committed[self.master] < self.log.size() && !model.variant.handover_without_drain) {
    return;
  }
  State next = state;
  next.members[master].drained = true;
  next.committed[self.master] = Narrow(self.log.size());
  moves.Add({Action::kHandOver, Narrow(master), self.master}, next);
}

void MasterMoves(const Model& model, const State& state, int master, Moves& moves) {
  const Member& self = state.members[master];
  if (model.scope.handovers && !self.drained) HandOver(model, state, master, moves);
  const bool paused = self.drained && !model.variant.handover_without_pause;
  if (state.left.writes > 0 && !paused) {
    State next = state;
    --next.left.writes;
    Append(model, next, master, Kind::kWrite);
    if (self.drained) next.committed[self.master] = Narrow(self.log.size() + 1);
    moves.Add({Action::kWrite, Narrow(master), self.master}, next);
  }
  // "Held means handed to the operating system." Records are streamed earlier.
  if (self.held < self.log.size()) {
    State next = state;
    next.members[master].held = Narrow(self.log.size());
    Commit(model, next, master);
    moves.Add({Action::kHold, Narrow(master), self.master}, next);
  }
}

void Fsync(const Model& model, const State& state, int member, Moves& moves) {
  const Member& self = state.members[member];
  const int held = self.master != 0 ? self.held : self.log.size();
  if (self.durable >= held || (model.scope.diskless >> member & 1) != 0) return;
  State next = state;
  next.members[member].durable = Narrow(held);
  const int master = MasterOf(state, self.promise);
  if (master >= 0) Commit(model, next, master);
  moves.Add({Action::kFsync, Narrow(member), self.promise, Narrow(held)}, next);
}

// May `self` take what the master of `epoch` sends?
bool Listens(const Model& model, const Member& self, Epoch epoch) {
  if (self.gone || self.HasBegun(epoch)) return false;
  const bool steps_down = self.promise < epoch && !model.variant.data_raises_no_promise;
  if (self.master != 0 && !steps_down) return false;
  return model.variant.replicas_ignore_epoch || model.Rank(self.promise) <= model.Rank(epoch);
}

// "Until its epoch record is committed, such a master streams only to the nodes of its
// configuration." And a stream needs a Hello, so it does not begin after its master's end.
bool IsFed(const Model& model, const State& state, int member, Epoch epoch) {
  if (!model.scope.IsWitnessed(epoch) || state.committed[epoch] > 0) return true;
  return MasterOf(state, epoch) >= 0 &&
         (model.ConfigurationOf(state.streams[epoch]).Names(member) ||
          model.variant.witnessed_feeds_newcomers);
}

// "Unformed until a master of an epoch not below its promise has synced it in answer to this
// restart's own fresh nonce, up to the index that the master had when it received that nonce." Of
// several such answers the earliest counts:
// its index is the lowest. A formed member's Hello changes nothing.
void Hello(const Model& model, const State& state, int member, Epoch epoch, Moves& moves) {
  const Member& self = state.members[member];
  const int master = MasterOf(state, epoch);
  if (master < 0 || self.with[epoch].formed_at != 0) return;
  if (self.formed && !model.variant.sync_without_nonce) return;
  State next = state;
  RaisePromise(next, member, epoch);
  next.members[member].with[epoch].formed_at = Narrow(state.members[master].log.size());
  moves.Add({Action::kHello, Narrow(member), epoch}, next);
}

// The member now holds `log`, which is a prefix of the epoch's stream unless a rule was broken.
// Updates the state accordingly.
void Take(const Model& model, State& state, int member, Epoch epoch, const Log& log) {
  Member& self = state.members[member];
  const Dealings& with = self.with[epoch];
  const int kept = std::min(CommonIndex(self.log, log), log.size());
  self.durable = std::min(self.durable, Narrow(kept));
  self.log = log;
  self.fuzzy = false;
  self.kept = {};
  if (with.formed_at != 0 && log.size() >= with.formed_at) {
    self.formed = true;
    // The nonce is used up. The next start has another one.
    if (!model.variant.sync_without_nonce) {
      for (Dealings& each : self.with) each.formed_at = 0;
    }
  }
}

// "Unformed nodes do not acknowledge."
void Acknowledge(const Model& model, State& state, int member, Epoch epoch) {
  Member& self = state.members[member];
  Dealings& with = self.with[epoch];
  const int master = MasterOf(state, epoch);
  if (master < 0 || !self.formed) return;
  if (!self.IsRecordedIn(state.members[master].log)) return;
  with.acked = std::max(with.acked, Narrow(self.log.size()));
  Commit(model, state, master);
}

// "If C is 2 ... The last configuration in its own log must name both as members, and must not be
// joint."
bool IsQuorumWithMaster(const Model& model, const State& state, int member, Epoch epoch) {
  const Variant& variant = model.variant;
  const Member& self = state.members[member];
  const Configuration configuration = model.ConfigurationOf(self.log);
  if (configuration.joint() && !variant.replica_commits_in_joint) return false;
  if (std::popcount(configuration.of_new) > 3 && !variant.replica_commits_of_four) return false;
  const bool named = configuration.Names(member) && self.IsRecordedIn(self.log);
  if (!named && !variant.newcomer_commits) return false;
  for (int i = 0; i < model.scope.nodes; ++i) {
    if ((state.members[i].reported >> epoch & 1) && configuration.Names(i)) return true;
  }
  return variant.replica_counts_removed_master;
}

// "A record that both hold is committed, and the replica need not wait to be told." The master may
// be long gone. The replica has just taken its stream, and so "has promised exactly its epoch".
void Conclude(const Model& model, State& state, int member, Epoch epoch) {
  const Variant& variant = model.variant;
  const Member& self = state.members[member];
  const Report& report = state.reports[epoch];
  if (!self.formed) return;
  if (!IsQuorumWithMaster(model, state, member, epoch)) return;
  // "The master must have reported a commit in this epoch."
  if (!report.has_committed && !variant.replica_commits_first) return;
  const int both_hold =
      variant.replica_counts_unheld ? self.log.size() : std::min<int>(self.log.size(), report.held);
  if (both_hold > state.Acknowledged(epoch)) state.concluded[epoch] = Narrow(both_hold);
}

// "Equal to the replica's position: continue. Else rewind", or a full sync. The old log counts
// until the new one is exact, that is, until it has what the master appended meanwhile, at least
// the epoch record.
void Receive(const Model& model, const State& state, int member, Epoch epoch, Moves& moves) {
  const Member& self = state.members[member];
  const Log& stream = state.streams[epoch];
  const int common = CommonIndex(self.log, stream);
  bool continues = common == self.log.size() && !self.fuzzy;
  int from = self.log.size();
  if (model.variant.continue_by_list_of_epochs && !self.fuzzy) {
    continues = HistoryBegins(self.log, stream);
  } else if (!continues) {
    from = stream.FirstIndexOf(epoch);
  }
  for (int size = from; size <= stream.size(); ++size) {
    State next = state;
    if (!model.variant.data_raises_no_promise) {
      RaisePromise(next, member, epoch);
    }
    Take(model, next, member, epoch,
         continues ? self.log.ContinuedBy(stream, size) : stream.Prefix(size));
    // Only a read can tell that the master knows less than a replica.
    if (model.scope.replicas_commit && state.left.reads > 0) {
      State unheard = next;
      Conclude(model, unheard, member, epoch);
      if (unheard.concluded != next.concluded) {
        moves.Add({Action::kReceiveUnheard, Narrow(member), epoch, Narrow(size)}, unheard);
      }
    }
    Acknowledge(model, next, member, epoch);
    if (model.scope.replicas_commit) Conclude(model, next, member, epoch);
    moves.Add({Action::kReceive, Narrow(member), epoch, Narrow(size)}, next);
  }
}

// A member that holds its data in memory only gives them up first. "It counts with its last exact
// position."
void BeginFullSync(const State& state, int member, Epoch epoch, Moves& moves) {
  const Member& self = state.members[member];
  if (self.fuzzy || self.log == state.streams[epoch]) return;
  State next = state;
  RaisePromise(next, member, epoch);
  Member& syncing = next.members[member];
  syncing.kept = syncing.position();
  syncing.log = {};
  syncing.fuzzy = true;
  moves.Add({Action::kBeginFullSync, Narrow(member), epoch}, next);
}

}  // namespace

void AddStreamMoves(const Model& model, const State& state, Moves& moves) {
  for (int i = 0; i < model.scope.nodes; ++i) {
    const Member& self = state.members[i];
    if (self.master != 0) MasterMoves(model, state, i, moves);
    if (model.scope.fsync && !self.gone) Fsync(model, state, i, moves);
    for (Epoch epoch = 1; epoch <= model.scope.epochs; ++epoch) {
      if (state.streams[epoch].empty() || !Listens(model, self, epoch) ||
          !IsFed(model, state, i, epoch)) {
        continue;
      }
      Hello(model, state, i, epoch, moves);
      Receive(model, state, i, epoch, moves);
      if (model.scope.full_syncs || model.variant.full_sync_gives_up_old_log) {
        BeginFullSync(state, i, epoch, moves);
      }
    }
  }
}

}  // namespace vigil::model
