// A witness over gRPC. The rules are in the model and the simulation.
#include "vigil/witness.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/cluster/live_group.h"
#include "vigil/client.h"

namespace vigil::test {
namespace {

TEST(Witness, LetsOneOfTwoMembersContinue) {
  const std::string secret = "the secret of the members";
  LiveGroup group(2, [&](Options& o) {
    o.security.secrets = {secret};
    o.default_ack = Ack::kDefault;
  });
  const Options& options = group.options(0);
  const std::vector<std::string> addresses = {options.members[0].address,
                                              options.members[1].address};
  const auto witness =
      Witness::Start({.group = options.group, .addresses = addresses, .secret = secret});
  ASSERT_TRUE(witness.ok()) << witness.status();
  ASSERT_TRUE(Eventually([&] { return (*witness)->health().ok(); }));
  ASSERT_TRUE(Eventually([&] { return group.master().status().witnesses == 1; }));
  EXPECT_EQ(group.master().Set("before", "v").value().receipt.reached, Ack::kInSyncDurable);

  Node& survivor = *group.replicas()[0];
  group.Close(group.master_index());
  ASSERT_GE(group.AwaitNextMaster(), 0) << survivor.status().unavailable_reason;
  EXPECT_TRUE(survivor.Get("before", Freshness::Local()).ok());
  EXPECT_TRUE(survivor.Set("alone", "v", {.ack = Ack::kMemory}).ok());
  absl::Status refused;
  ASSERT_TRUE(Eventually([&] {
    refused = survivor.Set("k", "v", {.timeout = absl::Milliseconds(100)}).status();
    return !absl::IsDeadlineExceeded(refused);
  }));
  EXPECT_THAT(refused.ToString(),
              testing::ContainsRegex("UNAVAILABLE.*default_ack.*max_staleness"));
  const auto client = Client::Connect({.addresses = addresses, .secret = secret});
  ASSERT_TRUE(client.ok()) << client.status();
  EXPECT_EQ((*client)->Set("forwarded", "v", {.ack = Ack::kMemory}).status(), absl::OkStatus());
  EXPECT_EQ((*client)->Get("alone", Freshness::Local()).status(), absl::OkStatus());

  group.Open(group.master_index());
  EXPECT_TRUE(
      Eventually([&] { return group.master().Get("alone", Freshness::Linearizable()).ok(); }));
}

TEST(Takeovers, AGroupThatAllowsTakeoversRefusesQuorumWrites) {
  LiveGroup group(2, [](Options& o) {
    o.autopilot.emplace();
    o.sentinel.failover_mode = FailoverMode::kAvailable;
  });
  for (Node* node : {&group.master(), group.replicas()[0]}) {
    const absl::Status refused = node->Set("k", "v", {.ack = Ack::kQuorum}).status();
    EXPECT_TRUE(absl::IsInvalidArgument(refused)) << refused;
    EXPECT_THAT(refused.ToString(), testing::HasSubstr("failover_mode"));
  }
  EXPECT_FALSE(group.master().Exists("k").value());
  EXPECT_TRUE(group.master().Set("k", "v", {.ack = Ack::Replicas(1)}).ok());
}

TEST(Witness, RefusesOptionsOutOfRange) {
  for (const WitnessOptions& options :
       {WitnessOptions{.addresses = {"localhost:1"}}, WitnessOptions{.group = "g"},
        WitnessOptions{.group = "g", .addresses = {"localhost:1"}, .quorum = 0},
        WitnessOptions{
            .group = "g", .addresses = {"localhost:1"}, .down_after = absl::ZeroDuration()}}) {
    EXPECT_TRUE(absl::IsInvalidArgument(Witness::Start(options).status()));
  }
}

}  // namespace
}  // namespace vigil::test
