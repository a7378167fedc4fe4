// Volume: the file system that holds a data directory, and how much of it a storage may use.
//
// RocksDB's disk overhead beyond the live data is bounded in units (open.cc). A unit is 16 MiB, or
// a 64th of a volume below 1 GiB. A storage must not fill its volume, because both freeing space
// and opening the database need some free space:
//
//   | used ............ | the next snapshot | free ... | reserve: 8 units |
//                                                      │       | floor: 2 |
//                             only deletions are admitted      the log waits; a snapshot aborts
//
// The space between the reserve and the floor is for writes that were already admitted, and for
// tables that are being written or are about to be deleted. The floor is for the tables into which
// opening converts the write-ahead log. Other programs may use up the floor, so a Ballast file
// reserves as much of it as those tables would need.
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

// Returns the size of a unit for the volume that holds `dir`.
uint64_t VolumeUnitBytes(const std::string& dir);

// Where a new file would lie, as seen from an existing directory. Hard links fail between two mounts,
// even of one volume.
enum class Proximity { kSameMount, kSameVolume, kElsewhere };
Proximity ProximityOf(const std::string& new_path, const std::string& dir);

class Volume {
 public:
  explicit Volume(const std::string& dir)
      : dir_(dir), unit_bytes_(static_cast<int64_t>(VolumeUnitBytes(dir))) {}

  int64_t unit_bytes() const { return unit_bytes_; }
  // Returns the free bytes beyond the reserve. Negative if part of the reserve is in use.
  int64_t FreeBytes() const;
  int64_t reserve_above_floor() const;
  // Call it before `bytes` are added. Waits while the volume is down to its floor.
  void AwaitRoom(size_t bytes, Shortage& shortage);
  // Like AwaitRoom(), but returns kResourceExhausted instead of waiting. Used for staged data,
  // which may themselves have filled the volume, and whose space is freed only by abandoning them.
  absl::Status CheckRoom(size_t bytes);

 private:
  bool IsSpaceCheckDue(size_t bytes);
  // Returns an error message, or "" if there is room.
  std::string ShortageAtFloor(size_t coming_bytes) const;

  const std::string dir_;
  const int64_t unit_bytes_;
  std::atomic<int64_t> unmeasured_bytes_{0};  // Bytes added since the free space was last checked.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_VOLUME_H_
