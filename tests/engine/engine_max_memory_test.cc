// Tests of writes to an engine that has reached its max_memory.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <thread>
#include <vector>

#include "tests/engine/engine_fixture.h"
#include "tests/support/get_many.h"

namespace vigil::engine {
namespace {

constexpr size_t kMaxMemory = 1 << 20;
constexpr size_t kValueBytes = 1000;
// A write may also grow the table, by a few KiB at once.
constexpr size_t kWriteBytes = kValueBytes + (16 << 10);

class EngineMaxMemory : public EngineTest {
 protected:
  using enum Eviction;

  void Open(Eviction policy) {
    options_.max_memory = kMaxMemory;
    options_.eviction = policy;
    OpenMasterInMemory();
  }
  absl::Status Write(const std::string& key, size_t bytes = kValueBytes, WallTime expires_at = {}) {
    return SetKey(*engine_, key, std::string(bytes, 'v'), expires_at, kForever).status();
  }
  absl::Status WriteBatch(const std::vector<Mutation>& batch) {
    return MutateMany(*engine_, batch, kForever).status();
  }
  static std::string Key(int i) { return "k" + std::to_string(i); }
  // Fills the memory. Returns the number of keys.
  int Fill() {
    for (int i = 0;; ++i) {
      if (!Write(Key(i)).ok()) return i;
    }
  }
  size_t used() const { return engine_->status().memory.used_bytes; }
};

TEST_F(EngineMaxMemory, WithoutEvictionAWriteIsRefusedBeforeAnythingChanges) {
  Open(kNoEviction);
  const int keys = Fill();
  EXPECT_GT(keys, 500);
  EXPECT_LE(used(), kMaxMemory + kWriteBytes);
  const Content before = ContentOf(*engine_);
  const uint64_t last = engine_->last_index();
  EXPECT_EQ(Write("new").code(), absl::StatusCode::kResourceExhausted);
  // What Fill() leaves free is less than a new key with its value needs.
  EXPECT_EQ(Write(Key(0), 3 * kValueBytes).code(), absl::StatusCode::kResourceExhausted);
  const std::string value(kValueBytes, 'w');
  EXPECT_EQ(WriteBatch({{.key = Key(0), .value = value}, {.key = "b", .value = value}}).code(),
            absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(engine_->last_index(), last);
  EXPECT_TRUE(ContentOf(*engine_) == before);
  EXPECT_EQ(engine_->status().evicted_keys, 0u);
}

// Regression test: the memory of the empty table always counted as too much.
TEST_F(EngineMaxMemory, WithoutALimitAnEvictingPolicyEvictsNothing) {
  options_.eviction = kAllkeysLru;
  OpenMasterInMemory();
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(Write(Key(i)).ok());
  for (int round = 0; round < 10; ++round) engine_->DeleteExpired();
  EXPECT_EQ(engine_->KeyCount(), 1000u);
}

TEST_F(EngineMaxMemory, AWriteThatNeedsNoExtraMemoryIsAlwaysAllowed) {
  Open(kNoEviction);
  Fill();
  EXPECT_TRUE(Write(Key(0), kValueBytes).ok());
  EXPECT_TRUE(Write(Key(0), 1).ok());
  // In one batch, one value shrinks by more than the other grows.
  const std::string value(kValueBytes / 2, 'w');
  EXPECT_TRUE(WriteBatch({{.key = Key(1)}, {.key = "b", .value = value}}).ok());
}

TEST_F(EngineMaxMemory, DeletingAndExpiringIsAlwaysAllowed) {
  Open(kNoEviction);
  Fill();
  EXPECT_TRUE(DeleteKey(*engine_, Key(0), kForever).ok());
  EXPECT_TRUE(DeleteKey(*engine_, Key(1), kForever).ok());
  EXPECT_TRUE(Mutate(*engine_, {.kind = Mutation::Kind::kExpire, .key = Key(2), .expires_at = {1}},
                     kForever)
                  .ok());
  EXPECT_TRUE(Write("fits now").ok());
  EXPECT_TRUE(Flush(*engine_, std::vector<int>{0}, kForever).ok());
  engine_->DeleteExpired();
  EXPECT_TRUE(Write("and again").ok()) << "flushed memory came back";
}

TEST_F(EngineMaxMemory, FlushedKeysGoBeforeAnythingIsRefusedOrEvicted) {
  for (const Eviction policy : {kNoEviction, kVolatileLru, kAllkeysLru, kS3Fifo}) {
    SCOPED_TRACE(static_cast<int>(policy));
    Open(policy);
    // Keys with an expiry, and as many in another database, which is flushed.
    for (int i = 0; i < 400; ++i)
      ASSERT_TRUE(Write(Key(i), kValueBytes, {clock_.Wall().ms + 3'600'000}).ok());
    const std::string value(kValueBytes, 'v');
    for (int i = 0; used() + kWriteBytes < kMaxMemory; ++i) {
      const std::string key = Key(i);
      ASSERT_TRUE(Mutate(*engine_, {.database = 1, .key = key, .value = value}, kForever).ok());
    }
    ASSERT_TRUE(Flush(*engine_, std::vector<int>{1}, kForever).ok());
    const uint64_t last = engine_->last_index();
    for (int i = 0; i < 200; ++i) ASSERT_TRUE(Write("n" + Key(i)).ok()) << i;
    EXPECT_EQ(engine_->status().evicted_keys, 0u);
    EXPECT_EQ(engine_->last_index(), last + 200) << "no record but the writes";
    EXPECT_EQ(engine_->KeyCount(0), 600u);
  }
}

TEST_F(EngineMaxMemory, AWriteThatIsNotAppliedEvictsNothing) {
  Open(kAllkeysLru);
  for (int i = 0; i < 2000; ++i) ASSERT_TRUE(Write(Key(i)).ok());
  ASSERT_TRUE(engine_->Get("k1999").has_value());
  const uint64_t last = engine_->last_index();
  const uint64_t keys = engine_->KeyCount(0);
  const std::string large(kMaxMemory / 2, 'x');
  const std::string_view present = "k1999";
  const Mutation refused[] = {
      {.key = "new", .value = large, .version = 77},
      {.key = "new", .value = large, .existence = Mutation::Existence::kPresent},
      {.key = present, .value = large, .existence = Mutation::Existence::kAbsent},
      {.kind = Mutation::Kind::kIncrement, .key = present, .delta = 1}};
  for (const Mutation& mutation : refused) {
    const auto alone = Mutate(*engine_, mutation, kForever);
    EXPECT_TRUE(!alone.ok() || !alone->applied);
    EXPECT_FALSE(MutateMany(*engine_, {&mutation, 1}, kForever).ok());
  }
  EXPECT_EQ(engine_->last_index(), last);
  EXPECT_EQ(engine_->KeyCount(0), keys);
}

// Regression test: the oldest key was evicted for its own increment, which then began again at 1.
TEST_F(EngineMaxMemory, AWriteDoesNotEvictItsOwnKeys) {
  for (const Eviction policy : {kAllkeysLru, kAllkeysLfu, kAllkeysRandom, kVolatileTtl, kS3Fifo}) {
    SCOPED_TRACE(static_cast<int>(policy));
    Open(policy);
    constexpr int kOwn = 200;
    const WallTime soon{clock_.Wall().ms + 1000};
    const WallTime later{clock_.Wall().ms + 3'600'000};
    for (int i = 0; i < kOwn; ++i) ASSERT_TRUE(Write(Key(i), 10, soon).ok());
    for (int i = kOwn; used() + kWriteBytes < kMaxMemory; ++i)
      ASSERT_TRUE(Write(Key(i), kValueBytes, later).ok());

    std::vector<std::string> keys;
    for (int i = 0; i < kOwn; ++i) keys.push_back(Key(i));
    const std::string more(kValueBytes, 'x');
    std::vector<Mutation> appends;
    for (const std::string& key : keys) {
      appends.push_back(
          {.kind = Mutation::Kind::kCheck, .key = key, .existence = Mutation::Existence::kPresent});
      appends.push_back({.kind = Mutation::Kind::kAppend, .key = key, .value = more});
    }
    EXPECT_EQ(WriteBatch(appends), absl::OkStatus());
    EXPECT_GT(engine_->status().evicted_keys, 0u);
  }
}

TEST_F(EngineMaxMemory, ABatchAboveTheRecordSizeLimitEvictsNothing) {
  options_.max_key_bytes = 1000;
  options_.max_value_bytes = 100'000;
  Open(kAllkeysLru);
  for (int i = 0; i < 2000; ++i) ASSERT_TRUE(Write(Key(i)).ok());
  const uint64_t last = engine_->last_index();
  const std::string value(900, 'x');
  std::vector<std::string> names;
  std::vector<Mutation> batch;
  for (int i = 0; i < 4000; ++i) names.push_back("b" + Key(i));
  for (const std::string& name : names) batch.push_back({.key = name, .value = value});
  EXPECT_EQ(WriteBatch(batch).code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(engine_->last_index(), last);
}

TEST_F(EngineMaxMemory, EvictionContinuesUntilTheWriteFits) {
  for (const Eviction policy : {kAllkeysLru, kAllkeysLfu, kAllkeysRandom, kS3Fifo}) {
    Open(policy);
    for (int i = 0; i < 3000; ++i) {
      ASSERT_TRUE(Write(Key(i)).ok()) << i;
      for (int read = 0; read < 3; ++read) engine_->Get(Key(i - read));
      if (i % 100 == 0) {
        ASSERT_LE(used(), kMaxMemory + kWriteBytes);
      }
    }
    EXPECT_GT(engine_->status().evicted_keys, 1000u);
    ASSERT_TRUE(Write("large", kMaxMemory / 2).ok());
    EXPECT_LE(used(), kMaxMemory + kWriteBytes);
    EXPECT_TRUE(engine_->Exists("large"));
  }
}

// Regression test: each shard in turn had to give up a key, even its only one.
TEST_F(EngineMaxMemory, HotKeysStayAlthoughAShardHasOnlyOneKeyOrTwo) {
  options_.shards = 64;
  options_.background = false;
  constexpr int kUses = 3000;
  for (const Eviction policy : {kS3Fifo, kAllkeysLfu, kAllkeysLru}) {
    Open(policy);
    const auto use = [&](const std::string& key) {
      return engine_->Touch(key) || !Write(key, kMaxMemory / 80).ok();
    };
    int hits = 0;
    for (int i = 0; i < kUses; ++i) {
      hits += use("hot" + Key(i % 10));
      use(Key(i));
    }
    EXPECT_GE(hits, kUses - 20) << static_cast<int>(policy);
  }
}

TEST_F(EngineMaxMemory, KeysThatWereHotGiveWayToNewHotOnesInOtherShards) {
  options_.shards = 64;
  options_.background = false;
  const Eviction policy = kS3Fifo;
  Open(policy);
  int hits = 0;
  for (const auto& [name, keys] : {std::pair("old", 80), {"new", 30}}) {
    hits = 0;
    for (int i = 0; i < 100 * keys; ++i) {
      const std::string key = name + Key(i % keys);
      hits += engine_->Touch(key) || !Write(key, kMaxMemory / 80).ok();
    }
  }
  EXPECT_GT(hits, 2700) << static_cast<int>(policy);
}

// Without the housekeeper, which is too slow for a busy writer.
TEST_F(EngineMaxMemory, EvictionsCompactWhenTheSizeOfValuesShifts) {
  options_.shards = 1;
  options_.background = false;
  Open(kAllkeysRandom);
  int keys = 0;
  for (const size_t bytes : {100, 400, 1500, 50}) {
    for (size_t written = 0; written < 2 * kMaxMemory; written += bytes) {
      ASSERT_TRUE(Write(Key(keys++), bytes).ok());
      if (keys % 100 != 0) continue;
      ASSERT_LT(engine_->status().bytes.pages, kMaxMemory * 14 / 10) << bytes;
    }
  }
}

// As in Redis, where EXISTS, TTL, TYPE and OBJECT do not touch the key.
TEST_F(EngineMaxMemory, AMetadataQueryDoesNotCountAsARead) {
  using Ask = void (*)(const Engine&, const std::string&);
  const struct {
    const char* name;
    Ask ask;
    bool counts;
  } table[] = {
      {"nothing", [](const Engine&, const std::string&) {}, false},
      {"Get", [](const Engine& e, const std::string& k) { e.Get(k); }, true},
      {"GetPinned", [](const Engine& e, const std::string& k) { e.GetPinned(k); }, true},
      {"GetMany",
       [](const Engine& e, const std::string& k) {
         const std::string_view keys[] = {k};
         GetMany(e, keys);
       },
       true},
      {"Touch", [](const Engine& e, const std::string& k) { e.Touch(k); }, true},
      {"Exists", [](const Engine& e, const std::string& k) { e.Exists(k); }, false},
      {"Inspect", [](const Engine& e, const std::string& k) { e.Inspect(k); }, false},
  };
  options_.shards = 1;
  for (const auto& row : table) {
    Open(kS3Fifo);
    // The very first keys may be evicted before the queries.
    constexpr int kFirst = 10;
    constexpr int kOldest = 50;  // fewer than a policy may skip at once
    int keys = 0;
    for (; engine_->status().evicted_keys == 0; ++keys) ASSERT_TRUE(Write(Key(keys)).ok());
    for (int i = 0; i < kOldest; ++i) row.ask(*engine_, Key(kFirst + i));
    for (; engine_->status().evicted_keys < kFirst + kOldest; ++keys)
      ASSERT_TRUE(Write(Key(keys)).ok());
    int left = 0;
    for (int i = 0; i < kOldest; ++i) left += engine_->Exists(Key(kFirst + i));
    EXPECT_EQ(left, row.counts ? kOldest : 0) << row.name;
  }
}

TEST_F(EngineMaxMemory, AnEvictionIsLoggedAsAnEvictionRecord) {
  Open(kS3Fifo);
  for (int i = 0; engine_->status().evicted_keys == 0; ++i) {
    ASSERT_TRUE(Write(Key(i)).ok());
  }
  const auto log = engine_->ReadLog(1, SIZE_MAX / 2);
  ASSERT_TRUE(log.ok());
  Content replayed;
  Replay(log->records, replayed);
  EXPECT_EQ(replayed, ContentOf(*engine_));
  const auto records = DecodeRecords(log->records);
  const auto evictions = static_cast<uint64_t>(std::count_if(
      records->begin(), records->end(),
      [](const EncodedRecord& each) { return each.record.cause == Cause::kEvicted; }));
  // A write evicts more than one key if the table has just grown.
  EXPECT_EQ(evictions, engine_->status().evicted_keys);
}

TEST_F(EngineMaxMemory, AValueLargerThanTheLimitIsRefused) {
  for (const Eviction policy : {kNoEviction, kS3Fifo}) {
    Open(policy);
    ASSERT_TRUE(Write("other").ok());
    EXPECT_EQ(Write("k", kMaxMemory + 1).code(), absl::StatusCode::kResourceExhausted);
    EXPECT_TRUE(engine_->Exists("other")) << "nothing goes in vain";
    EXPECT_FALSE(engine_->Exists("k"));
    EXPECT_TRUE(Write("small").ok());
  }
}

TEST_F(EngineMaxMemory, AWriteThatDoesNotFitBesideTheTablesEvictsNothing) {
  for (const Eviction policy : {kAllkeysLru, kS3Fifo}) {
    SCOPED_TRACE(static_cast<int>(policy));
    Open(policy);
    for (int i = 0; engine_->status().evicted_keys == 0; ++i) ASSERT_TRUE(Write(Key(i), 8).ok());
    const uint64_t last = engine_->last_index();
    const size_t table = engine_->status().bytes.table;
    EXPECT_EQ(Write("large", kMaxMemory - table / 2).code(), absl::StatusCode::kResourceExhausted);
    EXPECT_EQ(engine_->last_index(), last) << "nothing goes in vain";
    EXPECT_TRUE(Write("large", kMaxMemory / 2).ok());
  }
}

TEST_F(EngineMaxMemory, ABatchThatIsRefusedHasEvictedNothingHoweverCloseItWas) {
  constexpr WallTime kLate{int64_t{1} << 50};
  const std::string large(kMaxMemory, 'w');
  for (const Eviction policy : {kAllkeysLru, kVolatileLru, kVolatileTtl, kS3Fifo}) {
    SCOPED_TRACE(static_cast<int>(policy));
    Open(policy);
    ASSERT_TRUE(Write("checked", kMaxMemory / 8, kLate).ok());
    for (int i = 0; used() < kMaxMemory - kWriteBytes; ++i)
      ASSERT_TRUE(Write(Key(i), 100, i % 2 == 0 ? kLate : WallTime{}).ok());
    const uint64_t last = engine_->last_index();
    std::vector<Mutation> batch = {{.kind = Mutation::Kind::kCheck, .key = "checked"},
                                   {.kind = Mutation::Kind::kCheck, .key = "checked"},
                                   {.key = "large", .value = large}};
    std::string_view& value = batch.back().value;
    for (; !WriteBatch(batch).ok(); value.remove_suffix(1000)) {
      ASSERT_EQ(engine_->last_index(), last) << value.size();
      ASSERT_GT(value.size(), kMaxMemory / 3) << "there is room for this";
    }
    EXPECT_TRUE(engine_->Exists("checked"));
  }
}

TEST_F(EngineMaxMemory, VolatilePoliciesRefuseWhenNoKeyExpires) {
  Open(kVolatileTtl);
  const int keys = Fill();
  for (int i = 0; i < keys; ++i) EXPECT_TRUE(engine_->Exists(Key(i)));
  EXPECT_EQ(engine_->status().evicted_keys, 0u);
}

TEST_F(EngineMaxMemory, WritersTogetherAreOverTheLimitByAWriteEachAtMost) {
  Open(kS3Fifo);
  constexpr int kThreads = 4;
  std::atomic<bool> stop{false};
  std::vector<std::thread> writers;
  for (int t = 0; t < kThreads; ++t) {
    writers.emplace_back([&, t] {
      for (int i = 0; !stop; ++i) ASSERT_TRUE(Write(std::to_string(t) + Key(i % 5000)).ok());
    });
  }
  while (engine_->status().evicted_keys < 5000)
    EXPECT_LE(used(), kMaxMemory + kThreads * kWriteBytes);
  stop = true;
  for (std::thread& writer : writers) writer.join();
  EXPECT_EQ(used(), engine_->status().bytes.used()) << "the meter has drifted";
}

// Regression test: it was added up shard by shard, so memory that was freed in one and then taken
// in another counted twice.
TEST_F(EngineMaxMemory, TheMemoryInUseIsReportedAsOfOneMoment) {
  Open(kNoEviction);
  ASSERT_TRUE(Write(Key(0), kMaxMemory * 6 / 10).ok());
  std::atomic<bool> done{false};
  std::jthread mover([&] {
    for (int i = 0; i < 500; ++i) {
      EXPECT_TRUE(
          WriteBatch({{.kind = Mutation::Kind::kRename, .key = Key(i), .value = Key(i + 1)}}).ok());
    }
    done = true;
  });
  size_t most = 0;
  while (!done) most = std::max(most, used());
  EXPECT_LE(most, kMaxMemory);
}

TEST_F(EngineMaxMemory, ALimitSetLaterIsReachedInTheBackgroundAndThenKept) {
  OpenMasterInMemory();
  for (int i = 0; i < 3000; ++i) ASSERT_TRUE(Write(Key(i)).ok());
  options_.max_memory = kMaxMemory;
  options_.eviction = kS3Fifo;
  engine_->SetOptions(options_);
  ASSERT_TRUE(Write("one").ok());
  EXPECT_LT(engine_->status().evicted_keys, 20u) << "only for itself";
  engine_->DeleteExpired();
  EXPECT_LE(used(), kMaxMemory);
  for (int i = 0; i < 3000; ++i) ASSERT_TRUE(Write(Key(i)).ok());
  EXPECT_LE(used(), kMaxMemory + kWriteBytes);
  EXPECT_GT(used(), kMaxMemory * 9 / 10);
}

TEST_F(EngineMaxMemory, ALimitThatIsRemovedEvictsNothingMore) {
  Open(kAllkeysLru);
  for (int i = 0; i < 2000; ++i) ASSERT_TRUE(Write(Key(i)).ok());
  const uint64_t evicted = engine_->status().evicted_keys;
  options_.max_memory = 0;
  engine_->SetOptions(options_);
  for (int i = 0; i < 2000; ++i) ASSERT_TRUE(Write(Key(i)).ok());
  engine_->DeleteExpired();
  EXPECT_EQ(engine_->status().evicted_keys, evicted);
  EXPECT_EQ(engine_->status().memory.limit_bytes, 0u);
}

TEST_F(EngineMaxMemory, EachPolicyCanEvictTheKeysThatAnotherHasStored) {
  Open(kNoEviction);
  int next = Fill();
  for (const Eviction policy :
       {kS3Fifo, kAllkeysLfu, kVolatileLru, kS3Fifo, kNoEviction, kAllkeysLru}) {
    options_.eviction = policy;
    engine_->SetOptions(options_);
    // No key expires. The value needs the room of half of the keys.
    const bool evicts = policy != kNoEviction && policy != kVolatileLru;
    ASSERT_EQ(Write("large", kMaxMemory / 2).ok(), evicts);
    ASSERT_TRUE(DeleteKey(*engine_, "large", kForever).ok());
    for (int i = 0; evicts && i < 1000; ++i) ASSERT_TRUE(Write(Key(next++)).ok());
    EXPECT_LE(used(), kMaxMemory + kWriteBytes);
  }
}

TEST_F(EngineMaxMemory, AFullSyncInProgressGetsTheNewPolicy) {
  OpenInMemory();
  ASSERT_TRUE(engine_->BeginStaging(0).ok());
  options_.max_memory = kMaxMemory;
  options_.eviction = kS3Fifo;
  engine_->SetOptions(options_);
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  engine_->OpenGate({});
  for (int i = 0; i < 2000; ++i) ASSERT_TRUE(Write(Key(i)).ok());
  EXPECT_LE(used(), kMaxMemory + kWriteBytes);
}

TEST_F(EngineMaxMemory, LimitsAndPoliciesChangeUnderWritersWithoutARefusal) {
  options_.housekeeping_period = absl::Milliseconds(1);
  OpenMasterInMemory();
  std::atomic<bool> done{false};
  std::thread writer([&] {
    for (int i = 0; i < 20'000; ++i) EXPECT_TRUE(Write(Key(i % 5000)).ok());
    done = true;
  });
  for (size_t i = 0; !done; ++i) {
    constexpr Eviction kPolicies[] = {kNoEviction, kS3Fifo, kAllkeysLru, kAllkeysLfu};
    options_.max_memory = i % 4 * kMaxMemory;
    options_.eviction = kPolicies[i % 4];
    engine_->SetOptions(options_);
    std::this_thread::yield();
  }
  writer.join();
}

}  // namespace
}  // namespace vigil::engine
