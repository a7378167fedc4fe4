// What an engine tells an operator about its caches.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

#include "tests/engine/cache/cache_fixture.h"

namespace vigil::engine {
namespace {

class EngineCacheLedger : public EngineCache {
 protected:
  using State = CacheReport::State;

  void SetUp() override {
    options_.background = false;
    options_.max_memory = 4 << 20;
    options_.eviction = Eviction::kCacheEntries;
    OpenMasterInMemory();
  }
  CacheReport Inspect(const std::string& key) const {
    const std::string name = EntryKey(key);
    return engine_->InspectCacheEntry({.key = {name, {kCacheDatabase}}}).value();
  }
};

TEST_F(EngineCacheLedger, EachCacheHasItsOwnEntriesAndBytes) {
  for (const size_t bytes : {10, 11, 3000, 700}) {
    for (int i = 0; i < 100; ++i) Fill(std::to_string(i), std::string(bytes + i, 'v'));
  }
  CacheWrite other = CacheWrite::Fill("", {.value = std::string(50'000, 'v')});
  other.key = CacheKeyOf("~other", CacheScope::kEntry, "k");
  Do(other);
  EngineStatus status = engine_->status();
  ASSERT_EQ(status.stored_caches.size(), 2u);
  EXPECT_EQ(status.stored_caches[0].name, kCacheName);
  EXPECT_EQ(status.stored_caches[0].entries, 100u);
  EXPECT_NEAR(status.stored_caches[1].bytes, 50'000, 500);
  EXPECT_NEAR(status.stored_caches[0].bytes + status.stored_caches[1].bytes,
              status.memory.entries_bytes, status.memory.entries_bytes / 20.0);

  ASSERT_TRUE(Do(CacheWrite::Claim("claimed", 1, engine_->last_index(), 1000)));
  for (int i = 0; i < 100; ++i) Invalidate({EntryKey(std::to_string(i))});
  EXPECT_EQ(engine_->status().stored_caches.size(), 1u);
}

TEST_F(EngineCacheLedger, AnEntryThatIsOnlyInspectedIsEvictedLikeAnUnreadOne) {
  constexpr int kFills = 1000;
  Fill("inspected", std::string(10'000, 'v'));
  for (int i = 0; i < kFills; ++i) {
    Inspect("inspected");
    Fill(std::to_string(i), std::string(10'000, 'v'));
  }
  EXPECT_EQ(Inspect("inspected").state, State::kEvicted);
  const StoredCache cache = engine_->status().stored_caches.at(0);
  EXPECT_EQ(cache.evictions, engine_->status().evicted_keys);
  EXPECT_EQ(cache.entries + cache.evictions, kFills + 1u);
}

TEST_F(EngineCacheLedger, AnExpiryIsRememberedAfterTheEntryIsDeleted) {
  const WallTime now = clock_.Wall();
  Do(CacheWrite::Fill(
      "k", {.fresh_until = {now.ms + 4}, .expires_at = {now.ms + 10}, .value = "v", .version = 2}));
  const CacheReport report = Inspect("k");
  EXPECT_EQ(report.state, State::kValue);
  EXPECT_EQ(report.value, "v");
  EXPECT_EQ(report.version, 2u);
  EXPECT_EQ(report.fresh_for, absl::Milliseconds(4));
  EXPECT_EQ(report.expires_in, absl::Milliseconds(10));
  clock_.Advance(absl::Milliseconds(10));
  EXPECT_EQ(Inspect("k").state, State::kExpired);
  engine_->DeleteExpired();
  ASSERT_EQ(engine_->status().cache_entries, 0u);
  EXPECT_TRUE(engine_->caches().HasExpired(EntryKey("k"), clock_.Wall()));
  Fill("k", "v");
  Invalidate({EntryKey("k")});
  EXPECT_FALSE(engine_->caches().HasExpired(EntryKey("k"), clock_.Wall()));
}

TEST_F(EngineCacheLedger, AnInspectionNamesTheInvalidation) {
  EXPECT_EQ(Inspect("k").state, State::kUnknown);
  Fill("k", "v", {"t"});
  Invalidate({TagKey("t")});
  EXPECT_EQ(Inspect("k").state, State::kTagInvalidated);
  Invalidate({ClearKey()});
  EXPECT_EQ(Inspect("k").state, State::kCleared);
  Invalidate({EntryKey("k")});
  EXPECT_EQ(Inspect("k").state, State::kInvalidated);
}

TEST_F(EngineCacheLedger, FragmentationRelatesTheFreeBytesToLargeEntriesToo) {
  Fill("small", "v");
  for (int i = 0; i < 400; ++i) Fill(std::to_string(i), std::string(8000, 'v'));
  const MemoryStatus memory = engine_->status().memory;
  const double truth = 1 + static_cast<double>(memory.free_bytes) / memory.used_bytes;
  EXPECT_NEAR(memory.fragmentation, truth, truth / 10);
}

}  // namespace
}  // namespace vigil::engine
