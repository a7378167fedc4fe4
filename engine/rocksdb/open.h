// Opens the database of one node: checks the directory, and decides whether a broken write-ahead
// log has a torn end or is damaged.
//
// RocksDB must be told in advance what to do with a broken log. So the first attempt accepts no
// broken log. If that attempt fails, the database is opened read-only, to see what would remain if
// the log were truncated at the break. The log is truncated only if everything that was synced
// remains. The file SYNCED (SyncedMark) holds the last synced RocksDB sequence number. If that file
// is lost, nothing is truncated.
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
  // If null, RocksDB's default file system is used.
  std::shared_ptr<rocksdb::FileSystem> file_system;
  // A column family collects up to this much in memory before it writes a table. The value is
  // capped at a 64th of the volume's size, and at 16 MiB (VolumeUnitBytes in files/volume.h).
  size_t write_buffer_bytes = 32 << 20;
  // Gets a warning when a torn end of the write-ahead log is truncated.
  Logger logger = {};
  // Makes file operations wait and retry while space or descriptors are short. If null, they fail.
  std::shared_ptr<Shortage> shortage = {};
  // The maximum number of memtables of the log. Each is a quarter of a write buffer.
  int log_memtables_max = 8;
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
    options.fill_cache = false;  // Each row is read only once.
    return std::unique_ptr<rocksdb::Iterator>(db_->NewIterator(options, family));
  }

  // Writes and syncs `batch`. Use it only while the database has no RocksDbWriter.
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

// Opens or creates the database in `dir`. Writes the format version into a new database, and never
// converts an existing one. Returns the same errors as OpenRocksDbStorage().
// REQUIRES: the caller holds the DirectoryLock of `dir`.
absl::StatusOr<std::unique_ptr<RocksDb>> OpenRocksDb(const std::string& dir,
                                                     const RocksDbOptions& options);

// Opens a database without changing anything. A torn end of the log is ignored.
// REQUIRES: no node has the directory open.
absl::StatusOr<std::unique_ptr<RocksDb>> OpenRocksDbReadOnly(const std::string& dir);

// Makes OpenRocksDb()'s check of a broken log, but changes nothing. Returns kDataLoss if the break may
// hide synced writes. REQUIRES: `dir` is a data directory, which no node has open.
absl::Status CheckLogIsWhole(const std::string& dir);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_OPEN_H_
