#include "vigil/internal/control/member_changes.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <vector>

#include "tests/support/fakes/manual_clock.h"

namespace vigil {
namespace {

class MemberChangesTest : public ::testing::Test {
 protected:
  uint64_t Begin() {
    return changes_->Begin({}, absl::Seconds(5),
                           [this](const absl::Status& status) {
                             result_.push_back(status.code());
                           });
  }

  ManualClock clock_;
  std::vector<MonoTime> deadlines_;
  std::vector<MemberChanges::Answer> asked_;
  std::vector<absl::StatusCode> result_;
  Executor executor_;
  std::shared_ptr<MemberChanges> changes_ = std::make_shared<MemberChanges>(
      executor_, clock_, [this](const auto&, MonoTime deadline, auto answer) {
        deadlines_.push_back(deadline);
        asked_.push_back(std::move(answer));
      });
};

TEST_F(MemberChangesTest, GivesTheAnswerOnce) {
  const uint64_t number = Begin();
  ASSERT_EQ(asked_.size(), 1u);
  EXPECT_EQ(deadlines_[0], clock_.Mono() + absl::Seconds(5));
  asked_[0](absl::NotFoundError("no such member"));
  changes_->Cancel(number);
  changes_->Stop();
  EXPECT_EQ(result_, std::vector{absl::StatusCode::kNotFound});
}

TEST_F(MemberChangesTest, CancellingEndsTheWaiting) {
  Begin();
  const uint64_t second = Begin();
  changes_->Cancel(second);
  EXPECT_EQ(result_, std::vector{absl::StatusCode::kCancelled});
  asked_[1](absl::OkStatus());
  asked_[0](absl::OkStatus());
  EXPECT_EQ(result_,
            (std::vector{absl::StatusCode::kCancelled, absl::StatusCode::kOk}));
}

TEST_F(MemberChangesTest, WithoutAnAnswerTheOutcomeIsUnknownInTime) {
  std::promise<absl::StatusCode> result;
  clock_.Advance(absl::Seconds(1));
  changes_->Begin({}, absl::ZeroDuration(), [&](const absl::Status& status) {
    result.set_value(status.code());
  });
  clock_.Advance(DeadlineTimer::kGrace);
  EXPECT_EQ(result.get_future().get(), absl::StatusCode::kDeadlineExceeded);
  asked_[0](absl::OkStatus());
}

TEST_F(MemberChangesTest, AtTheEndEverybodyIsAnswered) {
  Begin();
  changes_->Stop();
  Begin();
  EXPECT_EQ(asked_.size(), 1u) << "nobody is asked any more";
  EXPECT_EQ(result_, std::vector(2, absl::StatusCode::kCancelled));
  changes_.reset();
  asked_[0](absl::OkStatus());
  EXPECT_EQ(result_.size(), 2u);
}

}  // namespace
}  // namespace vigil
