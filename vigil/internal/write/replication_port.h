// ReplicationPort: everything that the write path needs besides the engine. A node implements this
// interface with its Replicator. The simulation implements it without threads, so that both run the
// same WriteAdmission and Writer.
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

  // These four methods behave like the Replicator methods of the same names.
  virtual replication::WriteTerms write_terms() const = 0;
  virtual replication::CommitPoint commit_point() const = 0;
  virtual replication::EndedEpoch ended_epoch() const = 0;
  virtual bool isolated() const = 0;
  // Returns the epoch in which the record `index` of this node's log was written.
  virtual Epoch EpochAt(uint64_t index) const = 0;
  // These two methods behave like the Replicator methods of the same names.
  virtual uint64_t epoch_id() const = 0;
  virtual bool Shares(uint64_t epoch_id, uint64_t index) const = 0;
  virtual Lineage lineage() const = 0;
  // Returns the kFailedPrecondition error that names the master.
  virtual absl::Status NotMaster() const = 0;

  // These methods request the sync or the acknowledgements that a write is about to wait for. See
  // the methods of the same names in Replicator.
  virtual void Want(const replication::Awaited& awaited) = 0;
  virtual void Flush() = 0;

  // Hints that the records between the two calls should be replicated in one message.
  virtual void BeginBatch() {}
  virtual void EndBatch() {}
  // Hints that nobody waits for the records after the index `after`, up to `last`.
  virtual void HoldFills(uint64_t /*after*/, uint64_t /*last*/) {}

  // Calls `done` now and whenever the commit point has moved, until `done` returns true or the
  // deadline passes. Used only for writes with OnFull::kWait.
  virtual void AwaitCommits(MonoTime deadline, absl::FunctionRef<bool()> done) = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_REPLICATION_PORT_H_
