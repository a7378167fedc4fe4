#include "vigil/internal/write/proposal.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace vigil {
namespace {

std::optional<absl::StatusOr<Receipt>> LoseOnce(ProposalLoop& loop, absl::Duration left) {
  return loop.After({}, absl::AbortedError("a check has failed"), left);
}

TEST(ProposalLoop, PausesLongerAfterEachLossButTheFirst) {
  ProposalLoop loop;
  for (const int longest : {0, 1, 2, 4, 8, 16, 32, 32}) {
    ASSERT_FALSE(LoseOnce(loop, absl::Seconds(1)));
    EXPECT_EQ(loop.Pause(0), absl::ZeroDuration());
    EXPECT_EQ(loop.Pause(500), absl::Milliseconds(longest) / 2);
    EXPECT_LE(loop.Pause(UINT64_MAX), absl::Milliseconds(longest));
  }
}

TEST(ProposalLoop, ThatKeepsLosingIsAbortedInTimeAndNamesProcedures) {
  ProposalLoop loop;
  absl::Duration left = absl::Seconds(5);
  std::optional<absl::StatusOr<Receipt>> result;
  while (!(result = LoseOnce(loop, left))) left -= loop.Pause(999);
  EXPECT_GT(left, absl::Milliseconds(30));
  EXPECT_TRUE(absl::IsAborted(result->status()));
  EXPECT_THAT(result->status().ToString(), ::testing::HasSubstr("procedure"));
}

}  // namespace
}  // namespace vigil
