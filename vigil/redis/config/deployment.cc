#include "vigil/redis/config/deployment.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace vigil::redis {
namespace {

MemberAddress MemberAt(const Endpoint& server) {
  constexpr size_t kHostBytesMax = 58;  // a name has up to 64
  std::string host = server.host.substr(0, kHostBytesMax);
  std::ranges::replace_if(
      host,
      [](char c) { return !absl::ascii_isalnum(c) && c != '.' && c != '-'; },
      '_');
  return {absl::StrCat(host, "-", server.port), server.ToString()};
}

}  // namespace

Placement Placement::Of(const Endpoint& self) {
  const MemberAddress member = MemberAt(self);
  return {.name = member.name, .members = {member}};
}

std::optional<Placement> Placement::Among(
    const MonitorConfig& monitor, int port,
    const std::function<bool(const std::string&)>& is_own_host) {
  Placement placement;
  for (const Endpoint& server : monitor.servers) {
    placement.members.push_back(MemberAt(server));
    if (server.port == port && is_own_host(server.host))
      placement.name = placement.members.back().name;
  }
  if (placement.name.empty() || placement.members.size() < 2)
    return std::nullopt;
  std::ranges::sort(placement.members, {}, &MemberAddress::name);
  return placement;
}

Endpoint Placement::address() const {
  const auto self = std::ranges::find(members, name, &MemberAddress::name);
  return Endpoint::Parse(self->address).value_or(Endpoint{});
}

std::optional<Placement> Placement::Reconciled(const ServerInfo& other,
                                               bool by_own_files) const {
  const auto known = [&](const MemberAddress& each) {
    return other.HasMember(each.name);
  };
  if (other.is_master()) {
    if (!join.empty() || std::ranges::all_of(members, known))
      return std::nullopt;
    return Joining(other);
  }
  // Its group waits for this node, to have a first master.
  const Placement awaited{.name = name, .members = other.Members()};
  if (by_own_files || other.Number("members_version") != 0 ||
      !other.HasMember(name) || HasSameMembers(awaited))
    return std::nullopt;
  return awaited;
}

Placement Placement::Joining(const ServerInfo& other) const {
  return {.name = name,
          .members = {{name, address().ToString()}},
          .join = other.Text("address")};
}

bool Placement::HasSameMembers(const Placement& other) const {
  return std::ranges::equal(members, other.members, {}, &MemberAddress::address,
                            &MemberAddress::address);
}

std::string Placement::Encode() const {
  std::string text =
      absl::StrCat("# Written by vigil-server.\nname ", Quoted(name), "\njoin ",
                   Quoted(join), "\nreplicaof ", Quoted(replicaof), "\n");
  for (const MemberAddress& member : members) {
    absl::StrAppend(&text, "member ", Quoted(member.name), " ",
                    Quoted(member.address), "\n");
  }
  return text;
}

absl::StatusOr<Placement> Placement::Decode(const ConfigFile& file) {
  const auto lines = SplitLines(file);
  if (!lines.ok()) return lines.status();
  Placement placement;
  for (const ConfigLine& line : *lines) {
    const std::vector<std::string>& values = line.values;
    if (values.size() != (line.name == "member" ? 2u : 1u))
      return line.Error("wrong number of arguments");
    if (line.name == "member") {
      placement.members.push_back({values[0], values[1]});
    } else if (line.name == "name") {
      placement.name = values[0];
    } else if (line.name == "join") {
      placement.join = values[0];
    } else if (line.name == "replicaof") {
      placement.replicaof = values[0];
    } else {
      return line.Error("unknown; was it written by a newer version?");
    }
  }
  if (!std::ranges::count(placement.members, placement.name,
                          &MemberAddress::name))
    return absl::DataLossError(file.path + " does not name this server");
  return placement;
}

Endpoint RedisAddressOf(const MemberStatus& member) {
  if (const auto label = member.labels.find(kRedisLabel);
      label != member.labels.end()) {
    if (const auto published = Endpoint::Parse(label->second))
      return *published;
  }
  return Endpoint::Parse(member.address).value_or(Endpoint{member.address, 0});
}

bool Votes(MemberKind kind) {
  return kind != MemberKind::kReadReplica && kind != MemberKind::kNewcomer;
}

bool WaitsForItsVote(const std::vector<MemberStatus>& members,
                     const std::string& name, MemberKind kind) {
  // The entry of its former identity, until the change that replaces it commits.
  return std::ranges::any_of(members, [&](const MemberStatus& each) {
    return each.name == name && each.kind != MemberKind::kReadReplica &&
           (kind == MemberKind::kNewcomer ||
            (kind == MemberKind::kJoining &&
             each.kind == MemberKind::kLeaving));
  });
}

std::string SecretOf(const std::string& password) {
  return password.empty() ? "" : "redis-password=" + password;
}

OptionChanges SentinelOptionsOf(const MonitorConfig& monitor, int voters) {
  const absl::Duration down_after =
      std::clamp(monitor.down_after, absl::Milliseconds(50), absl::Hours(1));
  return {.down_after = down_after,
          .failover_timeout =
              std::clamp(monitor.failover_timeout, down_after, absl::Hours(1)),
          // Unlike a Redis Sentinel, the master's own dies with it.
          .quorum = std::max(1, std::min(monitor.quorum, voters - 1))};
}

ServerInfo::ServerInfo(std::string_view text) {
  const std::vector<std::string> lines =
      absl::StrSplit(std::string(text), "\r\n");
  for (const std::string& line : lines) {
    const size_t colon = line.find(':');
    if (colon != std::string::npos)
      fields_[line.substr(0, colon)] = line.substr(colon + 1);
  }
}

std::string ServerInfo::Text(const std::string& field) const {
  const auto it = fields_.find(field);
  return it == fields_.end() ? "" : it->second;
}

int64_t ServerInfo::Number(const std::string& field) const {
  return ParseInteger(Text(field)).value_or(0);
}

std::vector<MemberAddress> ServerInfo::Members() const {
  std::vector<MemberAddress> members;
  for (const auto& [field, text] : fields_) {
    // name=...,address=...,kind=...
    const std::vector<std::string> words =
        absl::StrSplit(text, absl::ByAnyChar("=,"));
    if (field.starts_with("group_member") && words.size() >= 4)
      members.push_back({words[1], words[3]});
  }
  std::ranges::sort(members, {}, &MemberAddress::name);
  return members;
}

bool ServerInfo::HasMember(const std::string& name) const {
  return std::ranges::count(Members(), name, &MemberAddress::name) != 0;
}

bool ServerInfo::IsStray() const {
  return fields_.contains("members_version") &&
         Number("members_version") <= 1 && !fields_.contains("group_member1");
}

bool ServerInfo::MayBeClaimedAs(const std::string& name) const {
  const bool has_keys = std::ranges::any_of(fields_, [](const auto& field) {
    return field.first.starts_with("db") && field.second.starts_with("keys=");
  });
  return IsStray() && (Text("node_id") == name || !has_keys);
}

bool ServerInfo::HasExpelled(const NodeStatus& own) const {
  // By the version, because a former master that is cut off may not know of `own`.
  return !own.linked && own.role.role != NodeRole::kMaster && is_master() &&
         Text("master_replid") == own.lineage &&
         !HasMember(own.server.node_id) &&
         std::cmp_greater(Number("members_version"), own.members_version);
}

}  // namespace vigil::redis
