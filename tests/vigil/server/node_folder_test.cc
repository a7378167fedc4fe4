// Which folders a server may remove.
#include "vigil/server/node_folder.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>

#include "tests/support/temp_dir.h"
#include "vigil/internal/server_node.h"

namespace vigil::redis::node_folder_test {
namespace {

namespace fs = std::filesystem;

class ServerFolder : public testing::Test {
 protected:
  ServerFolder() { fs::create_directory(folder_); }

  std::unique_ptr<Node> Open() { return Node::Open({.data_dir = data_dir_}).value(); }
  bool IsRemoved(const Node* successor = nullptr) {
    RemoveReplaced(own_, successor);
    return !fs::exists(folder_);
  }
  bool IsKept(const Node* successor = nullptr) {
    return !IsRemoved(successor) && fs::exists(data_dir_);
  }
  // The server's node, with a copy of the data that are in the replaced folder now.
  std::unique_ptr<Node> OpenSuccessor() {
    fs::remove_all(own_);
    fs::copy(folder_, own_, fs::copy_options::recursive);
    return Node::Open({.data_dir = own_ / "data"}).value();
  }

  const TempDir dir_;
  const fs::path own_ = fs::path(dir_.path()) / "vigil-1";
  const fs::path folder_ = own_.string() + ".replaced-1";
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

TEST_F(ServerFolder, IsRemovedIfTheServerHasAllItsWrites) {
  ASSERT_TRUE(Open()->Set("key", "v").ok());
  EXPECT_TRUE(IsKept(Node::Open({}).value().get()));
  EXPECT_TRUE(IsRemoved(OpenSuccessor().get()));
}

TEST_F(ServerFolder, WithLostWritesIsRemovedOnlyAfterTwoRequestsOfAnOperator) {
  ASSERT_TRUE(Open()->Set("common", "v").ok());
  const auto successor = OpenSuccessor();
  Open();  // an epoch that the successor lacks
  ASSERT_TRUE(Open()->Set("lost", "v").ok());
  const fs::path newer = own_.string() + ".replaced-2";
  fs::copy(folder_, newer, fs::copy_options::recursive);
  for (const fs::path& folder : {newer, folder_}) {
    EXPECT_TRUE(IsKept(successor.get()));
    std::ofstream(folder / "placement")
        << PlacementState{.name = "a", .address = "a:1", .requested = true}.Encode();
  }
  EXPECT_TRUE(IsRemoved(successor.get()));
  EXPECT_TRUE(fs::exists(newer / "data"));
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
