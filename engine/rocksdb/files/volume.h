// Volume: the file system that holds a data directory, and how much of it a
// storage may use.
//
// What RocksDB has on disk beside live data is bounded in units (open.cc): a unit
// is 16 MiB, or a 64th of a volume below 1 GiB. A storage must not fill its
// volume by itself, because it needs space to free space, and to be opened:
//
//   | used ................ | free ....... | reserve: 16 units   |
//                                          │            | floor: 2 |
//                     only deletions are admitted      log and checkpoints wait; a full sync ends
//
// Between the two there is room for what was admitted before (up to 4 units), and
// for one compaction, which has its input and its output on disk at once (up to
// 10, unless compactions are behind: TableCompactor::StateIsBehind). The floor is for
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
  // `shortage` outlives it.
  Volume(const std::string& dir, Shortage& shortage)
      : dir_(dir),
        shortage_(shortage),
        unit_bytes_(static_cast<int64_t>(VolumeUnitBytes(dir))) {}

  int64_t unit_bytes() const { return unit_bytes_; }
  // Returns the free bytes beyond the reserve; negative: so many are missing.
  int64_t FreeBytes() const;
  // Likewise, and tells the shortage whether the volume is low. If it is, the
  // caller must repeat this until it is not.
  int64_t MeasureFree();
  bool IsAtFloor() const { return !LackAtFloor(0).empty(); }
  // Call it before `bytes` are added. Waits while the volume is down to its floor.
  void AwaitRoom(size_t bytes);
  // Returns kResourceExhausted instead. For a full sync, which may itself have
  // filled the volume, and frees the space only by giving up. `unwritten_bytes`
  // were admitted earlier, and are not on the disk yet.
  absl::Status CheckRoom(size_t bytes, size_t unwritten_bytes);

 private:
  bool IsLookDue(size_t bytes);
  std::string LackAtFloor(size_t coming_bytes) const;  // empty: there is room
  std::string Lack(int64_t free_bytes) const;

  const std::string dir_;
  Shortage& shortage_;
  const int64_t unit_bytes_;
  std::atomic<int64_t> unmeasured_bytes_{0};  // added since the last look
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_VOLUME_H_
