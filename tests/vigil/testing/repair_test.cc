// Damage in a node's memory, and what the group does about it. Files are in
// tests/cluster/node/damage_test.cc.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "tests/support/damage.h"
#include "tests/support/group.h"

namespace vigil::test::repair_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

const std::string kValue(3000, 'v');

void Fill(Group& group) {
  ASSERT_TRUE(SetKeys(Master(group), "k", 50, kValue).ok());
  ASSERT_TRUE(Master(group).Set("last", "v", {.ack = Ack::Replicas(group.size() - 1)}).ok());
  ASSERT_TRUE(Eventually([&] { return DataOf(Replica(group)) == DataOf(Master(group)); }));
}

bool IsRepaired(Node& node) {
  return Eventually([&] {
    const auto value = node.Get("k7");
    return value.ok() && value->data == kValue && node.status().repairs == 1;
  });
}

TEST(Repair, EqualCopiesAreLeftAlone) {
  Group group;
  Fill(group);
  EXPECT_TRUE(MasterOf(Replica(group).admin().Check().status()).has_value());
  const CheckReport report = Master(group).admin().Check().value();
  EXPECT_THAT(ToString(report), HasSubstr("3 of 3 copies were compared"));
  EXPECT_EQ(report.copies[0].keys, 51u);
  EXPECT_TRUE(Eventually([&] { return Replica(group).status().last_check.index == report.index; }));
}

TEST(Repair, WithDirectoriesAReplicaThatDiffersKeepsItsFilesAndTakesTheMajoritys) {
  Group group(3, OnDisk());
  Fill(group);
  const int victim = group.replicas()[0];
  FlipBit(group[victim], "k7");
  const CheckReport report = Master(group).admin().Check().value();
  EXPECT_THAT(DifferingCopies(report), ElementsAre(group.options(victim).node_id));
  EXPECT_THAT(report.keys, ElementsAre(DifferingKey{0, "k7"}));
  EXPECT_TRUE(IsRepaired(group[victim]));
  EXPECT_TRUE(std::filesystem::exists(group.options(victim).data_dir + "/damaged/CURRENT"));
  EXPECT_TRUE(Logs(group, victim, "+repaired"));
  group.Restart(victim);
  EXPECT_EQ(group[victim].Get("k7", Freshness::Local()).value().data, kValue);
}

TEST(Repair, AMasterThatDiffersIsFoundInTheBackgroundAndHandsOver) {
  Group group(3, InMemory([](Options& o) { o.check_period = absl::Milliseconds(200); }));
  Fill(group);
  const int victim = group.master();
  FlipBit(group[victim], "k7");
  ASSERT_TRUE(group[victim].Set("more", "v").ok());
  EXPECT_TRUE(Logs(group, victim, "+copies-differ"));
  EXPECT_TRUE(IsRepaired(group[victim]));
  EXPECT_TRUE(Logs(group, victim, "-copies-differ"));
  EXPECT_NE(group.WaitForMaster(), victim);
  EXPECT_EQ(DataOf(group[victim]).size(), 52u);
}

TEST(Repair, NothingIsOverwrittenWithoutAMajorityOrWithoutTheOption) {
  for (const int members : {2, 3}) {
    Group group(members, InMemory([&](Options& o) { o.auto_repair = members == 2; }));
    Fill(group);
    FlipBit(Replica(group), "k7");
    for (int again = 0; again < 3; ++again) {
      const CheckReport report = Master(group).admin().Check().value();
      EXPECT_EQ(DifferingCopies(report).size(), members == 2 ? 2u : 1u);
      EXPECT_EQ(report.majority.has_value(), members == 3);
    }
    EXPECT_NE(Replica(group).Get("k7").value().data, kValue);
    EXPECT_EQ(Master(group).Get("k7").value().data, kValue);
  }
}

}  // namespace
}  // namespace vigil::test::repair_test
