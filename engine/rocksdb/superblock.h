// Superblock: the row that names the current snapshot and log of a database, and holds the node's
// named values (its metadata). Each change rewrites the whole row. So the newest copy is complete
// by itself, even if an older write was lost.
#ifndef VIGIL_ENGINE_ROCKSDB_SUPERBLOCK_H_
#define VIGIL_ENGINE_ROCKSDB_SUPERBLOCK_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/storage/storage.h"
#include "rocksdb/write_batch.h"

namespace vigil::engine {

class RocksDb;

// A generation is a key prefix. Each new snapshot, log or log tail gets a higher one.
struct Superblock {
  uint64_t serial = 1;           // Incremented at each change.
  uint64_t next_generation = 2;  // Higher than every generation used so far.
  uint64_t snapshot_generation = 1;
  StoredSnapshot snapshot = {};
  uint64_t log_generation = 1;  // The newest generation of the log.
  std::string log_begin = {};   // The log's rows before this key have been trimmed.
  // For each replacement of the log's tail (a rewind): the new tail's generation, and the last
  // index kept from older generations.
  std::vector<std::pair<uint64_t, uint64_t>> rewinds = {};
  MetaMap meta = {};
};

std::string EncodeSuperblock(const Superblock& superblock);
// Returns kDataLoss if `bytes` is not a valid superblock.
absl::StatusOr<Superblock> DecodeSuperblock(std::string_view bytes);

absl::StatusOr<Superblock> ReadSuperblock(const RocksDb& db);
void PutSuperblock(const RocksDb& db, const Superblock& superblock, rocksdb::WriteBatch& batch);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_SUPERBLOCK_H_
