// ReplicationPort: all that the write path needs besides the engine. A node
// implements it with its Replicator, and the simulation without threads, so both
// run the same WriteAdmission and Writer.
#ifndef VIGIL_INTERNAL_WRITE_REPLICATION_PORT_H_
#define VIGIL_INTERNAL_WRITE_REPLICATION_PORT_H_

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/commit_point.h"
#include "replication/protocol/position.h"
#include "replication/status_snapshot.h"

namespace vigil {

class ReplicationPort {
 public:
  virtual ~ReplicationPort() = default;

  // As in Replicator.
  virtual replication::WriteTerms write_terms() const = 0;
  virtual replication::CommitPoint commit_point() const = 0;
  virtual replication::EndedEpoch ended_epoch() const = 0;
  virtual bool isolated() const = 0;
  // The epoch that wrote the record `index` of this node's log.
  virtual Epoch EpochAt(uint64_t index) const = 0;
  virtual Lineage lineage() const = 0;
  // The kFailedPrecondition that names the master.
  virtual absl::Status NotMaster() const = 0;

  // As in Engine and Replicator: a write is about to wait for this.
  virtual void RequestSync(uint64_t index) = 0;
  virtual void AskHeld(uint64_t index) = 0;
  virtual void AskDurable(uint64_t index) = 0;
  virtual void AskQuorum() = 0;

  // Calls `done` now and whenever the commit point has moved, until it returns
  // true or the deadline passes. Only writes with OnFull::kWait get here.
  virtual void AwaitCommits(MonoTime deadline, absl::FunctionRef<bool()> done) = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_REPLICATION_PORT_H_
