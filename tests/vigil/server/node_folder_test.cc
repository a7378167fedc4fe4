// Which folders a server may remove.
#include "vigil/server/node_folder.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>

#include "tests/support/temp_dir.h"
#include "vigil/internal/log_writes.h"

namespace vigil::redis::node_folder_test {
namespace {

namespace fs = std::filesystem;

class ServerFolder : public testing::Test {
 protected:
  ServerFolder() { fs::create_directory(folder_); }

  std::unique_ptr<Node> Open() {
    return Node::Open({.data_dir = data_dir_}).value();
  }
  bool IsKept(uint64_t copied_index = 0) {
    return !RemoveIfRedundant(folder_, copied_index) && fs::exists(data_dir_);
  }
  bool IsRemoved(uint64_t copied_index = 0) {
    return RemoveIfRedundant(folder_, copied_index) && !fs::exists(folder_);
  }

  const TempDir dir_;
  const fs::path folder_ = fs::path(dir_.path()) / "vigil-1";
  const fs::path data_dir_ = folder_ / "data";
};

TEST_F(ServerFolder, IsRemovedIfItHasNoData) { EXPECT_TRUE(IsRemoved()); }

TEST_F(ServerFolder, IsRemovedIfItsLogHasNoWrite) {
  auto node = Open();
  ASSERT_TRUE(node->Publish("channel", "message").ok());
  EXPECT_FALSE(MayHaveWrites(*node));
  EXPECT_TRUE(IsKept()) << "a node has it open";
  node.reset();
  EXPECT_TRUE(IsRemoved());
}

TEST_F(ServerFolder, IsKeptIfAllItsKeysWereDeleted) {
  auto node = Open();
  ASSERT_TRUE(node->Set("key", "v").ok() && node->Delete("key").ok());
  EXPECT_TRUE(MayHaveWrites(*node));
  ASSERT_TRUE(node->admin().Checkpoint().ok());
  node.reset();
  EXPECT_TRUE(IsKept());
}

TEST_F(ServerFolder, IsKeptUntilItsReplacementHasTheLastWrite) {
  auto node = Open();
  ASSERT_TRUE(node->Set("one", "v").ok() && node->Set("two", "v").ok());
  const uint64_t last = node->status().last_index;
  node.reset();
  EXPECT_TRUE(IsKept(last - 1));
  EXPECT_TRUE(IsRemoved(last));
}

TEST_F(ServerFolder, IsKeptIfItCannotBeRead) {
  Open();
  std::ofstream(data_dir_ / "CURRENT") << "damaged";
  EXPECT_TRUE(IsKept());
}

TEST_F(ServerFolder, IsKeptIfItHasFilesForTheOperator) {
  Open();
  fs::create_directory(data_dir_ / "damaged");
  std::ofstream(data_dir_ / "damaged" / "000001.log") << "the only copy";
  EXPECT_TRUE(IsKept());
}

}  // namespace
}  // namespace vigil::redis::node_folder_test
