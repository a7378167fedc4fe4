// QuorumSurvival: checks that every later master has what was acknowledged at
// kQuorum, and always what was acknowledged at kQuorumDurable (invariant 3 of
// protocol.md). Only the all-N rule or an unclean election may begin without a
// write of kQuorum, only if it says so, and only if the greatest log that answers
// does not have it either. Once a majority is lost, only the last condition holds.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_QUORUM_SURVIVAL_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_QUORUM_SURVIVAL_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/checks/held_by.h"
#include "tests/simulation/checks/log_tree.h"

namespace vigil::simulation {

class QuorumSurvival {
 public:
  // `in`: the epoch in which a quorum acknowledged the record. It may be later
  // than the epoch of the record.
  std::string OnAcked(const Position& at, const Epoch& in, bool durable) {
    // The acknowledgements were on their way while the promotion was made.
    for (const auto& [epoch, branch] : lossy_) {
      if (durable || in >= epoch || branch.Holds(at)) continue;
      excused_.insert(at);
      return {};
    }
    Acked& acked = acked_.emplace(at, Acked{in, durable}).first->second;
    acked.in = std::min(acked.in, in);
    acked.durable = acked.durable || durable;
    // There may already be a later master.
    if (!waived_ && latest_.last > 0 && in < latest_.history.last_epoch() &&
        !latest_.Holds(at)) {
      return Lost(at);
    }
    return {};
  }

  // What is left of the log of a machine, at its start and later.
  void OnLog(int machine, const Branch& log) { logs_[machine] = log; }

  // A majority has lost its directories, or is given up.
  void Waive() { waived_ = true; }
  bool waived() const { return waived_; }

  // A member is formed from here on, because `members` (as in FormedPromoted) have
  // promised `epoch` and none has a greater log.
  std::string OnChosenByAll(const Epoch& epoch, const Branch& branch,
                            uint32_t members, bool tells_of_loss) {
    if (tells_of_loss) lossy_.emplace_back(epoch, branch);
    for (auto it = acked_.begin(); it != acked_.end();) {
      const auto& [at, acked] = *it;
      if (branch.Holds(at) || acked.in >= epoch) {
        ++it;
        continue;
      }
      if (IsLeftBehind(at, epoch, branch, members)) return Lost(at);
      if (!waived_ && (acked.durable || !tells_of_loss)) return Lost(at);
      excused_.insert(at);
      it = acked_.erase(it);
    }
    return {};
  }

  std::string OnMaster(const Epoch& epoch, const Branch& branch) {
    if (waived_) return {};
    for (const auto& [at, acked] : acked_) {
      if (!branch.Holds(at) && acked.in < epoch) return Lost(at);
    }
    if (latest_.last == 0 || epoch > latest_.history.last_epoch())
      latest_ = branch;
    return {};
  }

  // Checks that a formed member has lost nothing that it helped to acknowledge.
  std::string OnFormed(int machine, const Branch& branch,
                       const HeldBy& held) const {
    if (waived_) return {};
    for (const auto& [at, acked] : acked_) {
      if (!held.Held(machine, at) || branch.Holds(at)) continue;
      return absl::StrCat("6: a member is formed again without the write at ",
                          ToString(at), " that it had acknowledged");
    }
    return {};
  }

  // Whether the first record of an epoch was committed, and then lost.
  bool LostAnEpoch(const Branch& branch) const {
    return waived_ || std::ranges::any_of(excused_, [&](const Position& at) {
             return !std::ranges::count(branch.history.entries(), at.epoch,
                                        &History::Entry::epoch);
           });
  }
  bool Excused(const Position& at) const {
    return waived_ || excused_.contains(at);
  }

 private:
  // Whether a member has the record, and a greater log than the new master.
  bool IsLeftBehind(const Position& at, const Epoch& epoch,
                    const Branch& master, uint32_t members) const {
    const Position end = master.history.PositionAt(master.last);
    return std::any_of(logs_.begin(), logs_.end(), [&](const auto& each) {
      const auto& [machine, log] = each;
      return (members >> machine & 1) != 0 && log.Holds(at) &&
             log.history.PositionAt(log.last) > end &&
             log.history.EpochAt(log.last) < epoch;
    });
  }
  static std::string Lost(const Position& at) {
    return absl::StrCat("3: a later master lacks the quorum's write at ",
                        ToString(at));
  }

  struct Acked {
    Epoch in;
    bool durable = false;  // also synced by the quorum
  };
  std::map<Position, Acked> acked_;
  std::set<Position> excused_;
  std::vector<std::pair<Epoch, Branch>>
      lossy_;  // promotions that told of a loss
  bool waived_ = false;
  std::map<int, Branch> logs_;  // by machine, as last seen
  Branch latest_;  // that the master of the highest epoch began with
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_QUORUM_SURVIVAL_H_
