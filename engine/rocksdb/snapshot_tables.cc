#include "engine/rocksdb/snapshot_tables.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/formats.h"
#include "engine/rocksdb/files/schema.h"
#include "rocksdb/metadata.h"
#include "rocksdb/table.h"

namespace vigil::engine {
namespace {

// Large enough to keep a disk busy.
constexpr size_t kReadaheadBytes = 2 << 20;

rocksdb::Options SnapshotTableOptions(const RocksDb& db) {
  rocksdb::Options options = db->GetOptions(db.state());
  // Use large blocks, because the index of an open table is in memory and has an entry per block.
  rocksdb::BlockBasedTableOptions blocks = PinnedTableOptions();
  blocks.block_size = 128 << 10;
  blocks.no_block_cache = true;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(blocks));
  return options;
}

void RemoveUnfinished(const std::string& path) {
  // If the removal fails, it is tried again when the database is next opened.
  std::error_code ignored;
  std::filesystem::remove(path, ignored);
}

std::vector<rocksdb::SstFileMetaData> TablesOfState(const RocksDb& db) {
  rocksdb::ColumnFamilyMetaData family;
  db->GetColumnFamilyMetaData(db.state(), &family);
  std::vector<rocksdb::SstFileMetaData> tables;
  for (const rocksdb::LevelMetaData& level : family.levels)
    tables.insert(tables.end(), level.files.begin(), level.files.end());
  return tables;
}

rocksdb::Status DeleteSnapshotRows(RocksDb& db, const std::string& begin, const std::string& end) {
  const auto has_any = [&] {
    return std::ranges::any_of(TablesOfState(db), [&](const auto& table) {
      return table.smallestkey < end && table.largestkey > begin;
    });
  };
  if (!has_any()) return rocksdb::Status::OK();
  if (rocksdb::Status s = db.DeleteTables(db.state(), begin, end); !s.ok() || !has_any()) return s;
  // Some rows remain, so remove them with a range deletion and a compaction. In a directory that
  // version 0.4 has converted, old rows may be in level 0, or share a table with live rows.
  db.jobs().Begin();
  if (rocksdb::Status s = db->DeleteRange({}, db.state(), begin, end); !s.ok()) return s;
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  const rocksdb::Slice from(begin), to(end);
  return db->CompactRange(options, db.state(), &from, &to);
}

}  // namespace

SnapshotWriter::SnapshotWriter(const std::string& dir, const RocksDb& db, uint64_t generation)
    : dir_(dir), db_(db), generation_(generation), options_(SnapshotTableOptions(db)) {}

SnapshotWriter::~SnapshotWriter() {
  table_.reset();
  for (const std::string& path : paths_) RemoveUnfinished(path);
}

rocksdb::Status SnapshotWriter::Add(std::string_view blob) {
  if (!table_) {
    rocksdb::EnvOptions writing(options_);
    // The table is not read before a restart, so bypass the cache.
    writing.use_direct_writes = true;
    table_.emplace(writing, options_, /*column_family=*/nullptr,
                   /*invalidate_page_cache=*/false);
    paths_.push_back(
        absl::StrCat(dir_, "/", schema::kStagedPrefix, generation_, "-", paths_.size(), ".sst"));
    if (rocksdb::Status s = table_->Open(paths_.back()); !s.ok()) return s;
  }
  const rocksdb::Status put = table_->Put(schema::SnapshotKey(generation_, sums_.blobs), blob);
  if (!put.ok()) return put;
  sums_.Add(blob);
  return table_->FileSize() < options_.target_file_size_base ? put : FinishTable();
}

rocksdb::Status SnapshotWriter::FinishTable() {
  const rocksdb::Status finished = table_ ? table_->Finish() : rocksdb::Status::OK();
  table_.reset();
  return finished;
}

rocksdb::Status SnapshotWriter::Ingest() {
  if (rocksdb::Status s = FinishTable(); !s.ok() || paths_.empty()) return s;
  rocksdb::IngestExternalFileOptions how = PinnedIngestOptions();
  how.move_files = true;
  how.snapshot_consistency = false;
  // Make the ingestion fail if the tables overlap existing rows. RocksDB would otherwise flush the
  // overlapping memtable, and give the tables a sequence number. The write-ahead log would lack
  // that number, and recovery would stop at the gap (snapshot_tables.h).
  how.allow_global_seqno = false;
  how.allow_blocking_flush = false;
  return db_->IngestExternalFile(db_.state(), paths_, how);
}

absl::Status ReadSnapshot(const RocksDb& db, uint64_t generation, uint64_t begin, uint64_t end,
                          absl::FunctionRef<absl::Status(std::string_view)> visit) {
  rocksdb::ReadOptions options;
  options.readahead_size = kReadaheadBytes;
  const auto it = db.Iterate(db.state(), options);
  for (uint64_t number = begin; number < end; ++number) {
    const std::string key = schema::SnapshotKey(generation, number);
    if (number == begin) {
      it->Seek(key);
    } else {
      it->Next();
    }
    if (!it->status().ok()) return schema::ToStatus(it->status());
    if (!it->Valid() || it->key() != key)
      return absl::DataLossError(absl::StrCat("blob ", number, " of the snapshot is missing"));
    if (absl::Status s = visit(it->value().ToStringView()); !s.ok()) return s;
  }
  return absl::OkStatus();
}

rocksdb::Status DeleteOtherSnapshots(const std::string& dir, RocksDb& db,
                                     const Superblock& superblock) {
  for (const std::string& name : ListDirectory(dir).value_or(std::vector<std::string>{})) {
    if (name.starts_with(schema::kStagedPrefix)) RemoveUnfinished(dir + "/" + name);
  }
  const uint64_t kept = superblock.snapshot_generation;
  if (rocksdb::Status s = DeleteSnapshotRows(db, "", schema::EncodeU64(kept)); !s.ok()) return s;
  return DeleteSnapshotRows(db, schema::EncodeU64(kept + 1),
                            schema::EncodeU64(superblock.next_generation));
}

}  // namespace vigil::engine
