// Damage in a node's files, and what the group does about it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <stdexcept>
#include <string>

#include "tests/cluster/live_group.h"
#include "tests/engine/rocksdb/file_bytes.h"
#include "tests/support/group.h"

namespace vigil::test::damage_test {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

class NodeDamage : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(Master(group_).Set("k", "v", {.ack = Ack::Replicas(2)}).ok());
  }
  fs::path DirOf(int node) { return group_.options(node).data_dir; }
  void StopAndDeleteLogs(int node) {
    group_.Stop(node);
    for (const auto& file : fs::directory_iterator(DirOf(node))) {
      if (file.path().extension() == ".log") fs::remove(file);
    }
  }
  std::string RefusalOf(int node) {
    try {
      group_.Restart(node);
      return "it starts";
    } catch (const std::exception& refusal) {
      return refusal.what();
    }
  }
  bool Has(int node, const std::string& key) {
    return Eventually([&] {
      return group_[node].status().kind == MemberKind::kMember &&
             group_[node].Exists(key).value_or(false);
    });
  }

  Group group_{3, OnDisk([](Options& o) { o.log_memory_bytes = 1 << 20; })};
  const int victim_ = group_.replicas()[0];
};

TEST_F(NodeDamage, ADirectoryIsSetAsideBesideTheLastOne) {
  for (const std::string key : {"first", "second"}) {
    ASSERT_TRUE(Master(group_).Set(key, "v", {.ack = Ack::Replicas(2)}).ok());
    StopAndDeleteLogs(victim_);
    fs::create_directory(DirOf(victim_) / "dropped");
    engine::Overwrite(DirOf(victim_) / "dropped" / (key == "first" ? "1.pending" : "2.pending"),
                      "");
    group_.Restart(victim_);
    EXPECT_TRUE(fs::exists(DirOf(victim_) / "dropped/unreadable.1.pending"));
    EXPECT_TRUE(Has(victim_, key));
    EXPECT_EQ(group_[victim_].status().repairs, 1u);
    EXPECT_THAT(group_.log(victim_), HasSubstr("Its old files are in"));
    EXPECT_TRUE(fs::exists(DirOf(victim_) / "damaged/CURRENT"));
    EXPECT_FALSE(fs::exists(DirOf(victim_) / "damaged/note"));
    engine::Overwrite(DirOf(victim_) / "damaged/note", "");
  }
  EXPECT_TRUE(fs::exists(DirOf(victim_) / "damaged.1/note"));
}

TEST(NodeDamageOverGrpc, AMasterWaitsForItsSuccessorAndRejoins) {
  LiveGroup group(3);
  ASSERT_TRUE(group.master().Set("k", "v", {.ack = Ack::kQuorum}).ok());
  const size_t victim = group.master_index();
  group.Close(victim);
  fs::remove(group.options(victim).data_dir + "/CURRENT");
  group.Open(victim);
  EXPECT_TRUE(Eventually([&] { return group.live(victim)->Exists("k").value_or(false); }));
  EXPECT_EQ(group.live(victim)->status().repairs, 1u);
}

TEST_F(NodeDamage, ADirectoryStaysWithoutTheOptionOrWithoutAQuorum) {
  StopAndDeleteLogs(victim_);
  group_.options(victim_).auto_repair = false;
  EXPECT_THAT(RefusalOf(victim_), HasSubstr("DATA_LOSS"));
  group_.options(victim_).auto_repair = true;
  group_.Kill(group_.replicas()[1]);
  EXPECT_THAT(RefusalOf(victim_), HasSubstr("no master with a quorum"));
  EXPECT_FALSE(fs::exists(DirOf(victim_) / "damaged"));
}

TEST_F(NodeDamage, AMasterWhoseOldLogIsRottenWarnsAndSendsAFullSync) {
  group_.Stop(victim_);
  ASSERT_TRUE(
      SetKeys(Master(group_), "pad", 400, std::string(65536, 'p'), {.ack = Ack::kDisk}).ok());
  ASSERT_TRUE(Master(group_).Set("last", "v").ok());
  fs::path table;
  ASSERT_TRUE(Eventually([&] {
    for (const auto& file : fs::directory_iterator(DirOf(group_.master()))) {
      std::error_code gone;
      if (file.path().extension() == ".sst" && file.file_size(gone) > 3 << 20 && !gone)
        table = file;
    }
    return !table.empty();
  }));
  std::fstream(table, std::ios::in | std::ios::out).seekp(1 << 20).put('!');
  group_.Restart(victim_);
  EXPECT_TRUE(Has(victim_, "last"));
  EXPECT_THAT(group_.log(group_.master()), HasSubstr("cannot be read"));
}

}  // namespace
}  // namespace vigil::test::damage_test
