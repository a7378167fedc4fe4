#include "vigil/internal/rpc/reply_budget.h"

#include <gtest/gtest.h>

#include <optional>

namespace vigil::admin {
namespace {

TEST(ReplyBudget, AnUnsentReplyHoldsBackOnlyLargeRepliesAndOnlyUntilItIsSent) {
  constexpr size_t kLimit = 1 << 20;
  const ReplyBudget budget;
  std::optional<ReplyBudget::Reservation> unsent(std::in_place, budget, kLimit);
  EXPECT_TRUE(unsent->Acquire(2 * kLimit).ok());
  EXPECT_TRUE(unsent->Acquire(2 * kLimit + 10).ok()) << "the same reply, now encoded";
  ReplyBudget::Reservation next(budget, kLimit);
  EXPECT_TRUE(next.Acquire(ReplyBudget::kSmallReplyBytes).ok());
  EXPECT_TRUE(absl::IsUnavailable(next.Acquire(kLimit)));
  unsent.reset();
  EXPECT_TRUE(next.Acquire(kLimit).ok());
}

}  // namespace
}  // namespace vigil::admin
