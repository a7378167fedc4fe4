// Tests of the private store, and of its way into a group.
#include <gmock/gmock.h>
#include <grpc/grpc.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <future>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/temp_dir.h"
#include "vigil/vigil.h"

namespace vigil::guest_first {

using absl::StatusCode;
using test::Eventually;
using test::LiveNode;
using testing::HasSubstr;
using testing::Not;

Options Alone(const std::string& name, const std::string& data_dir,
              const std::string& address = "127.0.0.1:0") {
  return {.group = "shop", .node_id = name, .members = {{name, address}}, .data_dir = data_dir};
}

Options Joining(const std::string& name, const std::string& data_dir, Node& other) {
  Options options = Alone(name, data_dir);
  options.join = {other.status().server.address};
  return options;
}

// With a time-out of zero a write fails unless the node is master already.
void OpenAndCount(const Options& options, int64_t expected) {
  const auto node = Node::Open(options);
  ASSERT_TRUE(node.ok()) << node.status();
  EXPECT_EQ((*node)->role().role, NodeRole::kMaster);
  const auto count =
      (*node)->Increment("opened", 1, {.ack = Ack::kMemory, .timeout = absl::ZeroDuration()});
  ASSERT_TRUE(count.ok()) << count.status();
  EXPECT_EQ(count->value, expected);
}

int OpenSockets() {
  int sockets = 0;
  for (const auto& fd : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    sockets += read_symlink(fd.path(), closed).string().starts_with("socket:");
  }
  return sockets;
}

bool UsesTheNetwork() {
  const int sockets = OpenSockets();
  const auto node = Node::Open({}).value();
  node->Set("k", "v", {.ack = Ack::kQuorum}).value();
  return grpc_is_initialized() || OpenSockets() != sockets;
}

TEST(PrivateStoreDeathTest, HasNoSocketAndDoesNotInitialiseGrpc) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(std::_Exit(UsesTheNetwork()), testing::ExitedWithCode(0), "");
}

TEST(PrivateStore, IsMasterWithoutANameOrAPort) {
  OpenAndCount({}, 1);
  const NodeStatus status = Node::Open({}).value()->status();
  EXPECT_EQ(status.server.group + status.server.node_id, "");
  EXPECT_EQ(status.server.address + status.role.master_address, "");
  EXPECT_EQ(status.server.port, 0);
  EXPECT_EQ(status.kind, MemberKind::kMember);
  EXPECT_EQ(status.failover, "none");
  EXPECT_THAT(InfoText(status, "replication"), HasSubstr("role:master"));
  EXPECT_THAT(InfoText(status, "sentinel"), HasSubstr("sentinel_masters:0"));
}

TEST(PrivateStore, ReachesEveryAckThatOneNodeCan) {
  const TempDir dir;
  const auto memory = Node::Open({}).value();
  const auto disk = Node::Open({.data_dir = dir.path()}).value();
  constexpr StatusCode kOk = StatusCode::kOk;
  constexpr StatusCode kInvalid = StatusCode::kInvalidArgument;
  const struct {
    Ack ack = Ack::kMemory;
    StatusCode in_memory, on_disk;
  } table[] = {{Ack::kMemory, kOk, kOk},
               {Ack::kDisk, kInvalid, kOk},
               {Ack::kReplicas, kInvalid, kInvalid},
               {Ack::kQuorum, kOk, kOk},
               {Ack::kQuorumDurable, kInvalid, kOk}};
  for (const auto& [ack, in_memory, on_disk] : table) {
    EXPECT_EQ(memory->Set("k", "v", {.ack = ack}).status().code(), in_memory);
    EXPECT_EQ(disk->Set("k", "v", {.ack = ack}).status().code(), on_disk);
  }
}

TEST(PrivateStore, HasCallbacksAndLinearizableReads) {
  std::promise<std::string> changed;
  std::promise<absl::Status> written;
  const auto node = Node::Open({}).value();
  const auto watch = node->Watch({}, [&](const ChangeBatch& batch) {
    for (const Change& change : batch.changes) changed.set_value(std::string(change.key));
  });
  ASSERT_TRUE(node->async()
                  .Set("k", "v", {.ack = Ack::kQuorum})
                  .Then([&](const auto& set) { written.set_value(set.status()); })
                  .accepted());
  EXPECT_TRUE(written.get_future().get().ok());
  EXPECT_EQ(changed.get_future().get(), "k");
  EXPECT_EQ(node->Get("k", Freshness::Linearizable()).value().data, "v");
}

TEST(PrivateStore, SaysHowToGetMembers) {
  const absl::Status added = Node::Open({}).value()->admin().AddMember("b");
  EXPECT_EQ(added.code(), StatusCode::kFailedPrecondition);
  EXPECT_THAT(added.ToString(), HasSubstr("node_id"));
}

TEST(PrivateStore, ItsBackupIsRestoredWithOrWithoutNames) {
  const TempDir dir;
  const std::string backup = dir.path() + "/backup";
  const auto node = Node::Open({.data_dir = dir.path() + "/data"}).value();
  ASSERT_TRUE(node->Set("opened", "1", {.ack = Ack::kDisk}).ok());
  ASSERT_TRUE(node->admin().Backup(backup).ok());
  for (const Options& options :
       {Options{.data_dir = dir.path() + "/private"}, Alone("a", dir.path() + "/a")}) {
    const auto restored = RestoreBackup(backup, options);
    ASSERT_TRUE(restored.ok()) << restored.status();
    EXPECT_EQ(restored->group, "");
    OpenAndCount(options, 2);
  }
}

TEST(PrivateStore, ItsDirectoryTakesNamesOnceAndAnyAddress) {
  const TempDir dir;
  const std::string data = dir.path() + "/data";
  OpenAndCount({.data_dir = data}, 1);
  OpenAndCount({.data_dir = data}, 2);
  Options two = Alone("x", data, "unix:" + dir.path() + "/x");
  two.members.push_back({"y", "unix:" + dir.path() + "/y"});
  EXPECT_THAT(Node::Open(two).status().ToString(), HasSubstr("AddMember"));
  OpenAndCount(Alone("a", data), 3);
  OpenAndCount(Alone("a", data, "unix:" + dir.path() + "/a"), 4);
  OpenAndCount({.data_dir = data}, 5);
  EXPECT_EQ(Node::Open(Alone("b", data)).status().code(), StatusCode::kFailedPrecondition);
}

TEST(PrivateStore, GrowsIntoAGroupThatOutlivesIt) {
  const TempDir dir;
  const std::string data = dir.path() + "/a";
  OpenAndCount({.data_dir = data}, 1);
  OpenAndCount(Alone("a", data, "unix:" + dir.path() + "/socket"), 2);
  Options growing = Alone("a", data);
  growing.join = {"unix:" + dir.path() + "/b"};
  auto a = Node::Open(growing).value();
  const std::string address = a->status().server.address;
  LiveNode b(Joining("b", "", *a));
  LiveNode c(Joining("c", "", *a));
  ASSERT_TRUE(a->admin().AddMember("b").ok()) << b.LogText();
  ASSERT_TRUE(a->admin().AddMember("c").ok()) << c.LogText();
  ASSERT_TRUE(a->Set("all", "have it", {.ack = Ack::Replicas(2)}).ok());
  a.reset();

  const auto count = b->Increment("opened", 1, {.timeout = absl::Seconds(30)});
  ASSERT_TRUE(count.ok()) << count.status() << b.LogText();
  EXPECT_EQ(count->value, 3);
  EXPECT_THAT(b.LogText(), Not(HasSubstr("private")));

  // Now others depend on it.
  for (const Options& wrong :
       {Options{.data_dir = data}, Alone("a", data, "unix:" + dir.path() + "/socket")}) {
    EXPECT_EQ(Node::Open(wrong).status().code(), StatusCode::kFailedPrecondition);
  }
  a = Node::Open(Alone("a", data)).value();
  EXPECT_EQ(a->status().server.address, address);
  ASSERT_EQ(a->WaitUntilReady(absl::Seconds(30)), absl::OkStatus());
  EXPECT_TRUE(Eventually([&] { return a->Get("opened").value().data == "3"; }));
}

TEST(PortZero, TheStatusSaysWhichPortWasChosen) {
  Options options = Alone("a", "", "localhost:0");
  const auto first = Node::Open(options).value();
  const ServerStatus server = first->status().server;
  EXPECT_GT(server.port, 0);
  EXPECT_EQ(server.address, absl::StrCat("localhost:", server.port));
  EXPECT_EQ(first->status().members[0].address, server.address);

  // As behind a proxy: the address is not the one that it listens on.
  options.members[0].address = server.address;
  EXPECT_EQ(Node::Open(options).status().code(), StatusCode::kUnavailable);
  options.listen = "127.0.0.1:0";
  const ServerStatus second = Node::Open(options).value()->status().server;
  EXPECT_EQ(second.address, server.address);
  EXPECT_GT(second.port, 0);
  EXPECT_NE(second.port, server.port);
}

TEST(IncrementFloat, KeepsRedisDigitsWhenForwardedAndInABatch) {
  const auto a = Node::Open(Alone("a", "")).value();
  const auto b = Node::Open(Joining("b", "", *a)).value();
  ASSERT_TRUE(a->admin().AddReadReplica("b").ok());
  ASSERT_TRUE(b->IncrementFloat("f", 0.1).ok());
  EXPECT_EQ(b->IncrementFloat("f", 0.2).value().value, 0.3);
  EXPECT_EQ(a->Get("f").value().data, "0.3");
  const auto batch =
      b->Write(Batch().Set("n", "9007199254740992").IncrementFloat("n", 1).Increment("n", 0));
  EXPECT_EQ(batch.value().results[2].integer, 9007199254740993);
}

}  // namespace vigil::guest_first
