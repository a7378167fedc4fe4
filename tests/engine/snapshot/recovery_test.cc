#include "engine/snapshot/recovery.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace vigil::engine {
namespace {

TEST(RecoveryHint, IsGivenOnceWhateverTheDirectoryIsCalled) {
  const absl::Status hinted =
      WithRecoveryHint(absl::DataLossError("/srv/backup-node is damaged"));
  EXPECT_TRUE(absl::IsDataLoss(hinted));
  EXPECT_THAT(std::string(hinted.message()),
              ::testing::HasSubstr("Restore a backup"));
  EXPECT_EQ(WithRecoveryHint(hinted), hinted);
  EXPECT_EQ(WithRecoveryHint(absl::InternalError("x")),
            absl::InternalError("x"));
}

}  // namespace
}  // namespace vigil::engine
