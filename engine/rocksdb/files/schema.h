// The schema of the database: which key holds what.
//
//   default   format              "6"
//             hash_seed           u64: of the present state
//             generation          u64: of the state, and the oldest of the log
//             log_generation      u64: the newest of the log
//             next_generation     u64: above all that were ever used
//             checkpoint          u64: of the present state
//             log_begin           a key of the log: rows before it are dead.
//                                 Missing until the log is trimmed
//             meta/<name>         a named value
//   log       generation u64, first u64  ─▶  last u64, offset u64, records
//   state     generation u64, order u64, database u8, key  ─▶  encoded kSet record
//
// All u64 are big-endian, so that keys sort by number. `order` is SortKeyOf()
// the key's hash. A full sync begins a new generation of both. A rewind begins
// one of the log, whose records follow those that are left of the older ones:
// so the blobs of all generations together are in the order of their records.
// `offset` is the number of bytes in all blobs of the log before this one. So
// the size of any part of the log is known without reading it.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_SCHEMA_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_SCHEMA_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/base/coding.h"
#include "engine/record/hash.h"
#include "engine/storage/storage.h"
#include "rocksdb/slice.h"
#include "rocksdb/status.h"

namespace vigil::engine::schema {

inline constexpr char kLogFamily[] = "log";
inline constexpr char kStateFamily[] = "state";

// A file that exists only in backups.
inline constexpr char kBackupFile[] = "BACKUP";

inline constexpr char kFormat[] = "format";
inline constexpr char kFormatNow[] = "6";
inline constexpr char kHashSeed[] = "hash_seed";
inline constexpr char kGeneration[] = "generation";
inline constexpr char kLogGeneration[] = "log_generation";
inline constexpr char kNextGeneration[] = "next_generation";
inline constexpr char kCheckpoint[] = "checkpoint";
inline constexpr char kLogBegin[] = "log_begin";
inline constexpr char kMetaPrefix[] = "meta/";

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

// Where the rows of `slice` begin; with kStateSlices, where those of the last
// slice end.
inline std::string StateBegin(uint64_t generation, int slice) {
  if (slice == kStateSlices) return EncodeU64(generation + 1);
  return EncodeU64(generation).append(EncodeU64(FirstHashOf(slice)));
}

inline constexpr size_t kStateKeyHeadBytes = 17;  // before the key itself

inline std::string StateKey(uint64_t generation, uint64_t order,
                            uint8_t database, std::string_view key) {
  std::string row;
  row.reserve(kStateKeyHeadBytes + key.size());
  row.append(EncodeU64(generation)).append(EncodeU64(order));
  row.append(1, static_cast<char>(database));
  return row.append(key);
}

// Converts a RocksDB status: kDataLoss for damage, kInternal for other errors.
inline absl::Status ToStatus(const rocksdb::Status& s) {
  if (s.ok()) return absl::OkStatus();
  if (s.IsCorruption()) return absl::DataLossError(s.ToString());
  return absl::InternalError(s.ToString());
}

}  // namespace vigil::engine::schema

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_SCHEMA_H_
