// A rolling upgrade between two builds: from older_node_main.cc to this program.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/draft/format_gate.h"
#include "replication/protocol/version.h"
#include "tests/cluster/live_group.h"
#include "tests/cluster/program_run.h"
#include "tests/support/process/free_port.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {
namespace {

class RollingUpgrade : public ::testing::Test {
 protected:
  static constexpr absl::Duration kLongEnough = absl::Seconds(60);

  void StartOld(size_t i, const std::string& says = "open") {
    std::vector<std::string> words = {absl::StrCat(old_protocol_), folder_.path(), absl::StrCat(i)};
    for (const int port : ports_) words.push_back(absl::StrCat(port));
    old_[i] = std::make_unique<ProgramRun>(VIGIL_OLDER_NODE, words);
    EXPECT_TRUE(old_[i]->AwaitLine(says, kLongEnough)) << old_[i]->Output();
  }

  void StopOld(size_t i) {
    old_[i]->process().Terminate();
    ASSERT_EQ(old_[i]->AwaitEnd(kLongEnough), 0) << old_[i]->Output();
  }

  void Upgrade(size_t i) {
    ASSERT_NO_FATAL_FAILURE(StopOld(i));
    Options options = OptionsOf(ports_, i, folder_.path());
    options.rollback_window = absl::Hours(24);
    new_[i] = std::make_unique<LiveNode>(options);
    ASSERT_EQ(new_[i]->status(), absl::OkStatus());
  }

  Node& node(size_t i) { return **new_[i]; }

  static bool WriteEverywhere(Store& store, const std::string& key) {
    return Eventually([&] { return store.Set(key, "v", {.ack = Ack::Replicas(2)}).ok(); });
  }

  uint32_t old_protocol_ = replication::kProtocol - 1;
  const TempDir folder_;
  std::vector<int> ports_ = process::FreePorts(3).value();
  std::unique_ptr<ProgramRun> old_[3];
  std::unique_ptr<LiveNode> new_[3];
};

TEST_F(RollingUpgrade, CanBeUndoneUntilItIsFinished) {
  ClientOptions options;
  for (const size_t i : {0, 1, 2}) {
    StartOld(i);
    options.addresses.push_back(absl::StrCat("127.0.0.1:", ports_[i]));
  }
  const auto client = Client::Connect(options).value();
  ASSERT_TRUE(WriteEverywhere(*client, "before"));

  for (const size_t i : {0, 1}) {
    ASSERT_NO_FATAL_FAILURE(Upgrade(i));
    ASSERT_TRUE(WriteEverywhere(node(i), absl::StrCat("during", i)));
    EXPECT_EQ(node(i).status().protocol, old_protocol_);
  }

  // The master gives its reason at a tick, which must fit into the last tenth of the time-out.
  EXPECT_THAT(client->admin().FinishUpgrade(absl::Seconds(1)).ToString(),
              ::testing::HasSubstr("runs an older version"));

  ASSERT_NO_FATAL_FAILURE(Upgrade(2));
  EXPECT_TRUE(Eventually([&] {
    const auto master = client->status();
    return master.ok() &&
           std::ranges::count(master->upgrade_holds, UpgradeHold::Cause::kRollbackWindow,
                              &UpgradeHold::cause) == 3;
  }));
  new_[2].reset();
  StartOld(2);
  ASSERT_TRUE(WriteEverywhere(*client, "rolled back"));
  ASSERT_NO_FATAL_FAILURE(Upgrade(2));

  ASSERT_EQ(client->admin().FinishUpgrade(kLongEnough), absl::OkStatus());
  EXPECT_EQ(client->admin().FinishUpgrade(), absl::OkStatus()) << "again";
  for (const size_t i : {0, 1, 2}) {
    EXPECT_TRUE(Eventually([&] { return node(i).status().protocol == replication::kProtocol; }));
    for (const char* key : {"before", "during0", "during1", "rolled back"})
      EXPECT_TRUE(node(i).Exists(key).value()) << key;
  }

  // There is no way back, with the directory or without it.
  new_[2].reset();
  StartOld(2, "FAILED_PRECONDITION: 'c' knows only protocol");
  old_[2].reset();
  std::filesystem::remove_all(folder_.path() + "/c");
  StartOld(2, "'c' knows only protocol");
}

// NodeStatus::protocol is read from the gate.
TEST_F(RollingUpgrade, TheFormatGateOpensWhenItIsFinishedAndStaysOpen) {
  const auto allows_new_formats = [&] {
    const auto protocol = static_cast<uint32_t>(node(0).status().protocol);
    return engine::FormatGate{protocol}.Allows(replication::kProtocol);
  };
  ports_.resize(1);
  StartOld(0);
  ASSERT_NO_FATAL_FAILURE(Upgrade(0));
  ASSERT_TRUE(Eventually([&] { return node(0).Set("k", "v").ok(); }));
  EXPECT_FALSE(allows_new_formats());

  ASSERT_EQ(node(0).admin().FinishUpgrade(), absl::OkStatus());
  EXPECT_TRUE(allows_new_formats());
  new_[0].reset();
  new_[0] = std::make_unique<LiveNode>(OptionsOf(ports_, 0, folder_.path()));
  EXPECT_TRUE(allows_new_formats());
}

TEST_F(RollingUpgrade, FromBeforeVersion05IsRefusedAndChangesNoFile) {
  old_protocol_ = replication::kOldestProtocol - 1;
  ports_.resize(1);
  StartOld(0);
  EXPECT_THAT(
      Client::Connect({.addresses = {absl::StrCat("127.0.0.1:", ports_[0])}}).status().ToString(),
      ::testing::HasSubstr("cannot be mixed"));
  ASSERT_NO_FATAL_FAILURE(StopOld(0));

  const Options options = OptionsOf(ports_, 0, folder_.path());
  const auto files = [&] {
    std::map<std::string, std::filesystem::file_time_type> written;
    for (const auto& file : std::filesystem::directory_iterator(options.data_dir))
      written[file.path()] = file.last_write_time();
    return written;
  };
  const auto before = files();
  const absl::Status refused = LiveNode(options).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_THAT(refused.ToString(), ::testing::HasSubstr("vigil-cli restore"));
  EXPECT_TRUE(files() == before);
}

}  // namespace
}  // namespace vigil::test
