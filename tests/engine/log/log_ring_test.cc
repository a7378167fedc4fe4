#include "engine/log/log_ring.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "engine/memory/reclaimer.h"
#include "tests/engine/records.h"

namespace vigil::engine {
namespace {

LogRing Filled(uint64_t first, uint64_t last, size_t value_bytes = 10) {
  LogRing ring(first - 1);
  const std::string value(value_bytes, 'v');
  for (uint64_t i = first; i <= last; ++i) {
    ring.Append({.type = RecordType::kSet, .key = "key", .value = value});
  }
  return ring;
}

// The bytes of the records, and four more for each: its offset.
size_t Held(const LogSlice& all) { return all.records.size() + 4 * (all.last - all.first + 1); }

TEST(LogRing, EmptyBeginsAfterItsLastIndex) {
  const LogRing ring(41);
  EXPECT_EQ(ring.last_index(), 41u);
  EXPECT_EQ(ring.first_index(), 42u);
  EXPECT_EQ(ring.bytes(), 0u);
}

TEST(LogRing, GivesRecordsTheirIndex) {
  const LogRing ring = Filled(42, 50);
  EXPECT_EQ(ring.first_index(), 42u);
  EXPECT_EQ(ring.last_index(), 50u);
  const LogSlice slice = ring.Read(42, 1 << 20).Slice();
  EXPECT_EQ(slice.first, 42u);
  EXPECT_EQ(slice.last, 50u);
  EXPECT_EQ(Held(slice), ring.bytes());
  EXPECT_TRUE(DecodeRun(slice.records, 42).ok());
}

// Reads from every index, over several chunks, with every kind of limit.
TEST(LogRing, ReadsFromAnywhere) {
  const LogRing ring = Filled(1, 1000, 1000);
  const size_t record = ring.bytes() / 1000;
  for (uint64_t from = 1; from <= 1000; from += 7) {
    for (const size_t limit : {size_t{0}, size_t{1}, record + 5, 10 * (record + 5),
                               300 * (record + 5), size_t{1} << 30}) {
      const LogSlice slice = ring.Read(from, limit).Slice();
      ASSERT_EQ(slice.first, from);
      ASSERT_LE(slice.last, 1000u);
      const auto run = DecodeRun(slice.records, from);
      ASSERT_TRUE(run.ok()) << run.status();
      ASSERT_EQ(run->size(), slice.last - slice.first + 1);
      if (run->size() > 1) {
        EXPECT_LE(slice.records.size(), limit);
      }
      // The slice has as many records as fit.
      if (slice.last < 1000) {
        EXPECT_GT(slice.records.size() + record + 5, limit);
      }
    }
  }
}

TEST(LogRing, TakesARecordLargerThanAChunk) {
  LogRing ring = Filled(1, 3);
  ring.Append({.key = "big", .value = std::string(1 << 20, 'b')});
  ring.Append({.key = "small", .value = "s"});
  EXPECT_EQ(ring.Read(4, 10).Slice().records.size(),
            SetRecord(4, "big", std::string(1 << 20, 'b')).size());
  EXPECT_EQ(DecodeRun(ring.Read(1, 4 << 20).Slice().records, 1)->size(), 5u);
}

TEST(LogRing, ALargeRecordMayBeCopiedInAdvance) {
  const std::string value(300'000, 'b');
  const RecordView large{.key = "big", .value = value};
  EXPECT_TRUE(LogRing::IsLarge(large));
  LogRing ring = Filled(1, 3);
  LogRing::Draft draft(3 + value.size(), nullptr);
  CopyBytes(value, CopyBytes(large.key, draft.data()));
  ring.Append({.key = "small", .value = "s"});
  const std::string encoded = SetRecord(5, "big", value);
  EXPECT_EQ(ring.Append(large, std::move(draft)), encoded.size());
  ring.Append({.key = "small", .value = "s"});
  EXPECT_EQ(DecodeRun(ring.Read(1, 1 << 30).Slice().records, 1)->size(), 6u);
  EXPECT_TRUE(ring.Read(5, 1).Slice().records == encoded);
  ring.Trim(6, 0).clear();
  EXPECT_EQ(ring.first_index(), 6u);
  EXPECT_EQ(ring.bytes(), Held(ring.Read(6, 1 << 30).Slice()));
}

// Regression test: each feeder, each Hello and the log writer made a copy of it.
TEST(LogRing, ReadersShareALargeRecordEvenAfterItIsTrimmed) {
  const std::string value(300'000, 'b');
  LogRing ring = Filled(1, 3);
  ring.Append({.key = "big", .value = value});
  const LogSlice one = ring.Read(4, 1).Slice(), other = ring.Read(4, 1).Slice();
  EXPECT_TRUE(one.records.view().data() == other.records.view().data());
  ring.Append({.key = "big", .value = value});
  ring.Trim(5, 0).clear();
  ASSERT_EQ(ring.first_index(), 5u);
  EXPECT_TRUE(one.records == SetRecord(4, "big", value));
}

TEST(LogRing, TrimsOldChunksButNothingAboveTheLimitIndex) {
  LogRing ring = Filled(1, 1000, 1000);
  EXPECT_TRUE(ring.Trim(1000, 2 << 20).empty()) << "all fits";
  EXPECT_TRUE(ring.Trim(0, 0).empty()) << "nothing is persisted";
  const auto dropped = ring.Trim(600, 100 << 10);
  EXPECT_EQ(dropped.size(), 2u);
  EXPECT_GT(ring.first_index(), 1u);
  EXPECT_LE(ring.first_index(), 601u);
  EXPECT_EQ(ring.Read(ring.first_index(), 1 << 30).Slice().last, 1000u);
}

TEST(LogRing, KeepsItsBytesCountThroughTrimming) {
  LogRing ring = Filled(1, 1000, 1000);
  ring.Trim(1000, 300 << 10).clear();
  // Some chunks end with space that was too small for the next record.
  const size_t held = Held(ring.Read(ring.first_index(), 1 << 30).Slice());
  EXPECT_GE(ring.bytes(), held);
  EXPECT_LE(ring.bytes(), held + held / 100);
}

// Each record leaves nearly half of its chunk unused.
TEST(LogRing, LargeRecordsDoNotHoldMoreThanItCounts) {
  LogRing ring = Filled(1, 100, 140'000);
  const size_t records = Held(ring.Read(1, 1 << 30).Slice());
  EXPECT_GT(ring.bytes(), records * 18 / 10);
  ring.Trim(100, 4 << 20).clear();
  EXPECT_LE(ring.bytes(), size_t{4} << 20);
  EXPECT_LE(100 - ring.first_index(), (4 << 20) / (256 << 10));
}

TEST(LogRing, AViewOutlivesTheTrimming) {
  LogRing ring = Filled(1, 1000, 1000);
  const LogRing::View view = ring.Read(1, 10'000);
  ring.Trim(1000, 0).clear();
  EXPECT_GT(ring.first_index(), 1u);
  EXPECT_TRUE(DecodeRun(view.Slice().records, 1).ok());
}

TEST(LogRing, ARecordLargerThanTheLogStaysAWhileWithThoseBeforeIt) {
  constexpr size_t kLog = 1 << 20;
  const std::string large(3 * kLog, 'b');
  LogRing ring = Filled(1, 3);
  const auto append = [&](std::string_view value) {
    ring.Append({.key = "k", .value = value});
    ring.Trim(ring.last_index(), kLog).clear();
  };
  append(large);
  append("small");
  EXPECT_EQ(ring.first_index(), 1u);
  ring.Trim(5, kLog, /*coming=*/large.size()).clear();
  EXPECT_EQ(ring.first_index(), 5u) << "never two of them";
  append(large);
  for (int i = 0; i < 1000; ++i) append(std::string(1000, 'v'));
  EXPECT_LE(ring.bytes(), kLog);
}

// Appends twenty chunks to `ring`, and keeps it at about two.
void GoRound(LogRing& ring, char letter) {
  const std::string value(LogRing::kChunkBytes / 100, letter);
  for (int i = 0; i < 2000; ++i) {
    ring.Append({.type = RecordType::kSet, .key = "key", .value = value});
    ring.Trim(ring.last_index(), 2 * LogRing::kChunkBytes).clear();
  }
}

TEST(LogRing, AChunkIsNotUsedAgainWhileItIsRead) {
  Signal wakeup;
  LogRing ring(0);
  ring.AllocateFrom(std::make_shared<Reclaimer>(wakeup));
  GoRound(ring, 'a');
  const LogRing::View view = ring.Read(ring.first_index(), 1 << 30);
  const std::string before(view.Slice().records);
  GoRound(ring, 'b');
  EXPECT_TRUE(view.Slice().records == before);
}

TEST(LogRing, TakesEncodedRecordsAsTheyAre) {
  LogRing ring(4);
  const std::string record = SetRecord(5, "k", "v");
  EXPECT_EQ(ring.AppendEncoded(record), record.size());
  EXPECT_EQ(ring.last_index(), 5u);
  EXPECT_EQ(ring.Read(5, 1000).Slice().records, record);
}

TEST(LogRing, UpToReturnsAnIndependentPrefix) {
  LogRing ring(0);
  for (int i = 1; i <= 5000; ++i) ring.Append({.key = "k", .value = std::string(100, 'v')});
  const LogRing::View dropped = ring.Read(4000, 1 << 20);
  for (const uint64_t last : {0, 1, 1700, 3999, 4999, 5000, 6000}) {
    LogRing prefix = ring.UpTo(last);
    const uint64_t end = std::min<uint64_t>(last, 5000);
    EXPECT_EQ(prefix.last_index(), end);
    if (end > 0) {
      const LogSlice all = prefix.Read(1, 1 << 30).Slice();
      EXPECT_EQ(all.last, end);
      EXPECT_GE(prefix.bytes(), Held(all));
      EXPECT_LE(prefix.bytes(), Held(all) + Held(all) / 100);
      EXPECT_TRUE(DecodeRun(all.records, 1).ok());
    }
    prefix.Append({.key = "other"});
    EXPECT_EQ(prefix.last_index(), end + 1);
  }
  ring = ring.UpTo(3999);
  EXPECT_TRUE(DecodeRun(dropped.Slice().records, 4000).ok()) << "who was reading goes on";
}

}  // namespace
}  // namespace vigil::engine
