#include "engine/rocksdb/files/jobs.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <future>

namespace vigil::engine {
namespace {

using Priority = rocksdb::Env::Priority;

// A job that tells the niceness of its thread.
class NicenessJob {
 public:
  void Schedule(RocksDbJobs& jobs, Priority priority) {
    jobs.Schedule(
        [](void* job) {
          static_cast<NicenessJob*>(job)->reported_.set_value(
              getpriority(PRIO_PROCESS, 0));
        },
        this, priority, nullptr, nullptr);
  }
  bool done() const {
    return niceness_.wait_for(std::chrono::seconds(0)) ==
           std::future_status::ready;
  }
  int Await() { return niceness_.get(); }

 private:
  std::promise<int> reported_;
  std::future<int> niceness_ = reported_.get_future();
};

TEST(RocksDbJobsTest, GiveWayToTheThreadThatOpened) {
  const int mine = getpriority(PRIO_PROCESS, 0);
  NicenessJob flush;
  RocksDbJobs jobs(rocksdb::FileSystem::Default());
  flush.Schedule(jobs, Priority::HIGH);
  EXPECT_EQ(flush.Await(), std::min(mine + 5, 19));
  EXPECT_EQ(getpriority(PRIO_PROCESS, 0), mine);
}

TEST(RocksDbJobsTest, CompactionsWaitUntilTheyMayBegin) {
  NicenessJob compaction;
  NicenessJob flush;
  RocksDbJobs jobs(rocksdb::FileSystem::Default());
  compaction.Schedule(jobs, Priority::LOW);
  flush.Schedule(jobs, Priority::HIGH);
  flush.Await();
  EXPECT_FALSE(compaction.done());
  jobs.Begin();
  compaction.Await();
}

}  // namespace
}  // namespace vigil::engine
