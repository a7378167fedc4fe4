#include "replication/core/upgrade.h"

#include <algorithm>

namespace vigil::replication {

std::optional<Configuration> Upgraded(const Configuration& current,
                                      NodeId master, uint32_t known,
                                      const std::map<LinkId, Follower>& links) {
  for (const auto& [link, follower] : links)
    known = std::min(known, follower.protocol);
  if (known <= current.protocol) return std::nullopt;
  const auto is_present = [&](const Member& node) {
    return node.id == master ||
           std::ranges::any_of(links, [&](const auto& link) {
             return link.second.id == node.id;
           });
  };
  if (!std::ranges::all_of(current.everybody(), is_present))
    return std::nullopt;
  Configuration next = current;
  ++next.version;
  next.protocol = known;
  return next;
}

}  // namespace vigil::replication
