// Discovery: finds the nodes whose addresses this sentinel does not know.
//
// A joining node pings the seeds, the addresses in Options::join, until one of them has reported
// who the members are. With Options::members_move, a node also searches for members that no longer
// answer at their addresses. It probes the addresses in their own pings and, while there is no
// master, the seeds. A member that still answers is never searched for, so a copy of its directory
// cannot take its place.
//
// A node may be unreachable at the address that it announces, because its port is mapped or behind
// a tunnel. It is then dialled at the seed where it has answered, for as long as it answers there.
// Otherwise the announced address is preferred, because a seed may be a load balancer.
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
  // The arguments must outlive this object.
  Discovery(const Options& options, Topology& topology, Outbox& outbox)
      : options_(options), topology_(topology), outbox_(outbox) {}

  // Returns true if `to` is the placeholder name under which SendProbes() has pinged an address.
  static bool IsProbe(const std::string& to) { return to.starts_with(kProbe); }

  static std::string ProbeOf(const std::string& address) { return kProbe + address; }

  // Sends `ping` to the addresses that are worth a try, once a ping period.
  void SendProbes(const Ping& ping, MonoTime now);
  void OnPing(const Question& question);
  // The outcomes of a probe.
  void OnAnswer(const std::string& probe, const replication::MemberView& view, MonoTime now);
  void OnFailure(const AskFailed& failed);

  // True if this node replicates through another replica (Options::upstream). Also true while that
  // upstream has not answered yet.
  bool IsChained() const;
  // Returns the request that makes a chained node follow its upstream, or nullopt if the upstream
  // has no stream from a master.
  std::optional<replication::ReplicaOfRequest> ThroughUpstream() const;
  // Whether a witness has pinged this node since its start.
  bool is_watched() const { return is_watched_; }

  // Returns why the last probe failed, or an empty string if it succeeded.
  const std::string& failure() const { return failure_; }

 private:
  // The prefix of a probed address' placeholder name. No real name contains this character.
  static constexpr char kProbe = '@';

  bool KnowsNobody() const;
  std::set<std::string> Seeds() const;
  void ChooseRoutes(MonoTime now);
  // Returns the instance of the given node if the node may have moved, and otherwise nullptr.
  Instance* FindMissing(const std::string& name, NodeId id) const;

  const Options& options_;
  Topology& topology_;
  Outbox& outbox_;
  // By member name: the new address that a member has given in its own ping, while it does not
  // answer at its known address.
  std::map<std::string, std::string> claimed_;
  std::map<std::string, std::string> refusals_;  // The last failure announced for each probe.
  // Records that a node has answered a probe at the address `seed`, although it announces the
  // address `announced`. `round` is the number of the newest ping that had been sent by then.
  struct Found {
    std::string seed;
    std::string announced;
    uint64_t round = 0;
  };
  std::map<std::string, Found> found_;  // Keyed by node name.
  replication::MemberView upstream_;    // The last answer of Options::upstream.
  bool upstream_was_master_ = false;
  bool is_watched_ = false;
  MonoTime due_{INT64_MIN};
  std::string failure_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DISCOVERY_H_
