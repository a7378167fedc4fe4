#include "sentinel/witness/watch_list.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace vigil::sentinel {

using replication::Member;
using replication::MemberView;

void WatchList::Add(const std::string& address, MonoTime now) {
  nodes_.try_emplace(address, Watched{{options_.down_after, options_.fast_fail, now}, now, now});
}

// Returns true if the node is of the watched group. An equal lineage (replication ID) is not
// enough, because a group that was restored from a backup has it too. The node must also know an
// identity of the watched group, or have a newer forced recovery or takeover.
bool WatchList::IsOurs(const MemberView& view) const {
  if (!view.lineage || view.lineage != group_.lineage) return false;
  const replication::Configuration& theirs = view.configuration;
  return theirs.recovery > configuration().recovery || theirs.Names(group_.id) ||
         std::ranges::any_of(nodes_, [&](const auto& each) {
           const NodeId known = each.second.recorded.id;
           return known == view.id || theirs.Names(known);
         });
}

bool WatchList::IsBetterGroup(const std::string& address, MonoTime now) const {
  // The least time for which the watched group must be silent before another group replaces it.
  // Nodes that restart together answer again within this time.
  constexpr absl::Duration kGrace = absl::Seconds(5);
  const Watched& node = nodes_.at(address);
  const Watched& first = nodes_.at(options_.join.front());
  const replication::Configuration& theirs = node.view->configuration;
  if (theirs.version == 0) return false;
  // A server's replicas get their votes only once a witness supports their master. So a group that
  // has always had a single voter may be that of a master that has just restarted empty.
  const auto was_accepted = [](const replication::Configuration& group) {
    return group.size() > 1 || group.recovery;
  };
  const bool is_established = was_accepted(theirs);
  const bool has_first =
      std::ranges::count(theirs.everybody(), options_.join.front(), &Member::address) > 0;
  if (!group_.lineage) {
    // Give the other addresses time to answer first, because they may have the data.
    const auto may_yet_answer = [&](const auto& each) {
      return !each.second.view &&
             now - each.second.detector.quiet_since() < std::max(kGrace, options_.down_after);
    };
    if (!is_established && std::ranges::any_of(nodes_, may_yet_answer)) return false;
    // No group is watched yet. Choose this node's group if it contains the first address of
    // Options::join, or if that address is down or has long answered without a group. The wait is
    // needed because a server without data looks for others before it founds a group.
    const bool is_no_group = first.answered > 0 && now - first.current_at > 2 * kGrace;
    return &node == &first || is_no_group || first.detector.Down(now) || has_first;
  }
  const bool is_strict = configuration().Is(replication::Mode::kStrict);
  // As in Redis, the first address decides. The watched group may be that of an old server that
  // merely answered sooner.
  if (&node == &first && is_established && !has_seen_master_ && !is_strict) return true;
  // An empty master must not win merely because it was the first to answer in one round of pings.
  if (now < chosen_at_ + options_.ping_period() / 2 && !was_accepted(configuration()) &&
      is_established && has_first && !is_strict)
    return true;
  const bool all_have_left =
      std::ranges::none_of(nodes_, [](const auto& each) { return each.second.ours; });
  // Give up a silent group only if it is not in the strict failover mode. A strict group is waited
  // for indefinitely, because it may only be cut off.
  const bool is_gone = !is_strict && now - group_heard_at_ > std::max(kGrace, options_.down_after);
  return (&node == &first || node.expected == node.view->name) && (all_have_left || is_gone);
}

// True if every voter of the group has discarded its data, and answers with a new identity, and no
// replica that is up has a copy of those data.
bool WatchList::IsDeserted(MonoTime now) const {
  const auto has_copy = [&](const auto& each) {
    const Watched& node = each.second;
    return node.ours && node.IsUp(now) &&
           node.view->configuration.recovery == configuration().recovery;
  };
  if (std::ranges::any_of(nodes_, has_copy)) return false;
  return std::ranges::all_of(configuration().members, [&](const Member& voter) {
    const auto node = nodes_.find(voter.address);
    return node != nodes_.end() && node->second.view && node->second.view->name == voter.name &&
           node->second.view->id != voter.id;
  });
}

std::string WatchList::ClaimOn(const Watched& node, NodeId supported) const {
  if (!node.view || !node.view->lineage) return {};
  const MemberView& view = *node.view;
  const auto rank = [&](const auto& each) {
    const Watched& other = each.second;
    return std::tuple(other.ours, other.ours && other.view->id == supported, other.answered);
  };
  const auto& [address, claimer] = *std::ranges::max_element(nodes_, {}, rank);
  if (!claimer.ours) return {};
  // A node has split off if it no longer belongs to the watched group. So has a master of the same
  // data set whose last takeover or forced recovery (`recovery`) differs from the group's, because
  // one side has then continued without the other.
  const bool is_apart =
      !node.ours || (view.role == replication::Role::kMaster &&
                     view.configuration.recovery != claimer.view->configuration.recovery);
  // As in Redis, the node's name does not matter, because a recreated container has a new one.
  const bool belongs = node.expected
                           ? !node.expected->empty()
                           : nodes_.contains(view.address) && &nodes_.at(view.address) == &node;
  return is_apart && belongs ? address : "";
}

bool WatchList::OnAnswer(const std::string& address, MonoTime now) {
  Watched& node = nodes_.at(address);
  const MemberView& view = *node.view;
  node.ours = IsOurs(view);
  // Decide whether to switch to watching this node's group. There is also a switch within one data
  // set: a member has continued alone (a takeover), and has since discarded its data. The witness
  // then goes back to the group as it was before the takeover.
  const bool changes = node.ours ? view.configuration.version > 0 &&
                                       view.configuration.recovery < configuration().recovery &&
                                       IsDeserted(now)
                                 : IsBetterGroup(address, now);
  if (changes) {
    chosen_at_ = now;
    // A new name alone may mean a recreated container. If the node also has peers at unknown
    // addresses, its group is unrelated to the former one. Then clear the expected names, so that
    // ClaimOn() does not invite the former group's nodes to join it.
    const auto is_unknown_peer = [&](const Member& member) {
      return member.id != view.id && !nodes_.contains(member.address);
    };
    const bool is_unrelated = node.expected.value_or(view.name) != view.name &&
                              std::ranges::any_of(view.configuration.everybody(), is_unknown_peer);
    for (auto& [each, other] : nodes_) {
      other.ours = &other == &node;
      other.recorded = {};
      if (is_unrelated) other.expected = "";
    }
  }
  if (!node.ours) return false;
  group_heard_at_ = now;
  has_seen_master_ |= view.role == replication::Role::kMaster;
  const bool newest = changes || std::tie(view.configuration.recovery, view.position) >=
                                     std::tie(configuration().recovery, group_.position);
  if (newest && view.configuration.version > 0) group_ = view;
  node.recorded = {view.name, view.address, view.id};
  node.expected = view.name;
  for (const Member& member : view.configuration.everybody()) {
    // Skip the entry of a standalone node, which has no address.
    if (member.address.empty()) continue;
    Add(member.address, now);
    Watched& listed = nodes_.at(member.address);
    if (listed.ours || (!newest && listed.recorded.id)) continue;
    listed.recorded = member;
    listed.expected = member.name;
  }
  Forget(now);
  return changes;
}

// Bounds the list by dropping the nodes that have been away the longest.
void WatchList::Forget(MonoTime now) {
  constexpr size_t kWatchedMax = 64;
  while (nodes_.size() > kWatchedMax) {
    nodes_.erase(std::ranges::min_element(nodes_, {}, [&](const auto& each) {
      const auto& [address, node] = each;
      return std::tuple(address == options_.join.front(), node.ours && node.IsUp(now),
                        node.current_at);
    }));
  }
}

}  // namespace vigil::sentinel
