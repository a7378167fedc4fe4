#include "engine/rocksdb/files/jobs.h"

#include "absl/time/clock.h"

namespace vigil::engine {
namespace {

// Between two attempts to start a thread.
constexpr absl::Duration kStartPause = absl::Milliseconds(20);

// RocksDB cannot be told that a job was refused, and would wait for it for
// ever. So until there is a thread, the storage is like a disk that hangs.
void AwaitThreadOf(Executor& jobs) {
  while (!jobs.Retry()) absl::SleepFor(kStartPause);
}

}  // namespace

RocksDbJobs::RocksDbJobs(const std::shared_ptr<rocksdb::FileSystem>& files)
    : rocksdb::EnvWrapper(rocksdb::NewCompositeEnv(files)) {
  // The wrapper's own file system and clock would reach the target through the
  // old interface.
  file_system_ = target()->GetFileSystem();
  system_clock_ = target()->GetSystemClock();
}

void RocksDbJobs::Begin() {
  if (begun_ || begun_.exchange(true)) return;
  compactions_.Begin();
  AwaitThreadOf(compactions_);
}

void RocksDbJobs::Schedule(void (*function)(void*), void* argument,
                           Priority priority, void*, void (*)(void*)) {
  Executor& jobs = priority == Priority::HIGH ? flushes_ : compactions_;
  jobs.Post([function, argument] { function(argument); });
  AwaitThreadOf(jobs);
}

// RocksDB calls this when it closes, and then waits for the jobs that were not
// taken back. They see that it is closing, and end at once.
int RocksDbJobs::UnSchedule(void*, Priority) {
  Begin();
  return 0;
}

int RocksDbJobs::GetBackgroundThreads(Priority priority) {
  return priority == Priority::HIGH || priority == Priority::LOW ? 1 : 0;
}

}  // namespace vigil::engine
