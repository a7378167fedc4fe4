// Ballast: a file that reserves the disk space needed to open the database next time. The database
// then opens even if other programs have filled the volume. (CockroachDB has such a file, too.)
//
// Opening converts the write-ahead log into tables. So the file grows with the bytes written, up to
// two units of the volume (at most 16 MiB each, see volume.h). A database that is hardly used stays
// small.
//
// Thread-safety: thread-safe.
// Errors: none. If the space is not available, the file stays shorter.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_BALLAST_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_BALLAST_H_

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <filesystem>
#include <string>
#include <system_error>

#include "engine/base/descriptor.h"
#include "engine/rocksdb/files/volume.h"

namespace vigil::engine {

class Ballast {
 public:
  static constexpr char kFileName[] = "BALLAST";

  // Frees the space. Call it before the database in `dir` is opened.
  static void Drop(const std::string& dir) { unlink((dir + "/" + kFileName).c_str()); }

  // Reserves the space. Construct the Ballast after the database was opened.
  explicit Ballast(const std::string& dir) : dir_(dir), unit_bytes_(VolumeUnitBytes(dir)) {
    Grow(0);
  }

  // Records that `bytes` were added to the write-ahead log, and grows the file if necessary.
  void Cover(uint64_t bytes) {
    if (const uint64_t written = written_ += bytes; written > covered_) Grow(written);
  }

 private:
  void Grow(uint64_t written) {
    // Space for the manifest, the options file, and a small table of each column family.
    constexpr uint64_t kBaseBytes = 256 << 10;
    const uint64_t most = kBaseBytes + 2 * unit_bytes_;
    const uint64_t wanted = std::min(kBaseBytes + 2 * written, most);
    // Grow the file again well before the log reaches the file's size, because short rows take a
    // third more space in a table than in the log.
    covered_ = wanted == most ? UINT64_MAX : (written + kBaseBytes / 4) * 3 / 2;
    const Descriptor file(
        open((dir_ + "/" + kFileName).c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
    const off_t size = lseek(file.get(), 0, SEEK_END);
    if (size < 0) return;
    // Take at most half of the free space. On an almost full volume, deletions need the rest.
    std::error_code unknown;
    const uint64_t spare = std::filesystem::space(dir_, unknown).available / 2;
    const auto end = static_cast<off_t>(std::min(wanted, static_cast<uint64_t>(size) + spare));
    if (end > size) fallocate(file.get(), 0, size, end - size);
  }

  const std::string dir_;
  const uint64_t unit_bytes_;
  std::atomic<uint64_t> written_{0};
  std::atomic<uint64_t> covered_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_BALLAST_H_
