// Whether a node may give up a directory that it cannot open, and come back as a wiped member.
//
// Pure.
#ifndef VIGIL_SENTINEL_FAILOVER_REJOIN_H_
#define VIGIL_SENTINEL_FAILOVER_REJOIN_H_

#include <algorithm>
#include <string_view>
#include <vector>

#include "replication/protocol/member_messages.h"

namespace vigil::sentinel {

// `views` are recent answers of other nodes. A master that has committed in its epoch has every
// write of a quorum, and its quorum can record the new identity of the node `name`.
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
