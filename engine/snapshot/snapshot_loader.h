// SnapshotLoader: inserts the blobs of a snapshot into shards that nobody else uses yet. It is used
// at start-up and in a full sync.
//
// Blobs may come in any order. If a key comes twice, the newer version is kept. If the snapshot was
// taken with the hash seed of these shards, each blob covers only one shard or a few. Threads that
// load distant blobs then never wait for each other.
//
// Thread-safety: thread-safe. Lifetime: `shard_set` outlives it.
#ifndef VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_LOADER_H_
#define VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_LOADER_H_

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/concurrency/mutex.h"
#include "engine/keyspace/shard_set.h"

namespace vigil::engine {

class SnapshotLoader {
 public:
  // No entry may be newer than `version_max`.
  explicit SnapshotLoader(ShardSet& shard_set, uint64_t version_max = UINT64_MAX)
      : shard_set_(shard_set), version_max_(version_max), shard_mutexes_(shard_set.size()) {}

  // Inserts the entries of `blob`, and returns their number. Returns kDataLoss and inserts nothing
  // if `blob` holds anything but valid entries.
  absl::StatusOr<size_t> Add(std::string_view blob);

 private:
  ShardSet& shard_set_;
  const uint64_t version_max_;
  std::vector<Mutex> shard_mutexes_;  // Element i guards shard i.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_SNAPSHOT_LOADER_H_
