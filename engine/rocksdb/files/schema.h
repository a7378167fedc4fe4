// The schema of the database: which key holds what. engine/directory.md has the details.
//
//   default   format                      ─▶  "7"
//             superblock                  ─▶  superblock.h
//   log       generation u64, first u64   ─▶  last u64, offset u64, records
//             ..., part u64               ─▶  a part of many records
//             ..., kLastPart              ─▶  last u64, offset u64, size u64
//   state     generation u64, number u64  ─▶  a blob of the snapshot
//
// All u64 are big-endian, so that keys sort by number. A blob of the log holds the records with the
// indexes `first` to `last`. `offset` is the total size of all earlier blobs of the log. It gives
// the size of any part of the log without reading that part.
//
// A generation is a key prefix. A new snapshot, log or log tail is written (staged) beside the
// current one, under a higher generation. When a failover replaces the log's tail, the records
// before that tail stay in their older generations. So key order is still record order.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_SCHEMA_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_SCHEMA_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/base/coding.h"
#include "rocksdb/slice.h"
#include "rocksdb/status.h"

namespace vigil::engine::schema {

inline constexpr char kLogFamily[] = "log";
inline constexpr char kStateFamily[] = "state";

// A file that exists only in backups.
inline constexpr char kBackupFile[] = "BACKUP";

// An empty file that says that unsynced writes may have been lost (Storage::SetFailureMark).
inline constexpr char kFailureMarkFile[] = "DISK_FAILED";

// The folder in a data_dir that keeps the files which were most recently found damaged.
inline constexpr char kDamagedFolder[] = "damaged";
inline constexpr char kDamagedFolderTmp[] = "damaged.tmp";  // Its name while files are moved in.

// The name prefix of a snapshot's files before they are ingested into the database.
inline constexpr char kStagedPrefix[] = "staged-";

inline constexpr char kFormat[] = "format";
inline constexpr char kFormatNow[] = "7";
inline constexpr char kSuperblock[] = "superblock";

// Returns true for the formats that a restore migrates (old_format.h).
inline bool IsOldFormat(std::string_view format) {
  return format == "4" || format == "5" || format == "6";
}

inline std::string EncodeU64(uint64_t value) {
  std::string bytes(8, '\0');
  StoreBigEndian64(value, bytes.data());
  return bytes;
}

// Removes a number from the front of `bytes`.
inline std::optional<uint64_t> TakeU64(rocksdb::Slice& bytes) {
  if (bytes.size() < 8) return std::nullopt;
  const uint64_t value = LoadBigEndian64(bytes.data());
  bytes.remove_prefix(8);
  return value;
}

inline std::string LogKey(uint64_t generation, uint64_t first) {
  return EncodeU64(generation).append(EncodeU64(first));
}

// The part number of the final row of a blob that is stored in parts.
inline constexpr uint64_t kLastPart = UINT64_MAX;
inline std::string PartKey(uint64_t generation, uint64_t first, uint64_t part) {
  return LogKey(generation, first).append(EncodeU64(part));
}

inline std::string SnapshotKey(uint64_t generation, uint64_t number) {
  return EncodeU64(generation).append(EncodeU64(number));
}

// Converts a RocksDB status: kDataLoss for damage, kInternal for other errors.
inline absl::Status ToStatus(const rocksdb::Status& s) {
  if (s.ok()) return absl::OkStatus();
  if (s.IsCorruption()) return absl::DataLossError(s.ToString());
  return absl::InternalError(s.ToString());
}

}  // namespace vigil::engine::schema

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_SCHEMA_H_
