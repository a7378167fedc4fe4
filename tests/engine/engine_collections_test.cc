// What the engine does for collections of any type: their log, their memory and their end.
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>

#include "engine/base/coding.h"
#include "engine/transaction/transaction.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

class EngineCollections : public EngineTest {
 protected:
  using Kind = Mutation::Kind;
  static constexpr size_t kOneHash = 50'000;  // bytes, at least

  absl::Status Fill(std::string_view key, int fields = 500, size_t value_bytes = 100) {
    std::string call;
    TupleWriter out(call);
    out.Add("hash.set", false, /*options*/ false);
    for (int i = 0; i < fields; ++i)
      out.Item(std::to_string(++field_), std::string(value_bytes, 'v'));
    return Do({.kind = Kind::kRule, .key = key, .value = call});
  }
  absl::Status Do(const Mutation& mutation) {
    return Mutate(*engine_, mutation, kForever).status();
  }
  void LetExpire(std::string_view key) {
    ASSERT_TRUE(Do({.kind = Kind::kExpire, .key = key, .expires_at = {clock_.Wall().ms + 1}}).ok());
    clock_.Advance(absl::Seconds(1));
  }
  size_t cell_bytes() const { return engine_->status().bytes.cells; }

  int field_ = 0;
};

TEST_F(EngineCollections, AnInsertionLogsLittle) {
  OpenMasterInMemory();
  ASSERT_TRUE(Fill("k", 10'000, 16).ok());
  const uint64_t before = engine_->appended_bytes();
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(Fill("k", 1, 16).ok());
  EXPECT_LT(engine_->appended_bytes() - before, 1000u * 300);
}

TEST_F(EngineCollections, PagesOfARemovedCollectionAreAlwaysFreedEvenAfterARestart) {
  const std::map<std::string, std::function<void()>> ends = {
      {"deleted", [&] { Do({.kind = Kind::kDelete, .key = "k"}).IgnoreError(); }},
      {"overwritten", [&] { Set("k", ""); }},
      {"renamed over",
       [&] {
         Set("other", "");
         Do({.kind = Kind::kRename, .key = "other", .value = "k"}).IgnoreError();
       }},
      {"expired", [&] { LetExpire("k"); }},
      {"expired and set",
       [&] {
         LetExpire("k");
         Set("k", "");
       }},
      {"expired and made anew",
       [&] {
         LetExpire("k");
         Fill("k", 1).IgnoreError();
       }},
      {"flushed", [&] { Flush(*engine_, {0}, kForever).IgnoreError(); }},
      {"deleted and flushed",
       [&] {
         Do({.kind = Kind::kDelete, .key = "k"}).IgnoreError();
         Flush(*engine_, {0}, kForever).IgnoreError();
       }},
  };
  options_.shards = 16;  // so that a rename parts head and pages
  OpenMasterOnDisk();
  for (const auto& [name, end] : ends) {
    ASSERT_TRUE(Fill("elsewhere", 200, 600).ok());
    ASSERT_TRUE(Do({.kind = Kind::kRename, .key = "elsewhere", .value = "k"}).ok());
    ASSERT_TRUE(engine_->Checkpoint().ok());
    EXPECT_GT(cell_bytes(), kOneHash);
    end();
    OpenMasterOnDisk();
    engine_->DeleteExpired();
    EXPECT_LT(cell_bytes(), 300u) << name;
  }
}

TEST_F(EngineCollections, EveryPolicyEvictsWholeCollectionsAndNoMoreThanItMust) {
  options_.max_memory = 1 << 20;
  for (const Eviction policy :
       {Eviction::kAllkeysLru, Eviction::kAllkeysRandom, Eviction::kS3Fifo}) {
    options_.eviction = policy;
    OpenMasterInMemory();
    for (int i = 0; i < 40; ++i) ASSERT_TRUE(Fill(std::to_string(i)).ok());
    EXPECT_GT(engine_->KeyCount(), 10u);
    EXPECT_LT(cell_bytes(), options_.max_memory);
    EXPECT_EQ(engine_->KeyCount() + engine_->status().evicted_keys, 40u);
  }
}

TEST_F(EngineCollections, AHotCollectionOutlastsColdKeysThatAreRareAmongItsPages) {
  options_.shards = 1;
  options_.page_bytes_max = 64;
  options_.max_memory = 1 << 20;
  options_.eviction = Eviction::kAllkeysLfu;
  options_.background = false;
  OpenMasterInMemory();
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(Fill("hot", 100, 20).ok());
  for (int i = 0; i < 1000; ++i) engine_->Touch("hot");
  for (int i = 0; i < 100; ++i) Set(std::to_string(i), std::string(80'000, 'v'));
  EXPECT_GT(engine_->status().evicted_keys, 80u);
  EXPECT_TRUE(engine_->Exists("hot"));
}

TEST_F(EngineCollections, ACollectionThatFillsTheCacheIsEvictedForItsOwnNextElement) {
  options_.max_memory = 1 << 20;
  options_.eviction = Eviction::kAllkeysLru;
  OpenMasterInMemory();
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(Fill("k").ok()) << i;
  EXPECT_GT(engine_->status().evicted_keys, 0u);
  const uint64_t version = engine_->Inspect("k")->version.index;
  EXPECT_TRUE(absl::IsResourceExhausted(Fill("k", 20'000)));
  EXPECT_EQ(engine_->Inspect("k")->version, version) << "that would not help";
}

TEST_F(EngineCollections, AtMaxMemoryADeletionMakesRoomAtOnce) {
  options_.max_memory = 1 << 20;
  options_.background = false;
  OpenMasterInMemory();
  while (Fill("k").ok()) {
  }
  while (Fill("k", 1).ok()) {
  }
  EXPECT_TRUE(absl::IsResourceExhausted(Fill("other")));
  ASSERT_TRUE(Do({.kind = Kind::kDelete, .key = "k"}).ok());
  EXPECT_TRUE(Fill("other").ok());
}

TEST_F(EngineCollections, AnElementMayBeAsLargeAsAValueAndALargerWriteChangesNothing) {
  options_.max_value_bytes = 1 << 20;
  OpenMasterInMemory();
  ASSERT_TRUE(Fill("k", 1, 1 << 20).ok());
  const uint64_t version = engine_->Inspect("k")->version.index;
  EXPECT_TRUE(absl::IsInvalidArgument(Fill("k", 1, 2 << 20)));
  EXPECT_TRUE(absl::IsInvalidArgument(Fill("k", 33, 1 << 20)));
  EXPECT_EQ(engine_->Inspect("k")->version, version);
}

// Version 0.7 stored elements somewhat above the limit. Lowering the limit leaves the same data.
TEST_F(EngineCollections, AStoredElementAboveTheLimitCanBeChangedMovedAndRemoved) {
  OpenMasterInMemory();
  const std::string large(2000, 'e');
  const auto run = [&](internal::RuleId rule, const char* key, const auto&... arguments) {
    internal::Request request({.rule = rule, .key = {key}}, arguments...);
    if (rule == internal::RuleId("list.move")) request.AddKey({"to"});
    internal::Outcome outcome;
    return engine_->Execute(request.command(), outcome).value_or(0) != 0;
  };
  ASSERT_TRUE(run("list.push", "l", true, false, true, large));
  ASSERT_TRUE(run("zset.increment", "z", 1.0, large));
  ASSERT_TRUE(run("hash.increment", "h", large, 1));
  engine_->SetLimits(options_.databases, options_.max_key_bytes, 1000, {});
  EXPECT_FALSE(run("list.push", "l", true, false, true, large));
  EXPECT_TRUE(run("list.move", "l", true, true));
  EXPECT_TRUE(run("list.pop", "to", true, 1));
  EXPECT_TRUE(run("zset.increment", "z", 1.0, large));
  EXPECT_TRUE(run("zset.remove", "z", true, large));
  EXPECT_TRUE(run("hash.increment", "h", large, 1));
  EXPECT_TRUE(run("hash.remove", "h", true, large));
}

}  // namespace
}  // namespace vigil::engine
