#include "replication/stream/poll_schedule.h"

#include <gtest/gtest.h>

namespace vigil::replication {
namespace {

TEST(PollSchedule, PollsAfterARecordAndLongerUntilItIsSettled) {
  for (const bool settled : {true, false}) {
    PollSchedule schedule;
    EXPECT_EQ(schedule.After({.settled = settled}), std::nullopt);
    int polls = 0;
    while (schedule.After({.sent = polls == 0, .settled = settled})) ++polls;
    EXPECT_EQ(polls, settled ? PollSchedule::kIdlePolls
                             : PollSchedule::kUnsettledPolls);
  }
}

TEST(PollSchedule, BacksOffOnlyWhileOtherThreadsKeepSending) {
  PollSchedule schedule;
  for (const int ms : {1, 2, 3, 4, 4})
    EXPECT_EQ(schedule.After({.sent = true, .others_sent = true}),
              absl::Milliseconds(ms));
  for (const bool sent : {true, true, false})
    EXPECT_EQ(schedule.After({.sent = sent}), absl::Milliseconds(1));
}

}  // namespace
}  // namespace vigil::replication
