#include "engine/rocksdb/log_tables.h"

#include <sys/stat.h>

#include <vector>

#include "rocksdb/metadata.h"
#include "rocksdb/options.h"
#include "rocksdb/write_batch.h"

namespace vigil::engine {

rocksdb::Status FlushLogBefore(const RocksDb& db, const std::string& end) {
  // There is nothing to do if the rows before `end` have already left level 0, as is usual in a
  // long log.
  rocksdb::ColumnFamilyMetaData log;
  db->GetColumnFamilyMetaData(db.log(), &log);
  for (const rocksdb::LevelMetaData& level : log.levels) {
    if (level.level > 0 && !level.files.empty() && level.files.back().largestkey >= end)
      return rocksdb::Status::OK();
  }
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  const rocksdb::Slice to(end);
  return db->CompactRange(options, db.log(), nullptr, &to);
}

rocksdb::Status EraseLogBefore(RocksDb& db, const std::string& end) {
  // Delete whole tables first, so that the compaction need not read them.
  if (rocksdb::Status s = db.DeleteTables(db.log(), "", end); !s.ok()) return s;
  rocksdb::WriteBatch batch;
  batch.DeleteRange(db.log(), "", end);
  if (rocksdb::Status s = db.WriteDurably(batch); !s.ok()) return s;
  const rocksdb::Slice to(end);
  return db->CompactRange({}, db.log(), nullptr, &to);
}

uint64_t SharedLogBytesBefore(const RocksDb& db, const std::string& end) {
  rocksdb::ColumnFamilyMetaData log;
  db->GetColumnFamilyMetaData(db.log(), &log);
  uint64_t bytes = 0;
  for (const rocksdb::LevelMetaData& level : log.levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) {
      struct stat file = {};
      if (table.largestkey < end && stat((table.db_path + table.name).c_str(), &file) == 0 &&
          file.st_nlink > 1)
        bytes += table.size;
    }
  }
  return bytes;
}

void MergeSmallLogTables(const RocksDb& db) {
  // The number of consecutive small tables that are merged. A table counts as small if this many of
  // its size fit into one write buffer.
  constexpr size_t kSmallTables = 16;
  const uint64_t small_bytes = db->GetOptions(db.main()).write_buffer_size / kSmallTables;
  rocksdb::ColumnFamilyMetaData tables;
  db->GetColumnFamilyMetaData(db.log(), &tables);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // Use the column family's compression.
  for (const rocksdb::LevelMetaData& level : tables.levels) {
    std::vector<std::string> run;
    for (const rocksdb::SstFileMetaData& table : level.files) {
      run.push_back(table.name);
      if (table.size >= small_bytes) run.clear();
      if (run.size() < kSmallTables) continue;
      // RocksDB refuses this call if it is already compacting one of the tables, which is harmless.
      db->CompactFiles(options, db.log(), run, level.level).PermitUncheckedError();
      run.clear();
    }
  }
}

}  // namespace vigil::engine
