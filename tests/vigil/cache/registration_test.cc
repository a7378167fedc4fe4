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
  const ValueOwner owner{Lineage{7}, /*claim=*/9};
  EXPECT_EQ(Released(kValue, owner), "vigil lineage=7 sequence=13 nonce=9 lease_ms=0");
  EXPECT_EQ(Released(kValue, {Lineage{8}, 9}), std::nullopt);
  EXPECT_EQ(Released(std::nullopt, owner), std::nullopt);
}

TEST(RegistryValue, AFounderReleasesItsClaimAndKeepsTheTermsOfLocks) {
  const std::string terms = " lock_ms=5000 embargo_ms=60000 token_base=100 index=3";
  const std::string claim = "vigil lineage=0 sequence=1 nonce=9 lease_ms=5000" + terms;
  EXPECT_EQ(Released(claim, {Lineage{7}, 9}),
            "vigil lineage=7 sequence=2 nonce=9 lease_ms=0" + terms);
  EXPECT_EQ(Released(claim, {Lineage{7}, 11}), std::nullopt);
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

TEST(Registration, AFounderInheritsTheEmbargoOfAGroupThatHasEndedDuringIt) {
  const MonoTime now = MonoTime{} + absl::Hours(1);
  Registration node({.lease = absl::Seconds(5)}, 1, now);
  const std::string released =
      "vigil lineage=7 sequence=2 nonce=9 lease_ms=0 lock_ms=5000 embargo_ms=60000 token_base=100 "
      "index=3";
  node.OnAnswered(node.Tick({}, now).call.value().request, RegistryCall::Answer{.text = released},
                  now);
  const RegistryValue claim =
      RegistryValue::Decode(node.Tick({}, now).call.value().desired).value();
  EXPECT_EQ(claim.embargo, absl::Minutes(1));
  EXPECT_EQ(claim.token_base, 103 + (uint64_t{1} << 36));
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
