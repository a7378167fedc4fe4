// Maintenance of the log's tables that RocksDB does not do by itself. These tables do not overlap,
// so RocksDB moves them to level 1 unchanged, however small they are, and never compacts them.
#ifndef VIGIL_ENGINE_ROCKSDB_LOG_TABLES_H_
#define VIGIL_ENGINE_ROCKSDB_LOG_TABLES_H_

#include <cstdint>
#include <string>

#include "engine/rocksdb/open.h"
#include "rocksdb/status.h"

namespace vigil::engine {

// Moves the log before the key `end` out of the memtables and level 0, into a level where whole
// tables can be deleted.
rocksdb::Status FlushLogBefore(const RocksDb& db, const std::string& end);

// Removes every row before the key `end` from the log's files. This rewrites the table that holds
// `end`. REQUIRES: the database has no RocksDbWriter.
rocksdb::Status EraseLogBefore(RocksDb& db, const std::string& end);

// Returns the size of the tables before the key `end` that have a second hard link, as in a backup.
// Deleting these tables frees no space.
uint64_t SharedLogBytesBefore(const RocksDb& db, const std::string& end);

// Merges runs of small tables. Each opening and each backup leaves a small table. If the merge
// fails, RocksDB reports the error at the next write.
void MergeSmallLogTables(const RocksDb& db);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_LOG_TABLES_H_
