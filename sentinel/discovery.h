// Discovery: finds the nodes whose addresses this sentinel does not know.
//
// A newcomer pings the seeds, the addresses in Options::join, until one of them has told it
// who the members are. With Options::members_move, a node also looks for members that no
// longer answer at their addresses: where their own pings say that they are, and, while there
// is no master, at the seeds. A member that still answers is never looked for, so a copy of
// its directory cannot take its place.
//
// A node may not be in reach at the address that it announces: its port is mapped, or behind a
// tunnel. Then it is dialled at the seed where it has answered, for as long as it does. Otherwise
// the announced address is better, because a seed may be a load balancer.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_DISCOVERY_H_
#define VIGIL_SENTINEL_DISCOVERY_H_

#include <map>
#include <optional>
#include <set>
#include <string>

#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"
#include "sentinel/failover/outbox.h"
#include "sentinel/protocol/options.h"
#include "sentinel/protocol/step.h"

namespace vigil::sentinel {

class Discovery {
 public:
  // The references outlive it.
  Discovery(const Options& options, Topology& topology, Outbox& outbox)
      : options_(options), topology_(topology), outbox_(outbox) {}

  // Whether an Ask to this name was one of SendProbes().
  static bool IsProbe(const std::string& to) { return to.starts_with(kProbe); }

  static std::string ProbeOf(const std::string& address) { return kProbe + address; }

  // Sends `ping` to the addresses that are worth a try, once a ping period.
  void SendProbes(const Ping& ping, MonoTime now);
  void OnPing(const Question& question);
  // The outcomes of a probe.
  void OnAnswer(const std::string& probe, const replication::MemberView& view, MonoTime now);
  void OnFailure(const AskFailed& failed);

  // See Options::upstream. A node is also chained while its upstream has not answered.
  bool IsChained() const;
  // How a chained node should follow; nullopt: its upstream has no stream from a master.
  std::optional<replication::ReplicaOfRequest> ThroughUpstream() const;
  // Whether a witness has pinged this node since its start.
  bool is_watched() const { return is_watched_; }

  // Why the last probe failed; empty: it did not.
  const std::string& failure() const { return failure_; }

 private:
  // Begins the stand-in name of an address. No real name contains this character.
  static constexpr char kProbe = '@';

  bool KnowsNobody() const;
  std::set<std::string> Seeds() const;
  void ChooseRoutes(MonoTime now);
  // The instance of that node, if it may have moved; else nullptr.
  Instance* FindMissing(const std::string& name, NodeId id) const;

  const Options& options_;
  Topology& topology_;
  Outbox& outbox_;
  std::map<std::string, std::string> claimed_;   // addresses, by name
  std::map<std::string, std::string> refusals_;  // last announced, by probe
  // A node has answered at `seed`, when `round` was the newest ping.
  struct Found {
    std::string seed;
    std::string announced;
    uint64_t round = 0;
  };
  std::map<std::string, Found> found_;  // by name
  replication::MemberView upstream_;    // its last answer
  bool upstream_was_master_ = false;
  bool is_watched_ = false;
  MonoTime due_{INT64_MIN};
  std::string failure_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DISCOVERY_H_
