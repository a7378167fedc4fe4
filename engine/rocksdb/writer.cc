#include "engine/rocksdb/writer.h"

#include <algorithm>
#include <utility>

#include "engine/rocksdb/files/schema.h"

namespace vigil::engine {

absl::Status RocksDbWriter::Keep(const rocksdb::Status& s) {
  absl::Status hidden = db_.wal_files().failure();
  if (s.ok() && hidden.ok()) return absl::OkStatus();
  MutexLock lock(mu_);
  if (failure_.ok())
    failure_ = s.ok() ? std::move(hidden) : absl::InternalError(s.ToString());
  return failure_;
}

absl::Status RocksDbWriter::failure() const {
  MutexLock lock(mu_);
  return failure_;
}

absl::Status RocksDbWriter::Write(rocksdb::WriteBatch& batch, bool sync) {
  if (absl::Status failed = failure(); !failed.ok()) return failed;
  db_.jobs().Begin();
  batch.PutLogData(stamps_.Encode(synced_.number()));
  const absl::Status written = Keep(db_->Write({}, &batch));
  // Not WriteOptions::sync, which does not tell up to which number it has synced.
  return written.ok() && sync ? Sync() : written;
}

absl::Status RocksDbWriter::Sync() {
  if (absl::Status failed = failure(); !failed.ok()) return failed;
  const uint64_t before = db_->GetLatestSequenceNumber();
  absl::Status s = Keep(db_->SyncWAL());
  if (s.ok()) synced_.Advance(before);
  return s;
}

StateRow StateRowOf(uint64_t generation, uint64_t hash, uint8_t database,
                    std::string_view key, std::string_view record) {
  return {schema::StateKey(generation, SortKeyOf(hash), database, key), record};
}

void SortRows(std::vector<StateRow>& rows) {
  // Stable and reversed: of several changes of one key the last comes first.
  std::reverse(rows.begin(), rows.end());
  std::stable_sort(
      rows.begin(), rows.end(),
      [](const StateRow& a, const StateRow& b) { return a.key < b.key; });
  const auto end = std::unique(
      rows.begin(), rows.end(),
      [](const StateRow& a, const StateRow& b) { return a.key == b.key; });
  rows.erase(end, rows.end());
}

void PutRow(const RocksDb& db, const StateRow& row,
            rocksdb::WriteBatch& batch) {
  if (row.record.empty()) {
    batch.Delete(db.state(), row.key);
  } else {
    batch.Put(db.state(), row.key, row.record);
  }
}

// Sorted, because RocksDB inserts a run of neighbours twice as fast.
void PutState(const RocksDb& db, uint64_t generation,
              const std::vector<StateChange>& changes,
              rocksdb::WriteBatch& batch) {
  std::vector<StateRow> rows;
  rows.reserve(changes.size());
  for (const StateChange& change : changes) {
    rows.push_back(StateRowOf(generation, change.hash, change.database,
                              change.key, change.record));
  }
  SortRows(rows);
  for (const StateRow& row : rows) PutRow(db, row, batch);
}

}  // namespace vigil::engine
