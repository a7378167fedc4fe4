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

  std::string Text(const std::string& field) const;  // empty: there is none
  int64_t Number(const std::string& field) const;    // 0: likewise

  bool is_master() const { return Text("role") == "master"; }
  bool is_redis() const { return !Text("redis_version").empty() && Text("vigil_version").empty(); }
  // Its master and its replicas.
  std::vector<Endpoint> Peers() const;
  // Enough to obey an operator's REPLICAOF. The result is not `proven`.
  ServerFacts Facts() const;

 private:
  std::map<std::string, std::string> fields_;
};

// The fields of INFO that ServerInfo::Facts reads, and by which version 0.4 ranks two masters.
std::vector<std::pair<std::string, std::string>> InfoFieldsOf(const ServerFacts& own);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_SERVER_INFO_H_
