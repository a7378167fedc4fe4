#include "engine/log/change_filter.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/record/databases.h"
#include "engine/record/record.h"
#include "tests/engine/records.h"

namespace vigil::engine {
namespace {

// Gives the records their indexes.
LogSlice LogOf(const std::vector<RecordView>& records, uint64_t first) {
  LogSlice slice{.first = first, .last = first - 1};
  std::string bytes;
  for (RecordView record : records) {
    record.index = ++slice.last;
    bytes += Encoded(record);
  }
  slice.records = bytes;
  return slice;
}

// One record of each kind, from index 10 on.
LogSlice OneOfEach() {
  std::string batch;
  AppendEffect({.key = "user:2", .value = "two", .database = 1}, batch);
  AppendEffect({.type = RecordType::kDelete, .key = "user:1"}, batch);
  AppendEffect({.key = "internal", .value = "x", .database = 255}, batch);
  // The key that the engine itself writes for a flush.
  const std::string flush_3 = FlushKey(3);
  const std::string flush_255 = FlushKey(255);
  const std::vector<RecordView> records = {
      {.type = RecordType::kEpoch, .value = "epoch"},
      {.expires_at = {77}, .key = "user:1", .value = "one"},
      {.type = RecordType::kBatch, .value = batch},
      {.type = RecordType::kDelete, .key = "item", .cause = Cause::kExpired},
      {.type = RecordType::kDelete, .key = "user:2", .database = 1, .cause = Cause::kEvicted},
      {.key = flush_3, .database = 255},
      {.key = flush_255, .value = "no such database", .database = 255},
      {.key = "flush/", .value = "no number", .database = 255},
      {.type = RecordType::kDelete, .key = flush_3, .database = 255},
      {.key = "flush/3", .value = "an application's key"},
  };
  return LogOf(records, /*first=*/10);
}

std::vector<std::string> Filtered(const ChangeFilter& filter, uint64_t upto = UINT64_MAX) {
  const LogSlice slice = OneOfEach();
  DatabaseNumbers numbers;
  const auto changes = FilterChanges(slice, upto, filter, numbers);
  EXPECT_TRUE(changes.ok()) << changes.status();
  const std::map<ChangeKind, std::string> kinds = {
      {ChangeKind::kSet, "set"},         {ChangeKind::kDeleted, "deleted"},
      {ChangeKind::kExpired, "expired"}, {ChangeKind::kEvicted, "evicted"},
      {ChangeKind::kFlushed, "flushed"}, {ChangeKind::kSwapped, "swapped"}};
  std::vector<std::string> lines;
  for (const ChangeView& change : *changes) {
    lines.push_back(absl::StrCat(change.index, " db", change.database, " ", kinds.at(change.kind),
                                 " ", std::string(change.key), "=", std::string(change.value), " @",
                                 change.expires_at.ms));
  }
  return lines;
}

using Lines = std::vector<std::string>;

TEST(ChangeFilter, NamesEveryChangeAndLeavesOutWhatIsTheEnginesOwn) {
  EXPECT_EQ(Filtered({}), (Lines{"11 db0 set user:1=one @77", "12 db1 set user:2=two @0",
                                 "12 db0 deleted user:1= @0", "13 db0 expired item= @0",
                                 "14 db1 evicted user:2= @0", "15 db3 flushed = @0",
                                 "19 db0 set flush/3=an application's key @0"}));
}

TEST(ChangeFilter, PrefixConcernsKeysAndAFlushConcernsAllKeys) {
  EXPECT_EQ(
      Filtered({.key_prefix = "user:1"}),
      (Lines{"11 db0 set user:1=one @77", "12 db0 deleted user:1= @0", "15 db3 flushed = @0"}));
}

TEST(ChangeFilter, KindsAreAMask) {
  const auto bit = [](ChangeKind kind) { return static_cast<uint32_t>(kind); };
  EXPECT_EQ(Filtered({.kinds = bit(ChangeKind::kExpired) | bit(ChangeKind::kFlushed)}),
            (Lines{"13 db0 expired item= @0", "15 db3 flushed = @0"}));
  EXPECT_EQ(Filtered({.kinds = 0}), Lines{});
}

TEST(ChangeFilter, DatabaseIsOneOrAll) {
  EXPECT_EQ(Filtered({.database = 1}),
            (Lines{"12 db1 set user:2=two @0", "14 db1 evicted user:2= @0"}));
  EXPECT_EQ(Filtered({.database = 3}), (Lines{"15 db3 flushed = @0"}));
  EXPECT_EQ(Filtered({.database = 255}), Lines{});
}

TEST(ChangeFilter, EndsAtTheGivenIndex) {
  EXPECT_EQ(Filtered({}, 11), (Lines{"11 db0 set user:1=one @77"}));
  EXPECT_EQ(Filtered({}, 9), Lines{});
}

TEST(ChangeFilter, ReportsTheApplicationsNumbersAcrossASwap) {
  std::string swap;
  AppendEffect({.key = kMapKey, .value = {"\0\2\1", 3}, .database = 255}, swap);
  const std::string flush = FlushKey(1);
  const std::vector<RecordView> records = {
      {.key = "before", .database = 1},
      {.type = RecordType::kBatch, .value = swap},
      {.key = "after", .database = 1},
      {.key = flush, .database = 255},
  };
  const LogSlice slice = LogOf(records, /*first=*/1);
  DatabaseNumbers numbers;
  const auto all = FilterChanges(slice, 4, {}, numbers);
  ASSERT_EQ(all->size(), 5u);
  EXPECT_EQ((*all)[0].database, 1);
  for (const size_t i : {1, 2}) {
    EXPECT_EQ((*all)[i].kind, ChangeKind::kSwapped);
    EXPECT_EQ((*all)[i].index, 2u);
    EXPECT_EQ((*all)[i].database, 3 - i);
  }
  EXPECT_EQ((*all)[3].database, 2);
  EXPECT_EQ((*all)[4].database, 2);
  EXPECT_EQ(numbers.Logical(1), 2);
  DatabaseNumbers again;
  const auto second = FilterChanges(slice, 4, {.database = 2}, again);
  ASSERT_EQ(second->size(), 3u);
  EXPECT_EQ((*second)[0].kind, ChangeKind::kSwapped);
  EXPECT_EQ((*second)[1].key, "after");
}

TEST(ChangeFilter, DamagedBytesAreReportedNotSkipped) {
  LogSlice slice = OneOfEach();
  slice.records = std::string(slice.records.view().substr(0, slice.records.size() - 1));
  DatabaseNumbers numbers;
  EXPECT_TRUE(absl::IsDataLoss(FilterChanges(slice, 100, {}, numbers).status()));
}

}  // namespace
}  // namespace vigil::engine
