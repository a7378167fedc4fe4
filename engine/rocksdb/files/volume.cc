#include "engine/rocksdb/files/volume.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "engine/storage/storage.h"

namespace vigil::engine {
namespace {

constexpr int64_t kReserveUnits = 8;
constexpr int64_t kFloorUnits = 2;

struct VolumeBytes {
  int64_t all = StorageRoom::kUnlimited;
  int64_t free = StorageRoom::kUnlimited;
};

// Returns unlimited sizes if the file system does not report its size.
VolumeBytes BytesOfVolume(const std::string& dir) {
  struct statvfs volume = {};
  if (statvfs(dir.c_str(), &volume) != 0 || volume.f_blocks == 0 || volume.f_frsize == 0) {
    return {};
  }
  const auto bytes = [&](uint64_t blocks) {
    const uint64_t most = uint64_t{StorageRoom::kUnlimited} / volume.f_frsize;
    return static_cast<int64_t>(std::min(blocks, most) * volume.f_frsize);
  };
  return {.all = bytes(volume.f_blocks), .free = bytes(volume.f_bavail)};
}

}  // namespace

uint64_t VolumeUnitBytes(const std::string& dir) {
  // The smallest write buffer that RocksDB supports.
  constexpr int64_t kUnitBytesMin = 64 << 10;
  return static_cast<uint64_t>(
      std::clamp(BytesOfVolume(dir).all / 64, kUnitBytesMin, StorageRoom::kUnitBytesMax));
}

Proximity ProximityOf(const std::string& new_path, const std::string& dir) {
  const std::filesystem::path path = new_path.substr(0, new_path.find_last_not_of('/') + 1);
  const std::string here = dir + "/.";
  const std::string there = path.parent_path() / ".";
  struct stat ours = {};
  struct stat theirs = {};
  if (stat(here.c_str(), &ours) != 0 || stat(there.c_str(), &theirs) != 0 ||
      ours.st_dev != theirs.st_dev)
    return Proximity::kElsewhere;
  // Renaming "." always fails, but Linux first checks that both paths are on one mount.
  const bool crosses_mounts = std::rename(here.c_str(), there.c_str()) != 0 && errno == EXDEV;
  return crosses_mounts ? Proximity::kSameVolume : Proximity::kSameMount;
}

int64_t Volume::FreeBytes() const { return BytesOfVolume(dir_).free - kReserveUnits * unit_bytes_; }

int64_t Volume::reserve_above_floor() const { return (kReserveUnits - kFloorUnits) * unit_bytes_; }

void Volume::AwaitRoom(size_t bytes, Shortage& shortage) {
  if (IsSpaceCheckDue(bytes)) shortage.Retry([this] { return ShortageAtFloor(0); });
}

absl::Status Volume::CheckRoom(size_t bytes) {
  const std::string lack = IsSpaceCheckDue(bytes) ? ShortageAtFloor(bytes) : "";
  return lack.empty() ? absl::OkStatus() : absl::ResourceExhaustedError(lack);
}

// Returns true if enough bytes were added to check the free space again. It is not checked at each
// write, because on a network file system a check is a round trip.
bool Volume::IsSpaceCheckDue(size_t bytes) {
  if ((unmeasured_bytes_ += static_cast<int64_t>(bytes)) < unit_bytes_ / 16) return false;
  unmeasured_bytes_ = 0;
  return true;
}

std::string Volume::ShortageAtFloor(size_t coming_bytes) const {
  const int64_t free =
      std::max<int64_t>(BytesOfVolume(dir_).free - static_cast<int64_t>(coming_bytes), 0);
  if (free >= kFloorUnits * unit_bytes_) return "";
  return absl::StrCat("the volume of data_dir '", dir_, "' is full: ", free >> 10,
                      " KiB are free, and ", kReserveUnits * unit_bytes_ >> 10,
                      " KiB are needed; free some space");
}

}  // namespace vigil::engine
