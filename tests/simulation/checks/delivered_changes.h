// DeliveredChanges: checks what the change streams of all nodes told one subscriber.
//
// The subscriber must get every record once and in order, or a gap instead.
// What it was told must be in the final log, unless a gap revoked it.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_CHANGES_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_CHANGES_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "tests/simulation/checks/log_tree.h"
#include "vigil/change.h"

namespace vigil::simulation {

class DeliveredChanges {
 public:
  // Each returns what is wrong; empty: nothing.
  std::string OnTold(const Position& at) {
    if (at.index != next_) {
      return absl::StrCat("changes: told of ", ToString(at), " where ", next_, " should have come");
    }
    delivered_[next_++] = at.epoch;
    return {};
  }
  // The stream continues with index `next`.
  std::string OnGap(const ChangeGap& gap, uint64_t next) {
    if (gap.first_missing > next_ || gap.last_missing + 1 < next) {
      return absl::StrCat("changes: a gap from ", gap.first_missing, " to ", gap.last_missing,
                          ", between ", next_, " and ", next);
    }
    delivered_.erase(delivered_.lower_bound(gap.first_missing), delivered_.end());
    next_ = next;
    return {};
  }

  std::string Check(const Branch& branch, absl::FunctionRef<bool(const Position&)> excused) const {
    for (const auto& [index, epoch] : delivered_) {
      const Position at{epoch, index};
      // A record that was not told yet is no error: the node may be behind.
      if (branch.Holds(at) || excused(at)) continue;
      return absl::StrCat("changes: ", ToString(at), " was told, and is not in the log");
    }
    return {};
  }

 private:
  uint64_t next_ = 1;
  std::map<uint64_t, Epoch> delivered_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_CHANGES_H_
