// Ballast: a file that holds the space which the next opening of a database needs, so that
// it opens on a volume that others have filled. (CockroachDB has such a file, too.)
//
// Opening turns the write-ahead log into tables. So the file grows with what is written,
// up to two units of the volume (volume.h), and a database that is hardly used stays small.
//
// Thread-safety: thread-safe.
// Errors: none. Where the space cannot be had, the file stays shorter.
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

  // Call it after that.
  explicit Ballast(const std::string& dir) : dir_(dir), unit_bytes_(VolumeUnitBytes(dir)) {
    Grow(0);
  }

  // So many bytes were added to the write-ahead log.
  void Cover(uint64_t bytes) {
    if (const uint64_t written = written_ += bytes; written > covered_) Grow(written);
  }

 private:
  void Grow(uint64_t written) {
    // For the manifest, the options, and a small table of each column family.
    constexpr uint64_t kBaseBytes = 256 << 10;
    const uint64_t most = kBaseBytes + 2 * unit_bytes_;
    const uint64_t wanted = std::min(kBaseBytes + 2 * written, most);
    // A table of short rows is a third larger than their log.
    covered_ = wanted == most ? UINT64_MAX : (written + kBaseBytes / 4) * 3 / 2;
    const Descriptor file(
        open((dir_ + "/" + kFileName).c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
    const off_t size = lseek(file.get(), 0, SEEK_END);
    if (size < 0) return;
    // On a volume that is almost full, deletions need the other half.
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
