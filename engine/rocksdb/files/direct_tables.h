// DirectTables: a RocksDB file system that writes the tables of the log with O_DIRECT, bypassing
// the page cache.
//
// Every byte of the log is written to a table, which is read again only for a replica that is far
// behind, or after a restart. Writing through the page cache takes twice the CPU time, mostly for
// allocating and copying pages. It also evicts the application's pages.
//
// If the file system refuses O_DIRECT, files are written with buffered I/O, even if the caller has
// asked for direct writes.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_DIRECT_TABLES_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_DIRECT_TABLES_H_

#include <map>
#include <memory>
#include <string>
#include <thread>

#include "engine/concurrency/mutex.h"
#include "engine/rocksdb/files/schema.h"
#include "rocksdb/file_system.h"
#include "rocksdb/listener.h"

namespace vigil::engine {

class DirectTables final : public rocksdb::FileSystemWrapper {
 public:
  explicit DirectTables(const std::shared_ptr<rocksdb::FileSystem>& target)
      : rocksdb::FileSystemWrapper(target), log_tables_(std::make_shared<LogTables>()) {}

  // Returns a listener that must be added to the options of the database. Only a listener learns
  // which column family a new table belongs to.
  std::shared_ptr<rocksdb::EventListener> listener() const { return log_tables_; }

  const char* Name() const override { return "VigilDirectTables"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::FileOptions how = options;
    how.use_direct_writes = options.use_direct_writes || log_tables_->Has(path);
    rocksdb::IOStatus s = target()->NewWritableFile(path, how, file, debug);
    if (s.ok() || !how.use_direct_writes) return s;
    how.use_direct_writes = false;
    return target()->NewWritableFile(path, how, file, debug);
  }

  // RocksDB ingests a table by creating a hard link and deleting the old name. Not every file
  // system has hard links, so a staged table is renamed instead.
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
    const bool staged = from.substr(from.rfind('/') + 1).starts_with(schema::kStagedPrefix);
    return staged ? target()->RenameFile(from, to, options, debug)
                  : target()->LinkFile(from, to, options, debug);
  }

 private:
  // Tracks which tables of the log RocksDB is about to create. RocksDB announces each table on the
  // thread that then creates the file. No file is created if the table turns out to be empty.
  class LogTables final : public rocksdb::EventListener {
   public:
    bool Has(const std::string& path) const {
      MutexLock lock(mu_);
      const auto announced = paths_.find(std::this_thread::get_id());
      return announced != paths_.end() && announced->second == path;
    }

    void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& table) override {
      if (table.cf_name != schema::kLogFamily) return;
      MutexLock lock(mu_);
      paths_[std::this_thread::get_id()] = table.file_path;
    }

   private:
    mutable Mutex mu_;
    std::map<std::thread::id, std::string> paths_ ABSL_GUARDED_BY(mu_);
  };

  const std::shared_ptr<LogTables> log_tables_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_DIRECT_TABLES_H_
