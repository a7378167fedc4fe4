// Relay: the read replicas that follow this replica instead of the master.
//
//   master ──▶ b ──▶ read replica ──▶ read replica
//
// The chained replicas receive what arrives on this replica's upstream link. When that link ends,
// for example because the master or the data set changes, this replica closes their streams and
// they reconnect. This also breaks any cycle of replicas, because a replica that changes its source
// disconnects its followers.
//
// Acknowledgements from chained replicas do not count towards a quorum. When a chained replica
// needs a read index, this replica requests one as if the read were its own. Each chained replica
// has at most one request in flight, and reads that arrive meanwhile share the next request.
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
    uint64_t reads = 0;       // The highest read number that the replica has requested.
    uint64_t reads_sent = 0;  // The highest read number forwarded to the master.
    bool waits = false;       // True while waiting for the master's answer.
  };

  // Sets the stream on which this node receives the log, or 0 if there is none. A change closes the
  // streams of the chained replicas.
  void SetSource(LinkId source, Actions& actions);

  // Adds a replica. Closes an older stream of the same node.
  void Link(LinkId link, const Member& member, MonoTime now, Actions& actions);
  void Unlink(LinkId link) { replicas_.erase(link); }
  bool Has(LinkId link) const { return replicas_.contains(link); }
  void OnAck(LinkId link, const ReplicaAck& ack, MonoTime now);
  // Closes the streams of silent replicas.
  void OnTick(MonoTime now, absl::Duration timeout, Actions& actions);

  // Returns true if the caller should now request a read index for the replica on `link`, and in
  // that case marks its reads as forwarded.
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
