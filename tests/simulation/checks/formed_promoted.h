// FormedPromoted: checks that an unformed node is promoted only by the all-N rule, and never while
// a formed member has as much (invariant 6 of protocol.md).
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_FORMED_PROMOTED_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_FORMED_PROMOTED_H_

#include <cstdint>
#include <map>
#include <string>

#include "replication/protocol/position.h"

namespace vigil::simulation {

class FormedPromoted {
 public:
  void OnState(int machine, bool formed, const Position& position = {}) {
    seen_[machine] = {formed, position};
  }
  // True also for a machine that was never seen.
  bool IsFormed(int machine) const {
    const auto it = seen_.find(machine);
    return it == seen_.end() || it->second.formed;
  }
  // `members`: bit i is set if machine i is a member in the configuration of the new master. A
  // removed member may not know yet that it was removed.
  std::string OnMaster(int machine, const Epoch& epoch, const Position& position, bool was_unformed,
                       bool all_members, uint32_t members) {
    if (!was_unformed) return {};
    if (!all_members) return "6: an unformed member was promoted";
    for (const auto& [other, seen] : seen_) {
      // A promotion that stalled may end after the others have gone on.
      if (seen.position.epoch > epoch) continue;
      if (other != machine && seen.formed && (members >> other & 1) != 0 &&
          seen.position >= position)
        return "6: an unformed member was promoted, and a formed one has as "
               "much";
    }
    return {};
  }

 private:
  struct Seen {
    bool formed = false;
    Position position;
  };
  std::map<int, Seen> seen_;  // by machine, as last seen
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_FORMED_PROMOTED_H_
