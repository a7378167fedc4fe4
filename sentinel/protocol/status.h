// What a sentinel tells people and clients, as plain values. None of its
// decisions depends on a Profile or a PastFailover.
#ifndef VIGIL_SENTINEL_PROTOCOL_STATUS_H_
#define VIGIL_SENTINEL_PROTOCOL_STATUS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/position.h"
#include "vigil/status.h"

namespace vigil::sentinel {

// What a node says about itself.
struct Profile {
  std::string version = {};  // of its library
  std::map<std::string, std::string> labels = {};
};

// Nodes share no clock, so `report.ended` is not set.
struct PastFailover {
  FailoverReport report;
  absl::Duration age = {};  // since its end
};

// What a forced recovery would do.
struct RecoveryPlan {
  std::vector<replication::Member> survivors;
  std::vector<std::string> lost;  // names
  std::string master;             // the survivor with the greatest position
  Position position;
  std::string possible_loss;
  Epoch previous;  // of the recovery before; {}: none
};

struct PeerReport : PeerStatus {
  Profile profile = {};  // of its last answer
};

struct Status {
  std::string failover = "none";  // state of the failover that runs here
  std::string master;             // the newest known; empty: none
  uint64_t epoch = 0;             // highest epoch number seen
  bool master_down = false;       // subjectively
  bool odown = false;
  bool tilt = false;
  // Of the last promotion seen that may have lost writes of a quorum.
  std::string possible_loss = {};
  // What a forced recovery would do now. kUnavailable: not known yet.
  // kFailedPrecondition: why there can be none.
  absl::StatusOr<RecoveryPlan> recovery = absl::UnavailableError("");
  // The last forced recovery, once every member has it and there is a master.
  Epoch recovered = {};
  std::vector<PeerReport> peers;
  std::string unavailable_reason;  // why no master can commit writes; empty: one can
  std::optional<PastFailover> last_failover = {};  // wherever it was led
  std::vector<Candidate> candidates = {};
  // The witnesses agree that this node is master or should be; or, if it is not master, that
  // another of its group is.
  bool witnessed = false;
  int witnesses = 0;       // that this node hears now
  int witness_quorum = 0;  // see WitnessVotes::quorum
  // IsEstablished has held since the start. It stays true, or one member with a broken network
  // would take all others out of service.
  bool established = false;
  bool watched = false;  // a witness has pinged this node since its start
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_STATUS_H_
