#include "engine/rocksdb/table_compactor.h"

#include <algorithm>
#include <vector>

#include "engine/rocksdb/files/schema.h"
#include "rocksdb/metadata.h"
#include "rocksdb/options.h"

namespace vigil::engine {
namespace {

// So many small tables in a row are merged. A table is small if all of them
// together make no more than a usual one.
constexpr size_t kSmallTables = 16;

rocksdb::CompactRangeOptions BesideOtherCompactions() {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  return options;
}

}  // namespace

uint64_t TableCompactor::StateBytes(uint64_t generation) const {
  const std::string end = schema::EncodeU64(generation + 1);
  const rocksdb::Range range(rocksdb::Slice(), end);
  uint64_t bytes = 0;
  db_->GetApproximateSizes(db_.state(), &range, 1, &bytes)
      .PermitUncheckedError();
  return bytes;
}

// RocksDB's levels by themselves hold about a tenth more than the data, so under
// ordinary writes this is true only while its compactions are behind.
bool TableCompactor::StateIsBloated(uint64_t generation, uint64_t data_bytes) {
  if (data_bytes < excess_data_bytes_ / 2)
    excess_bytes_ = excess_data_bytes_ = 0;
  const uint64_t live = data_bytes + excess_bytes_;
  const bool bloated =
      StateBytes(generation) > live + live / 2 + table_bytes_ / 2;
  if (!bloated) compacted_ = 0;
  return bloated;
}

bool TableCompactor::StateIsBehind(int64_t free_bytes) const {
  uint64_t pending = 0;
  db_->GetIntProperty(db_.state(),
                      rocksdb::DB::Properties::kEstimatePendingCompactionBytes,
                      &pending);
  return static_cast<int64_t>(pending) > std::max<int64_t>(free_bytes, 0);
}

rocksdb::Status TableCompactor::CompactStatePart(uint64_t generation,
                                                 uint64_t data_bytes) {
  const uint64_t parts = StateBytes(generation) / (4 * table_bytes_) + 1;
  const uint64_t first = next_order_;
  const uint64_t last =
      first + std::min(UINT64_MAX / parts, UINT64_MAX - first);
  next_order_ = last + 1;  // wraps around
  // The first part includes what is left of older generations.
  const std::string prefix = schema::EncodeU64(generation);
  const std::string begin = first == 0 ? "" : prefix + schema::EncodeU64(first);
  const std::string end = next_order_ == 0
                              ? schema::EncodeU64(generation + 1)
                              : prefix + schema::EncodeU64(next_order_);
  const rocksdb::Slice from(begin);
  const rocksdb::Slice to(end);
  rocksdb::CompactRangeOptions options = BesideOtherCompactions();
  // Tombstones may have been moved to the last level as they were.
  options.bottommost_level_compaction =
      rocksdb::BottommostLevelCompaction::kForceOptimized;
  db_.jobs().Begin();
  rocksdb::Status s = db_->CompactRange(options, db_.state(), &from, &to);

  compacted_ += static_cast<double>(last - first) * 0x1p-64;
  if (compacted_ >= 1) {
    compacted_ = 0;
    excess_bytes_ = std::max(StateBytes(generation), data_bytes) - data_bytes;
    excess_data_bytes_ = data_bytes;
  }
  return s;
}

// A row has its key twice, so that is the most that long keys explain.
void TableCompactor::OnCheckpoint() {
  excess_bytes_ = std::min(excess_bytes_, excess_data_bytes_);
}

rocksdb::Status TableCompactor::CompactDeadLog(const std::string& end,
                                               uint64_t bytes) {
  if ((dead_log_bytes_ += bytes) < table_bytes_ / 4)
    return rocksdb::Status::OK();
  dead_log_bytes_ = 0;
  // The dead part of a long log left level 0 long ago. Then this must not wait
  // for its turn behind a compaction of the state.
  rocksdb::ColumnFamilyMetaData log;
  db_->GetColumnFamilyMetaData(db_.log(), &log);
  for (const rocksdb::LevelMetaData& level : log.levels) {
    if (level.level > 0 && !level.files.empty() &&
        level.files.back().largestkey >= end) {
      return rocksdb::Status::OK();
    }
  }
  const rocksdb::Slice to(end);
  return db_->CompactRange(BesideOtherCompactions(), db_.log(), nullptr, &to);
}

void TableCompactor::MergeSmallTables() {
  for (auto* family : {db_.main(), db_.log(), db_.state()})
    MergeSmallTables(family);
}

void TableCompactor::MergeSmallTables(rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData tables;
  db_->GetColumnFamilyMetaData(family, &tables);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // the family's
  for (const rocksdb::LevelMetaData& level : tables.levels) {
    std::vector<std::string> run;
    for (const rocksdb::SstFileMetaData& table : level.files) {
      run.push_back(table.name);
      if (table.size >= table_bytes_ / kSmallTables) run.clear();
      if (run.size() < kSmallTables) continue;
      // Refused if RocksDB is compacting one of them itself.
      db_->CompactFiles(options, family, run, level.level)
          .PermitUncheckedError();
      run.clear();
    }
  }
}

}  // namespace vigil::engine
