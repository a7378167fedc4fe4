// Reads a database of the formats 4 to 6, without changing it. Only LogHistory uses this file, to
// copy such a database into a new directory. A node never opens one.
//
//   default   format                                        "4", "5" or "6"
//             hash_seed, generation, log_generation, next_generation, checkpoint    a u64 each
//             log_begin                                     missing until the log is trimmed
//             meta/<name>                                   a named value
//   log       as in files/schema.h
//   state     generation u64, order u64, database u8, key   an encoded kSet record
//
// The state is complete up to the checkpoint, and may have the effects of any later record. The
// records themselves are valid in format 7. The functions return kDataLoss for damaged rows.
#ifndef VIGIL_ENGINE_ROCKSDB_OLD_FORMAT_H_
#define VIGIL_ENGINE_ROCKSDB_OLD_FORMAT_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/record/record.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/superblock.h"

namespace vigil::engine::old_format {

// Returns a superblock that describes the state as a snapshot which ends with the log. The
// snapshot's sums are not set, because these formats store none.
absl::StatusOr<Superblock> ReadAsSuperblock(const RocksDb& db);

// Calls `visit` with the entries of the state, as blobs of a snapshot. Stops at its first error.
absl::Status VisitState(const RocksDb& db, const Superblock& superblock,
                        absl::FunctionRef<absl::Status(std::string_view)> visit);

// Finds the data of an old database that this version would not serve:
//   - Keys of database 127, whose number now belongs to the entries of caches.
//   - A swap of database 126 or 127 with another one. Both now have a fixed place.
//   - Jobs of a queue that consists of streams, which Queue does not read.
class Obstacles {
 public:
  // Takes encoded records: first those of the state, and then those of the log, in order.
  absl::Status Add(std::string_view records);
  // Returns a kFailedPrecondition that names an obstacle, if one is left after the last record.
  absl::Status Check(const std::string& dir) const;

 private:
  struct Entry {
    uint64_t version = 0;
    std::string value;  // Empty for the keys of database 127.
  };

  void Apply(const RecordView& effect);

  // The entries that may be obstacles, by physical database and key.
  std::map<std::pair<uint8_t, std::string>, Entry> entries_;
};

}  // namespace vigil::engine::old_format

#endif  // VIGIL_ENGINE_ROCKSDB_OLD_FORMAT_H_
