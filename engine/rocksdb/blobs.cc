#include "engine/rocksdb/blobs.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/rocksdb/files/schema.h"
#include "rocksdb/options.h"

namespace vigil::engine {
namespace {

using rocksdb::Slice;
using schema::EncodeU64;
using schema::kLastPart;
using schema::PartKey;

absl::Status TableWasSkipped(uint64_t near) {
  return absl::DataLossError(absl::StrCat("a table of the log cannot be read, near record ", near));
}

}  // namespace

void PutBlob(const RocksDb& db, const Blob& blob, rocksdb::WriteBatch& batch) {
  const std::string key = EncodeBlobKey(blob);
  const std::string head = EncodeBlobHead(blob);
  const Slice key_part(key);
  const Slice value_parts[] = {head, blob.size_in_parts ? Slice() : Slice(blob.records)};
  batch.Put(db.log(), rocksdb::SliceParts(&key_part, 1), rocksdb::SliceParts(value_parts, 2));
}

BlobCursor::BlobCursor(std::unique_ptr<rocksdb::Iterator> rows, std::string begin, uint64_t newest)
    : newest_(newest),
      begin_(std::move(begin)),
      end_(EncodeU64(newest + 1)),
      it_(std::move(rows)) {}

void BlobCursor::SeekToFirst() {
  it_->Seek(begin_);
  Settle(/*forward=*/true);
}

void BlobCursor::SeekBefore(uint64_t index) {
  it_->SeekForPrev(PartKey(newest_, index, kLastPart));
  Settle(/*forward=*/false);
  // Keys sort by generation (files/schema.h) and then by index. So the seek may land on the last
  // blob of an older generation, which may begin above `index`. Seek again within that generation.
  while (valid_ && blob_.first > index) {
    it_->SeekForPrev(PartKey(blob_.generation, index, kLastPart));
    Settle(/*forward=*/false);
  }
}

void BlobCursor::SeekToHolder(uint64_t index) {
  SeekBefore(index);
  if (!valid_) {
    if (status_.ok()) SeekToFirst();
  } else if (blob_.last < index) {
    Next();
  }
}

// This function works around a bug in RocksDB 7.8 (facebook/rocksdb#11782). If an iterator cannot
// open the next table file, the iterator reports no error, and skips the remaining files of that
// LSM level. The log would then seem to end early, or to end with old records that a failover has
// replaced. To detect skipped files, this function looks up the last blob again with a fresh seek
// after the loop, and returns an error if the seek finds a blob that the loop has missed.
absl::Status BlobCursor::VisitFrom(uint64_t index, absl::FunctionRef<bool(const Blob&)> visit) {
  uint64_t last = index - 1;
  std::optional<uint64_t> generation;  // Generation of the blob that ends with `last`.
  for (SeekToHolder(index); valid_; Next()) {
    if (generation && blob_.first <= last) return TableWasSkipped(last);
    last = blob_.last;
    generation = blob_.generation;
    if (!ReadParts() || !visit(blob_)) break;
  }
  // Skip the second seek if `visit` stopped in the newest generation. Only a tail with a higher
  // generation could have replaced those blobs, and there is none.
  if (!status_.ok() || (valid_ && generation == newest_)) return status_;
  SeekBefore(valid_ ? last : UINT64_MAX);
  if (!valid_) return status_;
  const bool replaced = generation && generation != blob_.generation;
  return replaced || blob_.last > last ? TableWasSkipped(last) : status_;
}

void BlobCursor::Next() {
  it_->Next();
  Settle(/*forward=*/true);
}

bool BlobCursor::ReadParts() {
  if (!blob_.size_in_parts) return true;
  const uint64_t size = *blob_.size_in_parts;
  const auto key = [&](uint64_t part) { return PartKey(blob_.generation, blob_.first, part); };
  std::string records;
  // The stored size may be damaged, so reserve memory only if the last part exists.
  it_->Seek(key((size - 1) / kPartBytes));
  if (it_->Valid() && it_->key() == key((size - 1) / kPartBytes)) records.reserve(size);
  for (uint64_t part = 0; records.size() < size; ++part) {
    it_->Seek(key(part));
    if (!it_->Valid() || it_->key() != key(part)) {
      status_ = schema::ToStatus(it_->status());
      status_.Update(TableWasSkipped(blob_.first));
      return valid_ = false;
    }
    records += it_->value().ToStringView().substr(0, size - records.size());
  }
  it_->Seek(key(kLastPart));
  Settle(/*forward=*/true);
  blob_.records = parts_ = std::move(records);
  return valid_;
}

void BlobCursor::Settle(bool forward) {
  while (it_->Valid() && IsPart(it_->key())) {
    if (forward) {
      it_->Next();
    } else {
      it_->Prev();
    }
  }
  status_ = schema::ToStatus(it_->status());
  valid_ = status_.ok() && it_->Valid() && it_->key().compare(begin_) >= 0 &&
           it_->key().compare(end_) < 0;
  if (!valid_) return;
  absl::StatusOr<Blob> blob = DecodeBlob(it_->key(), it_->value());
  status_ = blob.status();
  valid_ = blob.ok();
  if (valid_) blob_ = *blob;
}

absl::StatusOr<uint64_t> LastIndexOf(const RocksDb& db, const Superblock& superblock) {
  BlobCursor newest(db, superblock);
  newest.SeekToLast();
  if (!newest.status().ok()) return newest.status();
  return newest.Valid() ? newest.blob().last : superblock.snapshot.begin_index;
}

absl::StatusOr<std::string> ReplayBeginOf(BlobCursor cursor, const Superblock& superblock) {
  cursor.SeekBefore(superblock.snapshot.begin_index + 1);
  if (!cursor.status().ok()) return cursor.status();
  if (!cursor.Valid()) return superblock.log_begin;
  return schema::LogKey(cursor.blob().generation, cursor.blob().first);
}

absl::StatusOr<uint64_t> OldestToKeep(BlobCursor& cursor, uint64_t checkpoint, uint64_t bytes,
                                      uint64_t bytes_kept) {
  if (bytes <= bytes_kept) return 0;
  const uint64_t oldest_byte = bytes - bytes_kept;  // Offset of the oldest byte to keep.
  cursor.SeekToFirst();
  if (!cursor.status().ok()) return cursor.status();
  if (!cursor.Valid() || cursor.blob().offset > oldest_byte) return 0;
  const uint64_t oldest = cursor.blob().first;

  // Search the log indexes by bisection for the blob that holds `oldest_byte`. Invariant: the blob
  // that SeekBefore(low) finds begins at or before `oldest_byte`.
  uint64_t low = oldest;
  uint64_t high = checkpoint + 1;
  while (low < high) {
    const uint64_t middle = low + (high - low + 1) / 2;
    cursor.SeekBefore(middle);
    if (!cursor.Valid()) return cursor.status();
    if (cursor.blob().offset <= oldest_byte) {
      low = middle;
    } else {
      high = cursor.blob().first - 1;
    }
  }
  cursor.SeekBefore(low);
  if (!cursor.Valid()) return cursor.status();
  return cursor.blob().first > oldest ? cursor.blob().first : 0;
}

}  // namespace vigil::engine
