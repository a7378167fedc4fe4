// SenderOrder: checks that no write takes effect after a later write of the same thread.
//
// A check of linearizability cannot see this, because asynchronous calls overlap. A write counts as
// executed even if it changes nothing: a Delete of an absent key must not overtake a Set either.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_SENDER_ORDER_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_SENDER_ORDER_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/checks/log_tree.h"

namespace vigil::simulation {

// The writes that are checked go to keys with this prefix, and carry their number in Command::seed.
inline constexpr char kOrderedPrefix[] = "ordered/";

class SenderOrder {
 public:
  // Returns the number of the write that `thread` begins.
  uint64_t OnBegun(uint64_t thread) {
    const uint64_t number = writes_.size() + 1;
    writes_[number].thread = thread;
    return number;
  }
  void OnOutcomeUnknown(uint64_t number) { writes_.at(number).unknown = true; }

  // A master has executed the write, and its log is `branch` now.
  std::string OnExecuted(uint64_t number, bool changed, const Branch& branch) {
    Write& write = writes_.at(number);
    const Position at = branch.history.PositionAt(branch.last);
    write.executed.push_back(at);
    if (!changed || write.unknown) return {};
    for (auto later = writes_.upper_bound(number); later != writes_.end(); ++later) {
      if (later->second.thread != write.thread) continue;
      for (const Position& before : later->second.executed) {
        if (!branch.Holds(before)) continue;
        return absl::StrCat("order: the write at ", ToString(at),
                            " follows a later write of its thread, at ", ToString(before));
      }
    }
    return {};
  }

 private:
  struct Write {
    uint64_t thread = 0;
    bool unknown = false;            // its caller has been told so
    std::vector<Position> executed;  // by each master
  };

  std::map<uint64_t, Write> writes_;  // by number
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_SENDER_ORDER_H_
