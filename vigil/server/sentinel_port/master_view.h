// MasterView: what a sentinel tells its clients about one monitored master.
//
// The sentinel's witness says who is master. While it names none, the last one is flagged as
// down. So is a new master that has always been alone, for its first seconds: it may be a member
// that has lost its disk, and is about to be claimed.
//
// While a deployment is being replaced, the master may be a real Redis, which has no witness. The
// view then reports what surveys find, and follows the failovers of Redis' sentinels, until the
// master is a vigil-server.
//
// Pure. Thread-compatible.
#ifndef VIGIL_SERVER_SENTINEL_PORT_MASTER_VIEW_H_
#define VIGIL_SERVER_SENTINEL_PORT_MASTER_VIEW_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "vigil/client.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/sentinel_config.h"
#include "vigil/redis/resp/reply.h"
#include "vigil/server/peers/server_info.h"
#include "vigil/witness.h"

namespace vigil::redis {

// In Redis' words. The name is also the channel.
struct PublishedEvent {
  std::string name;
  std::string text;
  friend bool operator==(const PublishedEvent&, const PublishedEvent&) = default;
};

// A server, or another sentinel.
struct RedisInstance {
  Endpoint address = {};
  std::string run_id = {};
  bool down = true;
  std::optional<absl::Time> answered = {};  // last
  // Of a server:
  MemberKind kind = MemberKind::kMember;
  bool promotable = false;
  ServerInfo info = {};
};

// What the Redis ports of the known servers have said since the last survey.
struct RedisSurvey {
  std::vector<std::pair<Endpoint, ServerInfo>> answers = {};
  std::vector<std::string> hellos = {};  // of Redis' sentinels
};

class MasterView {
 public:
  explicit MasterView(MonitorConfig config);

  // --- Inputs.

  // The server at `address` of config() has its node at `node`. Clients get the former.
  // `one_port`: the node has the port of the Redis clients, so `address` leads to it, too.
  void OnFound(const std::string& node, const Endpoint& address, bool one_port = false);
  // Only for the Redis ports of applications, which their nodes publish.
  void OnTopology(const Topology& topology);
  void OnReport(WitnessReport latest, absl::Time now);
  void OnInfo(const std::string& name, ServerInfo info, absl::Time now);
  // A server has heard from this other sentinel at `heard`.
  void OnSentinel(const std::string& id, const Endpoint& address, absl::Time heard);
  // last_master() is a real Redis. REQUIRES: no witness has reported.
  void OnRedisFound() { watches_redis_ = true; }
  // REQUIRES: watches_redis().
  void OnSurvey(const RedisSurvey& survey, absl::Time now);
  void OnServerEvent(const Event& event);
  void Tick(absl::Time now);
  // Forgets the sentinels, and the servers that are down. A new witness will report.
  void Reset(absl::Time now);
  // An event about the master.
  void Announce(const std::string& name, const std::string& details = {});

  std::vector<PublishedEvent> TakeEvents();

  // --- Outputs.

  // With the servers and sentinels that it knows now.
  MonitorConfig& config() { return config_; }
  const MonitorConfig& config() const { return config_; }
  const WitnessReport& report() const { return report_; }
  // For the witness: the addresses of nodes, the last master first; and how many must agree.
  std::vector<std::string> Seeds() const;
  int quorum() const;
  // Those of config() that are not known to be up.
  std::vector<Endpoint> MissingServers() const;
  // Empty: a replica could take the master's place.
  std::string WhyNoSuccessor() const;
  // nullopt: it is down.
  std::optional<Endpoint> master() const;
  const Endpoint& last_master() const { return master_.address; }
  const std::map<std::string, RedisInstance>& servers() const { return servers_; }
  int voters() const;
  bool watches_redis() const { return watches_redis_; }
  // Of all sentinels that are up, the one with this id has the lowest.
  bool IsLeader(const std::string& id) const;

  // The replies of INFO and of the subcommands of SENTINEL.
  std::string Summary() const;
  void WriteMaster(Reply& reply, absl::Time now) const;
  void WriteReplicas(Reply& reply, absl::Time now) const;
  void WriteSentinels(Reply& reply, absl::Time now) const;
  // The last master, also if it is down: to clients, nil means an unknown name.
  void WriteMasterAddress(Reply& reply) const;
  // OK only if the others would replace the master if it died now.
  void WriteQuorumCheck(Reply& reply) const;

 private:
  void UpdateServers();
  void ListServers();
  void JudgeMaster();
  void Confirm(const std::string& name);
  void AnnounceSwitch(const Endpoint& to);
  void Remember(const Endpoint& server);
  bool NoteAnswers(const RedisSurvey& survey, absl::Time now);
  bool ObeyHello(const std::string& hello, absl::Time now);
  void Adopt(const Endpoint& promoted, absl::Time now);
  void SetObjectivelyDown(bool odown);
  void SetDown(RedisInstance& instance, bool down, const std::string& description);
  std::string DescribeMaster() const;
  std::string DescribeServer(const std::string& name) const;
  std::string Describe(const std::string& type, const std::string& name,
                       const Endpoint& address) const;
  std::vector<const RedisInstance*> Replicas() const;

  MonitorConfig config_;
  WitnessReport report_;
  absl::Time reset_at_ = absl::InfinitePast();
  std::map<std::string, Endpoint> spellings_;  // by the address of the node
  std::set<std::string> labelled_;             // those whose spelling is from a label
  std::set<std::string> mapped_;               // those of them that lead to the node by another way
  std::map<std::string, RedisInstance> servers_;    // by the name of the node
  std::map<std::string, RedisInstance> sentinels_;  // by id
  // The last one that was confirmed; at first the one of sentinel.conf.
  struct {
    std::string name;
    Endpoint address;
    uint64_t epoch = 0;
    bool confirmed = false;
    bool odown = false;
    bool given_up = false;  // by the servers
    Endpoint deposed = {};  // by Redis' sentinels; it may not know yet
  } master_;
  bool watches_redis_ = false;  // servers are then named by their addresses
  std::vector<PublishedEvent> events_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_MASTER_VIEW_H_
