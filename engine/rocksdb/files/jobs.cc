#include "engine/rocksdb/files/jobs.h"

#include <sys/resource.h>

namespace vigil::engine {
namespace {

// A third of another thread's share of a busy core. With much less, an
// application that keeps all cores busy would see its writes wait for tables.
constexpr int kNicer = 5;

// Linux has a niceness for each thread.
constexpr id_t kThisThread = 0;

}  // namespace

RocksDbJobs::RocksDbJobs(const std::shared_ptr<rocksdb::FileSystem>& files)
    : rocksdb::EnvWrapper(rocksdb::NewCompositeEnv(files)),
      niceness_(getpriority(PRIO_PROCESS, kThisThread) + kNicer),
      flushes_(rocksdb::NewThreadPool(1)),
      compactions_(rocksdb::NewThreadPool(0)) {
  // The wrapper's own file system and clock would reach the target through the
  // old interface.
  file_system_ = target()->GetFileSystem();
  system_clock_ = target()->GetSystemClock();
}

RocksDbJobs::~RocksDbJobs() {
  flushes_->JoinAllThreads();
  compactions_->JoinAllThreads();
}

void RocksDbJobs::Begin() {
  if (!begun_ && !begun_.exchange(true)) compactions_->SetBackgroundThreads(1);
}

void RocksDbJobs::Schedule(void (*function)(void*), void* argument,
                           Priority priority, void*, void (*)(void*)) {
  auto& pool = priority == Priority::HIGH ? flushes_ : compactions_;
  pool->SubmitJob([function, argument, niceness = niceness_] {
    setpriority(PRIO_PROCESS, kThisThread, niceness);  // only a hint
    function(argument);
  });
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
