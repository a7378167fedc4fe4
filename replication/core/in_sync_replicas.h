// InSyncReplicas: decides which replicas a write with Ack::kInSync waits for, like the in-sync
// replica set behind Kafka's acks=all (protocol.md, "In-sync replicas").
//
//   first acknowledgement ─▶ included ── has applied all earlier records ──▶ in sync
//                             ▲    │                                           │
//     keeps up for kProbation │    └───── delays a write for kPatience ────────┤
//                          lagging ◀───────────────────────────────────────────┘
//
// A write waits for each replica that was included before the write's record was appended. A
// new master has included nobody yet. So for kPatience, its writes also wait for the nodes that it
// *expects* to follow it. A master likewise expects a replica whose stream has ended only so that
// the two nodes can authenticate again.
//
// Pure. Thread-compatible.
// Invariants: released() never falls. Each replica that is in sync has applied the log up to
// released().
#ifndef VIGIL_REPLICATION_CORE_IN_SYNC_REPLICAS_H_
#define VIGIL_REPLICATION_CORE_IN_SYNC_REPLICAS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/position.h"

namespace vigil::replication {

class InSyncReplicas {
 public:
  // Longer than one retransmission of TCP, so that a lost packet does not exclude a replica.
  static constexpr absl::Duration kPatience = absl::Milliseconds(250);
  // A replica that fails again and again delays writes for at most a twentieth of the time.
  static constexpr absl::Duration kProbation = absl::Seconds(5);

  // `last` is the index of the master's epoch record.
  explicit InSyncReplicas(uint64_t last) : last_(last) {}

  // Expects these nodes from `now` on. REQUIRES: no other method has been called.
  void Expect(const std::vector<NodeId>& nodes, MonoTime now);

  // The master's log ends at `last`, and the newest record that a write waits for is `awaited`.
  void OnLog(uint64_t last, uint64_t awaited, MonoTime now);
  void OnApplied(NodeId id, uint64_t applied, MonoTime now);
  // The replica's stream has ended. No write waits for the replica any longer.
  void OnUnlinked(NodeId id);
  // The replica's stream has ended, but the replica is about to open another. If the replica is
  // included, it stays so for kPatience.
  void OnReconnecting(NodeId id, MonoTime now);
  // The master has not run for `pause`. It has sent no record and read no acknowledgement during that
  // time, which therefore counts against no replica.
  void OnPaused(absl::Duration pause, MonoTime now);
  // Returns the replicas that have just begun to count as lagging.
  std::vector<NodeId> OnTick(MonoTime now);

  // Returns the index up to which writes need not wait any longer.
  uint64_t released() const { return released_; }
  bool IsInSync(NodeId id) const;
  // Returns true if a connected replica must show that it keeps up with the end of the log. The
  // master must then hold no record, because that time would count as the replica's lag.
  bool MeasuresLag() const;

 private:
  // An index of the log, and the time since which replicas are expected to apply it.
  struct Target {
    uint64_t index = 0;
    MonoTime since;
  };
  struct Included {
    bool Delays(uint64_t index) const { return index > after && index > applied; }

    uint64_t after = 0;  // The end of the log when the replica was included.
    uint64_t applied = 0;
  };
  struct Lagging {
    Target target;
    MonoTime late_at;  // When the replica last missed a target.
    uint64_t applied = 0;
    bool linked = true;
  };

  void Release();

  uint64_t last_;
  uint64_t released_ = 0;
  std::deque<Target> waits_;  // Ascending, and all above released_.
  std::map<NodeId, Included> included_;
  // The nodes whose first acknowledgement on a new stream is awaited, and since when.
  std::map<NodeId, MonoTime> expected_;
  // An entry outlasts the replica's stream, so that reconnecting does not shorten the probation.
  std::map<NodeId, Lagging> lagging_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_IN_SYNC_REPLICAS_H_
