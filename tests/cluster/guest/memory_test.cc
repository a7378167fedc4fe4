// Tests of the resident memory that a node adds to its process, and of how long it can hold up a
// reader.
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "engine/base/random.h"
#include "tests/cluster/live_group.h"
#include "tests/support/temp_dir.h"

namespace vigil::guest_memory {
namespace {

constexpr size_t kMiB = 1 << 20;

// "VmRSS:" is what is resident now, "VmHWM:" the most so far.
double StatusMiB(std::string_view name) {
  std::ifstream status("/proc/self/status");
  std::string word;
  while (status >> word && word != name) {
  }
  double kib = 0;
  status >> kib;
  return kib / 1024;
}

// Runs `scenario` in a new process: in this one, malloc has free memory from other tests, in which
// growth could hide.
void InANewProcess(const std::function<void()>& scenario) {
  if (std::getenv("LLVM_PROFILE_FILE")) GTEST_SKIP() << "the counters of coverage take memory";
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto run = [&] {
    scenario();
    const testing::TestResult& result =
        *testing::UnitTest::GetInstance()->current_test_info()->result();
    for (int i = 0; i < result.total_part_count(); ++i)
      std::fprintf(stderr, "%s\n", result.GetTestPartResult(i).message());
    std::_Exit(result.Failed() ? 1 : 0);
  };
  EXPECT_EXIT(run(), testing::ExitedWithCode(0), "");
}

// A node alone, and what the process has grown by since before it was opened.
class Store {
 public:
  Store(size_t max_memory, bool on_disk)
      : options_(test::OptionsOfGroup(1, on_disk ? folder_.path() : "")[0]) {
    Open(max_memory);
  }
  void Open(size_t max_memory) {
    node_.reset();
    options_.max_memory = max_memory;
    if (max_memory > 0) options_.eviction = Eviction::kS3Fifo;
    node_ = std::make_unique<test::LiveNode>(options_);
    EXPECT_TRUE(node_->AwaitRole(NodeRole::kMaster));
  }
  Node& node() { return **node_; }
  static std::string Key(size_t i) { return absl::StrCat("key", i); }

  // Sets new keys, with values of `min` to `max` bytes and `total` in all. Reads some older ones,
  // so that they outlive their neighbours.
  void Write(size_t total, size_t min, size_t max, const SetOptions& how = {}) {
    const size_t first = keys_;
    for (size_t written = 0; written < total;) {
      const size_t bytes = min + random_.Uniform(max - min + 1);
      const auto set = node().Set(Key(keys_++), std::string_view(value_).substr(0, bytes), how);
      ASSERT_TRUE(set.ok()) << set.status();
      node().GetPinned(Key(first + random_.Uniform(keys_ - first))).IgnoreError();
      written += bytes + 40;
    }
  }
  size_t keys() const { return keys_; }
  double growth_mib() const { return StatusMiB("VmRSS:") - before_mib_; }
  double peak_growth_mib() const { return StatusMiB("VmHWM:") - before_mib_; }

 private:
  const std::string value_ = std::string(16 * kMiB, 'v');
  const double before_mib_ = StatusMiB("VmRSS:");
  const TempDir folder_;
  Options options_;
  std::unique_ptr<test::LiveNode> node_;
  Random random_{1};
  size_t keys_ = 0;
};

// What may stay of `mib`: code, threads, and some memory for the next writes.
void ExpectItComesBack(Store& store, size_t mib) {
  EXPECT_TRUE(test::Eventually([&] { return store.growth_mib() < 24 + mib / 50; }))
      << store.growth_mib() << " MiB stay";
}

TEST(GuestMemory, ComesBackAfterFlushAll) {
  InANewProcess([] {
    Store store(0, /*on_disk=*/false);
    for (const size_t bytes : {300, 4000, 50'000, 1'000'000}) store.Write(30 * kMiB, bytes, bytes);
    ASSERT_GT(store.growth_mib(), 120);
    ASSERT_TRUE(store.node().FlushAll().ok());
    ExpectItComesBack(store, 120);
  });
}

TEST(GuestMemorySlow, ComesBackAfterFlushAllDeletesAndExpiry) {
  InANewProcess([] {
    Store store(0, /*on_disk=*/false);
    for (const size_t bytes : {100, 4000, 100'000, 10'000'000}) {
      SCOPED_TRACE(bytes);
      store.Write(300 * kMiB, bytes, bytes);
      ASSERT_TRUE(store.node().FlushAll().ok());
      ExpectItComesBack(store, 300);
      const size_t first = store.keys();
      store.Write(300 * kMiB, bytes, bytes);
      for (size_t i = first; i < store.keys(); ++i)
        ASSERT_TRUE(store.node().Delete(Store::Key(i)).ok());
      ExpectItComesBack(store, 300);
      store.Write(300 * kMiB, bytes, bytes, {.ttl = absl::Seconds(3)});
      ExpectItComesBack(store, 300);
    }
  });
}

// Replaces the content of a full cache `turns` times with each kind of value.
void ExpectAFullCacheIsBounded(size_t limit_mib, bool on_disk, size_t turns) {
  InANewProcess([&] {
    Store store(limit_mib * kMiB, on_disk);
    const std::pair<size_t, size_t> sizes[] = {{100, 100}, {1000, 1000},   {4000, 4000},
                                               {0, 2000},  {2000, 70'000}, {1'000'000, 1'000'000},
                                               {300, 300}, {0, 4'000'000}};
    for (const auto& [min, max] : sizes) {
      store.Write(turns * limit_mib * kMiB, min, max);
      ASSERT_LE(store.peak_growth_mib(), 1.25 * limit_mib + 24 + (on_disk ? 64 : 0))
          << "with values of " << min << " to " << max << " bytes";
    }
    EXPECT_GT(store.node().status().memory.used_bytes, limit_mib * kMiB * 3 / 4);
  });
}

TEST(GuestMemory, AFullCacheStaysNearItsLimitWhileTheSizesOfValuesShift) {
  ExpectAFullCacheIsBounded(32, /*on_disk=*/false, 1);
}

TEST(GuestMemorySlow, AFullCacheStaysNearItsLimit) {
  ExpectAFullCacheIsBounded(32, /*on_disk=*/false, 5);
  ExpectAFullCacheIsBounded(32, /*on_disk=*/true, 3);
  ExpectAFullCacheIsBounded(256, /*on_disk=*/false, 2);
}

// Regression test: in a large table, the search for expired keys took all of the housekeeper's
// time, and nothing was evicted.
TEST(GuestMemory, AStoreThatIsOpenedWithALowerLimitSoonKeepsIt) {
  Store store(0, /*on_disk=*/true);
  store.Write(1'500'000 * 140, 100, 100);
  store.Open(32 * kMiB);
  EXPECT_TRUE(
      test::Eventually([&] { return store.node().status().memory.used_bytes <= 32 * kMiB; }));
  EXPECT_GT(store.node().status().memory.used_bytes, 28 * kMiB);
}

// Regression test: this took seconds, with the key's shard locked. The processor time of the scan
// bounds any reader's wait, however busy the machine is.
TEST(GuestReaders, NoPatternKeepsAScanBusyForLong) {
  Store store(0, /*on_disk=*/false);
  const std::string key(40'000, 'a');
  ASSERT_TRUE(store.node().Set(key, "v").ok());
  const auto keys_matching = [&](const std::string& pattern) {
    ScanOptions options;
    options.pattern = pattern;
    const std::clock_t begin = std::clock();
    const auto page = store.node().Scan(options);
    EXPECT_LT(std::clock() - begin, CLOCKS_PER_SEC / 2);
    return page.value().keys.size();
  };
  EXPECT_EQ(keys_matching("*[" + std::string(40'000, 'b') + "]"), 0u);
  EXPECT_EQ(keys_matching("*" + key.substr(20'000) + "b"), 0u);
  EXPECT_EQ(keys_matching("*" + key.substr(20'000)), 1u);
}

}  // namespace
}  // namespace vigil::guest_memory
