#include "vigil/redis/config/deployment.h"

#include <algorithm>

namespace vigil::redis {

Endpoint RedisAddressOf(const MemberStatus& member) {
  if (const auto label = member.labels.find(kRedisLabel); label != member.labels.end()) {
    if (const auto published = Endpoint::Parse(label->second)) return *published;
  }
  return Endpoint::Parse(member.address).value_or(Endpoint{member.address, 0});
}

bool Votes(MemberKind kind) {
  return kind != MemberKind::kReadReplica && kind != MemberKind::kNewcomer;
}

bool WaitsForItsVote(const std::vector<MemberStatus>& members, const std::string& name,
                     MemberKind kind) {
  // A voter that loses its disk rejoins as a new member with the same name. Its old entry stays in
  // `members` until the membership change that replaces it commits. So the node is still waiting
  // for its vote if that old entry exists.
  return std::ranges::any_of(members, [&](const MemberStatus& each) {
    return each.name == name && each.kind != MemberKind::kReadReplica &&
           (kind == MemberKind::kNewcomer ||
            (kind == MemberKind::kJoining && each.kind == MemberKind::kLeaving));
  });
}

std::string SecretOf(const std::string& password) {
  return password.empty() ? "" : "redis-password=" + password;
}

OptionChanges TimesOf(const MonitorConfig& monitor) {
  const absl::Duration down_after =
      std::clamp(monitor.down_after, absl::Milliseconds(50), absl::Hours(1));
  return {.down_after = down_after,
          .failover_timeout = std::clamp(monitor.failover_timeout, down_after, absl::Hours(1))};
}

}  // namespace vigil::redis
