// What RocksDB does not do by itself for the tables of the log. They do not overlap, so it moves
// them to level 1 as they are, however small, and never looks at them again.
#ifndef VIGIL_ENGINE_ROCKSDB_LOG_TABLES_H_
#define VIGIL_ENGINE_ROCKSDB_LOG_TABLES_H_

#include <string>

#include "engine/rocksdb/open.h"
#include "rocksdb/status.h"

namespace vigil::engine {

// Moves the log before the key `end` from memory and level 0 to where its tables can be deleted.
rocksdb::Status FlushLogBefore(const RocksDb& db, const std::string& end);

// Merges runs of small tables. Each opening and each backup leaves one. RocksDB itself reports an
// error at the next write.
void MergeSmallLogTables(const RocksDb& db);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_LOG_TABLES_H_
