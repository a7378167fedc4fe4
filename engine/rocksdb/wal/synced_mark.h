// SyncedMark: a small file that says how far the database was certainly synced.
//
// With it a torn end of a write-ahead log (never synced, may be cut off) can be
// told from damage (was synced, must not be cut off), which RocksDB alone
// cannot do. The file is durable before anything is written to the log, so it
// is missing only if something has removed it. It is written after each sync,
// and synced itself once a second at most. So after a power cut its number may
// be a second old, but is never too large; the stamps in the log cover that second
// (wal_stamps.h).
//
// Thread-safety: thread-safe.
// Errors: those of Advance() are ignored. The data are as safe with an older
// mark, but if synced data are lost, that may not be recognised.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_SYNCED_MARK_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_SYNCED_MARK_H_

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "engine/base/descriptor.h"

namespace vigil::engine {

class SyncedMark {
 public:
  static constexpr char kFileName[] = "SYNCED";

  // Returns the number of the mark in `dir`; nothing if the file is missing or
  // damaged.
  static std::optional<uint64_t> Read(const std::string& dir);

  // Makes a durable mark with the number 0, unless there is one.
  static absl::Status Create(const std::string& dir);

  // REQUIRES: there is a mark in `dir`.
  explicit SyncedMark(const std::string& dir);

  // Records that everything up to `number` is synced. A smaller number than
  // before is ignored.
  void Advance(uint64_t number);

  uint64_t number() const { return number_; }

 private:
  // Read only by the machine that wrote it, so the byte order does not matter. If
  // the two halves do not agree, the file is not what was written.
  struct Content {
    uint64_t number = 0;
    uint64_t inverted = 0;
  };

  static std::string PathIn(const std::string& dir);

  void SyncNowAndThen();

  const Descriptor fd_;
  std::atomic<uint64_t> number_;
  std::atomic<int64_t> synced_ns_{0};  // when the file was synced
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_SYNCED_MARK_H_
