// FaultFiles: a file system for RocksDB that can lose power, fail and fill up.
//
// It works on real files, and also records which parts of each file, and which entries of the
// directory, were synced. At any moment, even between two operations of a running database, it can
// copy what a disk would hold after a power failure. So one run can have many power cuts. A sync
// only updates these records.
//
// A file may be filled with zeros ahead of the writes. After a power cut, data that were appended
// over them and not synced may be there, be torn, or still be zeros.
//
// Data that a failed sync did not write stay unsynced for ever, even if later syncs succeed,
// because Linux marks pages as clean after it failed to write them.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_TESTS_ENGINE_ROCKSDB_FAULT_FILES_H_
#define VIGIL_TESTS_ENGINE_ROCKSDB_FAULT_FILES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "engine/concurrency/mutex.h"
#include "rocksdb/file_system.h"

namespace vigil::engine {

enum class FileChange { kCreate, kAppend, kSync, kSyncDirectory, kEntry };

class FaultFiles final : public rocksdb::FileSystemWrapper {
 public:
  // The present content of `dir` counts as synced.
  explicit FaultFiles(const std::string& dir);

  // Sets a function that is called before every change, on the thread that makes it.
  using Hook = std::function<void(FileChange, const std::string& path)>;
  void SetHook(Hook hook);

  // Fails the `nth` change (from 0) that `matches`, and the `times` - 1 matching changes after it,
  // with `error`. An append that fails has written half of its data.
  using Matches = std::function<bool(FileChange, const std::string& path)>;
  void Fail(Matches matches, uint64_t nth, uint64_t times, rocksdb::IOStatus error);
  uint64_t failed() const;

  // Copies what the disk holds if the process dies now: everything.
  void CopyAfterKill(const std::string& to) const;
  // Copies what the disk may hold if the power fails now. Each file has its synced part and any
  // part of the rest. That rest may be torn, and in a log it may also consist of zeros or noise
  // (RocksDB refuses a manifest with such an end: see RocksDbDamage). Of the unsynced changes of
  // the directory the first few are kept. (RocksDB relies on their order, which journaling file
  // systems keep.)
  void CopyAfterPowerCut(const std::string& to, Random& random) const;

  const char* Name() const override { return "FaultFiles"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* made,
                                 rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to,
                               const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override;

 private:
  class Writer;
  class Entries;

  // A file, under whatever name. It may have been deleted.
  struct Node {
    ~Node();
    int fd = -1;
    size_t size = 0;           // bytes that were appended
    size_t length = 0;         // including the zeros ahead
    size_t synced = 0;         // of size
    size_t synced_length = 0;  // of length
    bool lost = false;         // a sync failed, so later ones have no effect
    std::vector<size_t> ends;  // of the appends
  };
  using Names = std::map<std::string, std::shared_ptr<Node>>;

  // Names that changed in one operation, and their new files: null if deleted.
  using Rename = std::vector<std::pair<std::string, std::shared_ptr<Node>>>;

  // Calls the hook. Returns the error that is set for this change, or OK.
  rocksdb::IOStatus Begin(FileChange change, const std::string& path);
  void Apply(Rename rename) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  static void ApplyTo(Names& names, const Rename& rename);
  static std::shared_ptr<Node> OpenNode(const std::string& path);
  static void Forget(const Node& node, size_t from, size_t to, bool noise, Random& random,
                     std::string& content);
  static std::string Surviving(const Node& node, bool torn_only, Random& random);

  const std::string dir_;
  mutable Mutex mu_;
  Hook hook_ ABSL_GUARDED_BY(mu_);
  Names present_ ABSL_GUARDED_BY(mu_);
  // The directory as of its last sync, and the changes since.
  Names durable_ ABSL_GUARDED_BY(mu_);
  std::deque<Rename> unsynced_ ABSL_GUARDED_BY(mu_);
  Matches matches_ ABSL_GUARDED_BY(mu_);
  uint64_t pass_ ABSL_GUARDED_BY(mu_) = 0;  // changes until it fails
  uint64_t times_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t failed_ ABSL_GUARDED_BY(mu_) = 0;
  rocksdb::IOStatus error_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_ROCKSDB_FAULT_FILES_H_
