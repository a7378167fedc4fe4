#include "engine/base/time_slice.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include "engine/base/thread.h"

namespace vigil {
namespace {

TEST(TimeSlice, KeepsTheNiceness) {
  const Thread other("test", [] {
    ASSERT_EQ(setpriority(PRIO_PROCESS, 0, 19), 0);
    SetTimeSlice(absl::Microseconds(200));
    EXPECT_EQ(getpriority(PRIO_PROCESS, 0), 19);
  });
}

}  // namespace
}  // namespace vigil
