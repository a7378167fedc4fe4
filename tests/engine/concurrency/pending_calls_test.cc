#include "engine/concurrency/pending_calls.h"

#include <gtest/gtest.h>

#include <vector>

namespace vigil {
namespace {

using absl::StatusCode;

class PendingCallsTest : public testing::Test {
 protected:
  uint64_t Add(MonoTime deadline = MonoTime::InfiniteFuture()) {
    return calls_.Add([this](absl::Status s) { answers_.push_back(s.code()); }, deadline);
  }

  std::vector<StatusCode> answers_;
  PendingCalls<absl::Status> calls_{3};
};

TEST_F(PendingCallsTest, EachCallIsAnsweredOnce) {
  const uint64_t answered = Add({10});
  const uint64_t late = Add({10});
  const uint64_t left = Add({11});
  calls_.Answer(answered, absl::OkStatus());
  EXPECT_TRUE(calls_.Expire({10}, absl::DeadlineExceededError("")));
  calls_.Close(absl::CancelledError());
  for (const uint64_t call : {answered, late, left}) calls_.Answer(call, absl::OkStatus());
  EXPECT_EQ(Add(), 0u);
  EXPECT_EQ(answers_, (std::vector{StatusCode::kOk, StatusCode::kDeadlineExceeded,
                                   StatusCode::kCancelled, StatusCode::kCancelled}));
}

TEST_F(PendingCallsTest, AreBounded) {
  for (int i = 0; i < 3; ++i) EXPECT_NE(Add(), 0u);
  EXPECT_EQ(Add(), 0u);
  EXPECT_EQ(answers_, std::vector{StatusCode::kResourceExhausted});
}

}  // namespace
}  // namespace vigil
