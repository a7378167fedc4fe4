// Decides whether a node may abandon a directory that it cannot open, and rejoin with a new
// identity and no data.
//
// Pure.
#ifndef VIGIL_SENTINEL_FAILOVER_REJOIN_H_
#define VIGIL_SENTINEL_FAILOVER_REJOIN_H_

#include <algorithm>
#include <string_view>
#include <vector>

#include "replication/protocol/member_messages.h"

namespace vigil::sentinel {

// Returns true if the group has a working master and a quorum without the node `name`. `views` are
// recent answers of other nodes. A master that has committed in its epoch has every committed
// write, and its quorum can record the node's new identity.
inline bool HasQuorumWithout(std::string_view name,
                             const std::vector<replication::MemberView>& views) {
  using replication::MemberView;
  return std::ranges::any_of(views, [&](const MemberView& master) {
    const auto follows = [&](const replication::Member& member) {
      return member.name != name && std::ranges::any_of(views, [&](const MemberView& view) {
               return view.id == member.id && view.formed && view.healthy &&
                      view.promise == master.epoch && (view.linked || view.id == master.id);
             });
    };
    return master.role == replication::Role::kMaster && master.healthy && master.commit > 0 &&
           master.configuration.IsCommitQuorum(follows);
  });
}

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_REJOIN_H_
