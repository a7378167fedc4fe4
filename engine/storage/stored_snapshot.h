// StoredSnapshot: what a storage knows about its snapshot without reading it.
#ifndef VIGIL_ENGINE_STORAGE_STORED_SNAPSHOT_H_
#define VIGIL_ENGINE_STORAGE_STORED_SNAPSHOT_H_

#include <cstdint>
#include <string_view>

#include "absl/time/time.h"
#include "engine/record/record.h"

namespace vigil::engine {

// Totals over the blobs of a snapshot, independent of their order. The loader computes the totals
// again, and so detects a missing or wrong blob, whichever file was lost.
struct SnapshotSums {
  void Add(std::string_view blob) {
    *this += {.blobs = 1,
              .entries = CountRecords(blob),
              .bytes = blob.size(),
              .checksum = ChecksumOf(blob)};
  }
  void operator+=(const SnapshotSums& more) {
    blobs += more.blobs;
    entries += more.entries;
    bytes += more.bytes;
    checksum += more.checksum;
  }
  friend bool operator==(const SnapshotSums&, const SnapshotSums&) = default;

  uint64_t blobs = 0;
  uint64_t entries = 0;
  uint64_t bytes = 0;
  uint64_t checksum = 0;
};

// A snapshot is fuzzy: it was taken while the log grew from `begin_index` to `end_index`. It
// contains the effects of all records up to `begin_index`, and of some records up to `end_index`.
struct StoredSnapshot {
  uint64_t begin_index = 0;
  uint64_t end_index = 0;
  // The hash seed under which the snapshot's entries are ordered by shard.
  uint64_t hash_seed = 0;
  absl::Time stored_at;
  SnapshotSums sums = {};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STORAGE_STORED_SNAPSHOT_H_
