// Convergence: checks that a group has one settled master, with every replica level, after the
// faults have ended (invariant 5 of protocol.md).
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_CONVERGENCE_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_CONVERGENCE_H_

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/node/process.h"

namespace vigil::simulation {

class Convergence {
 public:
  // The first `profile.members` processes are members or spares, the others read replicas.
  Convergence(const std::vector<std::unique_ptr<Process>>& processes, const FaultProfile& profile)
      : processes_(processes), members_(profile.members), voters_(profile.voters()) {}

  bool IsLevel() const {
    Process* master = nullptr;
    for (const auto& process : processes_) {
      if (!process->alive() || process->monitor().hands_over()) return false;
      if (process->member().core().is_settled_master()) {
        if (master != nullptr) return false;
        master = process.get();
      }
    }
    if (master == nullptr) return false;
    if (master->member().core().lacks_replicas()) return false;
    const replication::MemberView view = master->member().view();
    if (view.priority == 0 || view.interim || !view.preferred.empty() ||
        view.drain != replication::DrainState::kNone)
      return false;
    // All members are back, and none, such as the master, is just being removed.
    const replication::Configuration& members = master->member().core().configuration();
    if (members.joint() || members.size() != voters_) return false;
    int spares = members_ - members.size();
    std::map<std::string, int> votes;  // by zone
    const Branch want = master->member().branch();
    for (const auto& process : processes_) {
      if (!process->IsRecordedBy(*master)) return false;
      const Branch have = process->member().branch();
      const auto& core = process->member().core();
      const replication::Member as_it_is{process->name(), core.options().address, core.state().id};
      if (std::ranges::count(members.everybody(), as_it_is) == 0 && --spares < 0) return false;
      const std::string& zone = core.options().zone;
      if (!zone.empty() && members.Find(as_it_is.id) != nullptr &&
          ++votes[zone] >= members.fence_quorum())
        return false;
      if (have.last != want.last || !(have.history == want.history) || !core.state().formed ||
          (process.get() != master && !core.replica().HasCaughtUp(have.last))) {
        return false;
      }
    }
    return true;
  }

 private:
  const std::vector<std::unique_ptr<Process>>& processes_;
  const int members_;
  const int voters_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_CONVERGENCE_H_
