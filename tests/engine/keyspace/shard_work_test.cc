// Tests of how much work is done at once under a shard's lock, since readers and writers wait for
// that long. With 10 M keys in 64 shards a shard has 150,000 keys; each step here touches a few
// hundred.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "engine/keyspace/shard.h"
#include "engine/memory/page_pool.h"
#include "engine/record/hash.h"

namespace vigil::engine {
namespace {

constexpr size_t kKeys = 150'000;
// The largest segment of a table: 62 buckets of 8 slots.
constexpr size_t kSegment = 62 * 8;
constexpr WallTime kDue{1000};

class ShardWork : public ::testing::Test {
 protected:
  void Fill(WallTime expires_at = {}) {
    for (size_t i = 0; i < kKeys; ++i) {
      const std::string key = "key" + std::to_string(i);
      shard_.Apply(HashKey(0, key, 0), {.type = RecordType::kSet,
                                        .index = ++index_,
                                        .expires_at = expires_at,
                                        .key = key,
                                        .value = "value"});
    }
    ASSERT_EQ(shard_.cells(), kKeys);
  }

  bool Delete(const Cell& cell, Cause cause) {
    const std::string key(cell.key());
    return shard_.Apply(
        HashKey(0, key, 0),
        {.type = RecordType::kDelete, .index = ++index_, .key = key, .cause = cause});
  }

  // The most that one step(position, count) counts in a round through the shard.
  template <typename Step>
  size_t MostOfARound(Step step) {
    size_t most = 0;
    size_t all = 0;
    for (uint64_t at = 0; at < HashTable::kCursorEnd;) {
      size_t done = 0;
      step(at, done);
      most = std::max(most, done);
      all += done;
    }
    EXPECT_EQ(all, kKeys) << "and leaves out nothing";
    return most;
  }

  PagePool pool_;
  Shard shard_{{}, pool_};
  uint64_t index_ = 0;
};

TEST_F(ShardWork, AScanVisitsASegmentAtATime) {
  Fill();
  const auto scan = [&](uint64_t& at, size_t& visited) {
    shard_.VisitSome(at, [&](const Cell&) { ++visited; });
  };
  EXPECT_LE(MostOfARound(scan), kSegment);
}

TEST_F(ShardWork, ExpiryDeletesNoMoreThanItsLimit) {
  Fill(kDue);
  constexpr size_t kMost = 50;
  const auto expire = [&](uint64_t& at, size_t& deleted) {
    shard_.VisitExpired(at, kDue, kMost, [&](const Cell& cell) {
      ++deleted;
      return Delete(cell, Cause::kExpired);
    });
  };
  EXPECT_LE(MostOfARound(expire), kMost);
}

TEST_F(ShardWork, AFlushTouchesNoKeyAndIsErasedASegmentAtATime) {
  Fill();
  shard_.Flush(0, ++index_);
  EXPECT_EQ(shard_.cells(), kKeys);
  EXPECT_EQ(shard_.databases()[0].keys, 0u);
  size_t most = 0;
  while (shard_.flushed_cells() > 0) {
    const size_t before = shard_.cells();
    shard_.EraseSomeFlushed();
    most = std::max(most, before - shard_.cells());
  }
  EXPECT_EQ(shard_.cells(), 0u);
  EXPECT_LE(most, kSegment);
}

// The change of the table's memory in one step: a segment is split, or the directory doubles.
TEST_F(ShardWork, AKeyMoreGrowsTheTableByLittle) {
  size_t most = 0;
  for (size_t i = 0; i < kKeys; ++i) {
    const size_t before = shard_.bytes().table;
    const std::string key = "key" + std::to_string(i);
    shard_.Apply(HashKey(0, key, 0), {.type = RecordType::kSet, .index = ++index_, .key = key});
    // The table may also shrink when a segment is split.
    const size_t after = std::max(shard_.bytes().table, before);
    most = std::max(most, after - before);
  }
  EXPECT_LE(most, 2 * (1 + 62) * 64u);
}

}  // namespace
}  // namespace vigil::engine
