// Reads format 6, which versions 0.2 and 0.3 wrote, and converts it.
//
//   default   format              "6"
//             hash_seed, generation, log_generation, next_generation, checkpoint   u64 each
//             log_begin           missing until the log is trimmed
//             meta/<name>         a named value
//   log       as now
//   state     generation u64, order u64, database u8, key  ─▶  encoded kSet record
#ifndef VIGIL_ENGINE_ROCKSDB_FORMAT6_H_
#define VIGIL_ENGINE_ROCKSDB_FORMAT6_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/record/record.h"
#include "engine/rocksdb/open.h"
#include "rocksdb/slice.h"

namespace vigil::engine::format6 {

inline constexpr char kFormat[] = "6";

// Returns the entry in a row of the state. kDataLoss: it is damaged, or another key's.
absl::StatusOr<RecordView> DecodeStateRow(const rocksdb::Slice& key,
                                          const rocksdb::Slice& value);

// Copies the rows into a snapshot, and then changes the format in one synced write. Until then,
// and after any error or crash, the database is of format 6 and whole. The rows stay, as an older
// snapshot would. kResourceExhausted: there is no room for the snapshot.
absl::Status Convert(const std::string& dir, RocksDb& db);

}  // namespace vigil::engine::format6

#endif  // VIGIL_ENGINE_ROCKSDB_FORMAT6_H_
