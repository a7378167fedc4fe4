#include "vigil/duration.h"

#include <gtest/gtest.h>

#include <chrono>
#include <limits>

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

TEST(Duration, KeepsANaNApartFromInfinity) {
  using Seconds = std::chrono::duration<double>;
  using Minutes = std::chrono::duration<float, std::ratio<60>>;
  constexpr double kNaN = std::numeric_limits<double>::quiet_NaN();
  static_assert(Duration(Seconds(kNaN)) == internal::kNotADuration);
  static_assert(Duration(Minutes(-kNaN)) == internal::kNotADuration);
  EXPECT_EQ(Duration(Seconds(std::numeric_limits<double>::infinity())), absl::InfiniteDuration());
}

}  // namespace
}  // namespace vigil
