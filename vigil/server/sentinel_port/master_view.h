// MasterView: what a sentinel tells its clients about one monitored master.
//
// The servers decide who is master, and their topology says so at once. But a name
// in it is not enough: the master may have died, and come back empty at the same
// address. So a master is *confirmed* only by its own INFO, asked for after the
// topology last changed it. A stray one (ServerInfo::IsStray) is confirmed only if
// no other server is known, and its old group has had the time to claim it. A master
// that is not confirmed is flagged as down.
//
// Pure. Thread-compatible.
#ifndef VIGIL_SERVER_SENTINEL_PORT_MASTER_VIEW_H_
#define VIGIL_SERVER_SENTINEL_PORT_MASTER_VIEW_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "vigil/client.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/sentinel_config.h"
#include "vigil/redis/resp/reply.h"

namespace vigil::redis {

// In Redis' words. The name is also the channel.
struct SentinelEvent {
  std::string name;
  std::string text;
  friend bool operator==(const SentinelEvent&, const SentinelEvent&) = default;
};

// A server, or another sentinel.
struct Instance {
  Endpoint address = {};
  std::string run_id = {};
  bool down = true;
  std::optional<absl::Time> answered = {};  // last
  // Of a server:
  MemberKind kind = MemberKind::kMember;
  bool configured = false;  // the address is spelt as in sentinel.conf
  ServerInfo info = {};
};

class MasterView {
 public:
  explicit MasterView(MonitorConfig config);

  // --- Inputs.

  // The server at an address of config() has this name.
  void OnFound(const std::string& name, const Endpoint& address);
  void OnTopology(const Topology& topology);
  // `asked` is what generation() was before the question.
  void OnInfo(const std::string& name, ServerInfo info, uint64_t asked,
              absl::Time now);
  // A server has heard from this other sentinel at `heard`.
  void OnSentinel(const std::string& id, const Endpoint& address,
                  absl::Time heard);
  void OnServerEvent(const Event& event);
  void Tick(absl::Time now);
  // Forgets the sentinels, and the servers that the group does not name.
  void Reset();
  // An event about the master.
  void Announce(const std::string& name, const std::string& details = {});

  std::vector<SentinelEvent> TakeEvents();

  // --- Outputs.

  MonitorConfig& config() { return config_; }
  uint64_t generation() const { return generation_; }
  // nullopt: none is confirmed.
  std::optional<Endpoint> master() const;
  const Endpoint& last_master() const { return master_.address; }
  const std::map<std::string, Instance>& servers() const { return servers_; }
  int voters() const;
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
  void Confirm(const std::string& name);
  bool KnowsOthers() const;
  void SetDown(Instance& instance, bool down, const std::string& description);
  std::string DescribeMaster() const;
  std::string DescribeServer(const std::string& name) const;
  std::string Describe(const std::string& type, const std::string& name,
                       const Endpoint& address) const;
  std::vector<const Instance*> Replicas() const;

  MonitorConfig config_;
  Topology topology_;
  uint64_t generation_ = 0;
  std::map<std::string, Instance> servers_;    // by the name of the node
  std::map<std::string, Instance> sentinels_;  // by id
  // The last one that was confirmed; at first the one of sentinel.conf.
  struct {
    std::string name;
    Endpoint address;
    uint64_t epoch = 0;
    bool confirmed = false;
    bool odown = false;
  } master_;
  std::vector<SentinelEvent> events_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_MASTER_VIEW_H_
