// GroupView: what a client makes of the nodes' reports: which addresses to ask, who
// is master, and where a call goes.
//
// The master of the highest epoch counts, and a node's last report stays when it
// stops answering. So an old master that is cut off together with this client does
// not come back. But a group that was restored, or lost all its memory, begins with
// low epochs again. So a master that a majority of its members name now comes first.
//
// A wrong guess is harmless: a write is applied only in the epoch for which it was
// sent, and only by that epoch's master.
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

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/client.h"
#include "vigil/internal/forward/forward_core.h"
#include "vigil/internal/rpc/admin_message.h"

namespace vigil {

// The node to which a call goes.
struct CallTarget {
  std::string name = {};  // empty: the master
  bool or_any = false;    // any node, while the master does not answer
};

class GroupView {
 public:
  struct Choice {
    absl::StatusOr<std::string> address;
    bool worth_waiting = false;  // of an error
  };

  // `group` is as in ClientOptions.
  GroupView(const std::vector<std::string>& seeds, std::string group);

  // False: the report is of another group, and counts as a failure.
  bool OnReport(const std::string& address, admin::NodeReport report);
  // `tentative`: as in admin::RpcResult.
  void OnFailure(const std::string& address, absl::Status why, bool tentative = false);

  // The seeds, and the addresses of the present members.
  std::vector<std::string> addresses() const;
  Topology topology() const;
  std::optional<ForwardRoute> route() const;
  Choice Choose(const CallTarget& target) const;
  bool HasFailed(const std::string& address) const;
  // Whether every address has been tried.
  bool asked_all() const;
  uint64_t command_bytes_max() const;  // 0: not known
  // Whether the group's mode has no quorum Acks. The master's last report decides, or another
  // node's report until the master has answered. Returns false before any node has answered.
  bool refuses_quorum_acks() const;
  // Whether this client knows that its writes cannot reach a quorum, now or after a failover: it
  // has tried every address, no majority of the voting members answers, and no master says that it
  // has a quorum. In a group that refuses quorum Acks, it means that the master does not answer.
  bool lacks_quorum() const;

 private:
  struct Peer {
    absl::Status reachable = absl::UnavailableError("it has not answered yet");
    bool asked = false;
    std::optional<admin::NodeReport> report;
  };
  using Peers = std::map<std::string, Peer>;

  void ChooseBest();
  bool HasMajority(const admin::NodeReport& report) const;
  // The address at which a node answers, which need not be its own; or else its own.
  Peers::const_iterator Find(const std::string& name) const;
  // Of the nodes that answer, one that has the group's data, if any has.
  Peers::const_iterator BestInReach() const;
  std::vector<MemberStatus> Nodes() const;
  absl::Status NobodyAnswers() const;

  const std::set<std::string> seeds_;
  std::string group_;
  Peers peers_;             // by address
  admin::NodeReport best_;  // the one that counts
};

// Whether a listener needs to hear of `b` after `a`. Words of errors do not count.
bool Differs(const Topology& a, const Topology& b);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_GROUP_VIEW_H_
