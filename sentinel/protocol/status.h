// The status that a sentinel reports to operators and clients, as plain values. No decision of a
// sentinel depends on a Profile or a PastFailover.
#ifndef VIGIL_SENTINEL_PROTOCOL_STATUS_H_
#define VIGIL_SENTINEL_PROTOCOL_STATUS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/position.h"
#include "vigil/status.h"

namespace vigil::sentinel {

// What a node says about itself.
struct Profile {
  std::string version = {};  // The version of the node's Vigil library.
  std::map<std::string, std::string> labels = {};
};

// A finished failover. Nodes share no clock, so `age` is used, and `report.ended` is not set.
struct PastFailover {
  FailoverReport report;
  absl::Duration age = {};  // The time since the failover ended.
};

// What a forced recovery would do.
struct RecoveryPlan {
  std::vector<replication::Member> survivors;
  std::vector<std::string> lost;  // The names of the members that would be removed.
  std::string master;             // the survivor with the greatest position
  Position position;
  std::string possible_loss;
  Epoch previous;  // The epoch of the previous recovery, or zero.
};

struct PeerReport : PeerStatus {
  Profile profile = {};  // From the peer's last answer.
};

// What the default Ack depends on. A voter that is down counts as it last described itself.
struct Voters {
  bool are_all_known = false;  // True if each has answered since this node started.
  bool one_lacks_disk = false;
  bool one_has_disk = false;
};

struct Status {
  std::string failover = "none";  // The state of the failover that this sentinel leads.
  std::string master;             // The newest known master, or empty.
  uint64_t epoch = 0;             // highest epoch number seen
  bool master_down = false;       // True if the master is subjectively down.
  bool odown = false;
  bool tilt = false;
  // Describes the last promotion seen that may have lost committed writes.
  std::string possible_loss = {};
  // What a forced recovery would do now. The error is kUnavailable if that is not known yet, and
  // kFailedPrecondition, with the reason, if no recovery is possible.
  absl::StatusOr<RecoveryPlan> recovery = absl::UnavailableError("");
  // The last forced recovery, once every member has it and there is a master.
  Epoch recovered = {};
  std::vector<PeerReport> peers;
  std::string unavailable_reason;  // Why no master can commit writes. Empty if a master can.
  // The time since which this sentinel has not reached both a master and a quorum, or nullopt if it
  // reaches them now. Before the group has formed, this is the time of the sentinel's start.
  std::optional<MonoTime> no_quorum_since = {};
  absl::Duration failover_time = {};  // See Options::failover_time().
  // The newest known failover, whichever sentinel led it.
  std::optional<PastFailover> last_failover = {};
  std::vector<Candidate> candidates = {};
  // True if the witnesses agree that this node is the master or should be. On a replica, also true
  // if they support another node of its group.
  bool witnessed = false;
  int witnesses = 0;       // The number of witnesses that this node hears now.
  int witness_quorum = 0;  // The lowest quorum that a witness demands, or 0 if none was ever heard.
  // True once this node has caught up and been in touch with every live member, as a member or as a
  // spare (readiness.h). It never becomes false again. If it did, one member with a broken network
  // would make all the other members report that they are not ready.
  bool established = false;
  bool watched = false;  // a witness has pinged this node since its start
  Voters voters = {};
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_STATUS_H_
