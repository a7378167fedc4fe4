// TableCompactor: the compactions that RocksDB does not begin by itself.
//
// RocksDB compacts when a level has grown. It does not know how much of a level
// is dead, so it would keep deleted values until as many bytes have been written
// again. And it moves a table that overlaps no other as it is, however small.
//
// Thread-safety: MergeSmallTables() from any thread; the rest has one caller at
// a time. Lifetime: `db` outlives it.
#ifndef VIGIL_ENGINE_ROCKSDB_TABLE_COMPACTOR_H_
#define VIGIL_ENGINE_ROCKSDB_TABLE_COMPACTOR_H_

#include <cstdint>
#include <string>

#include "engine/rocksdb/open.h"
#include "rocksdb/status.h"

namespace vigil::engine {

class TableCompactor {
 public:
  explicit TableCompactor(RocksDb& db)
      : db_(db), table_bytes_(db->GetOptions(db.state()).write_buffer_size) {}

  // Whether the tables of the state, up to `generation`, take too much for live
  // rows of about `data_bytes`.
  bool StateIsBloated(uint64_t generation, uint64_t data_bytes);
  // Whether RocksDB owes the state more compaction than fits into `free_bytes`.
  // Level 0 is compacted as a whole, so it must not grow any further then: that
  // compaction would wait for space that only its own end frees.
  bool StateIsBehind(int64_t free_bytes) const;
  // Compacts the next part of the state, round-robin: that takes a fraction of a
  // second, and little space.
  rocksdb::Status CompactStatePart(uint64_t generation, uint64_t data_bytes);

  // The state is complete: it has no live rows beside the data.
  void OnCheckpoint();

  // Call it when `bytes` more of the log, which ends before the key `end`, are
  // dead. Moves them from memory and level 0 to where their tables can be
  // deleted.
  rocksdb::Status CompactDeadLog(const std::string& end, uint64_t bytes);

  // Merges runs of small tables. Each opening and each backup leaves some.
  // RocksDB itself reports an error at the next write.
  void MergeSmallTables();

 private:
  uint64_t StateBytes(uint64_t generation) const;
  void MergeSmallTables(rocksdb::ColumnFamilyHandle* family);

  RocksDb& db_;
  const uint64_t table_bytes_;  // of the state, as flushed from memory
  uint64_t dead_log_bytes_ = 0;

  // The next part begins at this order (schema.h).
  uint64_t next_order_ = 0;
  // The share of the state that was compacted since it was last not bloated.
  double compacted_ = 0;
  // What a whole round left beyond the data, and how much data there were: rows
  // with long keys take more than the estimate.
  uint64_t excess_bytes_ = 0;
  uint64_t excess_data_bytes_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_TABLE_COMPACTOR_H_
