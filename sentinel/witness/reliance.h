// Decides whether a group relies on witnesses, so that an operator is warned of their absence.
// Pure.
#ifndef VIGIL_SENTINEL_WITNESS_RELIANCE_H_
#define VIGIL_SENTINEL_WITNESS_RELIANCE_H_

#include <algorithm>

#include "replication/protocol/configuration.h"
#include "sentinel/protocol/status.h"

namespace vigil::sentinel {

// Returns how many witnesses the group needs, or 0 if it needs none. A node forgets its witnesses
// when it restarts, so a vigil-server (`is_server`) also infers from the configuration that there
// should be some.
inline int WitnessesNeeded(const replication::Configuration& group, const Status& status,
                           bool is_server) {
  const bool has_several_voters = group.size() > 1;
  const auto awaits_vote = [&](const replication::Member& reader) {
    return std::ranges::any_of(status.candidates, [&](const Candidate& each) {
      return each.name == reader.name && each.priority > 0;
    });
  };
  // In the available mode, a server is made a voter only while a witness watches the group. So
  // assume that there were witnesses if the group has several voters, or if one member has
  // continued alone (a takeover) and other servers wait to become voters again.
  const bool had_sentinels =
      group.Is(replication::Mode::kAvailable) &&
      (has_several_voters || (group.taken_over && std::ranges::any_of(group.readers, awaits_vote)));
  // A pair always needs a witness, because one surviving member is not a majority.
  if (is_server && (had_sentinels || group.size() == 2)) return std::max(status.witness_quorum, 1);
  return has_several_voters ? status.witness_quorum : 0;
}

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_RELIANCE_H_
