#include "vigil/internal/tasks/one_shot.h"

#include <gtest/gtest.h>

#include <stop_token>
#include <thread>

namespace vigil {
namespace {

TEST(OneShot, TheFirstValueStays) {
  OneShot<int> answer;
  const std::jthread supplier([&] { EXPECT_TRUE(answer.Set(1)); });
  EXPECT_TRUE(answer.Await({}));
  EXPECT_FALSE(answer.Set(2));
  EXPECT_EQ(answer.Get(), 1);
}

TEST(OneShot, TheWaitEndsAtItsLimitButAValueThatIsThereWins) {
  OneShot<int> answer;
  EXPECT_FALSE(answer.Await(Limit::In(absl::Milliseconds(1))));
  std::stop_source stop;
  const std::jthread other([&] { stop.request_stop(); });
  EXPECT_FALSE(answer.Await({.stop = stop.get_token()}));
  EXPECT_FALSE(answer.ready());
  answer.Set(1);
  EXPECT_TRUE(answer.Await(Limit::In(absl::ZeroDuration(), stop.get_token())));
}

}  // namespace
}  // namespace vigil
