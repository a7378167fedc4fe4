// Recovery: loads the data set of a storage into memory.
//
// It loads the snapshot, and then applies the log after the checkpoint with the same Shard::Apply
// that live writes use. Both steps run on several threads. The result is exactly the data set after
// some record of the log. The newest part of the log is put back into the in-memory ring, for
// replicas that were briefly disconnected. Everything that was recovered is durable afterwards.
//
// The snapshot must match its stored counts and checksum, and the log must follow it without a gap.
// So recovery notices the loss of any file.
#ifndef VIGIL_ENGINE_SNAPSHOT_RECOVERY_H_
#define VIGIL_ENGINE_SNAPSHOT_RECOVERY_H_

#include <cstddef>

#include "absl/status/statusor.h"
#include "engine/concurrency/limit.h"
#include "engine/keyspace/shard_set.h"
#include "engine/log/log_ring.h"
#include "engine/stats/task_registry.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

struct Recovered {
  ShardSet shard_set;
  LogRing ring;
};

// Loads `storage` into `shard_set`, which must be empty. Loading is faster if `shard_set` has the
// hash seed of the stored snapshot.
// kDataLoss: the storage is damaged, or its parts contradict each other.
// kInternal: the storage cannot be synced.
// kDeadlineExceeded, kCancelled: `limit` has expired or was cancelled.
absl::StatusOr<Recovered> Recover(Storage& storage, ShardSet shard_set, size_t log_memory_bytes,
                                  TaskRegistry& tasks, const Limit& limit = {});

// Adds advice for the operator to a kDataLoss error, unless the error already has advice.
absl::Status WithRecoveryHint(const absl::Status& s);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_RECOVERY_H_
