// What the simulation's registry cannot show: odd values, and the texts for an operator.
#include "vigil/internal/cache_node/registration.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

namespace vigil::registration_test {
namespace {

using ::testing::HasSubstr;

constexpr char kValue[] = "vigil lineage=7 sequence=12 nonce=9 lease_ms=20000 at=a:1 at=[::1]:2";

TEST(RegistryValue, KeepsItsTextAndIgnoresUnknownWords) {
  EXPECT_EQ(RegistryValue::Decode(std::string(kValue) + " later=1").value().Encode(), kValue);
  EXPECT_FALSE(RegistryValue::Decode("vigil lineage=7 sequence=12 nonce=9"));
}

TEST(RegistryValue, OnlyItsOwnGroupReleasesIt) {
  EXPECT_EQ(Released(kValue, {7}), "vigil lineage=7 sequence=13 nonce=9 lease_ms=0");
  EXPECT_EQ(Released(kValue, {8}), std::nullopt);
  EXPECT_EQ(Released(std::nullopt, {7}), std::nullopt);
}

// Runs a node without a group for a minute. Returns the time of its first swap, if there is one.
std::optional<absl::Duration> FirstSwap(Registration& node, MonoTime start,
                                        const std::string& text) {
  for (absl::Duration t; t < absl::Minutes(1); t += absl::Milliseconds(100)) {
    const Registration::Step step = node.Tick({}, start + t);
    if (!step.call) continue;
    if (step.call->kind == RegistryCall::Kind::kSwap) return t;
    node.OnAnswered(step.call->request, RegistryCall::Answer{.text = text}, start + t);
  }
  return std::nullopt;
}

TEST(Registration, AFounderWaitsForTheLeaseOfTheValueAndNotForItsOwn) {
  const MonoTime start = MonoTime{} + absl::Hours(1);
  Registration node({.lease = absl::Seconds(5)}, 1, start);
  const absl::Duration waited = FirstSwap(node, start, kValue).value();
  EXPECT_GE(waited, absl::Seconds(22.5));
  EXPECT_LE(waited, absl::Seconds(24));
}

TEST(Registration, ARegistryThatRefusesEverySwapIsNamed) {
  MonoTime now = MonoTime{} + absl::Hours(1);
  Registration node({.lease = absl::Seconds(5)}, 1, now);
  for (int calls = 0; calls < 3; now = now + absl::Milliseconds(100)) {
    const Registration::Step step = node.Tick({}, now);
    if (!step.call) continue;
    node.OnAnswered(step.call->request, RegistryCall::Answer{}, now);
    ++calls;
  }
  EXPECT_THAT(node.WhyWithoutGroup(now), HasSubstr("refuses to replace"));
}

TEST(Registration, AValueThatIsNotVigilsIsNeverReplaced) {
  const MonoTime start = MonoTime{} + absl::Hours(1);
  Registration node({.lease = absl::Seconds(5)}, 1, start);
  EXPECT_EQ(FirstSwap(node, start, "something else"), std::nullopt);
  EXPECT_THAT(node.WhyWithoutGroup(start + absl::Minutes(1)), HasSubstr("delete it"));
}

}  // namespace
}  // namespace vigil::registration_test
