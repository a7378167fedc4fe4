// Volume: the file system that holds a data directory, and how much of it a
// storage may use.
//
// What RocksDB has on disk beside live data is bounded in units (open.cc): a unit
// is 16 MiB, or a 64th of a volume below 1 GiB. A storage must not fill its
// volume by itself, because it needs space to free space, and to be opened:
//
//   | used ............ | the next snapshot | free ... | reserve: 8 units |
//                                                      │       | floor: 2 |
//                             only deletions are admitted      the log waits; a snapshot is given up
//
// Between the two there is room for what was admitted before, and for tables that are being
// written or are about to be deleted. The floor is for
// the tables that opening makes of the write-ahead log. Other programs may take the floor,
// so a Ballast holds as much of it as those tables would need.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_VOLUME_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_VOLUME_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "engine/storage/shortage.h"

namespace vigil::engine {

// The unit for the volume of `dir`.
uint64_t VolumeUnitBytes(const std::string& dir);

class Volume {
 public:
  explicit Volume(const std::string& dir)
      : dir_(dir), unit_bytes_(static_cast<int64_t>(VolumeUnitBytes(dir))) {}

  int64_t unit_bytes() const { return unit_bytes_; }
  // Returns the free bytes beyond the reserve; negative: so many are missing.
  int64_t FreeBytes() const;
  int64_t reserve_above_floor() const;
  // Call it before `bytes` are added. Waits while the volume is down to its floor.
  void AwaitRoom(size_t bytes, Shortage& shortage);
  // Returns kResourceExhausted instead. For what is staged: that may itself have
  // filled the volume, and frees the space only by giving up.
  absl::Status CheckRoom(size_t bytes);

 private:
  bool IsLookDue(size_t bytes);
  std::string LackAtFloor(size_t coming_bytes) const;  // empty: there is room

  const std::string dir_;
  const int64_t unit_bytes_;
  std::atomic<int64_t> unmeasured_bytes_{0};  // added since the last look
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_VOLUME_H_
