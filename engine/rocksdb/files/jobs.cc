#include "engine/rocksdb/files/jobs.h"

#include <utility>

#include "absl/time/clock.h"

namespace vigil::engine {
namespace {

// Between two attempts to start a thread.
constexpr absl::Duration kStartPause = absl::Milliseconds(20);

}  // namespace

RocksDbJobs::Queue::Queue(const char* thread, bool open)
    : open_(open), worker_(thread, [this] { return Run(); }) {}

void RocksDbJobs::Queue::Add(std::function<void()> job) {
  {
    MutexLock lock(mu_);
    jobs_.push_back(std::move(job));
  }
  WakeIfReady();
}

void RocksDbJobs::Queue::Open() {
  if (!open_ && !open_.exchange(true)) WakeIfReady();
}

void RocksDbJobs::Queue::WakeIfReady() {
  {
    MutexLock lock(mu_);
    if (!open_ || jobs_.empty()) return;
  }
  // RocksDB cannot be told that a job was refused, and would wait for it for
  // ever. So until there is a thread, the storage is like a disk that hangs.
  while (!worker_.Wake()) absl::SleepFor(kStartPause);
}

MonoTime RocksDbJobs::Queue::Run() {
  for (;;) {
    std::function<void()> job;
    {
      MutexLock lock(mu_);
      if (jobs_.empty()) return Worker::kIdle;
      job = std::move(jobs_.front());
      jobs_.pop_front();
    }
    job();
  }
}

RocksDbJobs::RocksDbJobs(const std::shared_ptr<rocksdb::FileSystem>& files)
    : rocksdb::EnvWrapper(rocksdb::NewCompositeEnv(files)),
      flushes_("vigil-table", /*open=*/true),
      compactions_("vigil-compact", /*open=*/false) {
  // The wrapper's own file system and clock would reach the target through the
  // old interface.
  file_system_ = target()->GetFileSystem();
  system_clock_ = target()->GetSystemClock();
}

void RocksDbJobs::Begin() { compactions_.Open(); }

void RocksDbJobs::Schedule(void (*function)(void*), void* argument,
                           Priority priority, void*, void (*)(void*)) {
  Queue& queue = priority == Priority::HIGH ? flushes_ : compactions_;
  queue.Add([function, argument] { function(argument); });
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
