#include "vigil/internal/forward/compatibility.h"

#include <gtest/gtest.h>

#include "replication/protocol/version.h"

namespace vigil {
namespace {

TEST(ForwardToOlderMaster, ConditionsThatItWouldSkipAreRefused) {
  const auto is_sent = [](const Operation& operation) {
    return CopyForProtocol(Command::Of(operation, {}),
                           replication::kOldestProtocol)
        .ok();
  };
  EXPECT_TRUE(is_sent(Operation::Delete("k")));
  EXPECT_TRUE(is_sent(Operation::Increment("k", 1)));
  EXPECT_FALSE(is_sent(Operation::Delete("k", 7)));
  EXPECT_FALSE(is_sent(Operation::Increment("k", 1, {.max = 5})));
  EXPECT_FALSE(is_sent({.kind = Operation::Kind::kRule}));
}

TEST(ForwardToOlderMaster, AnUpdateOfStringsIsSentWithoutItsTime) {
  internal::OperationList batch;
  batch.Add({.kind = Operation::Kind::kReplay});
  batch.Add(Operation::Delete("k"));
  const auto sent =
      CopyForProtocol(Command::Of(Command::Kind::kBatch, {}, &batch),
                      replication::kOldestProtocol)
          .value();
  ASSERT_EQ(sent->batch->size(), 1u);
  EXPECT_EQ((*sent->batch)[0].key, "k");
}

}  // namespace
}  // namespace vigil
