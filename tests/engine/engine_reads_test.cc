// Tests of reads with concurrent writers: several keys as of one moment, and pinned values. And of
// which single reads are in the slow log.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <stop_token>
#include <thread>

#include "tests/engine/engine_fixture.h"
#include "tests/support/get_many.h"

namespace vigil::engine {
namespace {

class EngineReads : public EngineTest {
 protected:
  void SetUp() override { OpenMasterInMemory(); }
};

TEST_F(EngineReads, GetManySeesABatchWholeOrNotAtAll) {
  const std::vector<std::string_view> keys = {"a", "b", "c", "d", "e", "a"};
  const std::jthread writer([&](std::stop_token stop) {
    for (int i = 0; !stop.stop_requested(); ++i) {
      const std::string value = std::to_string(i);
      std::vector<Mutation> batch;
      for (size_t k = 0; k < 5; ++k) batch.push_back({.key = keys[k], .value = value});
      ASSERT_TRUE(MutateMany(*engine_, batch, kForever).ok());
    }
  });
  for (int i = 0; i < 3000; ++i) {
    const auto entries = GetMany(*engine_, keys);
    ASSERT_EQ(entries.size(), keys.size());
    for (const auto& entry : entries) {
      ASSERT_EQ(entry.has_value(), entries[0].has_value());
      if (!entry.has_value()) continue;
      ASSERT_EQ(entry->value, entries[0]->value);
      ASSERT_EQ(entry->version, entries[0]->version);
    }
  }
}

// A clock that moves on whenever it is read.
class SteppingClock final : public Clock {
 public:
  MonoTime Mono() const override { return {}; }
  WallTime Wall() const override { return {++now_ms_}; }

 private:
  mutable int64_t now_ms_ = 1000;
};

TEST(EngineGetMany, SeesKeysThatExpireTogetherGoTogether) {
  const SteppingClock clock;
  const auto engine = *Engine::Open(QuietOptions(), nullptr, clock, nullptr);
  engine->OpenGate({});
  const WallTime expiry{clock.Wall().ms + 20};
  for (const char* const key : {"a", "b"})
    ASSERT_TRUE(SetKey(*engine, key, "v", expiry, kForever).ok());
  const std::vector<std::string_view> keys = {"a", "b"};
  for (int i = 0; i < 30; ++i) {
    const auto entries = GetMany(*engine, keys);
    EXPECT_EQ(entries[0].has_value(), entries[1].has_value()) << i;
  }
}

TEST_F(EngineReads, APageOfAScanDoesNotTakeLongAfterAFlush) {
  engine_.reset();
  options_.shards = 1;  // a shard without keys would be skipped
  OpenMasterInMemory();
  for (int i = 0; i < 100'000; ++i) Set(std::to_string(i), "v");
  const int flushed[] = {0};
  ASSERT_TRUE(Flush(*engine_, flushed, kForever).ok());
  Set("k", "v");
  int pages = 0;
  std::vector<std::string> found;
  ScanOptions request;
  do {
    const ScanPage page = engine_->Scan(request);
    found.insert(found.end(), page.keys.begin(), page.keys.end());
    request.cursor = page.cursor;
    ++pages;
  } while (request.cursor != 0);
  EXPECT_GT(pages, 1);
  EXPECT_EQ(found, std::vector<std::string>{"k"});
}

TEST_F(EngineReads, GetManyHandlesAnEmptyListAndMissingKeys) {
  EXPECT_TRUE(GetMany(*engine_, {}).empty());
  Set("k", "v");
  Set("expired", "v", {1});
  const std::vector<std::string_view> keys = {"none", "k", "expired", "k"};
  const auto entries = GetMany(*engine_, keys);
  EXPECT_FALSE(entries[0].has_value());
  EXPECT_EQ(entries[1]->value, "v");
  EXPECT_FALSE(entries[2].has_value());
  EXPECT_EQ(entries[3]->value, "v");
  EXPECT_FALSE(GetMany(*engine_, keys, 1)[1].has_value());
}

TEST_F(EngineReads, APinnedValueOutlivesItsKeyAndTheEngine) {
  std::vector<PinnedEntry> pinned;
  const std::string small(100, 's');
  const std::string large(100'000, 'l');
  Set("small", small);
  Set("large", large, {clock_.Wall().ms + 1000});
  for (const char* key : {"small", "large"}) {
    pinned.push_back(*engine_->GetPinned(key));
    ASSERT_TRUE(DeleteKey(*engine_, key, kForever).ok());
    Set(key, "other");
  }
  engine_->DeleteExpired();
  engine_.reset();
  EXPECT_EQ(pinned[0].value(), small);
  EXPECT_EQ(pinned[1].value(), large);
  EXPECT_EQ(pinned[0].version(), 1u);
  EXPECT_EQ(pinned[1].version(), 2u);
  EXPECT_EQ(pinned[1].expires_at().ms, clock_.Wall().ms + 1000);
}

TEST_F(EngineReads, PinnedValuesAreWholeWhileTheirKeyChanges) {
  Set("k", std::string(5000, 'a'));
  const std::jthread writer([&](std::stop_token stop) {
    for (int i = 0; !stop.stop_requested(); ++i)
      Set("k",
          std::string(3000 + static_cast<size_t>(i % 5) * 30'000, static_cast<char>('a' + i % 26)));
  });
  for (int i = 0; i < 2000; ++i) {
    const auto pinned = engine_->GetPinned("k");
    ASSERT_TRUE(pinned.has_value());
    const std::string_view value = pinned->value();
    ASSERT_EQ(value.find_first_not_of(value[0]), value.npos);
  }
}

// The first reads of a new thread are not sampled.
TEST_F(EngineReads, TheTimeOfALargeGetIncludesItsCopy) {
  options_.slow_log_threshold = absl::ZeroDuration();
  const SystemClock clock;
  const auto engine = *Engine::Open(options_, nullptr, clock, nullptr);
  engine->OpenGate({});
  const std::string value(16 << 20, 'v');
  ASSERT_TRUE(SetKey(*engine, "k", value, {}, kForever).ok());
  std::thread([&] { EXPECT_TRUE(engine->Get("k").has_value()); }).join();
  const SlowOperation slow = engine->stats().slow.entries().at(0);
  EXPECT_EQ(slow.operation, "get");
  EXPECT_EQ(slow.value_bytes, value.size());
  EXPECT_GT(slow.took, absl::Microseconds(100)) << "that were 160 GB a second";
}

class CountingClock final : public Clock {
 public:
  MonoTime Mono() const override { return {++reads_}; }
  WallTime Wall() const override { return {1}; }
  int64_t reads() const { return reads_; }

 private:
  mutable std::atomic<int64_t> reads_{0};
};

TEST_F(EngineReads, AGetThatWaitsForALockIsTimed) {
  options_.slow_log_threshold = absl::ZeroDuration();
  options_.background = false;
  const CountingClock clock;
  const auto engine = *Engine::Open(options_, nullptr, clock, nullptr);
  engine->OpenGate({});
  ASSERT_TRUE(SetKey(*engine, "k", "v", {}, kForever).ok());
  std::thread reader;
  const std::vector<std::string_view> keys = {"k"};
  engine->VisitMany(keys, 0, [&](size_t, const EntryView&) {
    // The shard is locked until this returns.
    const int64_t before = clock.reads();
    reader = std::thread([&] { EXPECT_TRUE(engine->Get("k").has_value()); });
    while (clock.reads() == before) std::this_thread::yield();
  });
  reader.join();
  const auto slow = engine->stats().slow.entries();
  EXPECT_TRUE(std::any_of(slow.begin(), slow.end(), [](const auto& each) {
    return each.operation == "get" && each.value_bytes == 1;
  }));
}

}  // namespace
}  // namespace vigil::engine
