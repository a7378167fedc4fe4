#include "vigil/internal/forward/silence_detector.h"

#include <gtest/gtest.h>

namespace vigil {
namespace {

// Returns after how many seconds of silence `detector` gives up.
int SecondsOfPatience(SilenceDetector& detector) {
  detector.OnKeepAliveSent(MonoTime{});
  int seconds = 0;
  while (!detector.GivesUp(MonoTime{} + absl::Seconds(seconds))) ++seconds;
  return seconds;
}

TEST(SilenceDetector, AllowsTimeOnlyForBytesThatMayStillBeInTransit) {
  SilenceDetector sending;
  sending.OnSent(16 << 20);
  SilenceDetector received = sending;
  received.OnReport(16 << 20, 0);
  SilenceDetector awaiting = received;
  awaiting.OnReport(0, 1 << 20);
  SilenceDetector answered = awaiting;
  answered.OnReply(1 << 20);
  EXPECT_EQ(SecondsOfPatience(sending), 10);
  EXPECT_EQ(SecondsOfPatience(received), 2);
  EXPECT_EQ(SecondsOfPatience(awaiting), 18);
  EXPECT_EQ(SecondsOfPatience(answered), 2);
}

TEST(SilenceDetector, EachReportOfALargeUploadEndsTheSilence) {
  SilenceDetector detector;
  detector.OnSent(16 << 20);
  for (uint64_t part = 1; part <= 64; ++part) {
    const MonoTime began = MonoTime{} + absl::Seconds(4 * part);
    detector.OnKeepAliveSent(began);
    ASSERT_FALSE(detector.GivesUp(began + absl::Seconds(4))) << part;
    detector.OnReport(part * (256 << 10), 0);
  }
}

TEST(SilenceDetector, PatienceDoublesUntilAConnectionCarriesAReply) {
  SilenceDetector detector;
  for (const int seconds : {2, 4, 8}) {
    EXPECT_EQ(SecondsOfPatience(detector), seconds);
    detector = detector.Next();
  }
  detector.OnReply(10);
  detector = detector.Next();
  EXPECT_EQ(SecondsOfPatience(detector), 2);
}

}  // namespace
}  // namespace vigil
