#include "engine/rocksdb/files/ballast.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "engine/base/descriptor.h"
#include "engine/rocksdb/files/volume.h"

namespace vigil::engine {

void Ballast::Drop(const std::string& dir) {
  unlink((dir + "/" + kFileName).c_str());
}

Ballast::Ballast(const std::string& dir)
    : dir_(dir), unit_bytes_(VolumeUnitBytes(dir)) {
  Grow(0);
}

void Ballast::Grow(uint64_t written) {
  // For the manifest, the options, and a small table of each column family.
  constexpr uint64_t kBaseBytes = 256 << 10;
  const uint64_t most = kBaseBytes + 2 * unit_bytes_;
  const uint64_t wanted = std::min(kBaseBytes + 2 * written, most);
  // A table of short rows is a third larger than their log.
  covered_ = wanted == most ? UINT64_MAX : (written + kBaseBytes / 4) * 3 / 2;
  const Descriptor file(open((dir_ + "/" + kFileName).c_str(),
                             O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
  const off_t size = lseek(file.get(), 0, SEEK_END);
  if (size < 0) return;
  // On a volume that is almost full, deletions need the other half.
  std::error_code unknown;
  const uint64_t spare = std::filesystem::space(dir_, unknown).available / 2;
  const auto end =
      static_cast<off_t>(std::min(wanted, static_cast<uint64_t>(size) + spare));
  if (end > size) fallocate(file.get(), 0, size, end - size);
}

}  // namespace vigil::engine
