#include "replication/core/autopilot.h"

#include <algorithm>
#include <cassert>
#include <string_view>
#include <tuple>
#include <utility>

namespace vigil::replication {
namespace {

// Where a node runs. Nodes without a configured zone count as being in the same zone.
struct Site {
  Site(NodeId node, std::string_view address, std::string_view in_zone)
      : id(node), zone(in_zone), host(address.substr(0, address.rfind(':'))) {}

  NodeId id;
  std::string_view zone;
  std::string_view host;
};

// Returns how many of `voters`, ignoring `except`, share the zone of `site` and how many share its
// host.
std::pair<int, int> CrowdAt(const Site& site, const std::vector<Site>& voters, NodeId except) {
  std::pair<int, int> crowd;
  for (const Site& voter : voters) {
    if (voter.id == except) continue;
    crowd.first += voter.zone == site.zone;
    crowd.second += voter.host == site.host;
  }
  return crowd;
}

}  // namespace

bool AwaitsRemoval(NodeId self, const Configuration& members, const AutopilotOptions& options,
                   bool has_replica, absl::FunctionRef<bool(const Member&)> is_up) {
  const bool has_heir = KeepsOddVoters(options) && has_replica;
  // A change in progress may need this node for its quorum, even if that change removes the node.
  return members.Find(self) != nullptr &&
         (members.joint() || members.size() > options.min_members || has_heir) &&
         members.IsCommitQuorum(is_up);
}

std::vector<ConfigurationChange> Autopilot::Propose(const Configuration& members, MonoTime now) {
  assert(!members.joint());
  std::vector<ConfigurationChange> changes;
  const auto propose = [&](const ChangeRequest& request, const Member& node) {
    auto change = Decide(request, members, {node});
    if (!change.ok()) return;
    // A replacement would otherwise take over the seniority of the member that it replaces.
    if (options_.autopilot && KeepsOddVoters(*options_.autopilot)) {
      std::vector<Member>& ranked = change->target.members;
      std::stable_partition(ranked.begin(), ranked.end(),
                            [&](const Member& each) { return each.id != change->newcomer; });
    }
    changes.push_back(*std::move(change));
  };
  for (const auto& [link, node] : links_) {
    if (const auto request = Reinstatement(members, node)) propose(*request, node);
  }
  if (!options_.autopilot) return changes;

  if (auto change = NewAddresses(members)) changes.push_back(*std::move(change));
  std::erase_if(probations_, [&](const auto& each) { return !links_.contains(each.first); });
  const bool awaits = options_.await_witness;
  // Add no voter right after a member has disconnected, because a new node may be that member,
  // restarted under a new name. After link_timeout the new node can replace the old entry. Adding
  // it now would leave a dead voter in the group and enlarge the quorum, so that one more restart
  // could cost the majority.
  const bool may_be_replaced =
      members.size() >= options_.autopilot->min_members &&
      std::ranges::any_of(members.members, [&](const Member& member) {
        return !IsConnected(member) && DownFor(member, now) <= options_.link_timeout;
      });
  const bool gives_votes = (!awaits || watched_ || members.size() > 1) && !may_be_replaced;
  const std::vector<const Follower*> candidates = Candidates(members, now);
  const bool has_vacancy = HasVacancy(members, candidates.size());
  for (const Follower* node : candidates) {
    const auto request = Promotion(members, *node, has_vacancy, now);
    if (request && gives_votes) propose(*request, *node);
  }
  bool has_spare = false;
  for (const auto& [link, node] : links_) {
    if (!node.opened.autopilot || node.leaving || members.Find(node.id) != nullptr) continue;
    has_spare |= options_.leaving || master_.replicas().at(node.id).formed;
    if (awaits) propose({.kind = ChangeRequest::Kind::kAddReader, .name = node.name}, node);
  }
  if (const Member* dead = awaits ? DeadReader(members, now) : nullptr)
    propose({.kind = ChangeRequest::Kind::kRemove, .name = dead->name}, *dead);
  if (members.size() <= options_.autopilot->min_members) return changes;
  const bool is_odd = KeepsOddVoters(*options_.autopilot);
  if (const Member* surplus = is_odd ? EvenVoter(members, has_vacancy, now) : Surplus(members, now))
    propose({.kind = ChangeRequest::Kind::kRemove, .name = surplus->name}, *surplus);
  for (const Member& member : members.members) {
    if (DownFor(member, now) >= options_.autopilot->remove_after)
      propose({.kind = ChangeRequest::Kind::kRemove, .name = member.name}, member);
  }
  // At min_members all closing nodes stop waiting (AwaitsRemoval), and they may be the only voters.
  // So the last removal waits until each spare has its vote. After a change of master, it also gives
  // the spares time to reconnect. A master that stays does not wait for a spare's full sync, because
  // the closing node would give up first, and end with its vote.
  const bool is_last = members.size() == options_.autopilot->min_members + 1;
  for (const auto& [link, node] : links_) {
    if (!node.leaving || members.Find(node.id) == nullptr) continue;
    if (is_last && (HasNewLink(node.id, now) || (has_spare && has_vacancy))) continue;
    propose({.kind = ChangeRequest::Kind::kRemove, .name = node.name}, node);
  }
  return changes;
}

// If `node` has the name and address of a disconnected member or read replica, returns a request to
// record `node` in its place. It is the same node with a new ID after a loss of data, because two
// processes cannot share an address.
std::optional<ChangeRequest> Autopilot::Reinstatement(const Configuration& members,
                                                      const Follower& node) const {
  const auto is_old_identity = [&](const Member& member) {
    return member.name == node.name && member.address == node.address && !IsConnected(member);
  };
  if (std::ranges::any_of(members.members, is_old_identity))
    return ChangeRequest{ChangeRequest::Kind::kReplace, node.name, node.name};
  if (std::ranges::any_of(members.readers, is_old_identity))
    return ChangeRequest{ChangeRequest::Kind::kAddReader, node.name, node.name};
  return std::nullopt;
}

// Returns a change that records all new addresses at once, because members may have swapped
// addresses.
std::optional<ConfigurationChange> Autopilot::NewAddresses(const Configuration& members) const {
  Configuration next = members;
  for (std::vector<Member>* list : {&next.members, &next.readers}) {
    for (Member& member : *list) {
      if (member.id == self_) member.address = options_.address;
      for (const auto& [link, node] : links_) {
        if (node.id == member.id && node.opened.autopilot) member.address = node.address;
      }
    }
  }
  if (next == members) return std::nullopt;
  ++next.version;
  return ConfigurationChange{.target = std::move(next), .newcomer = {}};
}

// The highest request counts. A node judges its readiness by its own option, so a rolling update
// that raises or removes the option would otherwise wait for a vote that never comes.
int Autopilot::VotersMax() const {
  int most = options_.autopilot->max_voters.value_or(kMembersMax);
  for (const auto& [link, node] : links_) {
    const int asked = node.opened.max_voters;
    if (node.opened.autopilot) most = std::max(most, asked > 0 ? asked : kMembersMax);
  }
  return std::min(most, kMembersMax);
}

// Returns the spares that keep up with the log. CacheNodes are in the order in which they connected.
std::vector<const Follower*> Autopilot::Candidates(const Configuration& members, MonoTime now) {
  std::vector<const Follower*> candidates;
  for (const auto& [link, node] : links_) {
    if (!node.opened.autopilot || node.leaving || members.Find(node.id) != nullptr) continue;
    if (KeepsUp(link, now)) candidates.push_back(&node);
  }
  if (KeepsOddVoters(*options_.autopilot)) {
    std::ranges::stable_sort(candidates, {}, [&](const Follower* node) {
      return master_.replicas().at(node->id).linked_at;
    });
  }
  return candidates;
}

// Returns true if the group should get a further voter, given so many Candidates().
bool Autopilot::HasVacancy(const Configuration& members, size_t candidates) const {
  if (members.size() >= VotersMax()) return false;
  if (!KeepsOddVoters(*options_.autopilot)) return true;
  const int staying = CountStaying(members);
  return staying < OddVotersAmong(staying + static_cast<int>(candidates));
}

// Returns the number of voters that are not leaving.
int Autopilot::CountStaying(const Configuration& members) const {
  int staying = members.size() - static_cast<int>(options_.leaving);
  for (const auto& [link, node] : links_) {
    if (node.leaving && members.Find(node.id) != nullptr) --staying;
  }
  return staying;
}

// Returns a request that makes `node` a voter, or nullopt if it stays a spare. Names are unique, so
// if a member has the same name, `node` can replace only that member.
std::optional<ChangeRequest> Autopilot::Promotion(const Configuration& members,
                                                  const Follower& node, bool has_vacancy,
                                                  MonoTime now) const {
  const auto down_for = [&](const Member& member) { return DownFor(member, now); };
  const Member* replaced = members.Find(node.name);
  if (replaced == nullptr) replaced = &*std::ranges::max_element(members.members, {}, down_for);
  if (down_for(*replaced) > options_.link_timeout)
    return ChangeRequest{ChangeRequest::Kind::kReplace, replaced->name, node.name};
  if (has_vacancy) return ChangeRequest{.kind = ChangeRequest::Kind::kAddMember, .name = node.name};
  if (members.size() < VotersMax()) return std::nullopt;
  if (const Member* crowded = Crowded(members, &node))
    return ChangeRequest{ChangeRequest::Kind::kReplace, crowded->name, node.name};
  return std::nullopt;
}

// Returns the member that should become a spare because there are too many voters, or nullptr.
const Member* Autopilot::Surplus(const Configuration& members, MonoTime now) const {
  if (members.size() <= VotersMax()) return nullptr;
  for (const Member& member : members.members) {
    if (DownFor(member, now) > options_.link_timeout) return &member;
  }
  return Crowded(members, /*spare=*/nullptr);
}

// Returns the CacheNode that should lose its vote because the voters that stay are an even number, or
// else nullptr. It is the newest voter besides the master. That voter goes before a leaving one, which
// meanwhile keeps the older voters in the majority. A voter that is down goes before either.
const Member* Autopilot::EvenVoter(const Configuration& members, bool has_vacancy,
                                   MonoTime now) const {
  const int staying = CountStaying(members);
  if (staying == members.size() && staying % 2 != 0) return nullptr;
  const Member* newest = nullptr;
  for (const Member& member : members.members) {
    if (DownFor(member, now) > options_.link_timeout) return &member;
    if (!IsConnected(member)) return nullptr;
    const auto stays = [&](const auto& link) {
      return link.second.id == member.id && !link.second.leaving;
    };
    if (std::ranges::any_of(links_, stays)) newest = &member;
  }
  if (staying % 2 != 0 || newest == nullptr) return nullptr;
  // A spare makes the number odd instead. In a full group it must wait until a voter has left.
  if (has_vacancy || members.size() == VotersMax()) return nullptr;
  // A change of the members would delay the handover of a leaving master.
  if (options_.leaving) return nullptr;
  // The only voter must know its spares, because it would otherwise close without an heir.
  return members.size() == 2 && HasNewLink(newest->id, now) ? nullptr : newest;
}

// Returns true if `node` has connected so recently that the spares may still be looking for this
// master. A spare pings the members in turn, so it can need more than link_timeout for that.
bool Autopilot::HasNewLink(NodeId node, MonoTime now) const {
  return now - master_.replicas().at(node).linked_at < 2 * options_.link_timeout;
}

// Returns the worst placed member. If `spare` is given, considers only members that are placed worse
// than the spare would be. Returns nullptr if there is none, or if a voter is disconnected. Never
// chooses the master, or a member without the autopilot option, which would never regain its vote.
const Member* Autopilot::Crowded(const Configuration& members, const Follower* spare) const {
  std::vector<Site> voters = {{self_, options_.address, options_.zone}}, movable;
  for (const auto& [link, node] : links_) {
    if (members.Find(node.id) == nullptr) continue;
    voters.emplace_back(node.id, node.address, node.opened.zone);
    if (node.opened.autopilot) movable.push_back(voters.back());
  }
  if (std::ssize(voters) < members.size()) return nullptr;
  // Shorter names come first, so that numbered names are in the order of their numbers.
  const auto rank = [&](const Site& site, std::string_view name, NodeId except) {
    if (!options_.autopilot->max_voters) name = {};
    return std::tuple(CrowdAt(site, voters, except), name.size(), name);
  };
  const Member* crowded = nullptr;
  std::tuple<std::pair<int, int>, size_t, std::string_view> worst;
  for (const Site& voter : movable) {
    const Member* const member = members.Find(voter.id);
    const auto own = rank(voter, member->name, voter.id);
    if (own <= worst) continue;
    if (spare != nullptr &&
        own <= rank({spare->id, spare->address, spare->opened.zone}, spare->name, voter.id))
      continue;
    crowded = member;
    worst = own;
  }
  return crowded;
}

const Member* Autopilot::DeadReader(const Configuration& members, MonoTime now) {
  std::erase_if(readers_seen_, [&](const auto& each) { return !members.IsReader(each.first); });
  for (const Member& reader : members.readers) {
    MonoTime& seen = readers_seen_.try_emplace(reader.id, now).first->second;
    if (IsConnected(reader)) seen = now;
    if (now - seen >= options_.autopilot->remove_after) return &reader;
  }
  return nullptr;
}

bool Autopilot::KeepsUp(LinkId link, MonoTime now) {
  const ReplicaProgress& progress = master_.replicas().at(links_.at(link).id);
  const Probation fresh{now, master_.commit()};
  Probation& probation = probations_.try_emplace(link, fresh).first->second;
  if (progress.formed) {
    if (now - probation.since < options_.autopilot->stabilization_time) return false;
    if (progress.held >= probation.commit) return true;
  }
  probation = fresh;
  return false;
}

bool Autopilot::IsConnected(const Member& member) const {
  const auto replica = master_.replicas().find(member.id);
  return member.id == self_ || (replica != master_.replicas().end() && replica->second.linked);
}

// REQUIRES: `member` is a voter.
absl::Duration Autopilot::DownFor(const Member& member, MonoTime now) const {
  assert(master_.Votes(member.id));
  return IsConnected(member) ? absl::ZeroDuration() : now - master_.replicas().at(member.id).heard;
}

}  // namespace vigil::replication
