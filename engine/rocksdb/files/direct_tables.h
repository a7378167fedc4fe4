// DirectTables: RocksDB's file system, which writes the tables of the log past
// the system's cache.
//
// Every byte of the log is written to a table, which is read again only for a
// replica that is far behind, or after a restart. Through the cache, writing it
// takes twice the CPU time, most of it for getting and copying pages, and evicts
// what the application wants there.
//
// Where the file system refuses O_DIRECT, files are written as usual, also those
// for which the caller has asked for direct writes.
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

  // For the options of the database: only a listener is told to which column
  // family a new table belongs.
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

  // RocksDB moves a table in by a link, and deletes the old name. Not every file system has links.
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
    const bool staged = from.substr(from.rfind('/') + 1).starts_with(schema::kStagedPrefix);
    return staged ? target()->RenameFile(from, to, options, debug)
                  : target()->LinkFile(from, to, options, debug);
  }

 private:
  // Knows which files of the log RocksDB is about to create. It announces each on
  // the thread that creates it next, unless it turns out to be empty.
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
