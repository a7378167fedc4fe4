// Tests of CacheReader. Most reads do not look up the mark of their cache, but trust a bound that
// the data set derives. So a Clear must count however its mark has reached the engine.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "tests/engine/cache/cache_fixture.h"

namespace vigil::engine {
namespace {

TEST_F(EngineCache, AReaderGetsTheWholeEntryUntilItExpires) {
  const WallTime expiry{clock_.Wall().ms + 10};
  for (const size_t bytes : {0, 100'000}) {
    const CacheEntry entry{CacheEntry::Kind::kNotFound, 7, {5}, expiry, {1, 2},
                           std::string(bytes, 'v')};
    ASSERT_TRUE(Do(CacheWrite::Fill("k", entry)));
    EXPECT_TRUE(Find("k").value().Encode() == entry.Encode());
    EXPECT_EQ(Find("k").value().expires_at, expiry);
  }
  clock_.Advance(absl::Milliseconds(11));
  EXPECT_EQ(Cached("k"), kNoEntry);
}

TEST_F(EngineCache, AHitAndAnUpdateSeeOnlyTheirOwnVersion) {
  Do(CacheWrite::Set("k", {.fresh_until = CacheEntry::kNever,
                           .expires_at = CacheEntry::kNever,
                           .value = "1",
                           .version = 2}));
  for (const uint32_t version : {0, 1, 2}) {
    std::string value;
    const CacheId cache{MarkId::Of(ClearKey()).hash, version};
    engine_->caches().FindFresh(EntryKey("k"), cache, clock_.Wall(), {}, value);
    EXPECT_EQ(value, version == 2 ? "1" : "");
  }
  EXPECT_FALSE(Do(CacheWrite::Update("k", CacheUpdateKind::kIncrement, 1)));
  EXPECT_EQ(Cached("k"), "1");
}

TEST_F(EngineCache, AMarkOfATagHidesOnlyEarlierLoadsWithThatTag) {
  Fill("both", "v", {"a", "b"});
  Fill("one", "v", {"a"});
  const uint64_t mark = Invalidate({TagKey("b")});
  EXPECT_EQ(Cached("both"), kNoEntry);
  EXPECT_EQ(Cached("one"), "v");
  const uint64_t tag = MarkId::Of(TagKey("b")).hash;
  EXPECT_EQ(engine_->caches().MarkOfTags({1, tag, 2}), mark);
  Fill("both", "new", {"a", "b"});
  EXPECT_EQ(Cached("both"), "new");
  Do(CacheWrite::Fill("late", {.load_index = mark - 1, .tags = {tag}}));
  EXPECT_EQ(Cached("late"), kNoEntry);
}

TEST_F(EngineCache, AClearHidesOnlyEarlierLoadsOfThatCache) {
  Fill("k", "v");
  // This cache's mark is in the same bucket.
  std::string other;
  for (int i = 0; other.empty() || MarkId::Of(other).hash % kClearBuckets !=
                                       MarkId::Of(ClearKey()).hash % kClearBuckets;
       ++i)
    other = CacheKeyOf(std::to_string(i), CacheScope::kCache);
  Invalidate({other});
  EXPECT_EQ(Cached("k"), "v");
  const uint64_t mark = Invalidate({ClearKey()});
  EXPECT_EQ(Cached("k"), kNoEntry);
  Fill("k", "new");
  EXPECT_EQ(Cached("k"), "new");
  Do(CacheWrite::Fill("late", {.load_index = mark - 1}));
  EXPECT_EQ(Cached("late"), kNoEntry);
}

// The engine has an entry from before a Clear, and one from after it.
class EngineCacheAfterAClear : public EngineCache {
 protected:
  void SetUp() override {
    EngineCache::SetUp();
    Fill("old", "v");
    Invalidate({ClearKey()});
    Fill("new", "v");
  }
  // Returns the present engine. The next one is an empty replica.
  std::unique_ptr<Engine> Replace() {
    std::unique_ptr<Engine> master = std::move(engine_);
    disk_ = std::make_shared<MemoryDisk>();
    OpenOnDisk();
    return master;
  }
  void StageSnapshotOf(const Engine& master) {
    const auto snapshot = master.NewSnapshotIterator();
    ASSERT_TRUE(engine_->BeginStaging(snapshot->begin_index()).ok());
    while (!snapshot->done()) ASSERT_TRUE(engine_->StageEntries(snapshot->Next(1 << 20)).ok());
  }
  void RewindTo(const Engine& master, uint64_t common) {
    engine_->CloseGate();
    const auto keys = engine_->BeginRewind(common, 1000);
    ASSERT_TRUE(keys.ok()) << keys.status();
    const auto stage = [&](const std::string& records) {
      return engine_->StageEntries(records).ok();
    };
    for (const std::string& piece : *keys) ASSERT_TRUE(master.LookUp(piece, 1000, stage).ok());
    if (master.last_index() > common) {
      ASSERT_TRUE(engine_->StageLog(master.ReadLog(common + 1, 1 << 20)->records).ok());
    }
    ASSERT_TRUE(engine_->CommitStaging({}).ok());
  }
  void ExpectOnlyTheNewEntry() {
    EXPECT_EQ(MarkOf(ClearKey()), 2u);
    EXPECT_EQ(Cached("old"), kNoEntry);
    EXPECT_EQ(Cached("new"), "v");
  }
};

TEST_F(EngineCacheAfterAClear, ARestartKeepsTheClear) {
  OpenOnDisk();  // from the log
  ExpectOnlyTheNewEntry();
  ASSERT_TRUE(engine_->Checkpoint().ok());
  OpenOnDisk();  // from the snapshot
  ExpectOnlyTheNewEntry();
}

TEST_F(EngineCacheAfterAClear, AReplicaAppliesTheClear) {
  const auto master = Replace();
  ASSERT_TRUE(engine_->Apply(master->ReadLog(1, 1 << 20)->records).ok());
  ExpectOnlyTheNewEntry();
}

TEST_F(EngineCacheAfterAClear, AFullSyncCarriesTheClearInTheSnapshot) {
  const auto master = Replace();
  StageSnapshotOf(*master);
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  ExpectOnlyTheNewEntry();
}

TEST_F(EngineCacheAfterAClear, AFullSyncCarriesTheClearInTheLog) {
  const auto master = Replace();
  ASSERT_TRUE(engine_->BeginStaging(0).ok());
  ASSERT_TRUE(engine_->StageLog(master->ReadLog(1, 1 << 20)->records).ok());
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  ExpectOnlyTheNewEntry();
}

TEST_F(EngineCacheAfterAClear, ARewindFetchesTheClear) {
  const auto master = Replace();
  engine_->OpenGate({});
  Fill("old", "v");
  Set("lost", "write");
  RewindTo(*master, /*common=*/1);
  ExpectOnlyTheNewEntry();
}

TEST_F(EngineCacheAfterAClear, AnotherValueWithTheSameVersionHasAnotherId) {
  const ValueId on_master = Find("new").value().id;
  const auto master = Replace();
  for (const bool rewinds : {true, false}) {
    Replace();
    engine_->OpenGate({});
    Fill("old", "v");
    Invalidate({ClearKey()});
    Fill("new", "lost");
    const ValueId lost = Find("new").value().id;
    EXPECT_NE(lost, on_master);
    if (rewinds) {
      RewindTo(*master, /*common=*/2);
    } else {
      engine_->CloseGate();
      StageSnapshotOf(*master);
      ASSERT_TRUE(engine_->CommitStaging({}).ok());
    }
    EXPECT_EQ(Cached("new"), "v");
    EXPECT_EQ(Find("new").value().id.version, lost.version);
    EXPECT_NE(Find("new").value().id, lost);
  }
}

// The bucket then comes with the keys of the tail, not with the log.
TEST_F(EngineCacheAfterAClear, ARewindReplacesAnEarlierClear) {
  Invalidate({ClearKey()});
  const auto master = Replace();
  engine_->OpenGate({});
  Fill("old", "v");
  Invalidate({ClearKey()});
  RewindTo(*master, /*common=*/1);
  EXPECT_EQ(MarkOf(ClearKey()), 4u);
  EXPECT_EQ(Cached("new"), kNoEntry);
}

TEST_F(EngineCacheAfterAClear, ARewindTakesBackALaterClear) {
  const auto master = Replace();
  ASSERT_TRUE(engine_->Apply(master->ReadLog(1, 1 << 20)->records).ok());
  engine_->OpenGate({});
  Invalidate({ClearKey(), EntryKey("new")});
  RewindTo(*master, /*common=*/3);
  ExpectOnlyTheNewEntry();
  EXPECT_EQ(MarkOf(EntryKey("new")), 0u);
}

TEST_F(EngineCacheAfterAClear, ARewindTakesBackASealAndAFullSyncCarriesOne) {
  const uint64_t common = Invalidate(NeighboursOf(TagKey("t")));
  const auto master = Replace();
  ASSERT_TRUE(engine_->Apply(master->ReadLog(1, 1 << 20)->records).ok());
  engine_->OpenGate({});
  Invalidate({TagKey("t")});
  RewindTo(*master, common);
  EXPECT_EQ(MarkOf(TagKey("t")), 0u);

  engine_->OpenGate({});
  const uint64_t mark = Invalidate({TagKey("t")});
  options_.max_memory = 1 << 20;  // The replica itself would seal no bucket.
  const auto successor = Replace();
  StageSnapshotOf(*successor);
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  EXPECT_EQ(MarkOf(TagKey("t")), mark);
  engine_->OpenGate({});
  const uint64_t later = Invalidate({TagKey("t")});
  EXPECT_EQ(MarkOf(TagKey("t")), later);
  EXPECT_EQ(MarkOf(NeighboursOf(TagKey("t"))[0]), common);
}

TEST_F(EngineCacheAfterAClear, NoMarkIsKnownWhileTheDataAreUnloaded) {
  engine_->CloseGate();
  ASSERT_TRUE(engine_->Sync().ok());
  options_.max_memory = 1;
  engine_->SetOptions(options_);
  ASSERT_TRUE(engine_->BeginStaging(1000).ok());
  ASSERT_TRUE(engine_->loading());
  EXPECT_EQ(Cached("new"), kNoEntry);
  EXPECT_EQ(MarkOf(ClearKey()), CacheReader::kUnknownMark);
  EXPECT_EQ(engine_->caches().MarkOfTags({1}), CacheReader::kUnknownMark);
  engine_->DropStaging();
  ASSERT_TRUE(Soon([&] { return !engine_->loading(); }));
  ExpectOnlyTheNewEntry();
}

}  // namespace
}  // namespace vigil::engine
