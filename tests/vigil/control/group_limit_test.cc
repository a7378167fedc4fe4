#include "vigil/internal/control/group_limit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "vigil/internal/option_table.h"

namespace vigil {
namespace {

// Three members that hear each other. Node 0 is the first master.
class LimitedGroup {
 public:
  explicit LimitedGroup(const Options& options) : options_(3, options) {
    for (auto& node : nodes_) node.emplace(options, "");
    Gossip();
  }
  GroupLimit& operator[](size_t i) { return *nodes_[i]; }

  void Restart(size_t i, const Options& options, bool with_disk) {
    const std::string saved = with_disk ? nodes_[i]->Text() : "";
    nodes_[i].emplace(options_[i] = options, saved);
    if (master_ == i) master_ = (i + 1) % 3;
    Gossip();
  }
  void Set(size_t i, const OptionChanges& changes) {
    options_[i] = WithChanges(options_[i], changes);
    nodes_[i]->Change(i == master_, options_[i], changes);
    Gossip();
  }
  void SetOnAll(const OptionChanges& changes) {
    for (size_t i = 0; i < 3; ++i) Set(i, changes);
  }
  GroupLimit& Promote(size_t i) {
    master_ = i;
    Gossip();
    return master();
  }
  GroupLimit& master() { return *nodes_[master_]; }

  std::string log;

 private:
  void Gossip() {
    for (size_t turn = 0; turn < 6; ++turn) {
      std::vector<GroupLimit::Peer> peers;
      for (size_t i = 0; i < 3; ++i) {
        if (i != turn % 3)
          peers.push_back({.text = nodes_[i]->Text(), .master = i == master_});
      }
      log += nodes_[turn % 3]->Advance(turn % 3 == master_, peers);
    }
  }

  std::vector<Options> options_;
  std::optional<GroupLimit> nodes_[3];
  size_t master_ = 0;
};

TEST(GroupLimit, AGroupWhoseOptionsAgreeNeverWritesItsRecordAgain) {
  LimitedGroup group({.max_memory = 2});
  const std::string first = GroupLimit({.max_memory = 2}, "").Text();
  group.Restart(0, {.max_memory = 2}, /*with_disk=*/false);
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(group.Promote(i).Text(), first);
    EXPECT_EQ(group[i].Warning(), "");
  }
}

TEST(GroupLimit, OnlyMembersThatHaveSavedThisVeryRecordCount) {
  using SavedBy = GroupLimit::SavedBy;
  GroupLimit master({.max_memory = 2}, "");
  const std::string old = master.Text() + GroupLimit::kSavedMark;
  EXPECT_TRUE(master.Change(true, {.max_memory = 8}, {.max_memory = 8}));
  const std::string heard = master.Text(),
                    saved = heard + GroupLimit::kSavedMark;
  EXPECT_EQ(master.WhoHasSaved(
                {{old}, {heard}, {.text = saved, .member = false}}, true),
            SavedBy::kFew);
  EXPECT_EQ(master.WhoHasSaved({{old}, {saved}}, false), SavedBy::kFew);
  EXPECT_EQ(master.WhoHasSaved({{old}, {saved}}, true), SavedBy::kMajority);
  EXPECT_EQ(master.WhoHasSaved({{.down = true}, {saved}}, true),
            SavedBy::kMajorityAndAllThatAreUp);
  EXPECT_FALSE(master.Change(true, {.max_memory = 4}, {.max_memory = 4}));
}

TEST(GroupLimit, ARaisedLimitOutlastsARollingRestartWithTheOldOptions) {
  for (const bool with_disk : {false, true}) {
    LimitedGroup group({.max_memory = 2});
    group.SetOnAll({.max_memory = 8});
    for (size_t i = 0; i < 3; ++i) {
      group.Restart(i, {.max_memory = 2}, with_disk);
      EXPECT_EQ(group.Promote(i).max_memory(), 8u);
      EXPECT_THAT(group[i].Warning(),
                  testing::StartsWith(
                      "max_memory is 2 in this node's options, but 8 in its"));
    }
    group.SetOnAll({.max_memory = 2});
    EXPECT_EQ(group.master().max_memory(), 2u) << "now it is meant";
    for (size_t i = 0; i < 3; ++i) EXPECT_EQ(group[i].Warning(), "");
  }
}

TEST(GroupLimit, ANodeThatHearsNobodyHasTheLimitOfItsDisk) {
  GroupLimit before({.max_memory = 2}, "");
  before.Change(/*is_master=*/true, {.max_memory = 0}, {.max_memory = 0});
  GroupLimit after({.max_memory = 2}, before.Text());
  after.Advance(/*is_master=*/true, {});
  EXPECT_EQ(after.max_memory(), 0u);
}

TEST(GroupLimit, ALowerLimitInTheOptionsHoldsOnceAllMembersHaveIt) {
  LimitedGroup group({.max_memory = 8});
  for (size_t i = 0; i < 3; ++i) {
    group.Restart(i, {.max_memory = 2}, /*with_disk=*/i == 0);
    EXPECT_EQ(group.Promote(i).max_memory(), i < 2 ? 8u : 2u);
  }
}

TEST(GroupLimit, AMemberThatHasNotAnsweredHasASayButNotAReadReplica) {
  GroupLimit master({.max_memory = 2},
                    GroupLimit({.max_memory = 8}, "").Text());
  master.Advance(/*is_master=*/true, {{.member = true}});
  EXPECT_EQ(master.max_memory(), 8u);
  master.Advance(/*is_master=*/true, {{.member = false}});
  EXPECT_EQ(master.max_memory(), 2u);
}

TEST(GroupLimit, OnlyTheMastersWordLowersTheLimitAtRunTime) {
  LimitedGroup group({.max_memory = 8});
  group.Set(1, {.max_memory = 2});
  EXPECT_EQ(group.Promote(1).max_memory(), 8u);
  group.Set(1, {.max_memory = 2});
  EXPECT_EQ(group.master().max_memory(), 2u);
  EXPECT_EQ(group.Promote(2).max_memory(), 8u) << "its own keeps more";
}

TEST(GroupLimit, APolicyEvictsOnlyIfItSparesWhatTheGroupsPolicySpared) {
  using enum Eviction;
  const struct {
    Eviction group, own;
    bool evicts;
  } rows[] = {{kNoEviction, kS3Fifo, false}, {kNoEviction, kVolatileTtl, false},
              {kVolatileLru, kSieve, false}, {kVolatileLru, kVolatileTtl, true},
              {kS3Fifo, kAllkeysLru, true},  {kS3Fifo, kVolatileLfu, true}};
  for (const auto& row : rows) {
    LimitedGroup group({.max_memory = 2, .eviction = row.group});
    group.Restart(1, {.max_memory = 2, .eviction = row.own}, false);
    EXPECT_EQ(group.Promote(1).evicts(), row.evicts) << NameOf(row.own);
    EXPECT_EQ(group[1].Warning().empty(), row.evicts);
  }
}

TEST(GroupLimit, ANewLimitDoesNotEndTheOverrulingOfAPolicy) {
  LimitedGroup group({.max_memory = 2});
  group.SetOnAll({.eviction = Eviction::kNoEviction});
  for (size_t i = 0; i < 3; ++i) group.Restart(i, {.max_memory = 4}, true);
  group.SetOnAll({.max_memory = 8});
  EXPECT_FALSE(group.master().evicts());
  group.SetOnAll({.eviction = Eviction::kS3Fifo});
  EXPECT_TRUE(group.master().evicts());
}

TEST(GroupLimit, APolicyThatComesWithTheOptionsOfAllMembersIsAnnounced) {
  LimitedGroup group({});
  for (size_t i = 0; i < 3; ++i) group.Restart(i, {.max_memory = 2}, true);
  EXPECT_TRUE(group.master().evicts());
  EXPECT_THAT(group.log, testing::StartsWith("eviction is now s3-fifo"));
}

TEST(GroupLimit, ANewMasterEvictsOnlyWhenItHasHeardHalfOfTheMembers) {
  GroupLimit node({.max_memory = 1 << 20}, "");
  const GroupLimit::Peer up{.text = node.Text()};
  const GroupLimit::Peer down{.text = node.Text(), .down = true};
  node.Advance(/*is_master=*/false, {up, up});
  node.Advance(/*is_master=*/false, {down, down});
  node.Advance(/*is_master=*/true, {down, {}});
  EXPECT_FALSE(node.informed()) << "the limit may have been raised meanwhile";
  node.Advance(/*is_master=*/true, {down, up});
  EXPECT_TRUE(node.informed());
  node.Advance(/*is_master=*/true, {down, down});
  EXPECT_TRUE(node.informed());
}

}  // namespace
}  // namespace vigil
