// The commands of a pipeline share their locks (session/run.h). No client can tell.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/substitute.h"
#include "tests/support/group.h"
#include "tests/vigil/redis/test_client.h"

namespace vigil::redis {
namespace {

using ::testing::ElementsAre;
using ::testing::StartsWith;
using Lines = std::vector<std::string>;

constexpr char kOk[] = "+OK\r\n";

void SendAtOnce(TestClient& client, const Lines& commands) {
  std::string bytes;
  for (const std::string& command : commands) bytes += EncodeCommand(absl::StrSplit(command, ' '));
  client.Send(bytes);
}

Lines Pipeline(auto&& client, const Lines& commands) {
  SendAtOnce(client, commands);
  Lines replies;
  while (replies.size() < commands.size()) replies.push_back(client.Next());
  return replies;
}

struct Port {
  explicit Port(Node& node) : service(&node, {}), client(service) {
    AddAllCommands(service.commands());
  }
  Service service;
  TestClient client;
};

// $0 and $1 are keys, $2 is a number, $3 a value of any size.
constexpr const char* kForms[] = {
    "set $0 $3",      "set $0 $2 nx", "get $0",         "incr $0",
    "append $0 $3",   "del $0 $1",    "rename $0 $1",   "copy $0 $1 replace",
    "mset $0 1 $1 2", "mget $0 $1",   "expire $0 1000", "persist $0",
    "hset $0 f$2 $3", "hget $0 f$2",  "hdel $0 f$2",    "hlen $0",
    "rpush $0 $3",    "lpop $0",      "llen $0",        "lmove $0 $1 left right",
    "zadd $0 $2 m$3", "zpopmin $0",   "type $0",        "get $0 too many",
    "select $2",      "move $0 $2",   "swapdb 0 $2",    "dbsize"};

TEST(RedisRun, APipelineHasTheRepliesOfItsCommandsOneByOne) {
  const auto one = Node::Open({}).value(), other = Node::Open({}).value();
  Port pipelined(*one), single(*other);
  std::mt19937 random(1);
  for (int round = 0; round < 60; ++round) {
    Lines commands;
    while (commands.size() < 100) {
      // The last forms end a run, so some rounds do without them.
      const size_t forms = std::size(kForms) - (round % 2) * 5;
      commands.push_back(absl::Substitute(kForms[random() % forms], random() % 5, random() % 5,
                                          random() % 2,
                                          std::string(1 + random() % 2 * (random() % 900), 'v')));
    }
    const Lines replies = Pipeline(pipelined.client, commands);
    for (size_t i = 0; i < commands.size(); ++i)
      ASSERT_EQ(replies[i], single.client(commands[i])) << commands[i];
  }
}

TEST(RedisRun, EachWriteIsARecordOfItsOwn) {
  const auto fresh = Node::Open({}).value();
  Pipeline(Port(*fresh).client, {"set a 1", "get a", "set b 1", "set c 1"});
  EXPECT_EQ(fresh->Get("b")->version, fresh->Get("a")->version.index + 1);
  EXPECT_EQ(fresh->Get("c")->version, fresh->Get("a")->version.index + 2);
}

TEST(RedisRun, ACommandThatMustEvictFirstIsAppliedAndAnsweredOnce) {
  Options options;
  options.max_memory = 1 << 20;
  options.eviction = Eviction::kVolatileLru;
  const auto node = Node::Open(options).value();
  Lines commands;
  for (int i = 0; i < 600; ++i) {
    commands.push_back(absl::StrCat("setex k", i, " 1000 ", std::string(5000, 'v')));
    commands.push_back("incr n");
  }
  const Lines replies = Pipeline(Port(*node).client, commands);
  for (size_t i = 0; i < 600; ++i) {
    ASSERT_EQ(replies[2 * i], kOk);
    ASSERT_EQ(replies[2 * i + 1], absl::StrCat(":", i + 1, "\r\n"));
  }
  EXPECT_GT(node->status().evicted_keys, 0u);
}

TEST(RedisRun, AKeyThatALaterCommandNamesCanBeEvicted) {
  Options options;
  options.max_memory = 1 << 20;
  options.eviction = Eviction::kVolatileLru;
  const auto node = Node::Open(options).value();
  ASSERT_TRUE(node->Set("old", std::string(900'000, 'v'), {.ttl = absl::Hours(1)}).ok());
  EXPECT_THAT(Pipeline(Port(*node).client, {"setrange new 300000 v", "persist old"}),
              ElementsAre(":300001\r\n", ":0\r\n"));
}

TEST(RedisRun, AReadIsAnsweredBetweenWritesThatAreRefused) {
  test::Group group(3);
  ASSERT_TRUE(test::Master(group).Set("k", "v", {.ack = Ack::Replicas(2)}).ok());
  EXPECT_THAT(
      Pipeline(Port(test::Replica(group)).client, {"get k", "set k w", "get k", "del k"}),
      ElementsAre("$1\r\nv\r\n", StartsWith("-READONLY"), "$1\r\nv\r\n", StartsWith("-READONLY")));
}

TEST(RedisRun, WithAQuorumEachWriteIsConfirmedAlsoIfItChangesNothing) {
  test::Group group(3);
  Port port(test::Master(group));
  ASSERT_EQ(port.client("client ack quorum"), kOk);
  EXPECT_THAT(Pipeline(port.client, {"incr n", "setnx n 5", "get n", "incr n", "del x"}),
              ElementsAre(":1\r\n", ":0\r\n", "$1\r\n1\r\n", ":2\r\n", ":0\r\n"));
  const NodeStatus status = test::Master(group).status();
  EXPECT_EQ(status.commit_index, status.last_index);
}

using RedisRuns = RedisTest;

TEST_F(RedisRuns, EachCommandNeedsItsRights) {
  client_("acl setuser default resetkeys ~a*");
  EXPECT_THAT(Pipeline(client_, {"set a 1", "set b 1", "get a"}),
              ElementsAre(kOk, StartsWith("-NOPERM"), "$1\r\n1\r\n"));
}

TEST_F(RedisRuns, AReadTakesNoWritePastAPause) {
  TestClient admin(service_);
  admin("client pause 100000 write");
  SendAtOnce(client_, {"get k", "set k v"});
  EXPECT_EQ(client_.Arrived(), "$-1\r\n");
  EXPECT_FALSE(node_->Get("k").ok());
}

}  // namespace
}  // namespace vigil::redis
