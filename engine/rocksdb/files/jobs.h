// RocksDbJobs: a RocksDB environment that runs the background jobs of one
// database, on two threads of its own: one writes tables, the other compacts.
// Each exists only while it has jobs (worker.h).
//
// RocksDB's default threads belong to the whole process: there a disk that hangs
// would hold up the tables of other databases.
//
// Compactions wait until Begin(). A database that is opened often has tables to
// compact, because it was just written to. They would take time
// from loading the data, for which somebody waits.
//
// Thread-safety: thread-safe.
// Lifetime: it must outlive the database.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_JOBS_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_JOBS_H_

#include <atomic>
#include <memory>

#include "absl/time/clock.h"
#include "engine/concurrency/executor.h"
#include "rocksdb/env.h"
#include "rocksdb/file_system.h"

namespace vigil::engine {

class RocksDbJobs final : public rocksdb::EnvWrapper {
 public:
  explicit RocksDbJobs(const std::shared_ptr<rocksdb::FileSystem>& files)
      : rocksdb::EnvWrapper(rocksdb::NewCompositeEnv(files)) {
    // The wrapper's own file system and clock would reach the target through the
    // old interface.
    file_system_ = target()->GetFileSystem();
    system_clock_ = target()->GetSystemClock();
  }

  // Lets compactions run from now on. Call it before a write, which may have
  // to wait for one.
  void Begin() {
    if (begun_ || begun_.exchange(true)) return;
    compactions_.Begin();
    AwaitThreadOf(compactions_);
  }

  void Schedule(void (*function)(void*), void* argument, Priority priority, void*,
                void (*)(void*)) override {
    Executor& jobs = priority == Priority::HIGH ? flushes_ : compactions_;
    jobs.Post([function, argument] { function(argument); });
    AwaitThreadOf(jobs);
  }

  // RocksDB calls this when it closes, and then waits for the jobs that were not
  // taken back. They see that it is closing, and end at once.
  int UnSchedule(void*, Priority) override {
    Begin();
    return 0;
  }

  int GetBackgroundThreads(Priority priority) override {
    return priority == Priority::HIGH || priority == Priority::LOW ? 1 : 0;
  }

  void IncBackgroundThreadsIfNeeded(int, Priority) override {}

 private:
  // Between two attempts to start a thread.
  static constexpr absl::Duration kStartPause = absl::Milliseconds(20);

  // RocksDB cannot be told that a job was refused, and would wait for it for
  // ever. So until there is a thread, the storage is like a disk that hangs.
  static void AwaitThreadOf(Executor& jobs) {
    while (!jobs.Retry()) absl::SleepFor(kStartPause);
  }

  std::atomic<bool> begun_{false};
  Executor flushes_{{.thread = "vigil-table"}};
  Executor compactions_{{.thread = "vigil-compact", .begun = false}};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_JOBS_H_
