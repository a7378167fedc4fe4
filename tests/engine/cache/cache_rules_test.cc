// Tests of the rules of caches, and of how the rest of the engine treats their cells.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/log/change_filter.h"
#include "engine/transaction/transaction.h"
#include "engine/types/rule.h"
#include "tests/engine/cache/cache_fixture.h"

namespace vigil::engine {
namespace {

constexpr int64_t kClaimMs = 1000;

TEST_F(EngineCache, AnInvalidationIsARecordEvenIfTheKeyIsMissing) {
  EXPECT_EQ(Invalidate({EntryKey("k")}), 1u);
  EXPECT_EQ(MarkOf(EntryKey("k")), 1u);
  ASSERT_TRUE(Fill("k", "v"));
  EXPECT_EQ(MarkOf(EntryKey("k")), 1u) << "a fill leaves no mark";
  EXPECT_EQ(Invalidate({EntryKey("k")}), 3u);
  EXPECT_EQ(MarkOf(EntryKey("k")), 3u);
  EXPECT_EQ(engine_->status().cache_entries, 0u);
}

// So many keys are in all shards, and overflow some buckets.
TEST_F(EngineCache, OneInvalidationMarksAllItsKeys) {
  std::vector<std::string> keys;
  for (int i = 0; i < 3000; ++i) keys.push_back(EntryKey(std::to_string(i)));
  Set("other", "write");
  EXPECT_EQ(Invalidate(keys), 2u);
  Set("other", "write");
  for (const std::string& key : keys) ASSERT_EQ(MarkOf(key), 2u);
}

TEST_F(EngineCache, AFillIsRefusedAfterALaterMark) {
  const uint64_t mark = Invalidate({EntryKey("k")});
  EXPECT_FALSE(Do(CacheWrite::Fill("k", {.load_index = mark - 1, .value = "old"})));
  EXPECT_EQ(engine_->last_index(), mark);
  EXPECT_TRUE(Do(CacheWrite::Fill("other", {.load_index = mark - 1})));
  EXPECT_TRUE(Do(CacheWrite::Fill("k", {.load_index = mark, .value = "new"})));
  EXPECT_EQ(Cached("k"), "new");
}

TEST_F(EngineCache, AFillDoesNotReplaceTheEntryOfALaterOrOverlappingLoad) {
  Do(CacheWrite::Set("other", {}));
  EXPECT_TRUE(Do(CacheWrite::Fill("k", {.load_index = 1, .value = "first"})));
  EXPECT_FALSE(Do(CacheWrite::Fill("k", {.load_index = 0, .value = "earlier"})));
  EXPECT_FALSE(Do(CacheWrite::Fill("k", {.load_index = 1, .value = "hung"})));
  EXPECT_EQ(Cached("k"), "first");
  EXPECT_TRUE(Do(CacheWrite::Fill("k", {.load_index = 2, .value = "refresh"})));
  EXPECT_EQ(Cached("k"), "refresh");
}

TEST_F(EngineCache, ASetRefusesEarlierLoadsEvenAfterItHasExpired) {
  Do(CacheWrite::Set("k", {.expires_at = {clock_.Wall().ms + 10}, .value = "v"}));
  ASSERT_EQ(Cached("k"), "v");
  EXPECT_EQ(Find("k")->load_index, 1u);
  clock_.Advance(absl::Milliseconds(11));
  EXPECT_EQ(Cached("k"), kNoEntry);
  EXPECT_EQ(engine_->DeleteExpired(), 1u);
  EXPECT_FALSE(Do(CacheWrite::Fill("k", {.load_index = 0})));
}

TEST_F(EngineCache, AValueThatIsNoEntryIsRefused) {
  for (CacheWrite write : {CacheWrite::Set("k", {}), CacheWrite::Fill("k", {})}) {
    write.value = "rubbish";
    EXPECT_TRUE(absl::IsInvalidArgument(Try(write.command())));
  }
  EXPECT_EQ(engine_->last_index(), 0u);
}

TEST_F(EngineCache, AnInvalidationSucceedsAtTheMemoryLimit) {
  ASSERT_TRUE(Fill("k", "v"));
  options_.max_memory = 1;
  options_.eviction = Eviction::kNoEviction;
  engine_->SetOptions(options_);
  EXPECT_TRUE(absl::IsResourceExhausted(Try(CacheWrite::Fill("new", {}).command())));
  for (const std::string& key : {EntryKey("missing"), TagKey("t"), EntryKey("k"), ClearKey()}) {
    const uint64_t before = engine_->last_index();
    Invalidate({key});
    EXPECT_EQ(MarkOf(key), before + 1);
  }
}

TEST_F(EngineCache, NoPolicyEvictsAMark) {
  for (const Eviction policy :
       {Eviction::kCacheEntries, Eviction::kAllkeysLru, Eviction::kS3Fifo}) {
    options_.max_memory = 200 << 10;
    options_.eviction = policy;
    OpenMasterInMemory();
    Invalidate({EntryKey("k"), TagKey("t"), ClearKey()});
    for (int i = 0; i < 1000; ++i) ASSERT_TRUE(Fill(std::to_string(i), std::string(1000, 'v')));
    EXPECT_LT(engine_->status().cache_entries, 200u);
    for (const std::string& key : {EntryKey("k"), TagKey("t"), ClearKey()})
      EXPECT_EQ(MarkOf(key), 1u);
  }
}

// --- Claims

class EngineCacheBesideAnother : public EngineCache {
 protected:
  // Invalidates `count` keys or tags of another cache. Returns how many of 1000 keys or tags of
  // this cache count as invalidated afterwards.
  int OutdatedBy(CacheScope scope, int count) {
    std::vector<std::string> names;
    for (int i = 1; i <= count; ++i) {
      names.push_back(CacheKeyOf("other", scope, std::to_string(i)));
      if (i % 1000 == 0) Invalidate(std::exchange(names, {}));
    }
    int outdated = 0;
    for (int i = 0; i < 1000; ++i)
      outdated += MarkOf(CacheKeyOf(kCacheName, scope, std::to_string(i))) != 0;
    return outdated;
  }
};

TEST_F(EngineCacheBesideAnother, ManyInvalidationsOutdateFewEntriesAndLoads) {
  EXPECT_LE(OutdatedBy(CacheScope::kTag, 200'000), 50);
  EXPECT_LE(OutdatedBy(CacheScope::kEntry, 40'000), 50);
}

TEST_F(EngineCacheBesideAnother, FullTablesTakeAtMostASixteenthOfTheLimit) {
  options_.max_memory = 24 << 20;
  engine_->SetOptions(options_);
  const size_t before = engine_->status().memory.used_bytes;
  EXPECT_GT(OutdatedBy(CacheScope::kTag, 70'000), 950);
  EXPECT_GT(OutdatedBy(CacheScope::kEntry, 30'000), 950);
  EXPECT_GT(OutdatedBy(CacheScope::kCache, 2'000), 950);
  EXPECT_LE(engine_->status().memory.used_bytes - before, options_.max_memory / 16);
}

TEST_F(EngineCacheBesideAnother, NoBucketIsSealedUntilTheUpgradeIsFinished) {
  engine_->SetLimits(16, 1 << 10, 1 << 20, {kProtocolWithOverflowBuckets - 1});
  EXPECT_GT(OutdatedBy(CacheScope::kEntry, 12'000), 950);
}

TEST_F(EngineCache, AMarkInAnOverflowBucketRefusesAnEarlierLoad) {
  const uint64_t began = Invalidate(NeighboursOf(EntryKey("k")));
  Invalidate({EntryKey("k")});
  EXPECT_FALSE(Do(CacheWrite::Fill("k", {.load_index = began})));
  EXPECT_TRUE(Fill("k", "v"));
}

TEST_F(EngineCache, AClaimHasOneOwnerUntilItIsReleased) {
  EXPECT_TRUE(Do(CacheWrite::Claim("k", 1, 0, kClaimMs)));
  EXPECT_FALSE(Do(CacheWrite::Claim("k", 2, 1, kClaimMs)));
  EXPECT_FALSE(Do(CacheWrite::Claim("k", 2, 1, 0)));
  EXPECT_FALSE(Do(CacheWrite::Claim("k", 2, 1, kClaimMs))) << "only its owner releases it";
  EXPECT_TRUE(Do(CacheWrite::Claim("other", 2, 1, kClaimMs)));
  EXPECT_FALSE(Do(CacheWrite::Claim("k", 1, 0, 0)));
  EXPECT_TRUE(Do(CacheWrite::Claim("k", 2, 1, kClaimMs)));
}

TEST_F(EngineCache, AClaimExpiresUnlessItIsRenewed) {
  const CacheWrite renewal = CacheWrite::Claim("k", 1, 0, kClaimMs, /*renews=*/true);
  EXPECT_FALSE(Do(renewal)) << "a renewal makes no claim";
  ASSERT_TRUE(Do(CacheWrite::Claim("k", 1, 0, kClaimMs)));
  clock_.Advance(absl::Milliseconds(kClaimMs - 1));
  EXPECT_TRUE(Do(renewal));
  clock_.Advance(absl::Milliseconds(kClaimMs - 1));
  EXPECT_FALSE(Do(CacheWrite::Claim("k", 2, 0, kClaimMs)));
  clock_.Advance(absl::Milliseconds(2));
  EXPECT_TRUE(Do(CacheWrite::Claim("k", 2, 0, kClaimMs)));
  EXPECT_FALSE(Do(renewal));
}

TEST_F(EngineCache, AClaimIsRefusedIfTheKeyHasChangedSinceTheCallerLooked) {
  ASSERT_TRUE(Fill("filled", "v"));
  EXPECT_FALSE(Do(CacheWrite::Claim("filled", 1, 0, kClaimMs)));
  EXPECT_TRUE(Do(CacheWrite::Claim("filled", 1, 1, kClaimMs)));
  const uint64_t mark = Invalidate({EntryKey("k")});
  EXPECT_FALSE(Do(CacheWrite::Claim("k", 1, mark - 1, kClaimMs)));
  EXPECT_TRUE(Do(CacheWrite::Claim("k", 1, mark, kClaimMs)));
}

TEST_F(EngineCache, AnInvalidationOrAFillEndsAClaim) {
  ASSERT_TRUE(Do(CacheWrite::Claim("k", 1, 0, kClaimMs)));
  const uint64_t mark = Invalidate({EntryKey("k")});
  ASSERT_TRUE(Do(CacheWrite::Claim("k", 2, mark, kClaimMs)));
  ASSERT_TRUE(Do(CacheWrite::Fill("k", {.load_index = mark}, /*ends_claim=*/true)));
  EXPECT_TRUE(Do(CacheWrite::Claim("k", 3, engine_->last_index(), kClaimMs)));
}

// --- Who may write

std::vector<CacheWrite> OneWriteOfEachCacheRule() {
  return {CacheWrite::Claim("k", 1, 0, kClaimMs), CacheWrite::Fill("k", {}, /*ends_claim=*/true),
          CacheWrite::Invalidate({EntryKey("k"), TagKey("t"), ClearKey()}),
          CacheWrite::Set("k", {})};
}

TEST_F(EngineCache, NothingIsWrittenOnAReplica) {
  engine_->CloseGate();
  for (const CacheWrite& write : OneWriteOfEachCacheRule())
    EXPECT_TRUE(absl::IsFailedPrecondition(Try(write.command())));
}

TEST_F(EngineCache, OtherRulesCannotNameTheDatabaseOfCaches) {
  ASSERT_TRUE(Fill("k", "v"));
  const std::string key = EntryKey("k");
  const std::string more_keys = TupleOf(key, kCacheDatabase);
  for (const Rule& rule : AllRules()) {
    if (rule.has(Rule::kOfCaches)) continue;
    const auto id = internal::RuleId::Of(rule.name);
    EXPECT_TRUE(absl::IsInvalidArgument(Try({.rule = id, .key = {key, {kCacheDatabase}}})))
        << rule.name;
    if (rule.has(Rule::kKeyless)) continue;
    EXPECT_TRUE(absl::IsInvalidArgument(Try({.rule = id, .key = {"k"}, .more_keys = more_keys})))
        << rule.name;
  }
  const Mutation in_batch{.database = kCacheDatabase, .key = key};
  EXPECT_TRUE(absl::IsInvalidArgument(MutateMany(*engine_, {in_batch}, kForever).status()));
  EXPECT_TRUE(
      absl::IsInvalidArgument(SwapDatabases(*engine_, 0, kCacheDatabase, kForever).status()));
  EXPECT_EQ(engine_->last_index(), 1u);
}

TEST_F(EngineCache, CacheRulesCannotNameOtherDatabases) {
  Set("k", "v");
  for (CacheWrite write : OneWriteOfEachCacheRule()) {
    internal::Command command = write.command();
    command.key = {"k"};
    EXPECT_TRUE(absl::IsInvalidArgument(Try(command)));
    write.AddKey("k", /*database=*/0);
    EXPECT_TRUE(absl::IsInvalidArgument(Try(write.command())));
  }
  EXPECT_EQ(engine_->last_index(), 1u);
}

// --- Transactions

absl::Status InvalidateIn(Transaction& t, const std::vector<std::string>& keys) {
  internal::Outcome outcome;
  return t.Execute(CacheWrite::Invalidate(keys).command(), outcome);
}

TEST_F(EngineCache, AnInvalidationSharesTheRecordOfItsTransaction) {
  ASSERT_TRUE(Fill("k", "v"));
  const std::string key = EntryKey("k");
  const KeyName keys[] = {{"row"}, {key, {kCacheDatabase}}};
  const auto body = [&](Transaction* t) {
    EXPECT_TRUE(Mutate(*t, {.key = "row", .value = "new"}).ok());
    return InvalidateIn(*t, {key});
  };
  EXPECT_EQ(engine_->Transact({.keys = keys}, body).value_or(0), 2u);
  EXPECT_EQ(Get("row"), "new");
  EXPECT_EQ(Cached("k"), kNoEntry);
  EXPECT_EQ(MarkOf(key), 2u);
}

TEST_F(EngineCache, ASwapOfDatabasesDoesNotDisturbAnInvalidation) {
  for (const char* key : {"before", "after", "stays"}) ASSERT_TRUE(Fill(key, "v"));
  const auto body = [&](Transaction* t) {
    EXPECT_TRUE(InvalidateIn(*t, {EntryKey("before")}).ok());
    EXPECT_TRUE(SwapDatabases(*t, 0, 1).ok());
    return InvalidateIn(*t, {EntryKey("after")});
  };
  ASSERT_EQ(engine_->Transact({.all_keys = true}, body).value_or(0), 4u);
  for (const char* key : {"before", "after"}) {
    EXPECT_EQ(Cached(key), kNoEntry);
    EXPECT_EQ(MarkOf(EntryKey(key)), 4u);
  }
  EXPECT_EQ(Cached("stays"), "v");
}

TEST_F(EngineCache, AnInvalidationOfAnUndeclaredKeyHasNoEffect) {
  ASSERT_TRUE(Fill("k", "v"));
  const std::string key = EntryKey("k");
  const KeyName keys[] = {{key, {kCacheDatabase}}};
  const auto body = [&](Transaction* t) {
    EXPECT_FALSE(InvalidateIn(*t, {key, TagKey("undeclared")}).ok());
    return absl::OkStatus();
  };
  EXPECT_EQ(engine_->Transact({.keys = keys}, body).value_or(0), 0u);
  EXPECT_EQ(Cached("k"), "v");
  EXPECT_EQ(MarkOf(key), 0u);
}

TEST_F(EngineCache, ATransactionThatIsGivenUpLeavesNoMark) {
  ASSERT_TRUE(Fill("k", "v"));
  const auto body = [&](Transaction* t) {
    EXPECT_TRUE(InvalidateIn(*t, {EntryKey("k"), ClearKey()}).ok());
    return absl::AbortedError("given up");
  };
  EXPECT_TRUE(absl::IsAborted(engine_->Transact({.all_keys = true}, body).status()));
  EXPECT_EQ(Cached("k"), "v");
  EXPECT_EQ(MarkOf(EntryKey("k")), 0u);
  EXPECT_EQ(MarkOf(ClearKey()), 0u);
}

// --- The rest of the engine

TEST_F(EngineCache, AFlushOfAllDatabasesRemovesEntriesAndClearsEveryCache) {
  Invalidate({EntryKey("k")});
  ASSERT_TRUE(Fill("k", "v"));
  ASSERT_TRUE(Flush(*engine_, {0}, kForever).ok());
  EXPECT_EQ(Cached("k"), "v");
  ASSERT_TRUE(Try({.rule = "database.flush", .arguments = TupleOf(true)}).ok());
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(Cached("k"), kNoEntry);
    EXPECT_EQ(engine_->status().cache_entries, 0u);
    EXPECT_EQ(MarkOf(EntryKey("k")), 1u);
    for (const std::string& cache : KeysOfAllCaches()) EXPECT_EQ(MarkOf(cache), 4u);
    OpenOnDisk();
  }
}

TEST_F(EngineCache, AValueThatWasLoadedBeforeAFlushOfAllDatabasesIsNotServed) {
  ASSERT_TRUE(Try({.rule = "database.flush", .arguments = TupleOf(true)}).ok());
  Do(CacheWrite::Fill("k", {.load_index = 0, .value = "old"}));
  EXPECT_EQ(Cached("k"), kNoEntry);
  ASSERT_TRUE(Fill("k", "new"));
  EXPECT_EQ(Cached("k"), "new");
}

TEST_F(EngineCache, AStreamOfChangesHasNothingOfCaches) {
  for (const CacheWrite& write : OneWriteOfEachCacheRule()) Do(write);
  Do(CacheWrite::Set("brief", {.expires_at = {clock_.Wall().ms + 1}}));
  clock_.Advance(absl::Milliseconds(2));
  ASSERT_EQ(engine_->DeleteExpired(), 1u);
  Set("k", "v");
  engine_->SetLimits(1, 100, 100);
  ASSERT_TRUE(Try({.rule = "database.flush", .arguments = TupleOf(true)}).ok());

  const LogSlice log = engine_->ReadLog(1, 1 << 20).value();
  DatabaseNumbers numbers;
  const auto changes = FilterChanges(log, UINT64_MAX, {}, numbers).value();
  ASSERT_EQ(changes.size(), 2u);
  EXPECT_EQ(changes[0].key, "k");
  EXPECT_EQ(changes[1].kind, ChangeKind::kFlushed);
  EXPECT_EQ(changes[1].database, 0);
}

}  // namespace
}  // namespace vigil::engine
