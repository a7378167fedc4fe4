// The options of a CacheNode's inner node.
//
// Thread-safety: the functions are thread-safe.
#ifndef VIGIL_INTERNAL_CACHE_NODE_INNER_OPTIONS_H_
#define VIGIL_INTERNAL_CACHE_NODE_INNER_OPTIONS_H_

#include <string>

#include "vigil/cache_node.h"
#include "vigil/internal/cache_node/formation.h"
#include "vigil/options.h"

namespace vigil {

// A replica that is down never returns with its identity, so the group may shrink to one member. A
// replica can get a vote as soon as it has caught up, because a deploy may then stop the others.
// Such a group keeps an odd number of voters (replication::KeepsOddVoters).
inline AutopilotOptions CacheNodeAutopilot() {
  return {.stabilization_time = absl::ZeroDuration(),
          .remove_after = absl::Seconds(10),
          .min_members = 1};
}

inline bool IsPrivate(const CacheNodeOptions& options) {
  return options.peers.empty() && options.registry == nullptr;
}

// Returns nullopt if `options` have no registry.
std::optional<Registration::Options> RegistrationOptionsOf(const CacheNodeOptions& options);

// Returns CacheNodeOptions::listen, or its default. REQUIRES: `options` are not private.
std::string ListenAddressOf(const CacheNodeOptions& options);

// Returns the options of the inner node `self`, which is a private store if there are no peers.
Options InnerOptionsOf(const CacheNodeOptions& options, const MemberAddress& self,
                       const Formation::ReplaceNode& plan);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_INNER_OPTIONS_H_
