#include "vigil/duration.h"

#include <gtest/gtest.h>

#include <chrono>

namespace vigil {
namespace {

TEST(Duration, TakesAnyChronoDuration) {
  using namespace std::chrono_literals;
  static_assert(Duration(30s) == absl::Seconds(30));
  EXPECT_EQ(Duration(1.5min), absl::Seconds(90));
  EXPECT_EQ(Duration(std::chrono::days(-2)), absl::Hours(-48));
  EXPECT_EQ(Duration(std::chrono::nanoseconds::max()), absl::InfiniteDuration());
  EXPECT_EQ(Duration(1h) / Duration(1min), 60);
}

}  // namespace
}  // namespace vigil
