// StoredSnapshot: what a storage knows about its snapshot without reading it.
#ifndef VIGIL_ENGINE_STORAGE_STORED_SNAPSHOT_H_
#define VIGIL_ENGINE_STORAGE_STORED_SNAPSHOT_H_

#include <cstdint>
#include <string_view>

#include "absl/time/time.h"
#include "engine/record/record.h"

namespace vigil::engine {

// Sums over the blobs of a snapshot, in any order. Whoever loads them sums them again, and so
// learns whether one is missing or is another, whichever file was lost.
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

// A snapshot is fuzzy: it was taken while the log grew from `begin_index` to `end_index`. It has
// the effects of all records up to the first, and of some up to the second.
struct StoredSnapshot {
  uint64_t begin_index = 0;
  uint64_t end_index = 0;
  // With this seed the entries are in the order of their shards.
  uint64_t hash_seed = 0;
  absl::Time stored_at;
  SnapshotSums sums = {};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STORAGE_STORED_SNAPSHOT_H_
