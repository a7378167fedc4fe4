#include "engine/base/time_slice.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include "engine/base/thread.h"

namespace vigil {
namespace {

TEST(TimeSlice, IsSetAndResetAndKeepsTheNiceness) {
  const absl::Duration usual = TimeSlice();
  // Before Linux 6.12, it is always zero.
  const absl::Duration reported =
      usual == absl::ZeroDuration() ? usual : absl::Microseconds(200);
  const Thread other("test", [&] {
    ASSERT_EQ(setpriority(PRIO_PROCESS, 0, 19), 0);
    SetTimeSlice(absl::Microseconds(200));
    EXPECT_EQ(TimeSlice(), reported);
    EXPECT_EQ(getpriority(PRIO_PROCESS, 0), 19);
    SetTimeSlice(absl::ZeroDuration());
    EXPECT_EQ(TimeSlice(), usual);
  });
}

}  // namespace
}  // namespace vigil
