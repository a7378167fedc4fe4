// Opens the database of one node: checks the directory, and decides whether a
// broken write-ahead log has a torn end or is damaged.
//
// RocksDB must be told in advance what to do with a broken log. So it is
// first told to accept none. If it finds one, the database is opened
// read-only, to see what a cut at the break would leave. The end is cut off
// only if that is no less than what was synced (SyncedMark, which holds a
// RocksDB sequence number). If the mark is lost, nothing is cut off.
#ifndef VIGIL_ENGINE_ROCKSDB_OPEN_H_
#define VIGIL_ENGINE_ROCKSDB_OPEN_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/logger.h"
#include "engine/rocksdb/files/db_pointer.h"
#include "engine/rocksdb/files/jobs.h"
#include "engine/rocksdb/wal/wal_files.h"
#include "engine/storage/shortage.h"
#include "engine/storage/storage.h"
#include "rocksdb/db.h"
#include "rocksdb/file_system.h"

namespace vigil::engine {

// Options that only tests change, or that OpenRocksDbStorage sets.
struct RocksDbOptions {
  // Null: RocksDB's default.
  std::shared_ptr<rocksdb::FileSystem> file_system;
  // A column family collects up to this much in memory before it writes a table,
  // but no more than a unit of the volume (files/volume.h).
  size_t write_buffer_bytes = 32 << 20;
  Logger logger = {};  // reports a torn end of the log that is cut off
  // Where operations on files wait. Null: they do not.
  std::shared_ptr<Shortage> shortage = {};
  // How many pieces of the log may be in memory; four make a write buffer.
  int log_pieces_max = 8;
  MetaCheck check_meta = nullptr;
};

// An open database with its column families.
class RocksDb {
 public:
  RocksDb(std::shared_ptr<WalFiles> wal_files, std::unique_ptr<RocksDbJobs> env, DbPointer db,
          std::vector<rocksdb::ColumnFamilyHandle*> families)
      : wal_files_(std::move(wal_files)),
        env_(std::move(env)),
        db_(std::move(db)),
        families_(std::move(families)) {}
  ~RocksDb() {
    for (auto* family : families_) db_->DestroyColumnFamilyHandle(family);
  }
  RocksDb(const RocksDb&) = delete;
  RocksDb& operator=(const RocksDb&) = delete;

  const WalFiles& wal_files() const { return *wal_files_; }
  RocksDbJobs& jobs() { return *env_; }
  rocksdb::DB* get() const { return db_.get(); }
  rocksdb::DB* operator->() const { return db_.get(); }
  rocksdb::ColumnFamilyHandle* main() const { return families_[0]; }
  rocksdb::ColumnFamilyHandle* log() const { return families_[1]; }
  rocksdb::ColumnFamilyHandle* state() const { return families_[2]; }

  std::unique_ptr<rocksdb::Iterator> Iterate(
      rocksdb::ColumnFamilyHandle* family,
      rocksdb::ReadOptions options = rocksdb::ReadOptions()) const {
    options.fill_cache = false;  // everything is read once
    return std::unique_ptr<rocksdb::Iterator>(db_->NewIterator(options, family));
  }

  // For a database that has no RocksDbWriter yet.
  rocksdb::Status WriteDurably(rocksdb::WriteBatch& batch);
  // Deletes the tables that lie wholly in a range of keys, unless they are in level 0.
  rocksdb::Status DeleteTables(rocksdb::ColumnFamilyHandle* family, const std::string& begin,
                               const std::string& end);

 private:
  const std::shared_ptr<WalFiles> wal_files_;
  const std::unique_ptr<RocksDbJobs> env_;  // outlives db_
  const std::unique_ptr<rocksdb::DB> db_;
  const std::vector<rocksdb::ColumnFamilyHandle*> families_;
};

// Errors as OpenRocksDbStorage(). Writes the format into a new database. It never
// converts a database.
// REQUIRES: the caller holds the DirectoryLock of `dir`.
absl::StatusOr<std::unique_ptr<RocksDb>> OpenRocksDb(const std::string& dir,
                                                     const RocksDbOptions& options);

// Opens a database without changing anything; a torn end of the log is ignored.
// For a directory that no node has open.
absl::StatusOr<std::unique_ptr<RocksDb>> OpenRocksDbReadOnly(const std::string& dir);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_OPEN_H_
