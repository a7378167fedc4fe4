// ConsentGiven: checks that a promotion without a fence quorum leaves a member out, gives up a
// majority's directories, or counts a wiped majority that was opened with `join`, only by the
// option for unclean elections or on the operator's word.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_CONSENT_GIVEN_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_CONSENT_GIVEN_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "replication/protocol/member_messages.h"
#include "tests/simulation/world/fault_profile.h"

namespace vigil::simulation {

class ConsentGiven {
 public:
  void OnFenced(const Epoch& epoch, int machine, bool joins) {
    fenced_[epoch] |= uint32_t{1} << machine;
    if (joins) joiners_.emplace(epoch, machine);
  }
  // Bit i is set if machine i has promised the epoch.
  uint32_t Fenced(const Epoch& epoch) const {
    const auto it = fenced_.find(epoch);
    return it == fenced_.end() ? 0 : it->second;
  }
  void OnRecoveryAsked() { recovery_asked_ = true; }

  std::string OnPromoted(const replication::PromoteRequest& request,
                         const FaultProfile& profile) const {
    const auto& next = request.next_configuration;
    if (request.witnessed && request.leap)
      return profile.initial_master ? "" : "3: a member has promoted itself";
    if (next && next->recovery == request.epoch)
      return recovery_asked_ || profile.takeovers() ? "" : "3: a recovery that nobody asked for";
    if (request.witnessed) {
      const bool is_pair = request.configuration.voters().size() == 2;
      return profile.witnesses > 0 && is_pair && request.possible_loss.empty()
                 ? ""
                 : "3: witnesses have promoted a member that may lack writes";
    }
    if (!request.all_members) return {};
    int absent = 0;
    int wiped = 0;
    bool vouched = true;
    for (const replication::Member& member : request.configuration.members) {
      if ((Fenced(request.epoch) >> (member.name[0] - 'a') & 1) == 0) ++absent;
      if (!next || next->Names(member.id)) continue;
      ++wiped;
      if (joiners_.contains({request.epoch, member.name[0] - 'a'})) vouched = false;
    }
    const int size = request.configuration.size();
    if (profile.unclean_elections)
      return 2 * absent < size ? "" : "3: an unclean election by no majority";
    if (absent > 0) return "3: an unclean election without the option";
    if (2 * wiped > size && !profile.memory_only)
      return "3: the group did not wait for the directories of a majority";
    if (2 * wiped > size && !vouched)
      return "3: a wiped majority counted, and did not vouch for the members";
    return {};
  }

 private:
  std::map<Epoch, uint32_t> fenced_;
  std::set<std::pair<Epoch, int>> joiners_;
  bool recovery_asked_ = false;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_CONSENT_GIVEN_H_
