// SyncedMark: a small file that says how far the database was certainly synced.
//
// The mark distinguishes a torn end of a write-ahead log (never synced, may be truncated) from
// damage (was synced, must not be truncated). RocksDB alone cannot do that. The mark also shows at
// opening whether the newest superblock or the end of the log is missing, whichever file had them.
//
// The file is durable before anything is written to the log, so it is missing only if something has
// removed it. It is written after each sync, and is itself synced at most once a second. So after a
// power cut it may be a second old, but is never ahead. The stamps in the log cover that second
// (wal_stamps.h).
//
// The file also says how far the log was written, whether synced or not. A killed process loses
// nothing that it has written, so a log that ends earlier was truncated, or has met a power cut.
//
// Thread-safety: thread-safe, but calls of SetWritten() must not overlap.
// Errors: those of Advance() and SetWritten() are ignored. The data are as safe with an older mark,
// but if data are lost, that may not be recognised.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_SYNCED_MARK_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_SYNCED_MARK_H_

#include <atomic>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "engine/base/descriptor.h"
#include "engine/concurrency/mutex.h"

namespace vigil::engine {

class SyncedMark {
 public:
  static constexpr char kFileName[] = "SYNCED";

  // What the database contained at a sync. In lexicographic order this pair never decreases,
  // because the log gets shorter only together with a new superblock.
  struct Content {
    uint64_t serial = 0;      // The superblock's serial number.
    uint64_t last_index = 0;  // The last index of the log.
    friend auto operator<=>(const Content&, const Content&) = default;
  };
  struct Value {
    uint64_t sequence = 0;  // RocksDB's sequence number.
    Content content = {};   // zero if its part of the file is unreadable
    friend bool operator==(const Value&, const Value&) = default;
  };

  // Returns the mark in `dir`; nothing if the file is missing or damaged.
  static std::optional<Value> Read(const std::string& dir);

  // Returns the argument of the last SetWritten() in `dir`, or 0 if that is unknown.
  static uint64_t ReadWritten(const std::string& dir);

  // Durably creates the file with all values zero, unless a valid file exists.
  static absl::Status Create(const std::string& dir);

  // REQUIRES: there is a mark in `dir`.
  explicit SyncedMark(const std::string& dir);

  // Records that everything up to `synced` is synced. Lower values than before are ignored.
  void Advance(const Value& synced);

  // Records that the operating system has all writes up to RocksDB's `sequence`.
  void SetWritten(uint64_t sequence);

  uint64_t sequence() const;

 private:
  void SyncPeriodically();

  const Descriptor fd_;
  mutable Mutex mu_;
  Value value_ ABSL_GUARDED_BY(mu_);
  std::atomic<int64_t> synced_ns_{0};  // when the file was synced
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_SYNCED_MARK_H_
