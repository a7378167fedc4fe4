// Relay: the read replicas that follow this replica instead of the master.
//
//   master ──▶ b ──▶ read replica ──▶ read replica
//
// These chained replicas get what arrives on this replica's own stream, and
// only while that stream lasts. When it ends (another master, another data
// set), this replica closes theirs, and they begin anew. So a ring of replicas
// cannot last either: a replica that changes its source closes the streams that
// it feeds.
//
// Their acknowledgements count for nothing. If a read of theirs needs a
// read index, this replica asks as if the read were its own. Each of them
// has one request under way at a time; reads that arrive meanwhile share the
// next one.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_RELAY_H_
#define VIGIL_REPLICATION_CORE_RELAY_H_

#include <cstdint>
#include <map>
#include <string_view>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/core/master_core.h"
#include "replication/protocol/action.h"

namespace vigil::replication {

class Relay {
 public:
  struct Replica {
    Member member;
    ReplicaProgress progress;
    uint64_t reads = 0;       // the replica has asked up to this number
    uint64_t reads_sent = 0;  // and the master was asked up to this one
    bool waits = false;       // for the master's answer
  };

  // `source` is the stream that brings the log now; 0: none. If it has changed,
  // closes the streams of the chained replicas.
  void SetSource(LinkId source, Actions& actions);

  // Adds a replica. Closes an older stream of the same node.
  void Link(LinkId link, const Member& member, MonoTime now, Actions& actions);
  void Unlink(LinkId link) { replicas_.erase(link); }
  bool Has(LinkId link) const { return replicas_.contains(link); }
  void OnAck(LinkId link, const ReplicaAck& ack, MonoTime now);
  // Closes the streams of silent replicas.
  void OnTick(MonoTime now, absl::Duration timeout, Actions& actions);

  // Whether to ask the master now for this replica's reads. If so, they count
  // as asked.
  bool TakeReads(LinkId link);
  // Passes the master's answer on: the reads must see the log up to `index`.
  void OnReadIndex(LinkId link, uint64_t index, Actions& actions);

  const std::map<LinkId, Replica>& replicas() const { return replicas_; }

 private:
  void Close(LinkId link, std::string_view why, Actions& actions);

  LinkId source_ = 0;
  std::map<LinkId, Replica> replicas_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_RELAY_H_
