// What servers say about themselves: all of INFO, and the part that Placement needs. Pure.
#ifndef VIGIL_SERVER_PLACEMENT_SERVER_FACTS_H_
#define VIGIL_SERVER_PLACEMENT_SERVER_FACTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/status.h"

namespace vigil::redis {

// How long servers wait for others that start at about the same time.
inline constexpr absl::Duration kGracePeriod = absl::Seconds(5);

// What a server has held in its present group.
enum class History {
  kEmpty,  // its log has no write
  kYoung,  // its log has writes, even if no key is left of them
  kLoaded,  // the keys of its RDB or append-only file, with which it has founded the group
  kRestored,  // likewise, and somebody has put that file there: it is a backup
  // The group has been up for a minute since its first write. If a member that lost its disk has
  // founded the group, the application has gone on without the old data.
  kEstablished,
};
// In files and in INFO.
inline constexpr std::string_view kHistories[] = {"empty", "young", "loaded",
                                                  "restored", "established"};

// What a server brings to a meeting with another group (rivalry.h).
struct Standing {
  History history = History::kEmpty;
  bool promised = false;    // it may hold writes that a quorum has acknowledged
  bool detached = false;    // see PlacementState::Company
  bool named = false;       // sentinels agree on its group
  uint64_t founded_ms = 0;  // its group, by the founder's wall clock
  std::vector<std::string> peers = {};  // see PlacementState
  std::vector<std::string> hints = {};  // the addresses in its files
  std::string superseded_by = {};       // see PlacementState

  // The fields of INFO from which ServerInfo reads it.
  std::vector<std::pair<std::string, std::string>> ToInfo() const;
};

struct ServerFacts {
  std::string name = {};
  std::string address = {};
  std::string lineage = {};  // empty: its log has no record yet
  // Itself, or the one to which its link is up. Empty: it has none.
  std::string master = {};
  std::string master_address = {};  // without a master: that of its replicaof
  std::vector<MemberStatus> members = {};  // with the read replicas
  uint64_t members_version = 0;
  uint64_t epoch = 0;
  bool pending = false;   // it is about to follow another server
  bool is_redis = false;  // a real one; only its address is known
  // In memory, at this moment. To find out whether it has data, ask has_history().
  bool has_keys = false;
  bool strict = false;  // the mode of its group
  Standing standing = {};
  std::string source = {};  // the real Redis that its group follows
  // The rest is known only of this server.
  bool source_lost = false;  // its link to that Redis is down
  bool stores = true;
  bool retired = false;  // see NodeStatus
  bool syncing = false;  // likewise; it has no `master` until the sync ends
  std::vector<std::string> replicas =
      {};  // the addresses of those that are linked

  // `has_writes`: in the node's log. Placement::Describe adds the rest of the standing.
  static ServerFacts Of(const NodeStatus& status, bool has_writes = false);

  bool has_history() const { return standing.history != History::kEmpty; }
  bool has_master() const { return !master.empty(); }
  bool is_master() const { return master == name; }
  bool Lists(const std::string& node) const;
  bool HasVoter(const std::string& node) const;
  // It is one of several voters, or holds such a place after the loss of its disk.
  bool SharesVotes() const;
};

// Asks the server at an address. nullopt: it does not answer, or is this one.
using Look = absl::FunctionRef<std::optional<ServerFacts>(const std::string&)>;

// The master that one gets by following `server`, in its own words. nullopt: there is none, or it
// is about to follow another.
std::optional<ServerFacts> MasterBehind(std::optional<ServerFacts> server,
                                        Look look);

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
  Standing StandingOf(const ServerFacts& server) const;

  std::map<std::string, std::string> fields_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_SERVER_FACTS_H_
