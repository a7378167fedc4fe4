// ServerInfo: the fields of another server's answer to INFO. Pure.
#ifndef VIGIL_SERVER_PEERS_SERVER_INFO_H_
#define VIGIL_SERVER_PEERS_SERVER_INFO_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "vigil/redis/config/endpoint.h"
#include "vigil/server/placement/server_facts.h"

namespace vigil::redis {

class ServerInfo {
 public:
  ServerInfo() = default;
  explicit ServerInfo(std::string_view text);

  std::string Text(const std::string& field) const;  // Empty if the field is missing.
  int64_t Number(const std::string& field) const;    // Zero if the field is missing.

  bool is_master() const { return Text("role") == "master"; }
  bool is_redis() const { return !Text("redis_version").empty() && Text("vigil_version").empty(); }
  // Returns the addresses of the server's master and replicas.
  std::vector<Endpoint> Peers() const;
  // Returns the facts that are needed to execute an operator's REPLICAOF. The result has `proven`
  // set to false, because a reply to INFO does not authenticate the server.
  ServerFacts Facts() const;

 private:
  std::map<std::string, std::string> fields_;
};

// Returns this server's extra INFO fields. ServerInfo::Facts() reads them.
std::vector<std::pair<std::string, std::string>> InfoFieldsOf(const ServerFacts& own);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_SERVER_INFO_H_
