// RocksDbJobs: a RocksDB environment that runs the background jobs of one
// database, on two threads of its own: one writes tables, the other compacts.
// Each exists only while it has jobs (worker.h).
//
// RocksDB's default threads belong to the whole process: there a disk that hangs
// would hold up the tables of other databases.
//
// Compactions wait until Begin(). A database that is opened often has tables to
// compact, because it was just written to. They would take half of the machine
// from loading the data, for which somebody waits.
//
// Thread-safety: thread-safe.
// Lifetime: it must outlive the database.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_JOBS_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_JOBS_H_

#include <atomic>
#include <memory>

#include "engine/base/executor.h"
#include "rocksdb/env.h"
#include "rocksdb/file_system.h"

namespace vigil::engine {

class RocksDbJobs final : public rocksdb::EnvWrapper {
 public:
  explicit RocksDbJobs(const std::shared_ptr<rocksdb::FileSystem>& files);

  // Lets compactions run from now on. Call it before a write, which may have
  // to wait for one.
  void Begin();

  void Schedule(void (*function)(void*), void* argument, Priority priority,
                void* tag, void (*unscheduled)(void*)) override;
  int UnSchedule(void* tag, Priority priority) override;
  int GetBackgroundThreads(Priority priority) override;
  void IncBackgroundThreadsIfNeeded(int, Priority) override {}

 private:
  std::atomic<bool> begun_{false};
  Executor flushes_{{.thread = "vigil-table"}};
  Executor compactions_{{.thread = "vigil-compact", .begun = false}};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_JOBS_H_
