// RocksDbJobs: a RocksDB environment that runs the background jobs of one database, on two threads
// of its own: one writes tables, the other compacts.
// Each exists only while it has jobs (worker.h).
//
// RocksDB's default threads belong to the whole process: there a disk that hangs would hold up the
// tables of other databases.
//
// Compactions wait until Begin() is called. A newly opened database often has tables to compact.
// Compacting them at once would slow down the loading of the data, for which the application is
// waiting.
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
    // Use the wrapped Env's file system and clock directly. EnvWrapper's default file system and
    // clock would forward each call through RocksDB's legacy Env interface.
    file_system_ = target()->GetFileSystem();
    system_clock_ = target()->GetSystemClock();
  }

  // Lets compactions run from now on. Call it before a write, because a write may have to wait for
  // a compaction.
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

  // RocksDB calls this when the database closes, and then waits for the jobs that were not
  // cancelled. No job is cancelled here: each runs, sees that the database is closing, and ends at
  // once.
  int UnSchedule(void*, Priority) override {
    Begin();
    return 0;
  }

  int GetBackgroundThreads(Priority priority) override {
    return priority == Priority::HIGH || priority == Priority::LOW ? 1 : 0;
  }

  void IncBackgroundThreadsIfNeeded(int, Priority) override {}

 private:
  // The pause between two attempts to start a thread.
  static constexpr absl::Duration kStartPause = absl::Milliseconds(20);

  // Blocks until the executor's thread can be started. RocksDB cannot be told that a job was
  // refused, and would wait for the job for ever. Meanwhile the storage behaves like a hung disk.
  static void AwaitThreadOf(Executor& jobs) {
    while (!jobs.Retry()) absl::SleepFor(kStartPause);
  }

  std::atomic<bool> begun_{false};
  Executor flushes_{{.thread = "vigil-table"}};
  Executor compactions_{{.thread = "vigil-compact", .begun = false}};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_JOBS_H_
