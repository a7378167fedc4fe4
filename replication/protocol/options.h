// The options of ReplicationCore and Replicator. vigil/options.h explains them for users.
#ifndef VIGIL_REPLICATION_PROTOCOL_OPTIONS_H_
#define VIGIL_REPLICATION_PROTOCOL_OPTIONS_H_

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/send_window.h"
#include "vigil/policies.h"

namespace vigil::replication {

// The subset of a node's options that affects membership changes.
struct OpenedWith {
  std::vector<Member> listed = {};  // see Options::listed
  bool memory_only = false;
  bool autopilot = false;  // True if the node wants a vote and may change its address.
  Policy policy = {};      // The policy that the node requests.
  std::string zone = {};
  int max_voters = 0;  // AutopilotOptions::max_voters, or 0 if that is not set.
};

// The size of the largest group, with all nodes that follow the master without a vote.
inline constexpr size_t kNodesMax = 256;

struct Options {
  std::string address;  // where the other members reach this one
  int priority = 100;
  // If not empty, the address of a replica to follow instead of the master. It applies only while
  // this node is a read replica.
  std::string replicate_from;
  // True if every record is synced before it is acknowledged or counted towards a quorum. The
  // member then loses nothing that it acknowledged, even in a power failure.
  bool all_synced = false;
  bool memory_only = false;  // this member has no directory
  // The members that this node was opened with, without identities. Empty if the node was opened
  // with `join`.
  std::vector<Member> listed;
  // True if this node would found a group by itself after losing its data. While it is the only
  // member, it then gives no other node a vote, because two groups could result.
  bool founds_alone = false;
  std::optional<AutopilotOptions> autopilot = {};
  std::string zone = {};  // nodes in one zone may fail together
  // Only with the autopilot. If true, nodes that join a single member stay read replicas until a
  // witness watches the group, just as Redis does not fail over without sentinels. With this
  // option, read replicas also count for min_replicas_to_write, and are removed when they have been
  // down for remove_after.
  bool await_witness = false;
  // If not empty, this node refuses replicas while it is the only node of its group, and gives them
  // this reason.
  std::string refusal_when_alone = {};
  // A master refuses further joining nodes once it has this many nodes, including itself.
  size_t nodes_max = kNodesMax;
  // True if this node is closing and will not return. The autopilot then takes the node's vote, and
  // gives it no new one. The node also avoids the master's role, as if its application were unhealthy.
  bool leaving = false;
  Policy policy = {};  // The policy that this node requests.
  // If true, `policy.spared` (which keys are exempt from eviction) is only the initial value for a
  // new group, and this node never asks to change the recorded value.
  bool inherits_spared = false;
  // The interval of heartbeats on a quiet stream, in both directions. If the two ends have
  // different intervals, the end with the longer interval also answers each heartbeat of the other
  // end.
  absl::Duration heartbeat = absl::Milliseconds(100);
  // The maximum interval between ticks, however long `heartbeat` is. Deadlines, redials and the end
  // of a sync are handled at ticks.
  absl::Duration tick_max = absl::Milliseconds(100);
  // A stream on which nothing arrives for this long is closed. A replica that is catching up
  // doubles its timeout each time that the timeout expires, up to 16 times this value.
  absl::Duration link_timeout = absl::Seconds(1);
  // How long to wait for the first message from a dialled master. link_timeout applies if it is
  // longer. The nodes may have to authenticate first (authentication.h), and with a short timeout a
  // busy machine would never finish doing so.
  absl::Duration dial_timeout = absl::Seconds(3);
  // A master that cannot reach a quorum for this long is isolated.
  absl::Duration isolation_timeout = absl::Milliseconds(500);
  // A master refuses writes if fewer replicas than this have responded within min_replicas_max_lag.
  // 0 disables the check.
  int min_replicas_to_write = 0;
  absl::Duration min_replicas_max_lag = absl::Seconds(10);
  absl::Duration check_period = absl::Minutes(10);
  bool auto_repair = true;
  // The initial and the maximum back-off before a replica dials its master again.
  absl::Duration redial_min = absl::Milliseconds(20);
  absl::Duration redial_max = absl::Milliseconds(500);
  // Approximate size of one message of the stream: large enough that the cost of a message does not
  // matter, small enough that a heartbeat does not wait for it.
  size_t message_bytes = 256 << 10;
  // The maximum number of bytes in flight on a stream. gRPC's buffers on the replica take three
  // times as much memory.
  size_t send_window_bytes = SendWindow::kBytesMax;
  uint32_t protocol = OwnProtocol();  // The newest protocol that this node supports.
  // Until this time the node keeps its group at the previous protocol, so that an upgrade can be
  // rolled back.
  MonoTime rollback_until = {};

  OpenedWith opened_with() const {
    const int max_voters = autopilot ? autopilot->max_voters.value_or(0) : 0;
    return {listed, memory_only, autopilot.has_value(), policy, zone, max_voters};
  }
  // How long either end of a new stream waits for its first message.
  absl::Duration first_message_timeout() const { return std::max(dial_timeout, link_timeout); }
  // How often the core is told that time has passed.
  absl::Duration tick() const { return std::min(heartbeat / 2, tick_max); }
};

// The heartbeat interval of a read replica's stream, as a multiple of Options::heartbeat. A longer
// interval is safe because isolation_timeout ignores read replicas, and link_timeout is at least
// three of these intervals.
inline constexpr int kReaderHeartbeats = 2;

// A routine read (ReadAsked::is_routine) waits about this long at most for a heartbeat to carry its
// request, and as long again for its round. Both together are far below the least max_staleness.
inline constexpr absl::Duration kRoutineDelayMax = absl::Milliseconds(350);

// Returns a heartbeat interval such that three heartbeats fit into `timeout`, within fixed bounds. A
// replica can then pause for about two thirds of an isolation_timeout without isolating its master.
inline absl::Duration HeartbeatFor(absl::Duration timeout) {
  return std::clamp(timeout / 3, absl::Milliseconds(5), absl::Seconds(1));
}

inline absl::Duration LinkTimeoutFor(absl::Duration down_after, absl::Duration heartbeat) {
  return std::max(down_after, 3 * kReaderHeartbeats * heartbeat);
}

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_OPTIONS_H_
