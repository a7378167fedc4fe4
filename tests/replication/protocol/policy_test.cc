#include "replication/protocol/policy.h"

#include <gtest/gtest.h>

namespace vigil::replication {
namespace {

TEST(Policy, TheModeChangesInTwoRecordsWhenAllVotersAsk) {
  const Policy strict, changing{Mode::kChanging}, available{Mode::kAvailable};
  EXPECT_EQ(NextPolicy(strict, available, {available, strict}, true), strict);
  EXPECT_EQ(NextPolicy(strict, available, {available, {}}, true), strict);
  EXPECT_EQ(NextPolicy(strict, available, {available}, true), changing);
  EXPECT_EQ(NextPolicy(changing, available, {available}, false), changing);
  EXPECT_EQ(NextPolicy(changing, available, {available}, true), available);
  EXPECT_EQ(NextPolicy(changing, strict, {strict}, true), strict);
  EXPECT_EQ(NextPolicy(available, strict, {}, true), strict) << "it is alone";
}

TEST(Policy, EachLimitChangesWhenAllVotersAskForTheSameValue) {
  const auto with = [](uint64_t databases, uint64_t max_value_bytes) {
    return Policy{.limits = GroupLimits{databases, 100, max_value_bytes}};
  };
  const Policy old = with(16, 1000), next = with(32, 500);
  EXPECT_EQ(NextPolicy(old, next, {next, old}, true), old);
  EXPECT_EQ(NextPolicy(old, next, {next, {}}, true), old);
  EXPECT_EQ(NextPolicy(old, next, {next, with(64, 500)}, true), with(16, 500));
  EXPECT_EQ(NextPolicy(old, next, {next, next}, true), next);
  EXPECT_EQ(NextPolicy(old, next, {}, true), next) << "it is alone";
  EXPECT_EQ(NextPolicy(next, old, {old, old}, true), with(32, 1000))
      << "the last databases may have keys";
}

TEST(Policy, ALimitFallsOnlyWhenAllVotersMeanIt) {
  const auto opened_with = [](uint64_t bytes) { return Policy{.max_memory = {bytes, bytes}}; };
  const Policy two = opened_with(2), four = opened_with(4), eight = opened_with(8);
  EXPECT_EQ(NextPolicy(two, eight, {two, {}}, true), eight);
  EXPECT_EQ(NextPolicy(eight, two, {two, eight}, true), eight);
  EXPECT_EQ(NextPolicy(eight, two, {two, {}}, true), eight);
  EXPECT_EQ(NextPolicy(eight, two, {two, two}, true), two);

  const Policy raised{.max_memory = {.value = 8, .opened = 2}};
  EXPECT_EQ(NextPolicy(raised, two, {two}, true), raised) << "only a restart";
  EXPECT_EQ(NextPolicy(raised, four, {four}, true), four);
}

TEST(Policy, AMasterThatHasChosenNoEvictionPolicyLeavesTheRecordedOne) {
  const Policy evicts{.spared = {0, 0}}, spares{.spared = {2, 2}};
  EXPECT_EQ(NextPolicy(evicts, spares, {}, true), spares);
  EXPECT_EQ(NextPolicy(evicts, spares, {}, true, /*inherits_spared=*/true), evicts);
}

}  // namespace
}  // namespace vigil::replication
