#include "engine/rocksdb/stored_log.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/log_tables.h"
#include "engine/storage/log_collector.h"

namespace vigil::engine {
namespace {

// The maximum overhead of a batch with one blob. Reserving it avoids a reallocation.
constexpr size_t kBlobHeadroom = 128;

}  // namespace

absl::Status StoredLog::Init() {
  const auto superblock = writer_.superblock();
  if (absl::Status s = CheckRewinds(*superblock); !s.ok()) return s;
  const std::string staged = schema::EncodeU64(superblock->log_generation + 1);
  rocksdb::WriteBatch batch;
  {
    const auto rows = db_.Iterate(db_.log());
    rows->Seek(staged);
    if (!rows->status().ok()) return schema::ToStatus(rows->status());
    if (rows->Valid())
      batch.DeleteRange(db_.log(), staged, schema::EncodeU64(superblock->next_generation));
  }
  if (batch.Count() > 0) {
    if (absl::Status s = writer_.Write(batch); !s.ok()) return s;
  }
  DeleteTables("", superblock->log_begin);
  BlobCursor cursor = Blobs();
  cursor.SeekToFirst();
  if (!cursor.Valid()) return cursor.status();
  begin_ = cursor.blob().offset;
  cursor.SeekToLast();
  if (!cursor.Valid()) return cursor.status();
  end_ = cursor.blob().end();
  return FindCheckpoint();
}

// Checks that no log tail which was truncated after a failover (a rewind) has reappeared. That
// happens if the file with the deletion is lost, and it may leave no gap in the log.
absl::Status StoredLog::CheckRewinds(const Superblock& superblock) const {
  for (const auto& [generation, common] : superblock.rewinds) {
    BlobCursor older(db_.Iterate(db_.log()), superblock.log_begin, generation - 1);
    older.SeekToLast();
    if (!older.status().ok()) return older.status();
    if (older.Valid() && older.blob().last > common)
      return absl::DataLossError(
          absl::StrCat("its log has records after ", common, " that were dropped"));
  }
  return absl::OkStatus();
}

absl::Status StoredLog::FindCheckpoint() {
  const uint64_t checkpoint = writer_.superblock()->snapshot.begin_index;
  BlobCursor cursor = Blobs();
  cursor.SeekBefore(checkpoint + 1);
  if (!cursor.Valid()) return cursor.status();
  const Blob& blob = cursor.blob();
  replay_begin_ = blob.last <= checkpoint ? blob.end() : blob.offset;
  return absl::OkStatus();
}

absl::Status StoredLog::Write(Blob blob, std::optional<uint64_t> last_index) {
  if (blob.records.size() > kPartBytes) blob.size_in_parts = blob.records.size();
  for (uint64_t part = 0; blob.size_in_parts && !blob.records.empty(); ++part) {
    const std::string_view bytes = blob.records.substr(0, kPartBytes);
    rocksdb::WriteBatch batch(bytes.size() + kBlobHeadroom);
    batch.Put(db_.log(), schema::PartKey(blob.generation, blob.first, part), bytes);
    if (absl::Status s = writer_.Write(batch); !s.ok()) return s;
    blob.records.remove_prefix(bytes.size());
  }
  rocksdb::WriteBatch batch(blob.records.size() + kBlobHeadroom);
  PutBlob(db_, blob, batch);
  return writer_.Write(batch, last_index);
}

absl::Status StoredLog::Append(uint64_t first, uint64_t last, std::string_view records) {
  const absl::Status written =
      Write({writer_.superblock()->log_generation, first, last, end_, records}, last);
  if (written.ok()) end_ += records.size();
  return written;
}

BlobCursor StoredLog::Blobs() const {
  // Read the log's generation (its highest committed key prefix) before creating the iterator. A
  // replacement tail is written under a higher prefix, and one commit then raises the generation
  // and deletes the old tail. An iterator from before that commit, with the generation from after
  // it, would show both tails.
  const uint64_t newest = writer_.superblock()->log_generation;
  auto rows = db_.Iterate(db_.log());
  // Read log_begin after creating the iterator. The tables before that key are deleted in any
  // order, and the cursor must not see the gaps.
  return BlobCursor(std::move(rows), writer_.superblock()->log_begin, newest);
}

absl::StatusOr<LogSlice> StoredLog::Read(uint64_t from, size_t bytes_max) const {
  LogCollector collector(from, bytes_max);
  absl::Status added;
  const absl::Status read = Blobs().VisitFrom(from, [&](const Blob& blob) {
    if (collector.empty() && blob.first > from) return false;
    added = collector.Add(blob.records);
    return added.ok() && !collector.full();
  });
  if (!read.ok()) return read;
  // If the log has a gap or a damaged record, still return the records before it. The next read
  // then fails, and the replica takes a full sync.
  if (!added.ok() && collector.empty()) return added;
  return collector.Finish();
}

absl::Status StoredLog::Trim(uint64_t bytes_kept) {
  Blob oldest;  // The oldest blob that is kept.
  {
    BlobCursor cursor = Blobs();  // Scoped, because a cursor pins its tables on the disk.
    const uint64_t checkpoint = writer_.superblock()->snapshot.begin_index;
    const auto first = OldestToKeep(cursor, checkpoint, end_, bytes_kept);
    if (absl::IsDataLoss(first.status())) {
      // The log is damaged. Trim up to the checkpoint, since recovery needs nothing before it.
      cursor.SeekBefore(checkpoint + 1);
      if (!cursor.Valid()) return cursor.status();
    } else if (!first.ok() || *first == 0) {
      return first.status();
    }
    oldest = cursor.blob();
  }
  // Advance log_begin instead of calling DeleteRange. The table with the range tombstone would
  // overlap all others, and RocksDB would rewrite the whole log to merge them.
  const std::string begin = schema::LogKey(oldest.generation, oldest.first);
  const absl::Status committed = writer_.Commit([&](Superblock& next) {
    next.log_begin = begin;
    std::erase_if(next.rewinds, [&](const auto& each) { return each.first <= oldest.generation; });
  });
  if (!committed.ok()) return committed;
  unflushed_dead_bytes_ += oldest.offset - begin_.exchange(oldest.offset);
  if (unflushed_dead_bytes_ >= db_->GetOptions(db_.log()).write_buffer_size) {
    unflushed_dead_bytes_ = 0;
    if (absl::Status s = writer_.Keep(FlushLogBefore(db_, begin)); !s.ok()) return s;
  }
  DeleteTables("", begin);
  return absl::OkStatus();
}

void StoredLog::DeleteTables(const std::string& begin, const std::string& end) {
  if (begin < end && writer_.failure().ok())
    writer_.Keep(db_.DeleteTables(db_.log(), begin, end)).IgnoreError();
}

// --- Staging

void StoredLog::BeginLog(uint64_t generation, uint64_t after) {
  staged_ = {.generation = generation, .after = after, .last = after};
}

absl::Status StoredLog::BeginTail(uint64_t generation, uint64_t after) {
  BeginLog(generation, after);
  rocksdb::WriteBatch unused;
  const absl::StatusOr<uint64_t> offset = Cut(after, unused);
  if (offset.ok()) staged_.end = *offset;
  return offset.status();
}

absl::Status StoredLog::Stage(uint64_t first, uint64_t last, std::string_view records) {
  const Blob blob{staged_.generation, first, last, staged_.end, records};
  staged_.last = last;
  staged_.end = blob.end();
  return Write(blob, /*last_index=*/std::nullopt);
}

absl::StatusOr<uint64_t> StoredLog::Cut(uint64_t common, rocksdb::WriteBatch& batch) const {
  BlobCursor cursor = Blobs();
  cursor.SeekToHolder(common);
  if (!cursor.Valid()) {
    if (!cursor.status().ok()) return cursor.status();
    return absl::InternalError(absl::StrCat("the log has no records from ", common, " on"));
  }
  Blob blob = cursor.blob();
  batch.DeleteRange(db_.log(), schema::LogKey(blob.generation, common + 1),
                    schema::EncodeU64(staged_.generation));
  if (blob.first > common) return blob.offset;
  if (blob.last == common) return blob.end();
  if (!cursor.ReadParts()) return cursor.status();
  const auto kept = PrefixUpTo(cursor.blob().records, common);
  if (!kept.ok()) return kept.status();
  blob.records = *kept;
  if (blob.size_in_parts) blob.size_in_parts = kept->size();
  blob.last = common;
  PutBlob(db_, blob, batch);
  return blob.end();
}

absl::Status StoredLog::CommitLog(absl::FunctionRef<void(Superblock&)> also) {
  const std::string begin = schema::EncodeU64(staged_.generation);
  const auto change = [&](Superblock& next) {
    next.log_generation = staged_.generation;
    next.log_begin = begin;
    next.rewinds.clear();
    also(next);
  };
  if (absl::Status s = writer_.Commit(change, rocksdb::WriteBatch(), staged_.last); !s.ok())
    return s;
  begin_ = replay_begin_ = 0;
  end_ = std::exchange(staged_, {}).end;
  DeleteTables("", begin);
  return absl::OkStatus();
}

absl::Status StoredLog::CommitTail(absl::FunctionRef<void(Superblock&)> also) {
  rocksdb::WriteBatch batch;
  if (const auto cut = Cut(staged_.after, batch); !cut.ok()) return cut.status();
  const auto change = [&](Superblock& next) {
    next.log_generation = staged_.generation;
    next.rewinds.emplace_back(staged_.generation, staged_.after);
    also(next);
  };
  if (absl::Status s = writer_.Commit(change, std::move(batch), staged_.last); !s.ok()) return s;
  end_ = std::exchange(staged_, {}).end;
  return absl::OkStatus();
}

absl::Status StoredLog::DropStaged() {
  const Staged dropped = std::exchange(staged_, {});
  if (dropped.last == dropped.after) return absl::OkStatus();
  const std::string begin = schema::EncodeU64(dropped.generation);
  const std::string end = schema::EncodeU64(dropped.generation + 1);
  rocksdb::WriteBatch batch;
  batch.DeleteRange(db_.log(), begin, end);
  if (absl::Status s = writer_.Write(batch); !s.ok()) return s;
  DeleteTables(begin, end);
  return absl::OkStatus();
}

}  // namespace vigil::engine
