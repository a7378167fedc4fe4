#include "engine/rocksdb/files/jobs.h"

#include <gtest/gtest.h>

#include <chrono>
#include <future>

namespace vigil::engine {
namespace {

using Priority = rocksdb::Env::Priority;

class AwaitedJob {
 public:
  void Schedule(RocksDbJobs& jobs, Priority priority) {
    jobs.Schedule([](void* job) { static_cast<AwaitedJob*>(job)->reported_.set_value(); }, this,
                  priority, nullptr, nullptr);
  }
  bool done() const { return ran_.wait_for(std::chrono::seconds(0)) == std::future_status::ready; }
  void Await() { ran_.get(); }

 private:
  std::promise<void> reported_;
  std::future<void> ran_ = reported_.get_future();
};

TEST(RocksDbJobsTest, CompactionsWaitUntilTheyMayBegin) {
  AwaitedJob compaction;
  AwaitedJob flush;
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
