#include "engine/rocksdb/writer.h"

#include <utility>

#include "engine/base/out_of_memory.h"

namespace vigil::engine {

RocksDbWriter::RocksDbWriter(const std::string& dir, RocksDb& db, Superblock superblock,
                             uint64_t last_index)
    : db_(db),
      ballast_(dir),
      synced_(dir),
      stamps_(*db.get()),
      superblock_(std::make_shared<Superblock>(std::move(superblock))),
      last_index_(last_index) {}

std::shared_ptr<const Superblock> RocksDbWriter::superblock() const {
  MutexLock lock(mu_);
  return superblock_;
}

absl::Status RocksDbWriter::Keep(const rocksdb::Status& s) {
  absl::Status hidden = db_.wal_files().failure();
  if (s.ok() && hidden.ok()) return absl::OkStatus();
  MutexLock lock(mu_);
  if (failure_.ok()) failure_ = s.ok() ? std::move(hidden) : absl::InternalError(s.ToString());
  return failure_;
}

absl::Status RocksDbWriter::failure() const {
  MutexLock lock(mu_);
  return failure_;
}

absl::Status RocksDbWriter::Write(rocksdb::WriteBatch& batch, std::optional<uint64_t> last_index) {
  if (absl::Status failed = failure(); !failed.ok()) return failed;
  db_.jobs().Begin();
  ballast_.Cover(batch.GetDataSize());
  batch.PutLogData(stamps_.Encode(synced_.sequence()));
  // WriteOptions::sync is not used, because it does not report the synced sequence number.
  rocksdb::Status written;
  // RocksDB is not exception-safe: after a bad_alloc, the next write would wait for ever. So the
  // failure is permanent.
  if (!CatchBadAlloc([&] { written = db_->Write({}, &batch); })) {
    MutexLock lock(mu_);
    return failure_ = out_of_memory_;
  }
  if (absl::Status s = Keep(written); !s.ok()) return s;
  if (last_index) synced_.SetWritten(db_->GetLatestSequenceNumber());
  MutexLock lock(mu_);
  last_index_ = last_index.value_or(last_index_);
  return absl::OkStatus();
}

absl::Status RocksDbWriter::Commit(absl::FunctionRef<void(Superblock&)> change,
                                   rocksdb::WriteBatch batch, std::optional<uint64_t> last_index) {
  {
    MutexLock turn(commit_mu_);
    auto next = std::make_shared<Superblock>(*superblock());
    change(*next);
    ++next->serial;
    PutSuperblock(db_, *next, batch);
    if (absl::Status s = Write(batch); !s.ok()) return s;
    // Update both fields under one lock, because Sync() records them as a pair.
    MutexLock lock(mu_);
    superblock_ = std::move(next);
    last_index_ = last_index.value_or(last_index_);
  }
  return Sync();
}

absl::Status RocksDbWriter::Sync() {
  SyncedMark::Value before{.sequence = db_->GetLatestSequenceNumber()};
  {
    MutexLock lock(mu_);
    if (!failure_.ok()) return failure_;
    before.content = {superblock_->serial, last_index_};
  }
  absl::Status s = Keep(db_->SyncWAL());
  if (s.ok()) synced_.Advance(before);
  return s;
}

}  // namespace vigil::engine
