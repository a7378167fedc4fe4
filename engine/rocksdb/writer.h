// RocksDbWriter: writes and syncs the batches of a storage.
//
// After the first failure nothing more is written, because RocksDB's answer to
// a write after a failed one cannot be trusted. How far the database was
// certainly synced is recorded in its directory (synced_mark.h), and in
// each batch (wal_stamps.h).
//
// Thread-safety: thread-safe. Lifetime: `db` outlives it.
#ifndef VIGIL_ENGINE_ROCKSDB_WRITER_H_
#define VIGIL_ENGINE_ROCKSDB_WRITER_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "engine/concurrency/mutex.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/wal/synced_mark.h"
#include "engine/rocksdb/wal/wal_stamps.h"
#include "engine/storage/storage.h"
#include "rocksdb/write_batch.h"

namespace vigil::engine {

class RocksDbWriter {
 public:
  RocksDbWriter(const std::string& dir, RocksDb& db)
      : db_(db), synced_(dir), stamps_(*db.get()) {}

  // kInternal: this write or an earlier one failed.
  absl::Status Write(rocksdb::WriteBatch& batch, bool sync);
  // Makes everything durable that was written before the call.
  absl::Status Sync();
  // Takes the result of a write that was made without Write(). Returns the first
  // failure, and remembers it.
  absl::Status Keep(const rocksdb::Status& s);
  // OK, or the first failure.
  absl::Status failure() const;

 private:
  RocksDb& db_;
  SyncedMark synced_;  // holds RocksDB sequence numbers
  const WalStamps stamps_;
  mutable Mutex mu_;
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
};

// A row of the state: the encoded entry of a key, or nothing if the key is
// deleted. The caller keeps the entry's bytes.
struct StateRow {
  std::string key;
  std::string_view record;
};
StateRow StateRowOf(uint64_t generation, uint64_t hash, uint8_t database,
                    std::string_view key, std::string_view record);
// Sorts by key. Of several rows with the same key only the last one stays.
void SortRows(std::vector<StateRow>& rows);

// Adds a change of one row to `batch`.
void PutRow(const RocksDb& db, const StateRow& row, rocksdb::WriteBatch& batch);
// Adds `changes` to the state of `generation`, as a part of `batch`.
void PutState(const RocksDb& db, uint64_t generation,
              const std::vector<StateChange>& changes,
              rocksdb::WriteBatch& batch);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WRITER_H_
