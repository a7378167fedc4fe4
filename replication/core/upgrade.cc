#include "replication/core/upgrade.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"

namespace vigil::replication {

std::vector<UpgradeHold> UpgradeHolds(const Configuration& group,
                                      const std::vector<Follower>& nodes, MonoTime now) {
  using Cause = UpgradeHold::Cause;
  const uint32_t newest = std::ranges::max_element(nodes, {}, &Follower::protocol)->protocol;
  std::vector<UpgradeHold> holds;
  if (group.protocol >= newest) return holds;
  for (const Follower& node : nodes) {
    if (node.protocol < newest) {
      holds.push_back({node.name, Cause::kOldVersion});
    } else if (now < node.rollback_until) {
      holds.push_back({node.name, Cause::kRollbackWindow, node.rollback_until - now});
    }
  }
  for (const Member& member : group.everybody()) {
    if (std::ranges::count(nodes, member.id, &Member::id) == 0)
      holds.push_back({member.name, Cause::kNotConnected});
  }
  return holds;
}

uint32_t DueProtocol(const Configuration& group, uint32_t newest,
                     const std::vector<UpgradeHold>& holds) {
  if (!std::ranges::all_of(holds, IsRollbackWindow)) return group.protocol;
  // While a node may still be rolled back, upgrade only to `newest - 1`. That is safe, because a
  // rollback goes back by only one version.
  return std::max(group.protocol, holds.empty() ? newest : newest - 1);
}

Configuration Upgraded(Configuration group, uint32_t protocol) {
  ++group.version;
  group.protocol = protocol;
  return group;
}

}  // namespace vigil::replication

namespace vigil {

std::string ToString(const UpgradeHold& hold) {
  const std::string name = absl::StrCat("'", hold.name, "' ");
  switch (hold.cause) {
    case UpgradeHold::Cause::kOldVersion:
      return name + "runs an older version";
    case UpgradeHold::Cause::kNotConnected:
      return name + "is not connected to the master";
    case UpgradeHold::Cause::kRollbackWindow:
      break;
  }
  // A master of a later version may report a cause that this version does not know.
  if (hold.cause != UpgradeHold::Cause::kRollbackWindow) return name + "holds the upgrade back";
  // Treat more than 100 years as an infinite rollback window. Such a window is stored as the
  // monotonic clock's maximum, which is about 290 years away.
  if (hold.remaining > absl::Hours(24 * 365 * 100))
    return name + "allows a roll-back until the upgrade is finished by hand";
  return absl::StrCat(name, "allows a roll-back for another ",
                      absl::FormatDuration(absl::Ceil(hold.remaining, absl::Seconds(1))));
}

}  // namespace vigil
