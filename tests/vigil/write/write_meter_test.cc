#include "vigil/internal/write/write_meter.h"

#include <gtest/gtest.h>

namespace vigil {
namespace {

TEST(WriteMeter, CountsByReasonTogetherWithTheEngine) {
  WriteMeter meter;
  for (int i = 0; i < 2; ++i) meter.Refused(absl::FailedPreconditionError("r"));
  for (int i = 0; i < 3; ++i) meter.Refused(absl::UnavailableError("reach"));
  meter.Refused(absl::InternalError("disk"));
  meter.RefusedForReplicas();
  for (int i = 0; i < 5; ++i) meter.RefusedForBound();
  // Not counted here: the engine counts these, or the write itself was wrong.
  meter.Refused(absl::ResourceExhaustedError("full"));
  meter.Refused(absl::InvalidArgumentError("key"));
  meter.Refused(absl::AbortedError("condition"));
  const BackPressureStatus result = meter.Read(
      {.unpersisted_bytes = 77, .refused_log_full = 8, .refused_memory = 9});
  EXPECT_EQ(result.backlog_bytes, 77u);
  EXPECT_EQ(result.refused.not_master, 2u);
  EXPECT_EQ(result.refused.quorum, 3u);
  EXPECT_EQ(result.refused.storage, 1u);
  EXPECT_EQ(result.refused.replicas, 1u);
  EXPECT_EQ(result.refused.unreplicated, 5u);
  EXPECT_EQ(result.refused.log_full, 8u);
  EXPECT_EQ(result.refused.memory, 9u);
}

TEST(WriteMeter, AddsWhatIsWaitedForHereAndInTheEngine) {
  WriteMeter meter;
  { const WaitMeter::Wait ended(meter.delays()); }
  const WaitMeter::Wait waits(meter.delays());
  const BackPressureStatus result = meter.Read(
      {.delays = {.now = 2, .ended = 10, .total = absl::Seconds(3)}});
  EXPECT_EQ(result.waiting_writes, 3u);
  EXPECT_EQ(result.delayed_writes, 11u);
  EXPECT_GT(result.delayed, absl::Seconds(3));
}

}  // namespace
}  // namespace vigil
