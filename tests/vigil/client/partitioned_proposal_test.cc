#include "vigil/internal/client/partitioned_proposal.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "engine/command/requests.h"
#include "vigil/internal/write/command.h"

namespace vigil::partitioned_proposal_test {
namespace {

using Keys = PartitionedProposal::Keys;

std::string Check(std::string_view key) {
  return EncodeCommand(internal::CheckRequest(key, When::kAlways, 7).command());
}
std::string Set(std::string_view key, std::string_view value = "v") {
  return EncodeCommand(internal::SetRequest(key, value, {}).command());
}
std::string Rename(std::string_view key, std::string_view new_key) {
  return EncodeCommand(internal::RenameRequest(key, new_key, {}).command());
}

// Returns a proposal that has read the keys a, b and c.
PartitionedProposal AfterReads() {
  PartitionedProposal proposal;
  EXPECT_TRUE(proposal.Merge({}, Check("a") + Check("b") + Check("c")));
  return proposal;
}

// Answers as a master does: with the slice, and then the step's write.
void Step(PartitionedProposal& proposal, const Keys& keys, const std::string& write) {
  const PartitionedProposal::Slice slice = proposal.SliceFor(keys);
  EXPECT_TRUE(proposal.Merge(slice, slice.commands + write));
}

TEST(PartitionedProposal, AStepBringsOnlyTheCommandsOfItsKeys) {
  PartitionedProposal proposal = AfterReads();
  Step(proposal, {{"a"}}, Set("a", "1"));
  Step(proposal, {{"b"}}, Set("b"));
  Step(proposal, {{"a"}}, Set("a", "2"));
  EXPECT_EQ(proposal.SliceFor({{"a"}}).commands, Check("a") + Set("a", "1") + Set("a", "2"));
  EXPECT_EQ(proposal.SliceFor({{"c"}}).commands, Check("c"));
  EXPECT_EQ(proposal.Encode(),
            Check("a") + Check("b") + Check("c") + Set("a", "1") + Set("b") + Set("a", "2"));
  EXPECT_EQ(proposal.bytes(), proposal.Encode().size());
}

TEST(PartitionedProposal, AWriteOfTwoKeysJoinsTheirWritesInOrder) {
  PartitionedProposal proposal = AfterReads();
  Step(proposal, {{"b"}}, Set("b"));
  Step(proposal, {{"c"}}, Set("c"));
  Step(proposal, {{"a"}}, Set("a"));
  Step(proposal, {{"a"}, {"b"}}, Rename("a", "b"));
  const PartitionedProposal::Slice slice = proposal.SliceFor({{"b"}});
  EXPECT_EQ(slice.commands, Check("a") + Check("b") + Set("b") + Set("a") + Rename("a", "b"));
  EXPECT_EQ(slice.keys, (Keys{{"a"}, {"b"}}));
}

TEST(PartitionedProposal, AStepBringsOnlyTheWritesThatTheSuspendedDraftLacks) {
  PartitionedProposal proposal = AfterReads();
  std::string writes;
  for (size_t i = 0; i < PartitionedProposal::kSuspendedWritesMin; ++i) {
    EXPECT_FALSE(proposal.SliceFor({{"a"}}).suspends);
    Step(proposal, {{"a"}}, Set("a"));
    writes += Set("a");
  }
  Step(proposal, {{"b"}}, Set("b"));
  PartitionedProposal::Slice slice = proposal.SliceFor({{"a"}});
  ASSERT_TRUE(slice.suspends && proposal.Merge(slice, slice.commands, /*suspended=*/5));

  slice = proposal.SliceFor({{"a"}, {"b"}});
  EXPECT_EQ(slice.resumes, 5u);
  EXPECT_EQ(slice.commands, Check("a") + Check("b") + Set("b"));
  // The step only reads both keys, but the new draft has the writes of both.
  ASSERT_TRUE(proposal.Merge(slice, slice.commands, /*suspended=*/6));
  slice = proposal.SliceFor({{"b"}});
  EXPECT_EQ(slice.resumes, 6u);
  EXPECT_EQ(slice.commands, Check("a") + Check("b"));

  ASSERT_TRUE(proposal.Merge(slice, slice.commands, /*suspended=*/0));
  slice = proposal.SliceFor({{"b"}});
  EXPECT_EQ(slice.resumes, 0u);
  EXPECT_EQ(slice.commands, Check("a") + Check("b") + writes + Set("b"));
}

TEST(PartitionedProposal, TheFirstReadOfAKeyChecksAllEarlierReads) {
  PartitionedProposal proposal = AfterReads();
  Step(proposal, {{"a"}}, Set("a"));
  const PartitionedProposal::Slice slice = proposal.SliceFor({{"new"}});
  EXPECT_EQ(slice.commands, Check("a") + Check("b") + Check("c"));
  EXPECT_EQ(slice.keys, (Keys{{"a"}, {"b"}, {"c"}, {"new"}}));
}

TEST(PartitionedProposal, AnAnswerThatLacksAWriteIsRefused) {
  PartitionedProposal proposal = AfterReads();
  Step(proposal, {{"a"}}, Set("a"));
  EXPECT_FALSE(proposal.Merge(proposal.SliceFor({{"a"}}), Check("a")));
}

}  // namespace
}  // namespace vigil::partitioned_proposal_test
