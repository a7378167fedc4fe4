// Tests of the housekeeper: it expires keys, frees flushed memory and compacts sparse pages in
// bounded steps, and finishes all of it.
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>

#include "engine/housekeeping/big_key_scanner.h"
#include "engine/housekeeping/expirer.h"
#include "engine/housekeeping/housekeeper.h"
#include "engine/housekeeping/log_shrinker.h"
#include "engine/housekeeping/sweeper.h"
#include "engine/memory/page_pool.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

// A data set with a log, but without threads.
class HousekeepingTest : public ::testing::Test {
 protected:
  HousekeepingTest() { log_.OpenGate({}); }

  void Set(int i, WallTime expires_at = {}) {
    const std::string key = "k" + std::to_string(i);
    RecordView record{.type = RecordType::kSet,
                      .expires_at = expires_at,
                      .key = key,
                      .value = "some value that takes some bytes"};
    record.index = log_.Append(record);
    data_.Apply(record);
  }
  ShardBytes bytes() {
    ShardBytes sum;
    for (size_t i = 0; i < data_.shards(); ++i) {
      sum += data_.Read(i, [](const Shard& shard) { return shard.bytes(); });
    }
    return sum;
  }

  PagePool pool_;
  DataSet data_{ShardSet({.hash_seed = 1}, 4, pool_), /*metered=*/false};
  Log log_{LogRing(0), 64 << 20, /*memory_only=*/true};
  ManualClock clock_;
};

constexpr MonoTime kPassed{};

TEST_F(HousekeepingTest, TheExpirerStopsAtItsDeadlineAndResumesThere) {
  constexpr int kKeys = 10'000;
  for (int i = 0; i < kKeys; ++i) Set(i, {1});
  Expirer expirer(data_, log_, clock_, nullptr);
  uint64_t before = 0;
  int pieces = 0;
  while (!expirer.RunUntil(kPassed)) {
    EXPECT_LE(expirer.expired() - before, 128u) << "in one hold of a lock";
    before = expirer.expired();
    ASSERT_LT(++pieces, kKeys);
  }
  EXPECT_EQ(expirer.expired(), static_cast<uint64_t>(kKeys));
  EXPECT_GT(pieces, kKeys / 128);
  EXPECT_EQ(bytes().cells, 0u);
}

TEST_F(HousekeepingTest, TheBigKeyScannerRestsUntilTheVersionChanges) {
  BigKeyScanner scanner(data_);
  const auto found_at = [&](BigKeyScanner::Version version) {
    scanner.Step(version);  // a whole round, with so few keys
    return scanner.big_keys().Top().size();
  };
  Set(1);
  EXPECT_EQ(found_at({.last_index = 1}), 1u);
  Set(2);
  EXPECT_EQ(found_at({.last_index = 1}), 1u);
  EXPECT_EQ(found_at({.last_index = 2}), 2u);
}

// A piece that takes longer than planned is followed by a longer rest.
TEST(Housekeeper, TakesAQuarterOfACoreHoweverMuchHasExpired) {
  constexpr absl::Duration kPeriod = absl::Milliseconds(100);
  for (const absl::Duration worked :
       {absl::Microseconds(1), absl::Microseconds(500), absl::Seconds(1)}) {
    const absl::Duration rest = Housekeeper::PauseAfter(worked, /*done=*/false, kPeriod);
    EXPECT_EQ(worked + rest, 4 * worked) << worked;
    EXPECT_EQ(Housekeeper::PauseAfter(worked, /*done=*/true, kPeriod), std::max(rest, kPeriod))
        << worked;
  }
}

TEST_F(HousekeepingTest, TheExpirerWaitsForTheGate) {
  Set(1, {1});
  log_.CloseGate();
  Expirer expirer(data_, log_, clock_, nullptr);
  // Nothing more can be done now. A finished round must rest, not retry at once.
  EXPECT_TRUE(expirer.RunUntil(MonoTime::InfiniteFuture()));
  EXPECT_EQ(expirer.expired(), 0u);
  log_.OpenGate({});
  EXPECT_TRUE(expirer.RunUntil(MonoTime::InfiniteFuture()));
  EXPECT_EQ(expirer.expired(), 1u);
}

TEST_F(HousekeepingTest, TheSweeperReleasesFlushedMemory) {
  for (int i = 0; i < 20'000; ++i) Set(i);
  const ShardBytes full = bytes();
  for (size_t i = 0; i < data_.shards(); ++i)
    data_.Write(i, [](Shard& shard) { shard.Flush(0, 1 << 30); });
  EXPECT_EQ(bytes().cells, full.cells) << "in the background";
  Sweeper sweeper(data_);
  int pieces = 1;
  while (!sweeper.RunUntil(kPassed)) ++pieces;
  EXPECT_GT(pieces, 40) << "a segment at a time";
  EXPECT_EQ(bytes().cells, 0u);
  EXPECT_LE(bytes().empty_pages(), data_.shards() * (256 << 10))
      << "what is not worth a compaction";
}

TEST_F(HousekeepingTest, TheSweeperEmptiesSparsePages) {
  for (int i = 0; i < 200'000; ++i) Set(i);
  const ShardBytes full = bytes();
  for (int i = 0; i < 200'000; ++i) {
    if (i % 10 == 0) continue;
    const std::string key = "k" + std::to_string(i);
    RecordView record{.type = RecordType::kDelete, .key = key};
    record.index = log_.Append(record);
    data_.Apply(record);
  }
  EXPECT_GT(bytes().pages, full.pages / 2) << "a few cells on each page";
  Sweeper sweeper(data_);
  while (!sweeper.RunUntil(MonoTime::InfiniteFuture())) {
  }
  EXPECT_LT(bytes().pages, full.pages / 4);
  EXPECT_LT(bytes().table, full.table / 2);
  for (int i = 0; i < 200'000; i += 10) {
    const std::string key = "k" + std::to_string(i);
    const uint64_t hash = data_.Hash(0, key);
    ASSERT_TRUE(data_.ReadHash(
        hash, [&](Shard& shard) { return shard.FindStored(hash, 0, key) != nullptr; }));
  }
}

using EngineHousekeeping = EngineTest;

TEST_F(EngineHousekeeping, LargeValuesAreMovedOffPagesThatTheyShareWithHoles) {
  // The log is in the same heap, of which an eighth may be holes.
  options_.log_memory_bytes = 64 << 10;
  options_.background = false;
  OpenMasterInMemory();
  constexpr int kKeys = 4000;
  const auto value = [](int i) { return std::string(3000, 'a' + i % 26); };
  for (int i = 0; i < kKeys; ++i) Set(std::to_string(i), value(i));
  const PinnedEntry pin = *engine_->GetPinned("1");
  for (int i = 0; i < kKeys; i += 2)
    ASSERT_TRUE(DeleteKey(*engine_, std::to_string(i), kForever).ok());
  EXPECT_GT(engine_->status().idle_page_bytes, kKeys / 2 * 3000u);
  // A round is one pass, and each move leaves a hole for the next one.
  // Larger pages of the system need more.
  const int rounds = 3 * getpagesize() / 4096;
  for (int round = 0; round < rounds; ++round) engine_->DeleteExpired();
  EXPECT_LT(engine_->status().idle_page_bytes, kKeys / 4 * 3000u);
  for (int i = 1; i < kKeys; i += 2) ASSERT_EQ(Get(std::to_string(i)), value(i));
  EXPECT_EQ(pin.value(), value(1));
}

TEST(LogShrinker, DropsALogThatIsOnDiskWhenTheWritesPause) {
  for (const bool on_disk : {false, true}) {
    LogShrinker shrinker;
    const auto update = [&](uint64_t index, int seconds) {
      return shrinker.Update({100 << 20, 64 << 20, index, on_disk},
                             MonoTime{} + absl::Seconds(seconds));
    };
    EXPECT_EQ(update(10, 100), 0u);
    EXPECT_EQ(update(11, 104), 0u);
    EXPECT_EQ(update(11, 108), 0u);
    EXPECT_EQ(update(11, 109), on_disk ? 11u : 0u);
  }
}

TEST(LogShrinker, DropsTheLogAWhileAfterMostOfTheDataAreGone) {
  const struct {
    size_t mib_before, mib_after;
    bool dropped;
  } table[] = {{300, 0, true},
               {100, 40, true},
               {100, 60, false},   // not half
               {300, 100, false},  // still larger than the log
               {3, 0, false}};     // not worth it
  for (const auto& row : table) {
    LogShrinker shrinker;
    const auto update = [&](size_t mib, uint64_t index, absl::Duration at) {
      return shrinker.Update({mib << 20, 64 << 20, index}, MonoTime{} + at);
    };
    EXPECT_EQ(update(row.mib_before, 10, {}), 0u);
    EXPECT_EQ(update(row.mib_after, 11, {}), 0u);
    EXPECT_EQ(update(row.mib_after, 12, LogShrinker::kGrace / 2), 0u);
    EXPECT_EQ(update(row.mib_after, 13, LogShrinker::kGrace), row.dropped ? 11u : 0u)
        << row.mib_before << " to " << row.mib_after;
    EXPECT_EQ(update(row.mib_after, 14, 2 * LogShrinker::kGrace), 0u);
  }
}

}  // namespace
}  // namespace vigil::engine
