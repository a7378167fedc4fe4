// Recovery: loads the data set of a storage into memory.
//
// It loads the snapshot, and then applies the log after the checkpoint with the same Shard::Apply
// that live writes use, both on several threads. The result is exactly the data set after some
// record of the log. The newest part of the log is in the ring again, for replicas that were
// disconnected for a moment. All of it is durable afterwards.
//
// The snapshot must have its sums, and the log must follow it without a gap. So whichever file is
// lost, recovery notices it.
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

// `shard_set` must be empty. It is loaded sooner with the hash seed of the storage's snapshot.
// kDataLoss: the storage is damaged, or its parts contradict each other.
// kInternal: it cannot be synced.
// kDeadlineExceeded, kCancelled: as `limit` says.
absl::StatusOr<Recovered> Recover(Storage& storage, ShardSet shard_set, size_t log_memory_bytes,
                                  TaskRegistry& tasks, const Limit& limit = {});

// Adds to a kDataLoss error what an operator can do, unless it says so already.
absl::Status WithRecoveryHint(const absl::Status& s);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_RECOVERY_H_
