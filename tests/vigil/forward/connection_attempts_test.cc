#include "vigil/internal/forward/connection_attempts.h"

#include <gtest/gtest.h>

#include <memory>

namespace vigil {
namespace {

struct StalledStream {
  bool has_begun() const { return begun; }
  bool ended() const { return closed; }
  void Close() { closed = true; }

  bool begun = false;
  bool closed = false;
};

// Regression test: every second attempt had no time limit, so writes resumed late behind a proxy.
TEST(ConnectionAttempts, StalledAttemptsAreReplacedWhileASlowOneMayStillSucceed) {
  ConnectionAttempts<StalledStream> attempts;
  std::shared_ptr<StalledStream> first;
  MonoTime now;
  MonoTime dialled_at;
  for (; now < MonoTime{} + absl::Seconds(20); now = now + absl::Milliseconds(200)) {
    ASSERT_LT(now - dialled_at, absl::Seconds(4));
    if (!attempts.Advance(now)) continue;
    attempts.Add(std::make_shared<StalledStream>(), now);
    dialled_at = now;
    if (!first) first = attempts.current();
  }
  const std::shared_ptr<StalledStream> last = attempts.current();
  first->begun = true;
  EXPECT_FALSE(attempts.Advance(now));
  EXPECT_EQ(attempts.current(), first);
  EXPECT_FALSE(first->closed);
  EXPECT_TRUE(last->closed);
}

}  // namespace
}  // namespace vigil
