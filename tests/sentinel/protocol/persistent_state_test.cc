#include "sentinel/protocol/persistent_state.h"

#include "gtest/gtest.h"

namespace vigil::sentinel {
namespace {

constexpr PersistentState kState{
    .owner = {0xa1}, .epoch = 9, .vote = {.number = 7, .candidate = {0xb2}}};

TEST(PersistentState, RoundTrips) {
  const auto back = DecodePersistentState(Encode(kState));
  ASSERT_TRUE(back.ok()) << back.status();
  EXPECT_EQ(*back, kState);
  EXPECT_EQ(*DecodePersistentState(Encode({})), PersistentState{});
}

// As version 0.6 stores it. If this test fails, change the code, not the bytes.
TEST(GoldenBytes, OfASentinelsVote) {
  const std::string text =
      "vigil-sentinel 1\n"
      "owner 00000000000000a1\n"
      "epoch 9\n"
      "vote 7 00000000000000b2\n"
      "sum f9a3b5651a84b236\n";
  EXPECT_EQ(Encode(kState), text);
  EXPECT_EQ(DecodePersistentState(text).value(), kState);
}

TEST(PersistentState, EveryDamageIsNoticed) {
  const std::string good = Encode(kState);
  for (size_t i = 0; i < good.size(); ++i) {
    std::string flipped = good;
    flipped[i] = static_cast<char>(flipped[i] ^ 1);
    EXPECT_TRUE(absl::IsDataLoss(DecodePersistentState(flipped).status())) << "byte " << i;
    EXPECT_TRUE(absl::IsDataLoss(DecodePersistentState(good.substr(0, i)).status()))
        << "cut at " << i;
  }
  EXPECT_TRUE(absl::IsDataLoss(DecodePersistentState(good + "x").status()));
}

}  // namespace
}  // namespace vigil::sentinel
