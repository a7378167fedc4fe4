// Checks: the invariants of protocol.md, each in a class of its own, and the first violation.
//
//   1 OneMaster         2 LogTree            3 QuorumSurvival, HeldBy, FencedFirst
//   4 LinearOrder       5 Convergence        6 FormedPromoted
//   7 AccountedWrites   8 WholeBatches       9 PersistedFirst
//   3 also ConsentGiven                        order: SenderOrder
//   changes: DeliveredChanges                  once: AppliedOnce
//   messages: DeliveredMessages                serial: SerialTransactions
//   jobs: DeliveredJobs, WaitPath, RecipeClients  lock: RecipeClients
//   cache: FreshValues, CacheClients, CachePath  read: PlainReads, ForwardPath
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_CHECKS_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_CHECKS_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/command/acks.h"
#include "replication/protocol/member_state.h"
#include "tests/simulation/checks/accounted_writes.h"
#include "tests/simulation/checks/applied_once.h"
#include "tests/simulation/checks/consent_given.h"
#include "tests/simulation/checks/delivered_jobs.h"
#include "tests/simulation/checks/delivered_messages.h"
#include "tests/simulation/checks/fenced_first.h"
#include "tests/simulation/checks/formed_promoted.h"
#include "tests/simulation/checks/held_by.h"
#include "tests/simulation/checks/linear_order.h"
#include "tests/simulation/checks/log_tree.h"
#include "tests/simulation/checks/one_master.h"
#include "tests/simulation/checks/persisted_first.h"
#include "tests/simulation/checks/quorum_survival.h"
#include "tests/simulation/checks/sender_order.h"
#include "tests/simulation/checks/serial_transactions.h"
#include "tests/simulation/checks/whole_batches.h"
#include "tests/simulation/world/operation.h"

namespace vigil::simulation {

class Checks {
 public:
  explicit Checks(bool unclean_elections) : unclean_elections_(unclean_elections) {}

  const std::string& violation() const { return violation_; }
  void Fail(const std::string& what) {
    if (violation_.empty()) violation_ = what;
  }

  struct Promotion {
    bool all_members = false;
    bool was_unformed = false;
    bool tells_of_loss = false;
    uint32_t members = 0;  // as in FormedPromoted
    Epoch recovery = {};   // of its configuration
    bool provisional = false;
  };

  // The master of `epoch` takes over. Only the side of the newest takeover has promises to keep;
  // world/scripts.cc checks which side that is.
  void OnTakeover(const Epoch& epoch, const Epoch& recovery) {
    if (recovery <= newest_takeover_) return;
    newest_takeover_ = recovery;
    quorum_.ExcuseAll();
    epochs_given_up_ = epochs_;
    epochs_given_up_.erase(epoch);
  }
  bool IsGivenUp(int machine) const { return (given_up_ >> machine & 1) != 0; }
  // A promotion is on disk, but has not begun: a crash may still end it.
  void OnPromoted(int machine, const Epoch& epoch, const Branch& branch, const Promotion& how) {
    epochs_.insert(epoch);
    // Its side may win or not, until the next takeover.
    if (how.provisional) OnTakeover(epoch, {how.recovery.number, {how.recovery.leader.value + 1}});
    if (IsGivenUp(machine) || how.recovery < newest_takeover_) {
      epochs_given_up_.insert(epoch);
    } else if (how.all_members) {
      Fail(quorum_.OnChosenByAll(epoch, branch, how.members,
                                 how.tells_of_loss ? ExcuseNow() : QuorumSurvival::Excuse{}));
    }
    if (!how.provisional) Fail(fences.OnPromoted(epoch, branch.history.PositionAt(branch.last)));
  }
  void OnMaster(int machine, const Epoch& epoch, const Branch& branch, const Promotion& how) {
    ++promotions;
    Fail(one_master_.OnMaster(epoch, machine));
    if (!epochs_given_up_.contains(epoch)) Fail(quorum_.OnMaster(epoch, branch));
    Fail(formed_.OnMaster(machine, epoch, branch.history.PositionAt(branch.last), how.was_unformed,
                          how.all_members, how.members));
  }
  // Returns true if no later epoch has had a master.
  bool IsNewest(const Epoch& epoch) const { return one_master_.IsNewest(epoch); }
  void OnPromoteAsked(const Epoch& epoch, int machine) {
    Fail(one_master_.OnPromoteAsked(epoch, machine));
  }
  void OnTold(const replication::MemberState& state, bool is_master, const std::string& disk) {
    Fail(persisted_.OnTold(state, is_master, disk));
  }
  void OnVote(NodeId voter, uint64_t number, NodeId candidate, const std::string& disk) {
    Fail(persisted_.OnVote(voter, number, candidate, disk));
  }
  void OnStarted(int machine, const replication::MemberState& state) {
    identities_[machine] = state.id;
    Fail(persisted_.OnStarted(state));
  }
  void OnState(int machine, bool formed, const Branch& branch) {
    if (formed && !formed_.IsFormed(machine) && !newest_takeover_ && !IsGivenUp(machine))
      Fail(quorum_.OnFormed(identities_.at(machine), branch, held));
    quorum_.OnLog(machine, branch);
    formed_.OnState(machine, formed, branch.history.PositionAt(branch.last));
  }
  // `in_force`: the members that a node with the log `branch` goes by.
  void OnConfiguration(const replication::Configuration& in_force, const Branch& branch) {
    const replication::Configuration* last = tree.LastConfiguration(branch);
    if (last != nullptr ? in_force == *last : in_force.version == 0) return;
    Fail(absl::StrCat("2: version ", in_force.version,
                      " of the members is in force, and the log has version ",
                      last != nullptr ? last->version : 0));
  }
  // A node reports the writes that were dropped for `epoch`.
  void OnSettled(const Epoch& epoch) { Fail(held.OnEpochCommitted(epoch)); }
  void OnAckSent(const Epoch& epoch, const Epoch& promise) {
    if (epoch >= promise) return;
    Fail(absl::StrCat("9: acknowledged in epoch ", ToString(epoch), " after the promise of ",
                      ToString(promise)));
  }
  void OnPowerCut(int machine) { formed_.OnState(machine, false); }
  void OnWiped(int machine) {
    OnPowerCut(machine);
    identities_.erase(machine);
    given_up_ &= ~(uint32_t{1} << machine);
  }
  // The operator recovers the group without `machines`, a bit for each. What they do among
  // themselves is not the group's business.
  void OnGivenUp(uint32_t machines) {
    consent.OnRecoveryAsked();
    given_up_ = machines;
  }
  // The master of `epoch` has committed up to `index`.
  void OnMasterCommitted(const Epoch& epoch, uint64_t index) {
    if (epochs_given_up_.contains(epoch)) return;
    if (quorum_.BeganBefore(committed_in_, epoch)) committed_in_ = epoch;
    if (committed_in_ == epoch) committed_index_ = index;
  }
  bool has_committed() const { return committed_index_ > 0; }

  // A master with the log `branch` has applied it.
  void OnApplied(const Operation& op, const Branch& branch) {
    if (op.kind == Operation::Kind::kTransaction)
      Fail(transactions.OnApplied(op.value, op.at, branch));
    if (op.kind == Operation::Kind::kTransaction || op.kind == Operation::Kind::kPublish) {
      messages.OnPublished(op.at, op.key, op.value);
    }
  }

  void OnAcked(Operation& op, MonoTime now) {
    op.acked = true;
    op.answered = now;
    if (op.at.index != 0) OnReturned(op.at, op.at.epoch, op.ack);
  }
  // The master of the epoch `in` has told a writer that the record `at` has reached `ack`.
  void OnReturned(const Position& at, const Epoch& in, Ack ack) {
    if (IsQuorum(ack))
      OnCommitted(at, in, internal::AwaitsDisk(ack) || internal::AwaitsDisksIfAny(ack));
    if (on_returned) on_returned(at, ack);
  }

  // A client that is told that nothing was applied may write again, so that must be true.
  void OnRefused(const Operation& op, const absl::Status& why) {
    if (op.at.index != 0 && !MayBeApplied(why)) {
      Fail(absl::StrCat("7: the write at ", ToString(op.at),
                        " was told as not applied: ", why.ToString()));
    }
  }

  // A master with the log `branch` has applied a copy of a forwarded write.
  void OnServed(Operation copy, const Branch& branch) {
    OnApplied(copy, branch);
    Fail(once.OnApplied(operations.emplace_back(std::move(copy)), branch));
  }

  // What a read has returned must survive, like a write that a quorum acknowledged. `in`: the epoch
  // of the node that served the read.
  void OnRead(ReadOperation& read, const Position& position, const Epoch& in, MonoTime now) {
    ++reads;
    read.answered = true;
    read.at = now;
    read.position = position;
    OnCommitted(position, in, /*durable=*/false);
  }
  // A failover must not take back what a master, a stream, or the answer to a forwarded write told
  // as committed.
  void OnToldAsCommitted(const Position& at, const Epoch& in, bool durable = false) {
    OnCommitted(at, in, durable);
  }
  bool Excused(const Position& at) const { return quorum_.Excused(at); }
  bool HasGivenUpAnEpoch() const { return !epochs_given_up_.empty(); }
  bool HasExcusedAny() const { return quorum_.HasExcusedAny() || !epochs_given_up_.empty(); }
  // A node with `branch` served a read that had to see the write at `session`.
  void OnSessionRead(const Position& session, const Branch& branch) {
    ++reads;
    // A receipt has only the number of the epoch.
    if (session.index <= branch.last &&
        branch.history.EpochAt(session.index).number == session.epoch.number) {
      return;
    }
    Fail(absl::StrCat("4: a session read without its own write at ", ToString(session)));
  }

  void CheckAtEnd(const Branch& branch) {
    std::vector<const Operation*> applied;
    std::vector<const ReadOperation*> read;
    std::vector<LinearOrder::Witness> acked;
    for (const Operation& op : operations) {
      if (op.at.index == 0) continue;
      applied.push_back(&op);
      if (!op.of_quorum() || quorum_.Excused(op.at)) continue;
      acked.push_back({op.at, op.invoked, op.answered});
      if (!branch.Holds(op.at))
        Fail(absl::StrCat("3: the quorum's write at ", ToString(op.at), " is gone"));
    }
    for (const ReadOperation& each : linear_reads) {
      if (!each.answered || quorum_.Excused(each.position)) continue;
      read.push_back(&each);
      acked.push_back({each.position, each.invoked, each.at, /*read=*/true});
      if (!branch.Holds(each.position))
        Fail(absl::StrCat("4: what was read at ", ToString(each.position), " is gone"));
    }
    Fail(LinearOrder::CheckTimes(std::move(acked)));
    Fail(LinearOrder::CheckAnswers(applied, read, tree, branch));
    const bool epochs_lost = quorum_.LostAnEpoch(branch);
    Fail(transactions.Check(tree, branch, epochs_lost));
    Fail(jobs.Check(applied, tree, branch, epochs_lost,
                    [this](const Position& at) { return Excused(at); }));
    if (!epochs_lost) Fail(once.CheckRecordedRefusals(branch));
    Fail(writes.Check(applied, branch, epochs_lost));
    Fail(writes.CheckRecords(applied, tree, branch));
  }

  LogTree tree;
  AccountedWrites writes;
  AppliedOnce once;
  SenderOrder order;
  FencedFirst fences;
  ConsentGiven consent;
  HeldBy held;
  SerialTransactions transactions;
  DeliveredMessages messages;
  DeliveredJobs jobs;
  std::deque<Operation> operations;  // a deque: references stay valid
  std::deque<ReadOperation> linear_reads;
  std::function<void(const Position&, Ack)> on_returned;  // for PlainReads
  uint64_t reads = 0;                                     // that were answered
  uint64_t promotions = 0;

 private:
  void OnCommitted(const Position& at, const Epoch& in, bool durable) {
    if (epochs_given_up_.contains(in)) return quorum_.OnAckedByTheLost(at);
    Fail(held.OnAcked(at, in, durable));
    Fail(held.OnEpochCommitted(in));
    Fail(quorum_.OnAcked(at, in, durable));
  }

  // Goes by the members of the newest commit, which covers all earlier ones.
  QuorumSurvival::Excuse ExcuseNow() const {
    // Acknowledgements may be on their way.
    if (!has_committed()) return {.quorum_writes = true, .durable_writes = given_up_ != 0};
    const auto has_directory = [&](const replication::Member& member) {
      const auto it = identities_.find(member.name[0] - 'a');
      return it != identities_.end() && it->second == member.id &&
             (given_up_ >> it->first & 1) == 0;
    };
    const auto has_data = [&](const replication::Member& member) {
      const int machine = member.name[0] - 'a';
      return has_directory(member) && formed_.IsFormed(machine);
    };
    const auto& members = held.MembersAt(committed_in_, committed_index_);
    return {.quorum_writes = unclean_elections_ || !IsMajority(members, has_data),
            .durable_writes = !IsMajority(members, has_directory)};
  }

  const bool unclean_elections_;
  std::string violation_;
  std::map<int, NodeId> identities_;  // by machine
  uint32_t given_up_ = 0;
  Epoch newest_takeover_;
  std::set<Epoch> epochs_;
  std::set<Epoch> epochs_given_up_;
  Epoch committed_in_;
  uint64_t committed_index_ = 0;
  OneMaster one_master_;
  QuorumSurvival quorum_;
  FormedPromoted formed_;
  PersistedFirst persisted_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_CHECKS_H_
