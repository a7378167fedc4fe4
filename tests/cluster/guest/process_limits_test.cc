// A process that has few descriptors, little address space or few threads.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <future>
#include <optional>
#include <string>
#include <thread>

#include "absl/time/clock.h"
#include "engine/concurrency/thread.h"
#include "tests/cluster/guest/process_scenario.h"

namespace vigil::guest_process {
namespace {

constexpr rlim_t kMiB = 1 << 20;

void SetLimit(int resource, rlim_t value) {
  rlimit limit{};
  ASSERT_EQ(getrlimit(resource, &limit), 0);
  limit.rlim_cur = value;
  ASSERT_EQ(setrlimit(resource, &limit), 0);
}

// A field of /proc/self/status, such as "VmSize:".
rlim_t BytesInUse(const std::string& field) {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word && word != field;) continue;
  rlim_t kib = 0;
  status >> kib;
  return kib << 10;
}

// The parameter: whether the node has a directory.
class ProcessLimits : public ProcessScenario, public testing::WithParamInterface<bool> {
 protected:
  // Raises the limit until the node opens. With so little to spare it must work.
  void Sweep(int resource, rlim_t from, rlim_t step, const std::string& hint) {
    Options options = Alone();
    if (!GetParam()) options.data_dir.clear();
    for (rlim_t limit = from;; limit += step) {
      ASSERT_NO_FATAL_FAILURE(SetLimit(resource, limit));
      const auto node = Node::Open(options);
      if (node.ok()) {
        EXPECT_GT(limit, from);
        EXPECT_EQ(test::SetKeys(**node, "k", 100, std::string(100'000, 'v')), absl::OkStatus());
        return;
      }
      ASSERT_TRUE(absl::IsResourceExhausted(node.status())) << node.status();
      ASSERT_THAT(node.status().ToString(), testing::HasSubstr(hint));
      ASSERT_NE(access(Alone().data_dir.c_str(), F_OK), 0);
    }
  }
};

TEST_P(ProcessLimits, OpenSaysThatDescriptorsAreShort) {
  InFreshProcess([&] { Sweep(RLIMIT_NOFILE, 4, 1, "ulimit -n"); });
}

TEST_P(ProcessLimits, OpenSaysThatAddressSpaceIsShort) {
  InFreshProcess([&] { Sweep(RLIMIT_AS, BytesInUse("VmSize:") + kMiB, 4 * kMiB, "ulimit -v"); });
}

TEST_P(ProcessLimits, OpenSaysThatThreadsAreShort) {
  InFreshProcess([&] {
    // The limit does not hold for root, and counts all threads of a user: in a user namespace, only
    // those in it.
    chmod(folder_.c_str(), 0777);
    constexpr uid_t kUnusedIds = 2'000'000'000;
    const bool counted_alone = getuid() == 0
                                   ? setuid(kUnusedIds + static_cast<uid_t>(getpid())) == 0
                                   : unshare(CLONE_NEWUSER) == 0;
    if (counted_alone) return Sweep(RLIMIT_NPROC, 1, 1, "ulimit -u");
    test::ExitAsSkipped("neither root nor a user namespace");
  });
}

INSTANTIATE_TEST_SUITE_P(Directory, ProcessLimits, testing::Bool());

// While it lives, no thread can be started: there is no room for its stack.
class NoThreads {
 public:
  NoThreads() { SetDefaultStack(size_t{1} << 60); }
  ~NoThreads() { SetDefaultStack(before_); }

 private:
  static void SetDefaultStack(size_t bytes) {
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, bytes);
    EXPECT_EQ(pthread_setattr_default_np(&attributes), 0);
    pthread_attr_destroy(&attributes);
  }
  const size_t before_ = Thread::StackBytes();
};

using ProcessWithoutThreads = ProcessScenario;

TEST_F(ProcessWithoutThreads, CallsFailAndTheNodeStillCloses) {
  InFreshProcess([&] {
    std::unique_ptr<Node> node = MustOpen(Alone());
    ASSERT_TRUE(node->Set("k", "v").ok());
    const NoThreads refused;
    EXPECT_TRUE(absl::IsResourceExhausted(node->admin().Backup(folder_ + "/backup")));
    EXPECT_TRUE(absl::IsResourceExhausted(Node::Open(Alone()).status()));
    node.reset();
    EXPECT_FALSE(std::filesystem::exists(folder_ + "/socket"));
  });
}

TEST_F(ProcessWithoutThreads, AThreadThatIsNeededBeginsLate) {
  InFreshProcess([] {
    std::optional<NoThreads> refused;
    std::promise<void> asking;
    std::thread relief([&] {
      asking.get_future().wait();
      absl::SleepFor(absl::Milliseconds(30));  // the length of the shortage
      refused.reset();
    });
    refused.emplace();
    asking.set_value();
    bool ran = false;
    Thread("late", [&] { ran = true; }).Join();
    EXPECT_TRUE(ran);
    relief.join();
  });
}

using ProcessLimitsSlow = ProcessScenario;

TEST_F(ProcessLimitsSlow, DataThatDoNotFitGiveAStatus) {
  constexpr int kValues = 8000;
  InFreshProcess([&] {
    EXPECT_TRUE(test::SetKeys(*MustOpen(Alone()), "k", kValues, std::string(100'000, 'v')).ok());
  });
  InFreshProcess([&] {
    SetLimit(RLIMIT_DATA, BytesInUse("VmData:") + 64 * Thread::StackBytes() + 128 * kMiB);
    EXPECT_THAT(Node::Open(Alone()).status().ToString(), testing::HasSubstr("the data do not fit"));
  });
  EXPECT_EQ(MustOpen(Alone())->KeyCount().value(), uint64_t{kValues});
}

}  // namespace
}  // namespace vigil::guest_process
