// Commands that a replica's port sends to the master, and pops that miss their Ack.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/cluster/live_group.h"
#include "tests/support/group.h"
#include "tests/vigil/redis/socket_client.h"
#include "tests/vigil/redis/test_client.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis.h"
#include "vigil/types/list.h"

namespace vigil::redis {
namespace {

// Three nodes, each with a port that forwards. Number 0 is the master.
class RedisForwarding : public testing::Test {
 protected:
  RedisForwarding() {
    for (size_t i = 0; i < 3; ++i) ports_.push_back(Start(i, {.write_timeout = absl::Minutes(1)}));
  }
  size_t IndexOf(size_t i) const { return (group_.master_index() + i) % 3; }
  Node& node(size_t i) { return *group_.live(IndexOf(i)); }
  std::unique_ptr<RedisServer> Start(size_t i, RedisServerOptions options) {
    options.port = 0;
    options.forward_writes = true;
    return RedisServer::Start(node(i), options).value();
  }
  SocketClient Connect(size_t i) { return SocketClient(ports_[i]->port()); }

  test::LiveGroup group_{3, [](Options& options) {
                           options.sentinel.down_after = absl::Seconds(10);
                           options.close_timeout = absl::Seconds(1);
                           options.data_dir.clear();
                         }};
  std::vector<std::unique_ptr<RedisServer>> ports_;
};

TEST_F(RedisForwarding, InfoNamesTheMastersRedisPortOrNone) {
  SocketClient replica = Connect(1);
  EXPECT_THAT(replica("INFO replication"), testing::HasSubstr("\nmaster_port:0\r"));
  ASSERT_EQ(node(0).admin().SetOptions({.labels = Labels{{"redis", "shop-a:6380"}}}),
            absl::OkStatus());
  EXPECT_TRUE(test::Eventually([&] {
    return replica("INFO replication").find("master_host:shop-a\r\nmaster_port:6380\r") !=
           std::string::npos;
  }));
}

TEST_F(RedisForwarding, IncrOfOneKeyFromAllNodesNeverFails) {
  std::atomic<int> unfinished = 3, total = 0;
  const auto count = [&](size_t i) {
    SocketClient client = Connect(i);
    for (int done = 1; unfinished > 0; ++done, ++total) {
      EXPECT_THAT(client("incr n"), testing::StartsWith(":"));
      if (done == 100) --unfinished;
    }
  };
  {
    const std::jthread first(count, 1), second(count, 2);
    count(0);
  }
  EXPECT_EQ(node(0).Get("n")->data, std::to_string(total));
}

TEST_F(RedisForwarding, WaitAofCountsNoNodeWithoutADisk) {
  SocketClient client = Connect(0);
  client("set k 1");
  EXPECT_EQ(client("wait 2 0"), ":2\r\n");
  EXPECT_EQ(client("waitaof 0 1 1"), "*2\r\n:0\r\n:0\r\n");
}

TEST(RedisWaitAof, CountsOnlyTheDisksThatHaveSynced) {
  test::LiveGroup group(3, [](Options& options) {
    options.sentinel.down_after = absl::Seconds(10);
    options.fsync = Fsync::kNever;
  });
  Node& master = *group.live(group.master_index());
  const auto port = RedisServer::Start(master, {.port = 0}).value();
  SocketClient client(port->port());
  client("set k 1");
  const uint64_t written = master.status().last_index;
  EXPECT_THAT(client("waitaof 1 0 0"), testing::StartsWith("*2\r\n:1\r\n"));
  EXPECT_GE(master.status().durable_index, written);
  EXPECT_EQ(client("waitaof 1 2 0"), "*2\r\n:1\r\n:2\r\n");
  for (size_t i = 0; i < 3; ++i) EXPECT_GE(group.live(i)->status().durable_index, written);
  EXPECT_EQ(client("waitaof 1 3 1"), "*2\r\n:1\r\n:2\r\n");
}

#ifdef VIGIL_HAS_LUA
TEST_F(RedisForwarding, AScriptHasOnTheMasterTheRightsThatItHasOnTheReplica) {
  const auto port = Start(1, {.users = {"default on nopass ~own* +@all"}});
  SocketClient client(port->port());
  const std::string eval =
      R"(eval "redis.call('set', ARGV[1], 1) return redis.call('dbsize') " 0 )";
  EXPECT_THAT(client(eval + "other"), testing::HasSubstr("No permissions to access"));
  EXPECT_EQ(client(eval + "own"), ":1\r\n");
  EXPECT_THAT(client("acl log"), testing::HasSubstr("other"));
  EXPECT_THAT(client("sort own1 get other* store own2"), testing::HasSubstr("denied"));
}
#endif

// Only the master can count its keys in a transaction that writes.
TEST_F(RedisForwarding, TheMasterRunsTransactionsAndScriptsIfItHasAPort) {
  SocketClient client = Connect(1);
  EXPECT_EQ(client("set k 1"), "+OK\r\n");
  for (const char* line :
       {"watch k absent", "multi", "select 2", "incr k", "client setname x", "dbsize"})
    client(line);
  EXPECT_EQ(client("exec"), "*4\r\n+OK\r\n:1\r\n+OK\r\n:1\r\n");

  for (const char* line : {"watch k", "multi", "incr k"}) client(line);
  ASSERT_TRUE(node(0).Set("k", "5", {.database = 2}).ok());
  EXPECT_EQ(client("exec"), "*-1\r\n");

  for (const char* line : {"watch gone", "set gone v", "del gone", "multi", "incr k"}) client(line);
  EXPECT_EQ(client("exec"), "*-1\r\n");

#ifdef VIGIL_HAS_LUA
  const std::string sha(
      BulkOf(client.Call({"script", "load", "#!lua\nreturn redis.call('dbsize')"})));
  EXPECT_EQ(client.Call({"evalsha", sha, "0"}), ":1\r\n");
  client("script flush");
  EXPECT_THAT(client.Call({"evalsha", sha, "0"}), testing::StartsWith("-NOSCRIPT"));
  client("eval 'return 1' 0");
  EXPECT_EQ(client("evalsha e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0"), ":1\r\n");
#endif

  ports_[0].reset();
  EXPECT_EQ(client("incr k"), ":6\r\n");
}

TEST_F(RedisForwarding, ABlockingPopWaitsOnTheReplica) {
  SocketClient worker = Connect(1), observer = Connect(1);
  worker.Send("blpop q 0\r\n");
  ASSERT_TRUE(test::Eventually(
      [&] { return observer("info clients").find("blocked_clients:1") != std::string::npos; }));
  EXPECT_EQ(Connect(2)("rpush q job"), ":1\r\n");
  EXPECT_EQ(worker.Next(), EncodeCommand({"q", "job"}));
}

TEST_F(RedisForwarding, ASlowProcedureDoesNotHoldUpTheMastersNetwork) {
  std::promise<void> begun, released;
  const auto slow =
      Hooks(node(0)).RegisterProcedure("slow", [&](Transaction&, auto, std::string_view) {
        begun.set_value();
        released.get_future().wait();
        return "";
      });
  const auto written = node(0).Set("k", "v");
  const std::jthread caller(
      [&] { EXPECT_TRUE(node(1).Call("slow", {}, "", {.timeout = absl::Minutes(1)}).ok()); });
  begun.get_future().wait();
  EXPECT_EQ(node(2).Wait(written->receipt, Ack::kMemory, absl::Minutes(1)).status(),
            absl::OkStatus());
  released.set_value();
}

TEST_F(RedisForwarding, APopThatMissesItsAckIsDeliveredAndAnOkStaysTrue) {
  ASSERT_EQ(Connect(1)("rpush q j j j"), ":3\r\n");
  for (const char* line : {"rpush r j", "xadd x 1 f entry", "xgroup create x g 0"})
    Connect(1)(line);
  ports_[2].reset();
  group_.Close(IndexOf(2));
  const auto start = [&](size_t i, absl::Duration timeout) {
    return Start(i, {.ack = Ack::Replicas(2), .write_timeout = timeout});
  };
  // The master's answer must reach the replica in time.
  const auto master = start(0, absl::Milliseconds(20)), replica = start(1, absl::Seconds(2));
  SocketClient here(master->port()), there(replica->port());
  EXPECT_EQ(here("lpop q"), "$1\r\nj\r\n");
  // The entry stays pending, so an error loses nothing.
  EXPECT_THAT(here("xreadgroup group g a streams x >"), testing::StartsWith("-TIMEOUT"));
  EXPECT_EQ(there("lpop r"), "$1\r\nj\r\n");
  for (SocketClient* client : {&here, &there}) {
    for (const char* line : {"multi", "lpop q", "set k v"}) (*client)(line);
    client->Send("exec\r\nincr answered\r\n");
  }
  ASSERT_TRUE(test::Eventually([&] { return *node(0).List("q").Size() == 0; }));
  EXPECT_THAT(SocketClient(replica->port())("set later v"), testing::StartsWith("-TIMEOUT"));
  EXPECT_FALSE(*node(0).Exists("answered"));
  group_.Open(IndexOf(2));
  for (SocketClient* client : {&here, &there})
    EXPECT_EQ(client->Next(), "*2\r\n$1\r\nj\r\n+OK\r\n");
}

TEST_F(RedisForwarding, AHeldPopWaitsForAsLongAsItsClient) {
  ASSERT_TRUE(node(0).List("q").PushBack("j").ok());
  ports_.clear();
  group_.Close(IndexOf(2));
  Service service(&node(0), {.ack = Ack::Replicas(2), .write_timeout = absl::Milliseconds(20)});
  AddAllCommands(service.commands());
  TestClient client(service);
  for (const char* line : {"multi", "lpop q", "set k v"}) client(line);
  client.Send("exec\r\n");
  client.Advance(absl::Hours(24));
  ASSERT_TRUE(test::Eventually([&] { return client.session().mailbox().has_mail(); }));
  EXPECT_EQ(client.Arrived(), "");
  group_.Open(IndexOf(2));
  EXPECT_EQ(client.Next(), "*2\r\n$1\r\nj\r\n+OK\r\n");
}

TEST(RedisForwardingCutOff, APopThatWaitsForAMasterEndsWithItsClient) {
  testing::Group group(3);
  ASSERT_TRUE(group[group.master()].List("q").PushBack("j", {.ack = Ack::kQuorum}).ok());
  const int number = group.replicas()[0];
  Node& replica = group[number];
  group.Isolate(number);
  const auto unfinished = [&] {
    const ForwardingStatus status = replica.status().forwarding;
    return status.waiting + status.in_flight;
  };
  Service service(&replica, {.write_timeout = absl::Hours(1), .forward_writes = true});
  AddAllCommands(service.commands());
  {
    TestClient client(service);
    client.Send("lpop q\r\n");
    ASSERT_TRUE(test::Eventually([&] { return unfinished() == 1; }));
  }
  EXPECT_TRUE(test::Eventually([&] { return unfinished() == 0; }));
  group.Heal();
  EXPECT_EQ(*group[group.WaitForMaster()].List("q").Size(), 1u);
}

}  // namespace
}  // namespace vigil::redis
