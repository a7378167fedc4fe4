// Staging: the second data set that a full sync builds beside the present one.
//
// The master sends a snapshot and its log. Snapshot entries and log records may arrive interleaved,
// as long as the log itself is in order. The snapshot's *floor* is a log index: all entries that
// are still to come include the effects of the records up to it. A record is held back until the
// floor reaches its index. That happens soon if the log arrives as fast as the snapshot. So no
// partial update is applied before the value that it changes has arrived, and no late entry brings
// back a deleted key.
//
// Thread-safety: one caller. Lifetime: `storage` outlives it.
// Invariants: the storage has staged everything that is in memory here.
#ifndef VIGIL_ENGINE_SNAPSHOT_STAGING_H_
#define VIGIL_ENGINE_SNAPSHOT_STAGING_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/keyspace/shard_set.h"
#include "engine/log/log_ring.h"
#include "engine/record/record.h"
#include "engine/snapshot/resync.h"
#include "engine/snapshot/snapshot_loader.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class Staging final : public Resync {
 public:
  // `storage` may be null. REQUIRES: if it is not null, storage->BeginStaging() was called.
  Staging(Storage* storage, ShardSet shard_set, uint64_t begin_index, size_t log_memory_bytes)
      : storage_(storage),
        log_memory_bytes_(log_memory_bytes),
        shard_set_(std::move(shard_set)),
        ring_(begin_index) {
    ring_.AllocateFrom(shard_set_[0].options().large_memory);
  }

  // Hints that about `keys` entries will be added.
  void Expect(size_t keys) { shard_set_.Expect(keys); }
  // These two methods add nothing if their input is invalid.
  absl::StatusOr<size_t> AddEntries(std::string records, uint64_t floor) override;
  absl::Status AddLog(std::string_view records) override;

  uint64_t last_index() const override { return ring_.last_index(); }
  size_t held_bytes() const { return held_bytes_; }
  size_t bytes() const override { return shard_set_.used_bytes() + ring_.bytes() + held_bytes_; }

  absl::Status CommitToStorage(const MetaMap& meta) override;
  LogRing CommitToMemory(DataSet& data) override;
  // Moves out the shards that were built. No entries may be added afterwards.
  ShardSet TakeShards() {
    RaiseFloor(UINT64_MAX);
    shard_set_.Expect(0);
    return std::move(shard_set_);
  }

 private:
  void RaiseFloor(uint64_t floor);

  Storage* const storage_;
  const size_t log_memory_bytes_;
  ShardSet shard_set_;
  SnapshotLoader loader_{shard_set_};
  LogRing ring_;
  uint64_t floor_ = 0;            // The highest floor passed to AddEntries().
  std::deque<std::string> held_;  // The records above the floor, one per string.
  size_t held_bytes_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_STAGING_H_
