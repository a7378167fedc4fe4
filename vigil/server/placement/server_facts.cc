#include "vigil/server/placement/server_facts.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "vigil/redis/config/deployment.h"

namespace vigil::redis {

ServerFacts ServerFacts::Of(const NodeStatus& status, bool has_writes) {
  const bool has_master =
      status.linked || status.role.role == NodeRole::kMaster;
  ServerFacts facts{
      .name = status.server.node_id,
      .address = status.server.address,
      // Also while it is loading: it may only have unloaded its keys for a full sync.
      .lineage = status.last_index > 0 ? status.lineage : "",
      .master = has_master ? status.role.master : "",
      .master_address = status.role.master_address,
      .members = status.members,
      .members_version = status.members_version,
      .epoch = status.role.epoch,
      .has_keys = status.keys != 0,
      .strict = status.failover_mode == "strict",
      .standing = {.history = has_writes ? History::kYoung : History::kEmpty},
      .retired = status.retired,
      .syncing = status.syncing};
  for (const ReplicaStatus& replica : status.replicas) {
    if (replica.linked) facts.replicas.push_back(replica.address);
  }
  return facts;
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

std::optional<ServerFacts> MasterBehind(std::optional<ServerFacts> server,
                                        Look look) {
  if (server && !server->pending && server->has_master() &&
      !server->is_master())
    server = look(server->master_address);
  return server && server->is_master() && !server->pending ? server
                                                           : std::nullopt;
}

std::vector<std::pair<std::string, std::string>> Standing::ToInfo() const {
  const auto flag = [](bool is) { return is ? "1" : "0"; };
  return {
      {"keys_history", std::string(kHistories[static_cast<size_t>(history)])},
      {"holds_quorum_writes", flag(promised)},
      {"detached", flag(detached)},
      {"named_by_sentinels", flag(named)},
      {"group_founded_ms", absl::StrCat(founded_ms)},
      {"known_peers", absl::StrJoin(peers, ",")},
      {"known_servers", absl::StrJoin(hints, ",")},
      {"superseded_by", superseded_by}};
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
      .epoch = static_cast<uint64_t>(Number("epoch")),
      .pending = Number("replicaof_pending") != 0,
      .strict = Text("failover_mode") == "strict"};
  facts.source = Text("redis_source");
  if (is_master() || !facts.source.empty()) {
    facts.master = facts.name;
    facts.master_address = facts.address;
  } else if (const auto at =
                 Endpoint::Of(Text("master_host"), Text("master_port"))) {
    if (Text("master_link_status") == "up") facts.master = Text("master_name");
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
  facts.standing = StandingOf(facts);
  return facts;
}

Standing ServerInfo::StandingOf(const ServerFacts& server) const {
  // The keys are counted now, and the rest is up to a moment old.
  Standing standing{
      .history = server.has_keys ? History::kYoung : History::kEmpty,
      .promised = server.has_keys && server.strict && server.SharesVotes()};
  const auto told = std::ranges::find(kHistories, Text("keys_history"));
  if (told == std::end(kHistories)) {  // it has not judged itself yet
    standing.named = server.is_master() && Number("watched_by_sentinel") != 0;
    // One that is alone may be a wiped member or a copy, so it loses against its equals.
    standing.founded_ms = server.members.size() == 1 ? INT64_MAX : 0;
    return standing;
  }
  standing.history =
      std::max(standing.history, static_cast<History>(told - kHistories));
  standing.promised |= Number("holds_quorum_writes") != 0;
  standing.detached = Number("detached") != 0;
  standing.named = Number("named_by_sentinels") != 0;
  standing.founded_ms = static_cast<uint64_t>(Number("group_founded_ms"));
  standing.peers = absl::StrSplit(Text("known_peers"), ',', absl::SkipEmpty());
  standing.hints =
      absl::StrSplit(Text("known_servers"), ',', absl::SkipEmpty());
  standing.superseded_by = Text("superseded_by");
  return standing;
}

}  // namespace vigil::redis
