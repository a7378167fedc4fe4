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

#include <atomic>
#include <cstdint>
#include <string>

namespace vigil::engine {

class Ballast {
 public:
  static constexpr char kFileName[] = "BALLAST";

  // Frees the space. Call it before the database in `dir` is opened.
  static void Drop(const std::string& dir);

  // Call it after that.
  explicit Ballast(const std::string& dir);

  // So many bytes were added to the write-ahead log.
  void Cover(uint64_t bytes) {
    if (const uint64_t written = written_ += bytes; written > covered_)
      Grow(written);
  }

 private:
  void Grow(uint64_t written);

  const std::string dir_;
  const uint64_t unit_bytes_;
  std::atomic<uint64_t> written_{0};
  std::atomic<uint64_t> covered_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_BALLAST_H_
