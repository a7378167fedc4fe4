#include "engine/rocksdb/files/direct_tables.h"

#include <map>
#include <thread>

#include "engine/base/mutex.h"
#include "engine/rocksdb/files/schema.h"

namespace vigil::engine {

// Knows which files of the log RocksDB is about to create. It announces each on
// the thread that creates it next, unless it turns out to be empty.
class DirectTables::LogTables final : public rocksdb::EventListener {
 public:
  bool Has(const std::string& path) const {
    MutexLock lock(mu_);
    const auto announced = paths_.find(std::this_thread::get_id());
    return announced != paths_.end() && announced->second == path;
  }

  void OnTableFileCreationStarted(
      const rocksdb::TableFileCreationBriefInfo& table) override {
    if (table.cf_name != schema::kLogFamily) return;
    MutexLock lock(mu_);
    paths_[std::this_thread::get_id()] = table.file_path;
  }

 private:
  mutable Mutex mu_;
  std::map<std::thread::id, std::string> paths_ ABSL_GUARDED_BY(mu_);
};

DirectTables::DirectTables(const std::shared_ptr<rocksdb::FileSystem>& target)
    : rocksdb::FileSystemWrapper(target),
      log_tables_(std::make_shared<LogTables>()) {}

std::shared_ptr<rocksdb::EventListener> DirectTables::listener() const {
  return log_tables_;
}

rocksdb::IOStatus DirectTables::NewWritableFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSWritableFile>* file,
    rocksdb::IODebugContext* debug) {
  rocksdb::FileOptions how = options;
  how.use_direct_writes = options.use_direct_writes || log_tables_->Has(path);
  rocksdb::IOStatus s = target()->NewWritableFile(path, how, file, debug);
  if (s.ok() || !how.use_direct_writes) return s;
  how.use_direct_writes = false;
  return target()->NewWritableFile(path, how, file, debug);
}

}  // namespace vigil::engine
