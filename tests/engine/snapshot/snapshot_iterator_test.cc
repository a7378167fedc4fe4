// Tests of iterators over a data set: where they begin and resume, and what they share; and of the
// receiver, which combines an iterator with the log.
#include "engine/snapshot/snapshot_iterator.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/memory/page_pool.h"
#include "engine/snapshot/staging.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

constexpr size_t kChunkBytes = 1000;

class SnapshotIteratorTest : public EngineTest {
 protected:
  void Fill(int keys) {
    OpenMasterInMemory();
    for (int i = 0; i < keys; ++i) Set("k" + std::to_string(i), std::string(40, 'v'));
  }
  // Makes various changes to some of the keys.
  void Change(int keys) {
    for (int i = 0; i < keys; i += 3) Set("k" + std::to_string(i), "changed");
    for (int i = 1; i < keys; i += 7)
      ASSERT_TRUE(DeleteKey(*engine_, "k" + std::to_string(i), kForever).ok());
    Set("new" + std::to_string(engine_->last_index()), "v");
  }

  static void Take(SnapshotIterator& iterator, Content& content) {
    Replay(iterator.Next(kChunkBytes), content);
  }
  static void TakeAll(SnapshotIterator& iterator, Content& content) {
    while (!iterator.done()) Take(iterator, content);
  }
};

TEST_F(SnapshotIteratorTest, ResumesWhereAnotherIteratorStopped) {
  Fill(10'000);
  Content content;
  auto iterator = engine_->NewSnapshotIterator();
  const uint64_t begin_index = iterator->begin_index();
  int iterators = 0;
  for (; !iterator->done(); ++iterators) {
    Take(*iterator, content);
    const SnapshotResume resume{iterator->begin(), iterator->at()};
    if (iterator->done()) break;
    iterator.reset();
    Change(10'000);
    iterator = engine_->NewSnapshotIterator(resume);
  }
  EXPECT_GT(iterators, 15);
  EXPECT_EQ(iterator->at(), iterator->begin()) << "once round";
  ExpectExact(std::move(content), begin_index);
}

// So that threads which load different parts of it do not meet.
TEST_F(SnapshotIteratorTest, VisitsOneShardAfterTheOther) {
  OpenMasterInMemory();
  for (int i = 0; i < 10'000; ++i) Set("k" + std::to_string(i), "v");
  std::vector<size_t> shards;
  const auto iterator = engine_->NewSnapshotIterator();
  while (!iterator->done()) {
    const std::string records = iterator->Next(kChunkBytes);
    const std::vector<EncodedRecord> decoded = *DecodeRecords(records);
    for (const auto& [record, bytes] : decoded) {
      const uint64_t hash = HashKey(record.database, record.key, iterator->hash_seed());
      shards.push_back(ShardOf(hash, static_cast<size_t>(options_.shards)));
    }
  }
  EXPECT_TRUE(std::ranges::is_sorted(shards));
}

TEST_F(SnapshotIteratorTest, ASecondIteratorStartsAtTheFirstOnesCursorAndSharesChunks) {
  Fill(20'000);
  Content first;
  Content second;
  const auto a = engine_->NewSnapshotIterator();
  for (int i = 0; i < 10; ++i) Take(*a, first);
  Change(20'000);
  const auto b = engine_->NewSnapshotIterator();
  EXPECT_EQ(b->begin(), a->at());
  while (!a->done() || !b->done()) {
    if (!a->done()) Take(*a, first);
    if (!b->done()) Take(*b, second);
  }
  EXPECT_GT(engine_->shared_snapshot_chunks(), 20u);
  EXPECT_EQ(b->at(), b->begin());
  Change(20'000);
  ExpectExact(std::move(first), a->begin_index());
  ExpectExact(std::move(second), b->begin_index());
}

TEST_F(SnapshotIteratorTest, AnIteratorThatFallsBehindEncodesItsOwnChunks) {
  Fill(3000);
  Content content;
  const auto slow = engine_->NewSnapshotIterator();
  Content fast;
  TakeAll(*engine_->NewSnapshotIterator(), fast);
  TakeAll(*slow, content);
  EXPECT_EQ(content, fast);
}

// Data that were read before an iterator began may lack changes that are not in the log after its
// begin either.
TEST_F(SnapshotIteratorTest, AnOlderChunkIsNotShared) {
  Fill(100);
  const auto a = engine_->NewSnapshotIterator();
  const auto b = engine_->NewSnapshotIterator();
  Content old;
  TakeAll(*a, old);
  Change(100);
  const auto c = engine_->NewSnapshotIterator(SnapshotResume{});
  Content content;
  TakeAll(*c, content);
  EXPECT_EQ(content, ContentOf(*engine_));
}

TEST_F(SnapshotIteratorTest, AnInvalidCursorMeansTheBeginning) {
  Fill(100);
  const SnapshotCursor no_shard{.shard = 4};
  const SnapshotCursor no_cursor{.table_cursor = UINT64_MAX};
  // A valid cursor, but not the beginning of a segment.
  const SnapshotCursor between{.shard = 3, .table_cursor = (uint64_t{1} << 48) - 1};
  const SnapshotResume bad[] = {{no_shard, {}},  {{}, no_shard}, {no_cursor, {}},
                                {{}, no_cursor}, {between, {}},  {between, between}};
  for (const SnapshotResume& resume : bad) {
    Content content;
    TakeAll(*engine_->NewSnapshotIterator(resume), content);
    EXPECT_EQ(content, ContentOf(*engine_));
  }
}

TEST_F(SnapshotIteratorTest, HandlesASingleSegmentAndAnEmptyStore) {
  options_.shards = 1;
  Fill(3);
  Content content;
  TakeAll(*engine_->NewSnapshotIterator(), content);
  EXPECT_EQ(content, ContentOf(*engine_));
  OpenInMemory();
  const auto iterator = engine_->NewSnapshotIterator();
  EXPECT_EQ(iterator->Next(kChunkBytes), "");
  EXPECT_TRUE(iterator->done()) << "nothing is there";
}

// The iterator keeps no old value in memory, however fast values are overwritten.
TEST_F(SnapshotIteratorTest, LargeValuesAreAsOfTheirOwnChunk) {
  options_.shards = 1;
  OpenMasterInMemory();
  for (int i = 0; i < 8; ++i) Set("k" + std::to_string(i), std::string(10'000, 'a'));
  Content content;
  const auto iterator = engine_->NewSnapshotIterator();
  Take(*iterator, content);  // visits all keys
  EXPECT_EQ(iterator->at(), iterator->begin());
  for (int i = 0; i < 4; ++i) Set("k" + std::to_string(i), std::string(10'000, 'b'));
  Set("k4", "short");
  ASSERT_TRUE(DeleteKey(*engine_, "k5", kForever).ok());
  const uint64_t last = engine_->last_index();
  Content rest;
  TakeAll(*iterator, rest);
  EXPECT_GE(iterator->floor(), last);
  for (const auto& [key, value] : rest) EXPECT_EQ(value, ContentOf(*engine_)[key]);
  content.merge(rest);
  ExpectExact(std::move(content), iterator->begin_index());
}

// Regression test: until the end of the sync, each deleted key took memory.
TEST(Staging, HoldsNothingBackAfterTheSnapshot) {
  PagePool pool;
  Staging staging(nullptr, ShardSet({}, 4, pool), 0, 1 << 20);
  ASSERT_TRUE(staging.AddLog(DeleteRecord(1, "k1")).ok());
  EXPECT_GT(staging.held_bytes(), 0u);
  ASSERT_TRUE(staging.AddEntries("", UINT64_MAX).ok());
  ASSERT_TRUE(staging.AddLog(DeleteRecord(2, "k2")).ok());
  EXPECT_EQ(staging.held_bytes(), 0u);
}

TEST(Staging, TablesGrowToWhatIsExpectedOnlyUntilTheyAreTaken) {
  const auto table_bytes = [](uint64_t staged, uint64_t later) {
    PagePool pool;
    Staging staging(nullptr, ShardSet({}, 1, pool), 0, 1 << 20);
    staging.Expect(300);
    EXPECT_TRUE(staging.AddEntries(SetRecords(1, staged), 0).ok());
    ShardSet shard_set = staging.TakeShards();
    for (uint64_t i = staged + 1; i <= staged + later; ++i)
      shard_set.Apply({RecordType::kSet, i, {}, std::to_string(i), ""});
    return shard_set[0].bytes().table;
  };
  EXPECT_GE(table_bytes(30, 0), 300 * sizeof(uint64_t));
  EXPECT_LT(table_bytes(1, 29), 100 * sizeof(uint64_t));
}

TEST(Staging, AppliesARecordWhenTheSnapshotIsPastIt) {
  PagePool pool;
  Staging staging(nullptr, ShardSet({}, 4, pool), 0, 1 << 20);
  for (uint64_t i = 1; i <= 100; ++i) {
    ASSERT_TRUE(staging.AddLog(DeleteRecord(i, "k" + std::to_string(i % 10))).ok());
  }
  ASSERT_TRUE(staging.AddEntries(SetRecord(99, "k0", "old"), 95).ok());
  const size_t of_five = staging.held_bytes();
  ASSERT_TRUE(staging.AddEntries(SetRecord(98, "k9", "old"), 99).ok());
  EXPECT_EQ(staging.held_bytes(), of_five / 5);
  ShardSet shard_set = staging.TakeShards();
  size_t keys = 0;
  for (size_t i = 0; i < shard_set.size(); ++i) keys += shard_set[i].cells();
  EXPECT_EQ(keys, 0u) << "none comes back";
}

}  // namespace
}  // namespace vigil::engine
