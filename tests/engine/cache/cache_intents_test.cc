// The rules that open and close intents, and the IntentKeeper, in virtual time.
#include "engine/record/cache_intents.h"

#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "tests/engine/cache/cache_fixture.h"

namespace vigil::engine::cache_intents_test {
namespace {

using ::testing::ElementsAre;

const Intent kGuard{7, absl::Seconds(5)};

class CacheIntents : public EngineCache {
 protected:
  // Keeps an entry in the cache for `time`. Returns the times at which it was invalidated, in ms.
  std::vector<int64_t> Watch(absl::Duration time) {
    std::vector<int64_t> times;
    for (int64_t ms = 0; absl::Milliseconds(ms) < time; ms += 100) {
      if (Cached("k") == kNoEntry) Fill("k", "v");
      engine_->DeleteExpired();
      if (Cached("k") == kNoEntry) times.push_back(ms);
      clock_.Advance(absl::Milliseconds(100));
    }
    return times;
  }
  StoredCache status() const { return engine_->status().stored_caches.at(0); }
};

TEST(Intent, HasItsStoredKey) {
  EXPECT_EQ(absl::CHexEscape(kGuard.Key(ClearKey(), ClearKey()).substr(BucketKey::kBytes)),
            R"(\x07\x00\x00\x00\x00\x00\x00\x00\x88\x13\x00\x00pages\x02)");
}

TEST_F(CacheIntents, AreRepeatedUntilTheirLengthHasPassed) {
  EXPECT_THAT(Watch(absl::Seconds(1)), ElementsAre());
  Do(CacheWrite::Guard({EntryKey("k")}, kGuard));
  EXPECT_EQ(Cached("k"), "v");
  EXPECT_EQ(status().open_intents, 1u);
  EXPECT_THAT(Watch(absl::Seconds(10)), ElementsAre(1200, 2400, 3600, 4800, 5000));
  EXPECT_EQ(status().open_intents, 0u);
  EXPECT_EQ(status().unfinished_intents, 1u);
}

TEST_F(CacheIntents, AFinishLeavesOnlyTheLagWhichBeginsAnewWithEachInvalidation) {
  const Intent lag{.length = absl::Seconds(1)};
  Watch(absl::Seconds(1));
  Do(CacheWrite::Guard({EntryKey("k"), TagKey("t")}, kGuard));
  Do(CacheWrite::Invalidate({EntryKey("k"), TagKey("t")}, {lag, kGuard}));
  EXPECT_THAT(Watch(absl::Milliseconds(400)), ElementsAre());
  Do(CacheWrite::Invalidate({EntryKey("k")}, {lag}));
  EXPECT_EQ(status().open_intents, 2u);
  EXPECT_THAT(Watch(absl::Seconds(10)), ElementsAre(800, 1000));
  EXPECT_EQ(status().open_intents + status().unfinished_intents, 0u);
}

TEST_F(CacheIntents, ANewMasterRepeatsThemAtOnceAndIgnoresTheWallClock) {
  Do(CacheWrite::Guard({EntryKey("k")}, kGuard));
  Watch(absl::Seconds(4));
  engine_.reset();
  clock_.Advance(absl::Hours(24));
  OpenMasterOnDisk();
  EXPECT_THAT(Watch(absl::Seconds(10)), ElementsAre(0, 1200, 2400, 3600, 4800, 5000));
}

TEST_F(CacheIntents, BeyondTheirBoundAGuardIsRefusedAndALagCoversTheWholeCache) {
  absl::Status refused;
  for (uint64_t owner = 2; refused.ok() && owner < 2 * kIntentsMax; ++owner)
    refused = Try(CacheWrite::Guard({EntryKey("hot")}, {owner, absl::Minutes(1)}).command());
  EXPECT_THAT(refused.ToString(), ::testing::HasSubstr("RESOURCE_EXHAUSTED: too many changes"));
  EXPECT_THAT(Watch(absl::Seconds(1)), ElementsAre());
  const Intent lag{.length = absl::Milliseconds(1200)};
  Do(CacheWrite::Invalidate({EntryKey("hot")}, {lag, {2, absl::Minutes(1)}}));
  EXPECT_THAT(Watch(absl::Seconds(3)), ElementsAre()) << "a Finish reuses the room of its guard";
  Do(CacheWrite::Guard({EntryKey("hot")}, {2, absl::Minutes(1)}));
  Do(CacheWrite::Invalidate({EntryKey("hot")}, {lag}));
  EXPECT_THAT(Watch(absl::Seconds(10)), ::testing::Contains(::testing::Ge(1200)));
}

TEST_F(CacheIntents, ManyLagsLeaveRoomForGuardsAndClearTheirCacheOnlyOnceInAPeriod) {
  for (size_t i = 0; i < 2 * kIntentsMax; ++i) {
    Do(CacheWrite::Invalidate({EntryKey(std::to_string(i))}, {{.length = absl::Minutes(1)}}));
    if (i % 4096 == 0) Watch(absl::Milliseconds(200));
  }
  EXPECT_EQ(Try(CacheWrite::Guard({EntryKey("other")}, kGuard).command()), absl::OkStatus());
  Watch(absl::Milliseconds(1200));
  EXPECT_EQ(Watch(absl::Milliseconds(2400)).size(), 2u);
}

TEST_F(CacheIntents, AreStoredWhenMemoryIsFull) {
  engine_.reset();
  options_.max_memory = 1 << 20;
  OpenMasterOnDisk();
  const std::string value(200, 'v');
  for (int i = 0; Try({.rule = "string.set", .key = {std::to_string(i)}, .value = value}).ok(); ++i)
    ASSERT_LT(i, 100'000);
  Do(CacheWrite::Guard({EntryKey("k")}, kGuard));
  Do(CacheWrite::Invalidate({EntryKey("other")}, {{.length = absl::Seconds(1)}}));
  EXPECT_EQ(status().open_intents, 2u);
}

}  // namespace
}  // namespace vigil::engine::cache_intents_test
