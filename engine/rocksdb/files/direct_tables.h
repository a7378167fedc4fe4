// DirectTables: RocksDB's file system, which writes the tables of the log past
// the system's cache.
//
// Every byte of the log is written to a table, which is read again only for a
// replica that is far behind, or after a restart. Through the cache, writing it
// takes twice the CPU time, most of it for getting and copying pages, and evicts
// what the application wants there. The state stays in the cache: compactions
// and a restart read all of it.
//
// Where the file system refuses O_DIRECT, files are written as usual, also those
// for which the caller has asked for direct writes.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_DIRECT_TABLES_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_DIRECT_TABLES_H_

#include <memory>
#include <string>

#include "rocksdb/file_system.h"
#include "rocksdb/listener.h"

namespace vigil::engine {

class DirectTables final : public rocksdb::FileSystemWrapper {
 public:
  explicit DirectTables(const std::shared_ptr<rocksdb::FileSystem>& target);

  // For the options of the database: only a listener is told to which column
  // family a new table belongs.
  std::shared_ptr<rocksdb::EventListener> listener() const;

  const char* Name() const override { return "VigilDirectTables"; }
  rocksdb::IOStatus NewWritableFile(
      const std::string& path, const rocksdb::FileOptions& options,
      std::unique_ptr<rocksdb::FSWritableFile>* file,
      rocksdb::IODebugContext* debug) override;

 private:
  class LogTables;

  const std::shared_ptr<LogTables> log_tables_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_DIRECT_TABLES_H_
