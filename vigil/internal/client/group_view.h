// GroupView: a client's view of its group, built from the nodes' reports. It decides which
// addresses to poll, which node is master, and where a call goes.
//
// Normally the master with the highest epoch wins, and a node's last report is kept when the node
// stops answering. The client therefore does not return to an old master that is on its side of a
// partition. However, a group that was restored from a backup, or has lost all its data, starts
// again with low epochs. A master that a majority of its members currently name therefore takes
// precedence over a higher epoch.
//
// A group of CacheNodes may start over at any of the addresses that its name lists, and some of those
// nodes may have no group. So for CacheNodes, every address of a seed's host name is a seed, too.
//
// A wrong guess is harmless: a write is applied only in the epoch for which it was sent, and only
// by that epoch's master.
//
// Pure. Thread-compatible.
#ifndef VIGIL_INTERNAL_CLIENT_GROUP_VIEW_H_
#define VIGIL_INTERNAL_CLIENT_GROUP_VIEW_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/client.h"
#include "vigil/internal/forward/forward_core.h"
#include "vigil/internal/rpc/admin_message.h"

namespace vigil {

// The node to which a call goes.
struct CallTarget {
  std::string name = {};  // The node's name. Empty means the master.
  bool or_any = false;    // If true, any node may be used while the master does not answer.
};

class GroupView {
 public:
  struct Choice {
    absl::StatusOr<std::string> address;
    bool worth_waiting = false;  // True if `address` is an error that may go away soon.
  };

  // `group` is the expected name of the group. If it is empty, the first report decides the name.
  GroupView(const std::vector<std::string>& seeds, std::string group);

  // Records a node's report. Returns false if the report is not accepted. A report from another
  // group, or with an incompatible protocol, counts as a failure.
  bool OnReport(const std::string& address, admin::NodeReport report);
  // Records a failed poll. `tentative` is true if the failure does not prove that the node is
  // unreachable, for example because its host name is not resolved yet. The address then does not
  // count as tried.
  void OnFailure(const std::string& address, absl::Status why, bool tentative = false);
  // If the nodes are CacheNodes, calls `list` for the current addresses of each seed.
  void ListSeeds(absl::FunctionRef<std::vector<std::string>(const std::string&)> list);

  // Returns the addresses to poll: the seeds and the current members.
  std::vector<std::string> addresses() const;
  Topology topology() const;
  // Returns where writes go.
  std::optional<ForwardRoute> route() const;
  Choice Choose(const CallTarget& target) const;
  bool HasFailed(const std::string& address) const;
  // Returns true if every address has been tried.
  bool asked_all() const;
  // Returns true if only CacheNodes without a master have answered. Such a node cannot name others.
  bool seeks_group() const { return best_.cache_node && best_.master.empty(); }
  // Returns the size of the largest write that the group accepts, or 0 if it is not known yet.
  uint64_t command_bytes_max() const;
  // Returns true if the group's failover mode does not allow quorum Acks. The master's last report
  // decides, or another node's report until the master has answered. Returns false before any node
  // has answered.
  bool refuses_quorum_acks() const;
  // Returns true if this client knows that its writes cannot reach a quorum, now or after a
  // failover: the client has tried every address, no majority of the voting members answers, and no
  // master reports a quorum. In a group that refuses quorum Acks, true means that the master does
  // not answer.
  bool lacks_quorum() const;

 private:
  struct Peer {
    absl::Status reachable = absl::UnavailableError("it has not answered yet");
    bool asked = false;
    std::optional<admin::NodeReport> report;
  };
  using Peers = std::map<std::string, Peer>;

  bool IsSeed(const std::string& address) const {
    return seeds_.contains(address) || listed_.contains(address);
  }
  void ChooseBest();
  bool HasMajority(const admin::NodeReport& report) const;
  // Returns the peer at whose address the node `name` answers. That need not be the node's
  // advertised address. If the node does not answer anywhere, returns the peer at the advertised
  // address.
  Peers::const_iterator Find(const std::string& name) const;
  // Returns a node that answers, preferably one that has the group's data. Returns end() if none
  // answers.
  Peers::const_iterator BestReachable() const;
  std::vector<MemberStatus> Nodes() const;
  absl::Status CheckAnyReachable() const;

  const std::set<std::string> seeds_;
  std::set<std::string> listed_;  // The result of ListSeeds().
  std::string group_;
  Peers peers_;             // Keyed by address.
  admin::NodeReport best_;  // The most trustworthy report, as selected by ChooseBest().
};

// Returns true if a listener that has seen `a` must be notified of `b`. Differences in the text of
// errors are ignored.
bool Differs(const Topology& a, const Topology& b);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_GROUP_VIEW_H_
