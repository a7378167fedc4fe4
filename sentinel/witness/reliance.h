// Whether a group relies on witnesses, so that an operator should hear of their absence. Pure.
#ifndef VIGIL_SENTINEL_WITNESS_RELIANCE_H_
#define VIGIL_SENTINEL_WITNESS_RELIANCE_H_

#include <algorithm>

#include "replication/protocol/configuration.h"
#include "sentinel/protocol/status.h"

namespace vigil::sentinel {

// Returns NodeStatus::witnesses_needed. A node forgets its witnesses when it restarts, so a
// vigil-server (`is_server`) also infers from the configuration that there should be some.
inline int WitnessesNeeded(const replication::Configuration& group, const Status& status,
                           bool is_server) {
  const bool has_several_voters = group.size() > 1;
  const auto awaits_vote = [&](const replication::Member& reader) {
    return std::ranges::any_of(status.candidates, [&](const Candidate& each) {
      return each.name == reader.name && each.priority > 0;
    });
  };
  // In the available mode, servers get their votes only while a sentinel watches. That also holds
  // for the servers that return after a takeover.
  const bool had_sentinels =
      group.Is(replication::Mode::kAvailable) &&
      (has_several_voters || (group.taken_over && std::ranges::any_of(group.readers, awaits_vote)));
  // The survivor of a pair is no majority.
  if (is_server && (had_sentinels || group.size() == 2)) return std::max(status.witness_quorum, 1);
  return has_several_voters ? status.witness_quorum : 0;
}

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_RELIANCE_H_
