#include "vigil/server/placement/server_facts.h"

#include <algorithm>

#include "absl/strings/str_split.h"
#include "vigil/redis/config/deployment.h"

namespace vigil::redis {

ServerFacts ServerFacts::Of(const NodeStatus& status,
                            const std::string& followed) {
  const bool has_master =
      status.linked || status.role.role == NodeRole::kMaster;
  return {.name = status.server.node_id,
          .address = status.server.address,
          .lineage = status.loading && followed.empty() ? "" : status.lineage,
          .master = has_master ? status.role.master : "",
          .master_address = status.role.master_address,
          .members = status.members,
          .members_version = status.members_version,
          .has_keys = status.keys != 0,
          .source = followed,
          .retired = status.retired,
          .strict = status.failover_mode == "strict"};
}

bool ServerFacts::Lists(const std::string& node) const {
  return std::ranges::count(members, node, &MemberStatus::name) > 0;
}

bool ServerFacts::HasVoter(const std::string& node) const {
  return std::ranges::any_of(members, [&](const MemberStatus& each) {
    return each.name == node && Votes(each.kind);
  });
}

bool ServerFacts::SharesVotes() const {
  return HasVoter(name) &&
         std::ranges::count_if(members, Votes, &MemberStatus::kind) > 1;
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

std::vector<Endpoint> ServerInfo::Peers() const {
  std::vector<Endpoint> peers;
  if (const auto master =
          Endpoint::Of(Text("master_host"), Text("master_port")))
    peers.push_back(*master);
  for (int i = 0;; ++i) {
    // ip=...,port=...,state=...
    const std::vector<std::string> words = absl::StrSplit(
        Text("slave" + std::to_string(i)), absl::ByAnyChar("=,"));
    if (words.size() < 4) return peers;
    if (const auto replica = Endpoint::Of(words[1], words[3]))
      peers.push_back(*replica);
  }
}

ServerFacts ServerInfo::Facts() const {
  ServerFacts facts{
      .name = Text("node_id"),
      .address = Text("address"),
      .lineage = Text("master_replid"),
      .members_version = static_cast<uint64_t>(Number("members_version")),
      .pending = Number("replicaof_pending") != 0,
      .established = Number("master_established") != 0,
      .watched = Number("watched_by_sentinel") != 0,
      .uptime = absl::Seconds(Number("uptime_in_seconds"))};
  if (is_master() || !Text("redis_source").empty()) {
    facts.master = facts.name;
    facts.master_address = facts.address;
  } else if (const auto at =
                 Endpoint::Of(Text("master_host"), Text("master_port"));
             at && Text("master_link_status") == "up") {
    facts.master = Text("master_name");
    facts.master_address = at->ToString();
  }
  for (const auto& [field, text] : fields_) {
    facts.has_keys |= field.starts_with("db") && text.starts_with("keys=");
    // name=...,address=...,kind=...
    const std::vector<std::string> words =
        absl::StrSplit(text, absl::ByAnyChar("=,"));
    if (!field.starts_with("group_member") || words.size() < 6) continue;
    facts.members.push_back({words[1], words[3],
                             words[5] == "read_replica"
                                 ? MemberKind::kReadReplica
                                 : MemberKind::kMember});
  }
  return facts;
}

}  // namespace vigil::redis
