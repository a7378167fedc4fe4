// Options of the replication core and its shell. vigil/options.h explains them.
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

// Those options of a node that matter to a change of members.
struct OpenedWith {
  std::vector<Member> listed = {};  // see Options::listed
  bool memory_only = false;
  bool autopilot = false;  // it wants a vote, and may have moved
  Policy policy = {};      // that it asks for
  std::string zone = {};
};

struct Options {
  std::string address;  // where the other members reach this one
  int priority = 100;
  // The address of a replica to follow instead of the master, as long as the
  // configuration names this node as a read replica. Empty: none.
  std::string replicate_from;
  // Every record is synced before it counts as held or is acknowledged, so this
  // member is formed after a power loss, too.
  bool all_synced = false;
  bool memory_only = false;  // this member has no directory
  // The members that this node was opened with, without identities. Empty: it
  // was opened with `join`.
  std::vector<Member> listed;
  std::optional<AutopilotOptions> autopilot = {};
  std::string zone = {};  // nodes in one zone may fail together
  // With the autopilot: nodes that join a single member are read replicas until a witness
  // watches the group, as Redis does not fail over without sentinels. Then read replicas count
  // for min_replicas_to_write, and are removed after remove_after, too.
  bool await_witness = false;
  Policy policy = {};  // that this node asks for
  // `policy.spared` only seeds a new group. This node asks for no change of a recorded value.
  bool inherits_spared = false;
  // The interval of heartbeats on a quiet stream, in both directions. If the two
  // ends differ, the slower one answers the heartbeats of the other.
  absl::Duration heartbeat = absl::Milliseconds(100);
  // Deadlines, redials and the end of a sync wait for a tick, so ticks do not
  // slow down with the heartbeat beyond this.
  absl::Duration tick_max = absl::Milliseconds(100);
  // A stream on which nothing arrives for this long is closed. A replica that
  // is catching up doubles its timeout each time, up to 16 times this.
  absl::Duration link_timeout = absl::Seconds(1);
  // A dialled master may take this long for its first message, if it is longer
  // than link_timeout. The two nodes may have to authenticate each other first
  // (authentication.h), and a busy machine that had to start again each time
  // would never finish.
  absl::Duration dial_timeout = absl::Seconds(3);
  // A master that reaches fewer than C members for this long is isolated.
  absl::Duration isolation_timeout = absl::Milliseconds(500);
  // A master with fewer good replicas refuses writes; 0: never.
  int min_replicas_to_write = 0;
  absl::Duration min_replicas_max_lag = absl::Seconds(10);
  absl::Duration check_period = absl::Minutes(10);
  bool auto_repair = true;
  // First and longest pause of a replica before it dials its master again.
  absl::Duration redial_min = absl::Milliseconds(20);
  absl::Duration redial_max = absl::Milliseconds(500);
  // Approximate size of one message of the stream: large enough that the cost
  // of a message does not matter, small enough that a heartbeat does not wait
  // for it.
  size_t message_bytes = 256 << 10;
  // What a stream may carry in a round trip. gRPC's buffers for it take a replica three times as much.
  size_t send_window_bytes = SendWindow::kBytesMax;
  uint32_t protocol = OwnProtocol();  // the newest that this node knows
  // Until then this node keeps its group at the previous protocol.
  MonoTime rollback_until = {};

  OpenedWith opened_with() const {
    return {listed, memory_only, autopilot.has_value(), policy, zone};
  }
  // How long either end of a new stream waits for its first message.
  absl::Duration first_message_timeout() const { return std::max(dial_timeout, link_timeout); }
  // How often the core is told that time has passed.
  absl::Duration tick() const { return std::min(heartbeat / 2, tick_max); }
};

// The stream of a read replica may be silent for this many heartbeats. isolation_timeout does not
// apply to it, and link_timeout is ten heartbeats or more.
inline constexpr int kReaderHeartbeats = 2;

// The heartbeat of a node that draws conclusions from a silence of `timeout`: by
// then five are missing.
inline absl::Duration HeartbeatFor(absl::Duration timeout) {
  return std::clamp(timeout / 5, absl::Milliseconds(5), absl::Seconds(1));
}

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_OPTIONS_H_
