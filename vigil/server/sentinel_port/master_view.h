// MasterView: the state that a sentinel reports to its clients about one monitored master.
//
// The sentinel's witness reports which server is master. While the witness names no master, the
// last master is flagged as down. A new master without other nodes is also flagged as down for its
// first few seconds, because it may be a member that has lost its disk and is about to rejoin its
// group.
//
// During a migration from Redis, the master may be a real Redis, which a witness cannot watch. The
// view then relies on polling (RedisSurvey), and follows the failovers of Redis' sentinels, until
// the master is a vigil-server.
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

// An event in the format of Redis Sentinel. `name` is also the Pub/Sub channel.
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
  std::optional<absl::Time> answered = {};  // The time of the last answer.
  // The remaining fields apply only to servers.
  MemberKind kind = MemberKind::kMember;
  bool promotable = false;
  ServerInfo info = {};
};

// The results of polling the known servers' Redis ports once.
struct RedisSurvey {
  std::vector<std::pair<Endpoint, ServerInfo>> answers = {};
  // The hello messages of Redis' sentinels since the last poll.
  std::vector<std::string> hellos = {};
};

class MasterView {
 public:
  explicit MasterView(MonitorConfig config);

  // --- Inputs.

  // Records that the configured server `address` has its node at the address `node`. Clients are
  // given `address`. `one_port` is true if the node shares the Redis port, so that `address` also
  // reaches the node.
  void OnFound(const std::string& node, const Endpoint& address, bool one_port = false);
  // Records the Redis addresses that nodes publish in their labels. The rest of `topology` is
  // ignored.
  void OnTopology(const Topology& topology);
  void OnReport(WitnessReport latest, absl::Time now);
  void OnInfo(const std::string& name, ServerInfo info, absl::Time now);
  // Records that a server last heard from the sentinel `id` at the time `heard`.
  void OnSentinel(const std::string& id, const Endpoint& address, absl::Time heard);
  // Records that last_master() is a real Redis. REQUIRES: no witness has reported.
  void OnRedisFound() { watches_redis_ = true; }
  // REQUIRES: watches_redis().
  void OnSurvey(const RedisSurvey& survey, absl::Time now);
  void OnServerEvent(const Event& event);
  void Tick(absl::Time now);
  // Forgets the other sentinels and the servers that are down. The caller then starts a new
  // witness.
  void Reset(absl::Time now);
  // Queues an event about the master.
  void Announce(const std::string& name, const std::string& details = {});

  std::vector<PublishedEvent> TakeEvents();

  // --- Outputs.

  // Returns the configuration, including the currently known servers and sentinels.
  MonitorConfig& config() { return config_; }
  const MonitorConfig& config() const { return config_; }
  const WitnessReport& report() const { return report_; }
  // Seeds() returns the node addresses for the witness, starting with the last master. quorum()
  // returns how many witnesses must agree.
  std::vector<std::string> Seeds() const;
  int quorum() const;
  // Returns the servers in config() that are not known to be up.
  std::vector<Endpoint> MissingServers() const;
  // Returns why no replica could replace the master. Empty if a replica could.
  std::string WhyNoSuccessor() const;
  // Returns the master's address, or nullopt if the master is down.
  std::optional<Endpoint> master() const;
  const Endpoint& last_master() const { return master_.address; }
  const std::map<std::string, RedisInstance>& servers() const { return servers_; }
  int voters() const;
  bool watches_redis() const { return watches_redis_; }

  // The following methods produce the replies to INFO and to the SENTINEL subcommands.
  std::string Summary() const;
  void WriteMaster(Reply& reply, absl::Time now) const;
  void WriteReplicas(Reply& reply, absl::Time now) const;
  void WriteSentinels(Reply& reply, absl::Time now) const;
  // Writes the last master's address even if that master is down, because clients take nil to mean
  // an unknown master name.
  void WriteMasterAddress(Reply& reply) const;
  // Answers SENTINEL CKQUORUM. Replies OK only if a failover would succeed if the master died now.
  void WriteQuorumCheck(Reply& reply) const;

 private:
  void UpdateServers();
  void ListServers();
  void JudgeMaster();
  void Confirm(const std::string& name);
  void AnnounceSwitch(const Endpoint& to);
  void Remember(const Endpoint& server);
  bool NoteAnswers(const RedisSurvey& survey, absl::Time now);
  bool HandleHello(const std::string& hello, absl::Time now);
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
  // Maps a node's address to the address that clients are given for that node.
  std::map<std::string, Endpoint> spellings_;
  std::set<std::string> labelled_;  // The keys of spellings_ whose values come from a node's label.
  // Redis addresses that also reach a node, but differ from the node's own address.
  std::set<std::string> mapped_;
  std::map<std::string, RedisInstance> servers_;    // Indexed by node name.
  std::map<std::string, RedisInstance> sentinels_;  // Indexed by sentinel ID.
  // The last server that was reported to clients as master. Initially the master in sentinel.conf.
  struct {
    std::string name;
    Endpoint address;
    uint64_t epoch = 0;
    bool confirmed = false;
    bool odown = false;
    bool given_up = false;  // True if the servers have reported +odown.
    // The master that Redis' sentinels replaced. It may still act as master.
    Endpoint deposed = {};
  } master_;
  bool watches_redis_ = false;  // If true, servers_ is indexed by address instead of node name.
  std::vector<PublishedEvent> events_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_MASTER_VIEW_H_
