#include "engine/rocksdb/storage.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/descriptor.h"
#include "engine/concurrency/mutex.h"
#include "engine/rocksdb/backup.h"
#include "engine/rocksdb/blobs.h"
#include "engine/rocksdb/files/ballast.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/files/volume.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/rows.h"
#include "engine/rocksdb/staged_state.h"
#include "engine/rocksdb/table_compactor.h"
#include "engine/rocksdb/writer.h"
#include "engine/storage/log_collector.h"
#include "engine/storage/shortage.h"
#include "rocksdb/convenience.h"
#include "rocksdb/write_batch.h"

namespace vigil::engine {
namespace {

using rocksdb::Slice;
using rocksdb::WriteBatch;
using schema::EncodeU64;
using schema::LogKey;
using schema::StateBegin;
using schema::ToStatus;

// Read ahead by each thread that loads the state; large enough to
// keep a disk busy.
constexpr size_t kLoadReadahead = 2 << 20;
// The most that a batch of one blob has beside the records. A batch made with
// it never grows.
constexpr size_t kBlobHeadroom = 128;

// All writes go through RocksDB's one write-ahead log, so whatever a crash
// leaves is a prefix of them over all column families: the state is never
// ahead of the log, nor a trimmed log ahead of its checkpoint. (When RocksDB
// writes a memtable to a file, it first syncs the older write-ahead logs, for
// the same reason.) Only the tables of a full sync do not (StagedState); they
// are durable before its commit.
class RocksDbStorage final : public Storage {
 public:
  RocksDbStorage(const std::string& dir, DirectoryLock lock,
                 std::unique_ptr<RocksDb> db,
                 std::shared_ptr<Shortage> shortage)
      : dir_(dir),
        lock_(std::move(lock)),
        db_(std::move(db)),
        shortage_(std::move(shortage)),
        writer_(dir, *db_) {}

  // Reads generations, checkpoint and size of the log, and drops what an
  // unfinished full sync or rewind left.
  absl::Status Init();

  // Adds the directory to an error and, if data are damaged, what the
  // operator can do.
  absl::Status Explain(const absl::Status& s) const;

  absl::StatusOr<MetaMap> ReadMeta() override;
  absl::Status WriteMeta(std::string_view name,
                         std::string_view value) override;
  uint64_t hash_seed() const override { return hash_seed_; }
  StorageSize size() const override;
  absl::Status LoadState(
      int slice_begin, int slice_end,
      absl::FunctionRef<absl::Status(const RecordView&)> on_entry) override;
  absl::Status LoadLog(
      absl::FunctionRef<absl::Status(const LogSlice&)> on_log) override;
  uint64_t checkpoint() const override { return checkpoint_; }
  absl::Status AppendLog(uint64_t first, uint64_t last,
                         std::string_view records, bool sync) override;
  absl::Status SyncLog() override { return writer_.Sync(); }
  absl::StatusOr<LogSlice> ReadLog(uint64_t from, size_t bytes_max) override;
  absl::Status WriteState(const std::vector<StateChange>& changes) override;
  absl::Status FinishCheckpoint(uint64_t index,
                                uint64_t log_bytes_kept) override;
  absl::StatusOr<bool> CompactState(uint64_t data_bytes) override;
  StorageRoom MeasureRoom() override;
  bool IsLow() const override {
    // A write may begin a file. The others are for what the process opens meanwhile.
    constexpr size_t kDescriptorsMin = 8;
    return volume_.FreeBytes() < 0 ||
           FreeDescriptors(kDescriptorsMin) < kDescriptorsMin;
  }
  Shortage* shortage() override { return shortage_.get(); }
  absl::Status Backup(const std::string& dir, const MetaMap& labels,
                      TaskRegistry& tasks, const Limit& limit) override;
  void Halt() override {
    db_->jobs().Begin();  // a job that is held back would be waited for
    rocksdb::CancelAllBackgroundWork(db_->get(), /*wait=*/true);
    MutexLock lock(halted_mu_);
    halted_ = true;
  }
  absl::Status BeginStaging(uint64_t begin_index, uint64_t hash_seed) override;
  absl::Status StageState(std::string entries) override;
  absl::Status StageLog(uint64_t first, uint64_t last,
                        std::string_view records) override;
  absl::Status CommitStaging(const MetaMap& meta) override;
  absl::Status DropStaging() override;
  absl::Status BeginTail(uint64_t common) override;
  absl::Status ReplaceTail(const std::vector<StateChange>& changes,
                           const MetaMap& meta) override;

 private:
  BlobCursor Blobs() const {
    return BlobCursor(*db_, generation_, log_generation_);
  }
  absl::Status MeasureLog();
  absl::Status Write(WriteBatch& batch, bool sync) {
    ballast_.Cover(batch.GetDataSize());
    return writer_.Write(batch, sync);
  }
  // Deletes the log above `common`, and cuts the blob that reaches beyond it.
  // Returns the offset of the next blob.
  absl::StatusOr<uint64_t> CutLog(WriteBatch& batch, uint64_t common);
  // Deletes the generations from `begin` to before `end`.
  void DropGenerations(WriteBatch& batch, uint64_t begin, uint64_t end);
  // Frees their disk space. Compactions would leave the tables of a full sync
  // where they are.
  void DeleteGenerations(uint64_t begin, uint64_t end);
  // Deletes the files that lie wholly in a range that a batch has deleted
  // already: a synced one, or one that the next opening would repeat. Compaction
  // frees the rest.
  void DeleteFiles(rocksdb::ColumnFamilyHandle* family,
                   const std::string& begin, const std::string& end);

  const std::string dir_;
  const DirectoryLock lock_;  // outlives db_
  const std::unique_ptr<RocksDb> db_;
  const std::shared_ptr<Shortage> shortage_;
  Volume volume_{dir_, *shortage_};
  Ballast ballast_{dir_};
  TableCompactor compactor_{*db_};
  std::atomic<uint64_t> hash_seed_{0};
  // The state is of the first of these two generations; the log is of all from
  // the first to the second (schema.h).
  std::atomic<uint64_t> generation_{0};
  std::atomic<uint64_t> log_generation_{0};
  std::atomic<uint64_t> checkpoint_{0};
  std::atomic<uint64_t> log_begin_{0};  // offset of the oldest blob
  std::atomic<uint64_t> log_bytes_{0};  // offset of the next blob

  // The generation being staged, if any; used by one caller.
  std::atomic<uint64_t> next_generation_{0};
  uint64_t staged_generation_ = 0;  // 0: none
  uint64_t staged_hash_seed_ = 0;
  uint64_t staged_checkpoint_ = 0;  // for a rewind: the common index
  uint64_t staged_log_begin_ = 0;   // offset of the first staged blob
  uint64_t staged_log_bytes_ = 0;   // offset of the next one

  // The application may ask for the size until the process is gone, but exit()
  // destroys RocksDB's table of properties.
  mutable Mutex halted_mu_;
  bool halted_ ABSL_GUARDED_BY(halted_mu_) = false;

  RocksDbWriter writer_;
  std::optional<StagedState> staged_state_;
};

// --- Opening

absl::Status RocksDbStorage::Init() {
  for (const auto& [name, number] :
       {std::pair(schema::kGeneration, &generation_),
        std::pair(schema::kLogGeneration, &log_generation_),
        std::pair(schema::kNextGeneration, &next_generation_),
        std::pair(schema::kCheckpoint, &checkpoint_),
        std::pair(schema::kHashSeed, &hash_seed_)}) {
    const absl::StatusOr<uint64_t> read = ReadNumber(*db_, name);
    if (!read.ok()) return read.status();
    *number = *read;
  }

  WriteBatch batch;
  for (const auto& [family, newest] :
       {std::pair(db_->log(), log_generation_.load()),
        std::pair(db_->state(), generation_.load())}) {
    const auto it = db_->Iterate(family);
    it->SeekToFirst();
    if (it->Valid() && it->key().compare(EncodeU64(generation_)) < 0) {
      batch.DeleteRange(family, Slice(), EncodeU64(generation_));
    }
    it->SeekToLast();
    if (it->Valid() && it->key().compare(EncodeU64(newest + 1)) >= 0)
      batch.DeleteRange(family, EncodeU64(newest + 1),
                        EncodeU64(next_generation_));
    if (!it->status().ok()) return ToStatus(it->status());
  }
  if (absl::Status s = StagedState::RemoveLeftovers(dir_); !s.ok()) return s;
  if (batch.Count() > 0) {
    if (absl::Status s = Write(batch, /*sync=*/false); !s.ok()) return s;
    DeleteFiles(db_->state(), std::string(), EncodeU64(generation_));
    DeleteFiles(db_->state(), EncodeU64(generation_ + 1),
                EncodeU64(next_generation_));
  }
  if (volume_.FreeBytes() >= 0) compactor_.MergeSmallTables();
  return MeasureLog();
}

absl::Status RocksDbStorage::Explain(const absl::Status& s) const {
  if (s.ok()) return s;
  if (absl::IsDataLoss(s))
    return DirectoryDamaged(dir_, std::string(s.message()));
  return absl::Status(s.code(),
                      absl::StrCat("data_dir '", dir_, "': ", s.message()));
}

absl::Status RocksDbStorage::MeasureLog() {
  BlobCursor cursor = Blobs();
  cursor.SeekToFirst();
  if (cursor.Valid()) {
    log_begin_ = cursor.blob().offset;
    cursor.SeekToLast();
  }
  if (cursor.Valid())
    log_bytes_ = cursor.blob().offset + cursor.blob().records.size();
  return cursor.status();
}

// --- Writing

absl::Status RocksDbStorage::AppendLog(uint64_t first, uint64_t last,
                                       std::string_view records, bool sync) {
  volume_.AwaitRoom(records.size());
  WriteBatch batch(records.size() + kBlobHeadroom);
  PutBlob(*db_, {log_generation_, first, last, log_bytes_, records}, batch);
  absl::Status s = Write(batch, sync);
  if (s.ok()) log_bytes_ += records.size();
  return s;
}

absl::Status RocksDbStorage::WriteState(
    const std::vector<StateChange>& changes) {
  WriteBatch batch;
  PutState(*db_, generation_, changes, batch);
  return Write(batch, /*sync=*/false);
}

absl::Status RocksDbStorage::FinishCheckpoint(uint64_t index,
                                              uint64_t log_bytes_kept) {
  // Optional, because it keeps the tables that it sees on the disk.
  std::optional<BlobCursor> cursor(std::in_place, *db_, generation_,
                                   log_generation_);
  const auto keep_from =
      OldestToKeep(*cursor, index, log_bytes_, log_bytes_kept);
  if (!keep_from.ok()) return keep_from.status();
  const bool trim = *keep_from != 0;
  const std::string begin;  // also what is left of older generations
  // The cursor is at the oldest blob to keep.
  const std::string end =
      trim ? LogKey(cursor->blob().generation, *keep_from) : begin;
  const uint64_t offset = cursor->blob().offset;
  cursor.reset();
  WriteBatch batch;
  batch.Put(db_->main(), schema::kCheckpoint, EncodeU64(index));
  // Not a deleted range: its table would overlap all others, and RocksDB would
  // write the whole log again to merge them.
  if (trim) batch.Put(db_->main(), schema::kLogBegin, end);
  // Synced if files are deleted right after it. Otherwise a power cut could
  // bring back the older checkpoint, but not the files that it needs.
  if (absl::Status s = Write(batch, /*sync=*/trim); !s.ok()) return s;
  if (checkpoint_.exchange(index) != index) compactor_.OnCheckpoint();
  if (!trim) return absl::OkStatus();
  const uint64_t dropped = offset - log_begin_.exchange(offset);
  if (absl::Status s = writer_.Keep(compactor_.CompactDeadLog(end, dropped));
      !s.ok())
    return s;
  DeleteFiles(db_->log(), begin, end);
  return absl::OkStatus();
}

absl::StatusOr<bool> RocksDbStorage::CompactState(uint64_t data_bytes) {
  if (absl::Status failed = writer_.failure(); !failed.ok()) return failed;
  const auto compact = [&] {
    return writer_.Keep(compactor_.CompactStatePart(generation_, data_bytes));
  };
  // Back-pressure: the caller is the only one who writes to the state.
  while (compactor_.StateIsBehind(volume_.FreeBytes())) {
    if (absl::Status s = compact(); !s.ok()) return s;
  }
  if (!compactor_.StateIsBloated(generation_, data_bytes)) return false;
  if (absl::Status s = compact(); !s.ok()) return s;
  return true;
}

StorageRoom RocksDbStorage::MeasureRoom() {
  const uint64_t log_begin = log_begin_;
  uint64_t table_bytes = 0;
  (*db_)->GetIntProperty(db_->log(), rocksdb::DB::Properties::kLiveSstFilesSize,
                         &table_bytes);
  return {.free_bytes = volume_.MeasureFree(),
          .log_bytes = static_cast<int64_t>(log_bytes_ - log_begin),
          .unit_bytes = volume_.unit_bytes(),
          .log_file_bytes = static_cast<int64_t>(table_bytes),
          .at_floor = volume_.IsAtFloor()};
}

void RocksDbStorage::DeleteFiles(rocksdb::ColumnFamilyHandle* family,
                                 const std::string& begin,
                                 const std::string& end) {
  if (!writer_.failure().ok()) return;
  const Slice from(begin);
  const Slice to(end);
  const rocksdb::Status deleted = rocksdb::DeleteFilesInRange(
      db_->get(), family, &from, &to, /*include_end=*/false);
  if (deleted.ok()) return;
  // RocksDB does this after every other failure of its manifest, and asserts it
  // when it recovers from a full disk.
  (*db_)->DisableFileDeletions().PermitUncheckedError();
  writer_.Keep(deleted).IgnoreError();  // the next write reports it
}

// --- Reading

absl::StatusOr<LogSlice> RocksDbStorage::ReadLog(uint64_t from,
                                                 size_t bytes_max) {
  LogCollector collector(from, bytes_max);
  absl::Status added;
  const absl::Status read = Blobs().VisitFrom(from, [&](const Blob& blob) {
    if (collector.empty() && blob.first > from) return false;
    added = collector.Add(blob.records);
    return added.ok() && !collector.full();
  });
  if (!added.ok()) return added;
  if (!read.ok()) return Explain(read);
  return collector.Finish();
}

absl::StatusOr<MetaMap> RocksDbStorage::ReadMeta() {
  MetaMap values;
  const auto it = db_->Iterate(db_->main());
  const Slice prefix(schema::kMetaPrefix);
  for (it->Seek(prefix); it->Valid() && it->key().starts_with(prefix);
       it->Next()) {
    Slice name = it->key();
    name.remove_prefix(prefix.size());
    values[name.ToString()] = it->value().ToString();
  }
  if (!it->status().ok()) return ToStatus(it->status());
  return values;
}

absl::Status RocksDbStorage::WriteMeta(std::string_view name,
                                       std::string_view value) {
  WriteBatch batch;
  batch.Put(db_->main(), std::string(schema::kMetaPrefix).append(name), value);
  return Write(batch, /*sync=*/true);
}

StorageSize RocksDbStorage::size() const {
  MutexLock lock(halted_mu_);
  if (halted_) return {.log_bytes = log_bytes_ - log_begin_};
  using Properties = rocksdb::DB::Properties;
  const auto property = [this](const std::string& name) {
    uint64_t value = 0;
    return (*db_)->GetIntProperty(db_->state(), name, &value) ? value : 0;
  };
  const auto of_all = [this](const std::string& name) {
    uint64_t value = 0;
    return (*db_)->GetAggregatedIntProperty(name, &value) ? value : 0;
  };
  return {.state_keys = property(Properties::kEstimateNumKeys),
          .state_bytes = property(Properties::kEstimateLiveDataSize) +
                         property(Properties::kCurSizeAllMemTables),
          .log_bytes = log_bytes_ - log_begin_,
          // All families share one cache of blocks.
          .memory_bytes = of_all(Properties::kSizeAllMemTables) +
                          of_all(Properties::kEstimateTableReadersMem) +
                          property(Properties::kBlockCacheUsage)};
}

absl::Status RocksDbStorage::LoadState(
    int slice_begin, int slice_end,
    absl::FunctionRef<absl::Status(const RecordView&)> on_entry) {
  const std::string begin = StateBegin(generation_, slice_begin);
  const std::string end = StateBegin(generation_, slice_end);
  const Slice end_slice(end);
  rocksdb::ReadOptions options;
  options.readahead_size = kLoadReadahead;
  options.iterate_upper_bound = &end_slice;
  // An iterator of RocksDB 7.8 that heeds them forgets the error if it cannot
  // enter the next table, and goes on without the rest of that level
  // (facebook/rocksdb#11782). Only other generations have deleted ranges.
  options.ignore_range_deletions = true;
  const auto it = db_->Iterate(db_->state(), options);
  for (it->Seek(begin); it->Valid(); it->Next()) {
    const auto record = DecodeStateRow(it->key(), it->value());
    if (!record.ok()) return Explain(record.status());
    if (absl::Status s = on_entry(*record); !s.ok()) return s;
  }
  return Explain(ToStatus(it->status()));
}

absl::Status RocksDbStorage::LoadLog(
    absl::FunctionRef<absl::Status(const LogSlice&)> on_log) {
  absl::Status taken;
  const absl::Status read =
      Blobs().VisitFrom(checkpoint_ + 1, [&](const Blob& blob) {
        taken = on_log({blob.first, blob.last, std::string(blob.records)});
        return taken.ok();
      });
  return taken.ok() ? Explain(read) : taken;
}

absl::Status RocksDbStorage::Backup(const std::string& dir,
                                    const MetaMap& labels, TaskRegistry& tasks,
                                    const Limit& limit) {
  if (absl::Status failed = writer_.failure(); !failed.ok()) return failed;
  // It begins by writing tables, and would wait for that beyond its limit.
  if (shortage_->blocked()) {
    if (absl::Status lack = shortage_->status(); !lack.ok()) return lack;
  }
  if (!shortage_->low()) compactor_.MergeSmallTables();
  return CreateBackup(*db_, dir, labels, tasks, limit).status();
}

// --- Another tail

absl::StatusOr<uint64_t> RocksDbStorage::CutLog(WriteBatch& batch,
                                                uint64_t common) {
  BlobCursor cursor = Blobs();
  cursor.SeekToHolder(common);
  if (!cursor.Valid()) {
    if (!cursor.status().ok()) return Explain(cursor.status());
    return absl::InternalError(
        absl::StrCat("the log has no records from ", common, " on"));
  }
  Blob blob = cursor.blob();
  batch.DeleteRange(db_->log(), LogKey(blob.generation, common + 1),
                    EncodeU64(staged_generation_));
  if (blob.first > common) return blob.offset;
  const auto kept = PrefixUpTo(blob.records, common);
  if (!kept.ok()) return Explain(kept.status());
  blob.records = *kept;
  blob.last = common;
  PutBlob(*db_, blob, batch);
  return blob.offset + blob.records.size();
}

absl::Status RocksDbStorage::BeginTail(uint64_t common) {
  if (absl::Status s = BeginStaging(common, hash_seed_); !s.ok()) return s;
  WriteBatch unused;
  const absl::StatusOr<uint64_t> offset = CutLog(unused, common);
  if (!offset.ok()) return offset.status();
  staged_log_begin_ = staged_log_bytes_ = *offset;
  return absl::OkStatus();
}

absl::Status RocksDbStorage::ReplaceTail(
    const std::vector<StateChange>& changes, const MetaMap& meta) {
  const uint64_t staged = staged_generation_;
  const uint64_t checkpoint =
      std::min<uint64_t>(checkpoint_, staged_checkpoint_);
  WriteBatch batch;
  if (const auto cut = CutLog(batch, staged_checkpoint_); !cut.ok())
    return cut.status();
  PutState(*db_, generation_, changes, batch);
  batch.Put(db_->main(), schema::kLogGeneration, EncodeU64(staged));
  batch.Put(db_->main(), schema::kCheckpoint, EncodeU64(checkpoint));
  for (const auto& [name, value] : meta) {
    batch.Put(db_->main(), schema::kMetaPrefix + name, value);
  }
  if (absl::Status s = Write(batch, /*sync=*/true); !s.ok()) return s;
  log_generation_ = staged;
  checkpoint_ = checkpoint;
  // Since BeginTail, a checkpoint may have dropped all that was to stay.
  log_begin_ = std::min<uint64_t>(log_begin_, staged_log_begin_);
  log_bytes_ = staged_log_bytes_;
  staged_generation_ = 0;
  return absl::OkStatus();
}

// --- Staging

void RocksDbStorage::DropGenerations(WriteBatch& batch, uint64_t begin,
                                     uint64_t end) {
  for (auto* family : {db_->log(), db_->state()})
    batch.DeleteRange(family, EncodeU64(begin), EncodeU64(end));
}

void RocksDbStorage::DeleteGenerations(uint64_t begin, uint64_t end) {
  for (auto* family : {db_->log(), db_->state()})
    DeleteFiles(family, EncodeU64(begin), EncodeU64(end));
}

absl::Status RocksDbStorage::BeginStaging(uint64_t begin_index,
                                          uint64_t hash_seed) {
  if (absl::Status s = DropStaging(); !s.ok()) return s;
  // Synced, so that no generation is ever used twice: rows that were deleted
  // would be in the way of StagedState.
  WriteBatch batch;
  batch.Put(db_->main(), schema::kNextGeneration,
            EncodeU64(next_generation_ + 1));
  if (absl::Status s = Write(batch, /*sync=*/true); !s.ok()) return s;
  staged_generation_ = next_generation_++;
  staged_state_.emplace(dir_, *db_, writer_, staged_generation_, hash_seed);
  staged_hash_seed_ = hash_seed;
  staged_checkpoint_ = begin_index;
  staged_log_begin_ = staged_log_bytes_ = 0;
  return absl::OkStatus();
}

absl::Status RocksDbStorage::StageState(std::string entries) {
  if (absl::Status s =
          volume_.CheckRoom(entries.size(), staged_state_->unwritten_bytes());
      !s.ok())
    return s;
  return staged_state_->Add(std::move(entries));
}

absl::Status RocksDbStorage::StageLog(uint64_t first, uint64_t last,
                                      std::string_view records) {
  const size_t unwritten = staged_state_ ? staged_state_->unwritten_bytes() : 0;
  if (absl::Status s = volume_.CheckRoom(records.size(), unwritten); !s.ok())
    return s;
  WriteBatch batch;
  PutBlob(*db_, {staged_generation_, first, last, staged_log_bytes_, records},
          batch);
  staged_log_bytes_ += records.size();
  return Write(batch, /*sync=*/false);
}

absl::Status RocksDbStorage::CommitStaging(const MetaMap& meta) {
  if (absl::Status s = staged_state_->Flush(); !s.ok()) return s;
  const uint64_t old = generation_;
  const uint64_t staged = staged_generation_;
  WriteBatch batch;
  batch.Put(db_->main(), schema::kHashSeed, EncodeU64(staged_hash_seed_));
  batch.Put(db_->main(), schema::kGeneration, EncodeU64(staged));
  batch.Put(db_->main(), schema::kLogGeneration, EncodeU64(staged));
  batch.Put(db_->main(), schema::kCheckpoint, EncodeU64(staged_checkpoint_));
  for (const auto& [name, value] : meta) {
    batch.Put(db_->main(), schema::kMetaPrefix + name, value);
  }
  DropGenerations(batch, old, staged);
  if (absl::Status s = Write(batch, /*sync=*/true); !s.ok()) return s;
  hash_seed_ = staged_hash_seed_;
  generation_ = staged;
  log_generation_ = staged;
  checkpoint_ = staged_checkpoint_;
  log_begin_ = 0;
  log_bytes_ = staged_log_bytes_;
  staged_generation_ = 0;
  staged_state_.reset();
  DeleteGenerations(old, staged);
  return absl::OkStatus();
}

absl::Status RocksDbStorage::DropStaging() {
  if (staged_generation_ == 0) return absl::OkStatus();
  const uint64_t dropped = std::exchange(staged_generation_, 0);
  staged_state_.reset();
  WriteBatch batch;
  DropGenerations(batch, dropped, dropped + 1);
  if (absl::Status s = Write(batch, /*sync=*/false); !s.ok()) return s;
  DeleteGenerations(dropped, dropped + 1);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Storage>> OpenRocksDbStorage(
    const std::string& dir, const Logger& logger, size_t max_memory) {
  RocksDbOptions options{.logger = logger};
  if (max_memory != 0) {
    // Log and state have up to two write buffers each. Below the minimum, RocksDB
    // would spend its time on small tables.
    constexpr size_t kWriteBufferBytesMin = 8 << 20;
    options.write_buffer_bytes =
        std::min(options.write_buffer_bytes,
                 std::max(max_memory / 64, kWriteBufferBytesMin));
    // A piece holds at least one record, however large.
    if (options.write_buffer_bytes == kWriteBufferBytesMin)
      options.log_pieces_max = 4;
  }
  return OpenRocksDbStorage(dir, options);
}

absl::StatusOr<std::unique_ptr<Storage>> OpenRocksDbStorage(
    const std::string& dir, const RocksDbOptions& options) {
  absl::StatusOr<DirectoryLock> lock = DirectoryLock::Acquire(dir);
  if (!lock.ok()) return lock.status();
  RocksDbOptions waiting = options;
  waiting.shortage = std::make_shared<Shortage>(options.logger);
  absl::StatusOr<std::unique_ptr<RocksDb>> db = OpenRocksDb(dir, waiting);
  if (!db.ok()) return db.status();
  auto storage = std::make_unique<RocksDbStorage>(
      dir, *std::move(lock), *std::move(db), waiting.shortage);
  if (absl::Status s = storage->Init(); !s.ok()) return storage->Explain(s);
  return storage;
}

}  // namespace vigil::engine
