// The commands that the recipes send, and the names of their keys, in the bytes of version 0.6.
// ../collections/golden_rules_test.cc has what their rules return and store.
// If a test fails, two versions would misread each other: change the code, not the bytes.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "engine/types/invocation.h"
#include "vigil/internal/recipes/contender.h"
#include "vigil/internal/recipes/queue_commands.h"
#include "vigil/internal/write/command.h"
#include "vigil/node.h"
#include "vigil/recipes/rate_limiter.h"

namespace vigil::golden_bytes_test {
namespace {

std::string HexOf(const absl::StatusOr<SharedCommand>& command) {
  return absl::BytesToHexString(EncodeCommand(*command.value()));
}

// In place of random numbers.
auto CountFrom(uint64_t first) {
  return [first]() mutable { return first++; };
}

TEST(GoldenBytes, OfAQueuesCommands) {
  const auto queue = std::make_shared<recipes::QueueCommands>(
      "q", QueueOptions{.lease = absl::Milliseconds(10), .max_attempts = 11, .ack = Ack::kQuorum});
  const PushOptions push{.id = "id", .delay = absl::Milliseconds(12), .priority = -13};
  const Job job{.id = "id", .token = 14};
  EXPECT_EQ(HexOf(queue->Push("data", push).command),
            "008499889b0a0c71756575653a6a6f62733a71fc010005026964191804646174"
            "610006000000");
  EXPECT_EQ(HexOf(queue->Extend(job).command),
            "009ce9f798150c71756575653a6a6f62733a71fc0100050269641c1400000600"
            "0000");
  EXPECT_EQ(HexOf(queue->Retry(job, absl::Milliseconds(15), "why").command),
            "00e09dac9a090c71756575653a6a6f62733a71fc0100090269641c037768791e"
            "000006000000");
  EXPECT_EQ(HexOf(queue->Release(job).command),
            "008e98d4c70d0c71756575653a6a6f62733a71fc0100040269641c0000060000"
            "00");
  EXPECT_EQ(HexOf(queue->Done(job).command),
            "0094d3ab580c71756575653a6a6f62733a71fc0100040269641c000006000000");

  recipes::Popper popper(queue, absl::ZeroDuration(), CountFrom(16));
  EXPECT_EQ(HexOf(popper.Start({}).command),
            "00a2c1b3941f0c71756575653a6a6f62733a71fc010003201416000006000000");
  EXPECT_EQ(HexOf(popper.OnOutcome(absl::CancelledError(), {}).undo),
            "008e98d4c70d0c71756575653a6a6f62733a71fc0100020020000006000000");
}

TEST(GoldenBytes, OfALocksCommands) {
  const absl::Duration ttl = absl::Milliseconds(10);
  const recipes::LockCommands lock{"l", {.ttl = ttl, .holder = "me", .ack = Ack::kQuorum}};
  EXPECT_EQ(HexOf(lock.Renew(11)),
            "00e2beb3c9060b6c6f636b3a626561743a6cfc010f0c6c6f636b3a6f776e6572"
            "3a6cfc010116000006000000");
  EXPECT_EQ(HexOf(lock.Release(12, 13, ttl)),
            "00f2fa9bd70e0b6c6f636b3a626561743a6cfc010f0c6c6f636b3a6f776e6572"
            "3a6cfc0102181a000006000000");

  // It sees the heartbeat 14 for a whole ttl, and then names it.
  recipes::Contender contender(lock, absl::Seconds(1), CountFrom(15), [] { return MonoTime{}; });
  contender.Start({});
  internal::Outcome held;
  held.tuple.assign(engine::TupleOf(false, 14, ttl, absl::ZeroDuration()));
  EXPECT_EQ(HexOf(contender.OnOutcome(std::move(held), {}).command),
            "02b6ccd0a20c0b6c6f636b3a626561743a6cfc010f0c6c6f636b3a6f776e6572"
            "3a6cfc01011e000006000000");
  EXPECT_EQ(HexOf(contender.OnWaited(false, MonoTime{} + ttl).command),
            "00c0a8f2d9190b6c6f636b3a626561743a6cfc010f0c6c6f636b3a6f776e6572"
            "3a6cfc01081e1422021c026d65000006000000");
}

TEST(GoldenBytes, OfARateLimitersCounter) {
  const auto node = Node::Open({}).value();
  const RateLimiter limiter(*node, "api", {.limit = 7, .window = absl::Minutes(90)});
  EXPECT_EQ(limiter.Take("ann", 3).value().remaining, 4);
  const Value counter = node->Get("rate:1h30m:3:apiann", {kProtectedDatabase}).value();
  EXPECT_EQ(absl::BytesToHexString(counter.data), "06");
  const Value history = node->Get("rate:1h30m/3:apiann", {kProtectedDatabase}).value();
  EXPECT_EQ(absl::BytesToHexString(history.data), "060000");
  EXPECT_EQ(history.expires_at - counter.expires_at, absl::Minutes(90));
}

}  // namespace
}  // namespace vigil::golden_bytes_test
