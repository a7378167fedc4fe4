// What servers say about themselves: all of INFO, and the part that Placement needs. Pure.
#ifndef VIGIL_SERVER_PLACEMENT_SERVER_FACTS_H_
#define VIGIL_SERVER_PLACEMENT_SERVER_FACTS_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/redis/config/endpoint.h"
#include "vigil/status.h"

namespace vigil::redis {

struct ServerFacts {
  std::string name = {};
  std::string address = {};
  std::string lineage = {};  // empty: it has no data yet
  // Itself, or the one to which its link is up. Empty: it has none.
  std::string master = {};
  std::string master_address = {};
  std::vector<MemberStatus> members = {};  // with the read replicas
  uint64_t members_version = 0;
  bool pending = false;   // it is about to follow another server
  bool is_redis = false;  // a real one; only its address is known
  bool has_keys = false;
  // Known only of this server: the real Redis that its group follows, and more.
  std::string source = {};
  bool source_lost = false;  // its link to that Redis is down
  bool retired = false;      // see NodeStatus
  bool strict = false;       // the mode of its group
  // Known only of the others.
  bool established = false;  // see PlacementState
  bool watched = false;      // by a sentinel
  absl::Duration uptime = {};

  static ServerFacts Of(const NodeStatus& status,
                        const std::string& followed = {});

  bool has_master() const { return !master.empty(); }
  bool is_master() const { return master == name; }
  bool Lists(const std::string& node) const;
  bool HasVoter(const std::string& node) const;
  // It is one of several voters, or holds such a place after the loss of its disk.
  bool SharesVotes() const;
};

// The fields of another server's answer to INFO.
class ServerInfo {
 public:
  ServerInfo() = default;
  explicit ServerInfo(std::string_view text);

  std::string Text(const std::string& field) const;  // empty: there is none
  int64_t Number(const std::string& field) const;    // 0: likewise

  bool is_master() const { return Text("role") == "master"; }
  bool is_redis() const {
    return !Text("redis_version").empty() && Text("vigil_version").empty();
  }
  // Its master and its replicas.
  std::vector<Endpoint> Peers() const;
  ServerFacts Facts() const;

 private:
  std::map<std::string, std::string> fields_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_SERVER_FACTS_H_
