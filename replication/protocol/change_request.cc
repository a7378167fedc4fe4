#include "replication/protocol/change_request.h"

#include <algorithm>
#include <cassert>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace vigil::replication {
namespace {

using Members = std::vector<Member>;

bool Erase(Members& from, const std::string& name) {
  return std::erase_if(from, [&](const Member& m) { return m.name == name; }) > 0;
}

bool Names(const Members& members, NodeId id) {
  return std::ranges::count(members, id, &Member::id) > 0;
}

bool HasName(const Members& members, const std::string& name) {
  return std::ranges::count(members, name, &Member::name) > 0;
}

absl::Status NotFound(const std::string& name) {
  return absl::NotFoundError(absl::StrCat("there is no member and no read replica '", name, "'"));
}

// Returns the replica called `name` that is not yet a member.
absl::StatusOr<Member> FindJoiningNode(const std::string& name, const Configuration& from,
                                       const Members& replicas) {
  const Member* found = nullptr;
  for (const Member& replica : replicas) {
    if (replica.name != name || Names(from.members, replica.id)) continue;
    if (found != nullptr && found->address != replica.address) {
      return absl::UnavailableError(absl::StrCat("two nodes '", name, "' follow the master, at ",
                                                 found->address, " and ", replica.address,
                                                 ": close the one that is not meant"));
    }
    if (found == nullptr) found = &replica;
  }
  if (found != nullptr) return *found;
  return absl::UnavailableError(
      absl::StrCat("no node '", name,
                   "' that is not a member follows the master: it has to join the group first"));
}

// Returns the joint change from `from` to `members`. `newcomer`, if set, becomes a voter and stops
// being a read replica.
absl::StatusOr<ConfigurationChange> Joint(const Configuration& from, Members members,
                                          std::optional<Member> newcomer) {
  if (members.size() > kMembersMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the group has ", from.size(), " members; range: 1 to ", kMembersMax));
  }
  if (members.empty()) {
    return absl::InvalidArgumentError("the last member cannot be removed");
  }
  ConfigurationChange change{.target = from, .newcomer = {}};
  ++change.target.version;
  change.target.before = std::exchange(change.target.members, members);
  if (newcomer.has_value()) {
    Erase(change.target.readers, newcomer->name);
    change.newcomer = newcomer->id;
  }
  return change;
}

absl::StatusOr<ConfigurationChange> AddMember(const std::string& name, const Configuration& from,
                                              const Members& replicas) {
  if (HasName(from.members, name)) {
    return absl::AlreadyExistsError(absl::StrCat("'", name, "' is a member already"));
  }
  absl::StatusOr<Member> newcomer = FindJoiningNode(name, from, replicas);
  if (!newcomer.ok()) return newcomer.status();
  Members members = from.members;
  members.push_back(*newcomer);
  return Joint(from, std::move(members), *std::move(newcomer));
}

// Returns the change that adds `newcomer` as a read replica, in place of the read replica `name` if
// there is one. No joint configuration is needed, because read replicas have no vote.
absl::StatusOr<ConfigurationChange> WithReader(const Configuration& from, const std::string& name,
                                               Member newcomer) {
  if (Names(from.readers, newcomer.id)) {
    return absl::AlreadyExistsError(
        absl::StrCat("'", newcomer.name, "' is a read replica already"));
  }
  ConfigurationChange change{.target = from, .newcomer = newcomer.id};
  ++change.target.version;
  Members& readers = change.target.readers;
  Erase(readers, name);
  Erase(readers, newcomer.name);  // Drop the old entry of a node that lost its identity.
  if (static_cast<int>(readers.size()) >= kReadersMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the group has ", kReadersMax, " read replicas, which is the limit"));
  }
  readers.push_back(std::move(newcomer));
  return change;
}

absl::StatusOr<ConfigurationChange> AddReader(const std::string& name, const Configuration& from,
                                              const Members& replicas) {
  if (HasName(from.members, name)) {
    return absl::AlreadyExistsError(
        absl::StrCat("'", name, "' is a member: remove it before adding it as a read replica"));
  }
  absl::StatusOr<Member> newcomer = FindJoiningNode(name, from, replicas);
  if (!newcomer.ok()) return newcomer.status();
  return WithReader(from, name, *std::move(newcomer));
}

absl::StatusOr<ConfigurationChange> Remove(const std::string& name, const Configuration& from) {
  Members members = from.members;
  if (Erase(members, name)) return Joint(from, std::move(members), {});
  ConfigurationChange change{.target = from, .newcomer = {}};
  ++change.target.version;
  if (Erase(change.target.readers, name)) return change;
  return NotFound(name);
}

absl::StatusOr<ConfigurationChange> ReplaceReader(const std::string& name, const std::string& by,
                                                  const Configuration& from,
                                                  const Members& replicas) {
  // A new read replica may have the same name as the one that it replaces, which may still be
  // running. So prefer a node of that name that is not a read replica yet.
  Members others = replicas;
  std::erase_if(others, [&](const Member& m) { return Names(from.readers, m.id); });
  absl::StatusOr<Member> newcomer =
      FindJoiningNode(by, from, HasName(others, by) ? others : replicas);
  if (!newcomer.ok()) return newcomer.status();
  return WithReader(from, name, *std::move(newcomer));
}

absl::StatusOr<ConfigurationChange> Replace(const std::string& name, const std::string& by,
                                            const Configuration& from, const Members& replicas) {
  Members members = from.members;
  const auto place = std::ranges::find(members, name, &Member::name);
  if (place == members.end() && !HasName(from.readers, name)) return NotFound(name);
  if (by != name && HasName(members, by)) {
    return absl::AlreadyExistsError(absl::StrCat("'", by, "' is a member already"));
  }
  if (place == members.end()) return ReplaceReader(name, by, from, replicas);
  absl::StatusOr<Member> newcomer = FindJoiningNode(by, from, replicas);
  const auto namesakes = std::ranges::count(replicas, name, &Member::name);
  if (by == name && namesakes == 1 && Names(replicas, place->id)) {
    return absl::AlreadyExistsError(
        absl::StrCat("'", name, "' is a member that still has its identity"));
  }
  if (!newcomer.ok()) return newcomer.status();
  *place = *newcomer;
  return Joint(from, std::move(members), *std::move(newcomer));
}

// Changes a node's address. No joint configuration is needed, because the identities and therefore
// the quorums stay the same.
absl::StatusOr<ConfigurationChange> Move(const std::string& name, const std::string& address,
                                         const Configuration& from) {
  ConfigurationChange change{.target = from, .newcomer = {}};
  ++change.target.version;
  bool found = false;
  for (Members* list : {&change.target.members, &change.target.readers}) {
    for (Member& member : *list) {
      if (member.address == address) {
        return absl::AlreadyExistsError(
            absl::StrCat("'", member.name, "' is at ", address, " already"));
      }
      if (member.name != name) continue;
      member.address = address;
      found = true;
    }
  }
  if (found) return change;
  return NotFound(name);
}

// Changes the eviction settings of the policy. The configuration's version stays the same, because
// the members do not change.
ConfigurationChange Retain(const ChangeRequest& request, Configuration next) {
  Policy& policy = *next.policy;
  policy.max_memory = request.max_memory.value_or(policy.max_memory);
  policy.spared = request.spared.value_or(policy.spared);
  return {.target = std::move(next), .newcomer = {}};
}

// Nodes without a disk fall back to `list`, the members in their options, when they restart. They
// could then elect a listed member that has missed the change to `joint`, and lose later writes.
// Returns such a member, which the change must wait for, or nullptr if there is none. `informed`
// are the nodes that have `joint`.
const Member* MustBeInformedOf(const Configuration& list, const Configuration& joint,
                               const std::vector<Follower>& informed) {
  const Member* absent = nullptr;
  int vouching = 0;
  for (const Member& member : joint.members) {
    const Member* const listed = list.Find(member.name);
    if (listed == nullptr) continue;
    const auto node = std::ranges::find(informed, member.name, &Member::name);
    if (node == informed.end()) {
      absent = &member;
    } else if (node->address == listed->address) {
      // If one listed node was opened with a different member list, no member needs to be awaited.
      // Restarted nodes can hold an election based on `list` only if all of them were opened with
      // it.
      if (!SameMembers(list, {.members = node->opened.listed})) return nullptr;
      ++vouching;
    }
  }
  return vouching >= joint.fence_quorum() ? nullptr : absent;
}

}  // namespace

absl::StatusOr<ConfigurationChange> Decide(const ChangeRequest& request, const Configuration& from,
                                           const std::vector<Member>& replicas) {
  assert(!from.joint());
  switch (request.kind) {
    case ChangeRequest::Kind::kAddMember:
      return AddMember(request.name, from, replicas);
    case ChangeRequest::Kind::kAddReader:
      return AddReader(request.name, from, replicas);
    case ChangeRequest::Kind::kRemove:
      return Remove(request.name, from);
    case ChangeRequest::Kind::kReplace:
      return Replace(request.name, request.newcomer, from, replicas);
    case ChangeRequest::Kind::kMove:
      return Move(request.name, request.address, from);
    case ChangeRequest::Kind::kRetain:
      return Retain(request, from);
    case ChangeRequest::Kind::kFinishUpgrade:
      break;
  }
  return absl::InvalidArgumentError("no change of a known kind");
}

const Member* MustBeInformed(const Configuration& joint, const std::vector<Follower>& informed) {
  if (!joint.joint() || SameMembers(joint, {.members = joint.before})) return nullptr;
  for (const Follower& node : informed) {
    if (!node.opened.memory_only) continue;
    if (const Member* absent = MustBeInformedOf({.members = node.opened.listed}, joint, informed))
      return absent;
  }
  return nullptr;
}

Configuration FinalOf(const Configuration& joint) {
  Configuration configuration = joint;
  ++configuration.version;
  configuration.before.clear();
  return configuration;
}

std::string ToString(const ChangeRequest& request) {
  switch (request.kind) {
    case ChangeRequest::Kind::kAddMember:
      return absl::StrCat("add member '", request.name, "'");
    case ChangeRequest::Kind::kAddReader:
      return absl::StrCat("add read replica '", request.name, "'");
    case ChangeRequest::Kind::kRemove:
      return absl::StrCat("remove '", request.name, "'");
    case ChangeRequest::Kind::kReplace:
      return absl::StrCat("replace '", request.name, "' by '", request.newcomer, "'");
    case ChangeRequest::Kind::kMove:
      return absl::StrCat("move '", request.name, "' to ", request.address);
    case ChangeRequest::Kind::kRetain:
      return "record the memory limit";
    case ChangeRequest::Kind::kFinishUpgrade:
      return "finish the upgrade";
  }
  return "";
}

}  // namespace vigil::replication
