#include "engine/stats/record_ages.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace vigil::engine {
namespace {

MonoTime AtSecond(uint64_t second) { return MonoTime{} + absl::Seconds(second); }

TEST(RecordAges, AnAgeIsAtMostAThirtiethTooLow) {
  constexpr uint64_t kEnd = 20'000;
  RecordAges ages;
  for (uint64_t second = 0; second <= kEnd; ++second) ages.Sample(second, 1, AtSecond(second));
  for (uint64_t index = 2; index <= kEnd; index += 7) {
    const RecordAge record = ages.AgeOf(index, AtSecond(kEnd));
    ASSERT_FALSE(record.is_lower_bound) << index;
    ASSERT_LE(record.age, absl::Seconds(kEnd - index)) << index;
    ASSERT_GE(record.age, absl::Seconds(kEnd - index) * 29 / 30) << index;
  }
}

TEST(RecordAges, TheRecordsOfAFullSyncHaveOnlyALowerBound) {
  RecordAges ages;
  for (const uint64_t second : {0, 1, 2}) ages.Sample(0, 1, AtSecond(second));
  ages.Sample(0, 2, AtSecond(3));  // The log has yet to follow the data.
  ages.Sample(500, 2, AtSecond(4));
  EXPECT_TRUE(ages.AgeOf(100, AtSecond(9)).is_lower_bound);
  EXPECT_EQ(ages.AgeOf(100, AtSecond(9)).age, absl::Seconds(5));
  EXPECT_FALSE(ages.AgeOf(501, AtSecond(9)).is_lower_bound);
}

}  // namespace
}  // namespace vigil::engine
