#include "vigil/internal/control/quorum_outage.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace vigil {

absl::Duration TimeWithoutQuorum(std::optional<MonoTime> no_quorum_since, MonoTime fresh_as_of,
                                 MonoTime now) {
  return no_quorum_since ? now - std::max(*no_quorum_since, fresh_as_of) : absl::ZeroDuration();
}

bool ExpectsMaster(const replication::Configuration& members, const sentinel::Status& sentinel,
                   MonoTime fresh_as_of, MonoTime now) {
  if (TimeWithoutQuorum(sentinel.no_quorum_since, fresh_as_of, now) > sentinel.failover_time)
    return false;
  const auto& peers = sentinel.peers;
  if (members.members.empty())
    return peers.empty() || !std::ranges::all_of(peers, &PeerStatus::sdown);
  return members.IsCommitQuorum([&](const replication::Member& member) {
    return std::ranges::none_of(
        peers, [&](const PeerStatus& peer) { return peer.name == member.name && peer.sdown; });
  });
}

std::optional<std::string> QuorumWarning::Update(absl::Duration outage,
                                                 absl::FunctionRef<std::string()> reason) {
  // An ordinary failover or start takes much less time, and so stays out of the default log.
  constexpr absl::Duration kWarnAfter = absl::Seconds(10);
  std::optional<std::string> warning;
  if (outage_ < kWarnAfter && outage >= kWarnAfter) {
    warning = absl::StrCat("this node has had no quorum for ", absl::ToInt64Seconds(outage),
                           " seconds: ", reason());
  } else if (outage_ >= kWarnAfter && outage < kWarnAfter) {
    warning = absl::StrCat("this node has a quorum now, after ", absl::ToInt64Seconds(outage_),
                           " seconds without one");
  }
  outage_ = outage;
  return warning;
}

}  // namespace vigil
