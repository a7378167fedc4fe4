#include "vigil/server/peers/server_info.h"

#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace vigil::redis {

ServerInfo::ServerInfo(std::string_view text) {
  const std::vector<std::string> lines = absl::StrSplit(std::string(text), "\r\n");
  for (const std::string& line : lines) {
    const size_t colon = line.find(':');
    if (colon != std::string::npos) fields_[line.substr(0, colon)] = line.substr(colon + 1);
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
  if (const auto master = Endpoint::Of(Text("master_host"), Text("master_port")))
    peers.push_back(*master);
  for (int i = 0;; ++i) {
    // Each field has the form "ip=...,port=...,state=...".
    const std::vector<std::string> words =
        absl::StrSplit(Text("slave" + std::to_string(i)), absl::ByAnyChar("=,"));
    if (words.size() < 4) return peers;
    if (const auto replica = Endpoint::Of(words[1], words[3])) peers.push_back(*replica);
  }
}

ServerFacts ServerInfo::Facts() const {
  ServerFacts facts;
  facts.proven = false;
  facts.name = Text("node_id");
  facts.address = Text("address");
  facts.lineage = std::strtoull(Text("master_replid").substr(0, 16).c_str(), nullptr, 16);
  facts.founded_ms = static_cast<uint64_t>(Number("group_founded_ms"));
  facts.has_writes = Text("keys_history") != "empty";
  facts.witnessed = Number("named_by_sentinels") != 0;
  facts.pending = Number("replicaof_pending") != 0;
  facts.follows_redis = !Text("redis_source").empty();
  if (is_master() || facts.follows_redis) {
    facts.master = facts.name;
  } else if (Text("master_link_status") == "up") {
    facts.master = Text("master_name");
  }
  for (const auto& [field, text] : fields_) {
    // A member's field has the form "name=...,address=...,kind=...".
    const std::vector<std::string> words = absl::StrSplit(text, absl::ByAnyChar("=,"));
    if (field.starts_with("group_member") && words.size() >= 6)
      facts.members.push_back({words[1], words[3], words[5] != "read_replica"});
  }
  return facts;
}

std::vector<std::pair<std::string, std::string>> InfoFieldsOf(const ServerFacts& own) {
  const auto flag = [](bool is) { return is ? "1" : "0"; };
  return {{"keys_history", own.has_writes ? "young" : "empty"},
          {"named_by_sentinels", flag(own.witnessed)},
          {"group_founded_ms", absl::StrCat(own.founded_ms)}};
}

}  // namespace vigil::redis
