// QuorumSurvival: checks that every later master has what was acknowledged at kQuorum (invariant 3
// of protocol.md).
//
// A loss is excused write by write, by one promotion: one without a fence quorum, which says that
// writes may be missing, and only if the greatest log that answers does not have the write either.
// Which writes it may lose is in `Excuse`. What is written afterwards must survive again.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_QUORUM_SURVIVAL_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_QUORUM_SURVIVAL_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/checks/held_by.h"
#include "tests/simulation/checks/log_tree.h"

namespace vigil::simulation {

class QuorumSurvival {
 public:
  // What docs/guarantees.md allows a promotion to lose.
  struct Excuse {
    // No majority has kept its data, or the group allows unclean elections.
    bool quorum_writes = false;
    // No majority has kept its directories, or the operator has given it up. Then the promotion may
    // also know nothing of epochs above its own.
    bool durable_writes = false;
  };

  // `in`: the epoch in which a quorum acknowledged the record. It may be later than the epoch of
  // the record.
  std::string OnAcked(const Position& at, const Epoch& in, bool durable) {
    // The acknowledgements were on their way while the promotion was made.
    for (const Lossy& promotion : lossy_) {
      if (!Loses(promotion, at, in) || !promotion.Excuses(durable)) continue;
      excused_.insert(at);
      return {};
    }
    Acked& acked = acked_.emplace(at, Acked{in, durable}).first->second;
    acked.in = std::min(acked.in, in);
    acked.durable = acked.durable || durable;
    // There may already be a later master.
    if (latest_.last > 0 && in < latest_.history.last_epoch() && !latest_.Holds(at)) {
      return Lost(at);
    }
    return {};
  }
  // Members that the operator has given up have acknowledged it among themselves.
  void OnAckedByTheLost(const Position& at) {
    if (!acked_.contains(at)) excused_.insert(at);
  }

  // A takeover may lose whatever came before it.
  void ExcuseAll() {
    for (const auto& [at, acked] : acked_) excused_.insert(at);
    acked_.clear();
    latest_ = {};
  }

  // What is left of the log of a machine, at its start and later.
  void OnLog(int machine, const Branch& log) { logs_[machine] = log; }

  // A member is formed from here on, because `members` (as in FormedPromoted) have promised `epoch`
  // and none has a greater log.
  std::string OnChosenByAll(const Epoch& epoch, const Branch& branch, uint32_t members,
                            const Excuse& excuse) {
    const Lossy& promotion = lossy_.emplace_back(Lossy{epoch, branch, begun_.size(), excuse});
    // The master that witnesses have promoted may be wiped before anybody learns of its epoch.
    const bool is_forgotten = std::ranges::none_of(logs_, [&](const auto& each) {
      return each.second.history.last_epoch() == latest_.history.last_epoch();
    });
    if (excuse.durable_writes || is_forgotten) latest_ = {};
    for (auto it = acked_.begin(); it != acked_.end();) {
      const auto& [at, acked] = *it;
      if (!Loses(promotion, at, acked.in)) {
        ++it;
        continue;
      }
      if (IsLeftBehind(at, epoch, branch, members) || !promotion.Excuses(acked.durable)) {
        return Lost(at);
      }
      excused_.insert(at);
      it = acked_.erase(it);
    }
    return {};
  }

  std::string OnMaster(const Epoch& epoch, const Branch& branch) {
    begun_.emplace(epoch, begun_.size());
    for (const auto& [at, acked] : acked_) {
      if (!branch.Holds(at) && acked.in < epoch) return Lost(at);
    }
    if (latest_.last == 0 || epoch > latest_.history.last_epoch()) latest_ = branch;
    return {};
  }
  // Whether `a` got its master before `b` did. True if `a` never had one.
  bool BeganBefore(const Epoch& a, const Epoch& b) const {
    return !begun_.contains(a) || !begun_.contains(b) || begun_.at(a) < begun_.at(b);
  }

  // Checks that a formed member has lost nothing that it helped to acknowledge.
  std::string OnFormed(NodeId id, const Branch& branch, const HeldBy& held) const {
    for (const auto& [at, acked] : acked_) {
      if (!held.Held(id, at) || branch.Holds(at)) continue;
      return absl::StrCat("6: a member is formed again without the write at ", ToString(at),
                          " that it had acknowledged");
    }
    return {};
  }

  // Whether the first record of an epoch was committed, and then lost.
  bool LostAnEpoch(const Branch& branch) const {
    return std::ranges::any_of(excused_, [&](const Position& at) {
      return !std::ranges::count(branch.history.entries(), at.epoch, &History::Entry::epoch);
    });
  }
  bool HasExcusedAny() const { return !excused_.empty(); }
  bool Excused(const Position& at) const { return excused_.contains(at); }

 private:
  // A promotion without a fence quorum.
  struct Lossy {
    Epoch epoch;
    Branch branch;
    size_t epochs_before = 0;  // how many had got a master by then
    Excuse excuse;

    bool Excuses(bool durable) const {
      return durable ? excuse.durable_writes : excuse.quorum_writes;
    }
  };

  // Whether it comes after the epoch `in`, and lacks the record.
  bool Loses(const Lossy& promotion, const Position& at, const Epoch& in) const {
    if (promotion.branch.Holds(at)) return false;
    if (in < promotion.epoch) return true;
    const auto begun = begun_.find(in);
    return promotion.excuse.durable_writes && begun != begun_.end() &&
           begun->second < promotion.epochs_before;
  }
  // Whether a member has the record, and a greater log than the new master.
  bool IsLeftBehind(const Position& at, const Epoch& epoch, const Branch& master,
                    uint32_t members) const {
    const Position end = master.history.PositionAt(master.last);
    return std::any_of(logs_.begin(), logs_.end(), [&](const auto& each) {
      const auto& [machine, log] = each;
      return (members >> machine & 1) != 0 && log.Holds(at) &&
             log.history.PositionAt(log.last) > end && log.history.EpochAt(log.last) < epoch;
    });
  }
  static std::string Lost(const Position& at) {
    return absl::StrCat("3: a later master lacks the quorum's write at ", ToString(at));
  }

  struct Acked {
    Epoch in;
    bool durable = false;  // also synced by the quorum
  };
  std::map<Position, Acked> acked_;
  std::set<Position> excused_;
  std::vector<Lossy> lossy_;
  std::map<Epoch, size_t> begun_;  // in which order they got their masters
  std::map<int, Branch> logs_;     // by machine, as last seen
  Branch latest_;                  // that the master of the highest epoch began with
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_QUORUM_SURVIVAL_H_
