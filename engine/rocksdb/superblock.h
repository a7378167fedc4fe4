// Superblock: the one row that says which snapshot and which log a database has, with the node's
// named values. Each change writes all of it, so its newest copy alone is the whole truth: an
// older write that is lost cannot go unnoticed behind a newer one.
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

// files/schema.h explains generations.
struct Superblock {
  uint64_t serial = 1;           // grows with each change
  uint64_t next_generation = 2;  // above all that were ever used
  uint64_t snapshot_generation = 1;
  StoredSnapshot snapshot = {};
  uint64_t log_generation = 1;  // the newest
  std::string log_begin = {};   // a key of the log: rows before it are dead
  // Of each rewind: the generation that it began, and the last index that it left of older ones.
  std::vector<std::pair<uint64_t, uint64_t>> rewinds = {};
  MetaMap meta = {};
};

std::string EncodeSuperblock(const Superblock& superblock);
// kDataLoss: `bytes` are not one.
absl::StatusOr<Superblock> DecodeSuperblock(std::string_view bytes);

absl::StatusOr<Superblock> ReadSuperblock(const RocksDb& db);
void PutSuperblock(const RocksDb& db, const Superblock& superblock, rocksdb::WriteBatch& batch);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_SUPERBLOCK_H_
