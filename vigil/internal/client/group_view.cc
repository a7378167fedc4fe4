#include "vigil/internal/client/group_view.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "replication/protocol/version.h"

namespace vigil {

const TopologyNode* Topology::Find(std::string_view name) const {
  const auto it = std::ranges::find(nodes, name, &TopologyNode::name);
  return it == nodes.end() ? nullptr : &*it;
}

bool Differs(const Topology& a, const Topology& b) {
  const auto same = [](const TopologyNode& x, const TopologyNode& y) {
    return x.name == y.name && x.address == y.address && x.kind == y.kind && x.labels == y.labels &&
           x.version == y.version && x.reachable.code() == y.reachable.code() &&
           x.sdown_count == y.sdown_count && x.ready == y.ready;
  };
  return a.master != b.master || a.epoch != b.epoch ||
         a.unavailable_reason.empty() != b.unavailable_reason.empty() ||
         !std::ranges::equal(a.nodes, b.nodes, same);
}

GroupView::GroupView(const std::vector<std::string>& seeds, std::string group)
    : seeds_(seeds.begin(), seeds.end()), group_(std::move(group)) {
  for (const std::string& seed : seeds_) peers_[seed];
}

bool GroupView::OnReport(const std::string& address, admin::NodeReport report) {
  const auto it = peers_.find(address);
  if (it == peers_.end()) return false;
  if (group_.empty()) group_ = report.group;
  std::string why = replication::ProtocolRefusal(static_cast<uint32_t>(report.protocol));
  if (report.group != group_)
    why = absl::StrCat("it belongs to the group '", report.group, "', not to '", group_, "'");
  if (!why.empty()) {
    OnFailure(address, absl::FailedPreconditionError(why));
    return false;
  }
  it->second = {.reachable = absl::OkStatus(), .asked = true, .report = std::move(report)};
  ChooseBest();
  return true;
}

void GroupView::OnFailure(const std::string& address, absl::Status why, bool tentative) {
  const auto it = peers_.find(address);
  if (it == peers_.end()) return;
  it->second.reachable = std::move(why);
  it->second.asked |= !tentative;
  ChooseBest();
}

void GroupView::ListSeeds(absl::FunctionRef<std::vector<std::string>(const std::string&)> list) {
  // Until a node has answered, the first address of a name may belong to a stranger.
  const auto has_refused = [](const auto& each) {
    const absl::Status& why = each.second.reachable;
    return !why.ok() && !absl::IsUnavailable(why);
  };
  if (!best_.cache_node && !(best_.name.empty() && std::ranges::any_of(peers_, has_refused)))
    return;
  std::set<std::string> listed;
  for (const std::string& seed : seeds_) {
    for (std::string& address : list(seed)) listed.insert(std::move(address));
  }
  for (const std::string& address : listed) peers_[address];
  if (std::exchange(listed_, listed) != listed) ChooseBest();
}

void GroupView::ChooseBest() {
  const auto rank = [this](const Peer& peer) {
    const admin::NodeReport& report = *peer.report;
    const bool names_master = !report.master.empty();
    return std::tuple(names_master && HasMajority(report), names_master, report.epoch,
                      peer.reachable.ok(), report.master == report.name, report.members_version);
  };
  const Peer* best = nullptr;
  for (const auto& [address, peer] : peers_) {
    if (peer.report && (best == nullptr || rank(peer) > rank(*best))) best = &peer;
  }
  if (best == nullptr) return;
  best_ = *best->report;

  std::set<std::string> wanted = seeds_;
  wanted.insert(listed_.begin(), listed_.end());
  // A seed may be in a new group of CacheNodes, whose majority must be heard before it is believed.
  for (const auto& [address, peer] : peers_) {
    if (!peer.reachable.ok() || !peer.report->cache_node || !IsSeed(address)) continue;
    for (const MemberStatus& member : peer.report->members) wanted.insert(member.address);
  }
  for (const MemberStatus& node : Nodes()) wanted.insert(node.address);
  // Forget the addresses that are neither seeds nor nodes of the group. Make an exception for the
  // peer that gave the best report, because without it the view would fall back to an older report.
  std::erase_if(peers_, [&](const auto& each) {
    return !wanted.contains(each.first) && &each.second != best;
  });
  for (const std::string& address : wanted) peers_[address];
}

bool GroupView::HasMajority(const admin::NodeReport& report) const {
  int voters = 0;
  int agreeing = 0;
  for (const MemberStatus& member : report.members) {
    if (member.kind == MemberKind::kReadReplica) continue;
    ++voters;
    agreeing += std::ranges::any_of(peers_, [&](const auto& each) {
      const auto& [reachable, asked, other] = each.second;
      return reachable.ok() && other->name == member.name && other->master == report.master &&
             other->epoch == report.epoch;
    });
  }
  return 2 * agreeing > voters;
}

std::vector<MemberStatus> GroupView::Nodes() const {
  std::vector<MemberStatus> nodes = best_.members;
  const auto add = [&](const std::string& name, const std::string& address) {
    if (!name.empty() && std::ranges::count(nodes, name, &MemberStatus::name) == 0)
      nodes.push_back({.name = name, .address = address, .kind = MemberKind::kNewcomer});
  };
  // Add the master even if it is not listed as a member. The report may come from a joining node,
  // which learns of the master before it learns the list of members.
  add(best_.master, best_.master_address);
  for (const auto& [address, peer] : peers_) {
    // A CacheNode without a group may not know its own address yet.
    if (peer.reachable.ok() && IsSeed(address))
      add(peer.report->name, peer.report->cache_node ? address : peer.report->address);
  }
  std::ranges::sort(nodes, {}, &MemberStatus::name);
  return nodes;
}

GroupView::Peers::const_iterator GroupView::Find(const std::string& name) const {
  const auto answers = [&](const Peers::value_type& each) {
    return each.second.reachable.ok() && each.second.report->name == name;
  };
  const std::vector<MemberStatus> nodes = Nodes();
  const auto node = std::ranges::find(nodes, name, &MemberStatus::name);
  if (node == nodes.end()) return peers_.end();
  const auto own = peers_.find(node->address);
  if (own != peers_.end() && answers(*own)) return own;
  const auto other = std::ranges::find_if(peers_, answers);
  return other != peers_.end() ? other : own;
}

GroupView::Peers::const_iterator GroupView::BestReachable() const {
  const auto best = std::ranges::max_element(peers_, {}, [](const auto& each) {
    const auto& [reachable, asked, report] = each.second;
    return reachable.ok() ? std::tuple(true, report->ready, report->members_version)
                          : std::tuple(false, false, uint64_t{0});
  });
  return best != peers_.end() && best->second.reachable.ok() ? best : peers_.end();
}

std::vector<std::string> GroupView::addresses() const {
  std::vector<std::string> addresses;
  for (const auto& [address, peer] : peers_) addresses.push_back(address);
  return addresses;
}

bool GroupView::HasFailed(const std::string& address) const {
  const auto it = peers_.find(address);
  return it != peers_.end() && !it->second.reachable.ok();
}

bool GroupView::asked_all() const {
  return std::ranges::all_of(peers_, [](const auto& each) { return each.second.asked; });
}

uint64_t GroupView::command_bytes_max() const { return best_.command_bytes_max; }

bool GroupView::refuses_quorum_acks() const {
  for (const auto& [address, peer] : peers_) {
    if (peer.report && peer.report->leads && peer.report->name == best_.master &&
        peer.report->epoch == best_.epoch)
      return peer.report->refuses_quorum_acks;
  }
  return best_.refuses_quorum_acks;
}

bool GroupView::lacks_quorum() const {
  if (!asked_all()) return false;
  const absl::StatusOr<std::string> master = Choose({}).address;
  if (refuses_quorum_acks()) return !master.ok();
  // Trust a master that reports itself available. It may reach members that this client cannot
  // reach, for example if the client connects through a tunnel.
  if (master.ok() && peers_.at(*master).report->unavailable_reason.empty()) return false;
  int voters = 0;
  int answering = 0;
  for (const MemberStatus& member : best_.members) {
    if (member.kind == MemberKind::kReadReplica) continue;
    ++voters;
    answering += Choose({member.name}).address.ok();
  }
  // If the members are unknown, report a missing quorum only if no node answers at all. A joining
  // node may answer without knowing any members.
  if (voters == 0) return !CheckAnyReachable().ok();
  return 2 * answering <= voters;
}

Topology GroupView::topology() const {
  Topology to{.group = group_,
              .master = best_.master,
              .master_address = best_.master_address,
              .epoch = best_.master.empty() ? 0 : best_.epoch,
              .unavailable_reason = best_.unavailable_reason};
  if (const absl::Status nobody = CheckAnyReachable(); !nobody.ok())
    to.unavailable_reason = std::string(nobody.message());
  std::vector<const admin::NodeReport*> answering;
  for (const MemberStatus& node : Nodes()) {
    const Choice choice = Choose({node.name});
    to.nodes.push_back({node, choice.address.status()});
    if (!choice.address.ok()) continue;
    const admin::NodeReport& report = *peers_.at(*choice.address).report;
    answering.push_back(&report);
    // Count a node as ready only if it is in the current master's epoch. It could otherwise be
    // ready in a group of its own, or under a former master.
    to.nodes.back().ready =
        report.ready && report.epoch == best_.epoch && report.epoch_leader == best_.epoch_leader;
  }
  for (TopologyNode& node : to.nodes) {
    for (const admin::NodeReport* report : answering)
      node.sdown_count += static_cast<int>(std::ranges::count(report->sdown, node.name));
  }
  return to;
}

std::optional<ForwardRoute> GroupView::route() const {
  const auto master = Find(best_.master);
  if (master == peers_.end()) return std::nullopt;
  return ForwardRoute{.epoch = {best_.epoch, {best_.epoch_leader}}, .address = master->first};
}

GroupView::Choice GroupView::Choose(const CallTarget& target) const {
  const bool named = !target.name.empty();
  const std::string& name = named ? target.name : best_.master;
  const auto it = Find(name);
  const bool answers =
      it != peers_.end() && it->second.reachable.ok() && it->second.report->name == name;
  // Use a node as the master only if the node itself says that it is master. Replicas continue to
  // name a master that has restarted, perhaps without its data.
  if (answers && (named || it->second.report->leads)) return {it->first};
  if (const auto any = BestReachable(); target.or_any && any != peers_.end()) return {any->first};
  if (answers) {
    return {absl::UnavailableError(absl::StrCat(
                "'", name, "' is no longer the master: ", it->second.report->unavailable_reason)),
            true};
  }
  if (it != peers_.end()) {
    const absl::Status& why = it->second.reachable;
    return {absl::Status(absl::IsUnauthenticated(why) ? why.code() : absl::StatusCode::kUnavailable,
                         absl::StrCat(named ? "'" : "the master '", name, "' at ", it->first,
                                      " is not in reach: ",
                                      why.ok() ? "another node answers there" : why.message())),
            !named || !it->second.asked};
  }
  if (absl::Status nobody = CheckAnyReachable(); !nobody.ok()) return {std::move(nobody), true};
  if (!named)
    return {
        absl::UnavailableError(absl::StrCat("the group has no master: ", best_.unavailable_reason)),
        true};
  return {absl::NotFoundError(absl::StrCat("the group has no node '", name, "'"))};
}

// Returns OK if any node answers, and otherwise the error of one node. A refusal is preferred to a
// missing answer, because it is more informative.
absl::Status GroupView::CheckAnyReachable() const {
  const Peers::value_type* first = nullptr;
  const auto silent = [](const Peers::value_type& each) {
    return absl::IsUnavailable(each.second.reachable);
  };
  for (const auto& each : peers_) {
    if (each.second.reachable.ok()) return absl::OkStatus();
    if (first == nullptr || (silent(*first) && !silent(each))) first = &each;
  }
  const absl::Status& why = first->second.reachable;
  // Return these errors unchanged, because their messages already contain the address.
  if (absl::IsUnauthenticated(why) || absl::IsUnimplemented(why)) return why;
  return {why.code(), absl::StrCat(peers_.size() > 1 ? "no node is in reach; " : "", first->first,
                                   ": ", why.message())};
}

}  // namespace vigil
