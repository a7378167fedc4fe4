// The server group, on an application's port. What needs a group or a process is in
// tests/server/vigil_server_test.py.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/vigil/redis/test_client.h"

namespace vigil::redis::server_commands_test {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

using ServerCommands = RedisTest;

TEST_F(ServerCommands, InfoHasRedisSectionsAndEachFieldOnce) {
  client_("SET a 1 EX 100");
  client_("GET a");
  client_("INCRBY a x");
  const std::string all = client_("INFO ALL");
  for (const char* line :
       {"# Server\r\nredis_version:7.4.0\r\n", "\r\n\r\n# Clients\r\n", "\nconnected_clients:1\r",
        "\nmaxmemory_policy:noeviction\r", "\nloading:0\r", "\nrole:master\r",
        "\nkeyspace_hits:1\r", "\ncmdstat_get:calls=1,", "\nlatency_percentiles_usec_get:p50=",
        "\nerrorstat_ERR:count=1\r", "\ncluster_enabled:0\r", "\ndb0:keys=1,expires=1,avg_ttl=0\r"})
    EXPECT_THAT(all, HasSubstr(line));
  EXPECT_EQ(all.find("role"), all.rfind("role"));
  EXPECT_THAT(client_("INFO"), Not(HasSubstr("cmdstat")));
  EXPECT_EQ(client_("INFO CLUSTER nonsense"), "$30\r\n# Cluster\r\ncluster_enabled:0\r\n\r\n");
  EXPECT_EQ(client_("CONFIG RESETSTAT"), "+OK\r\n");
  EXPECT_THAT(client_("INFO ALL"), Not(HasSubstr("cmdstat_get")));
  for (int resets = 0; resets < 2; ++resets) {
    client_("GET none");
    EXPECT_THAT(client_("INFO ALL"), HasSubstr("\ncmdstat_get:calls=1,"));
    client_("CONFIG RESETSTAT");
  }
}

TEST_F(ServerCommands, DebugDigestIsZeroOnlyWithoutKeys) {
  const std::string zero = "+" + std::string(40, '0') + "\r\n";
  EXPECT_EQ(client_("DEBUG DIGEST"), zero);
  client_("RPUSH list a");
  const std::string digest = client_("DEBUG DIGEST");
  EXPECT_THAT(digest, AllOf(testing::SizeIs(zero.size()), Not(zero)));
  EXPECT_EQ(client_("DEBUG DIGEST"), digest);
  client_("DEL list");
  EXPECT_EQ(client_("DEBUG DIGEST"), zero);
}

TEST_F(ServerCommands, ClientListTellsTheLibraryAndKillGoesByAge) {
  for (const char* line : {"client setinfo lib-name x", "client setinfo lib-ver 1", "reset",
                           "watch a b", "client no-touch on"})
    client_(line);
  EXPECT_THAT(client_("client info"), AllOf(HasSubstr(" flags=T "), HasSubstr(" watch=2 "),
                                            HasSubstr(" lib-name=x lib-ver=1\n")));
  TestClient killer(service_);
  EXPECT_THAT(killer("info clients"), HasSubstr("watching_clients:1\r"));
  killer.Advance(absl::Hours(2));
  EXPECT_EQ(killer("client kill maxage 36000"), ":0\r\n");
  EXPECT_EQ(killer("client kill maxage 3600"), ":1\r\n");
}

TEST_F(ServerCommands, HistogramsAndMemoryStatsTellWhatWasCounted) {
  for (const int64_t nanoseconds : {500, 3'000, 4'000})
    service_.statistics().AddCall(*service_.commands().Find("get"), nanoseconds, false);
  client_("set a 1");
  EXPECT_EQ(client_("latency histogram GET del"),
            "*2\r\n$3\r\nget\r\n*4\r\n$5\r\ncalls\r\n:3\r\n$14\r\nhistogram_usec\r\n"
            "*4\r\n:1\r\n:1\r\n:4\r\n:3\r\n");
  EXPECT_THAT(client_("memory stats"), HasSubstr("keys.count\r\n:1\r"));
  EXPECT_EQ(client_("cluster slots"), "-ERR This instance has cluster support disabled\r\n");
  EXPECT_EQ(client_("module list"), "*0\r\n");
}

TEST_F(ServerCommands, WithNoTouchOnlyTouchCountsAsAUse) {
  ASSERT_EQ(client_("config set maxmemory 99mb maxmemory-policy allkeys-lfu"), "+OK\r\n");
  client_("hset h f v");
  client_("client no-touch on");
  const std::string before = client_("object freq h");
  for (const char* line : {"hget h f", "get h"}) client_(line);
  EXPECT_EQ(client_("object freq h"), before);
  client_("touch h");
  EXPECT_NE(client_("object freq h"), before);
}

TEST_F(ServerCommands, ConfigIsTheOptionsOfTheNodeAndOfThePort) {
  EXPECT_EQ(client_("CONFIG SET maxmemory 10mb TIMEOUT 7 list-max-ziplist-size 4"), "+OK\r\n");
  EXPECT_EQ(node_->admin().GetOptions().max_memory, 10u << 20);
  EXPECT_EQ(node_->admin().GetOptions().eviction_policy(), Eviction::kCacheEntries);
  EXPECT_EQ(service_.options()->idle_timeout, absl::Seconds(7));
  ASSERT_TRUE(node_->admin().SetOptions({.priority = 5}).ok());
  EXPECT_EQ(client_("CONFIG GET Slave-prio* list-max-listpack-size"),
            EncodeCommand({"list-max-listpack-size", "4", "slave-priority", "5"}));
}

TEST_F(ServerCommands, ConfigSetIsAllOrNothing) {
  const std::string failed = "-ERR CONFIG SET failed (possibly related to argument '";
  EXPECT_EQ(client_("CONFIG SET timeout 7 databases 3"),
            failed + "databases') - can't set immutable config\r\n");
  EXPECT_EQ(client_("CONFIG SET loglevel NOTICE"), "+OK\r\n");  // as it is
  EXPECT_THAT(client_("config set loglevel debug"), HasSubstr("immutable"));
  EXPECT_EQ(client_("CONFIG SET timeout 7 timeout 8"),
            failed + "timeout') - duplicate parameter\r\n");
  EXPECT_THAT(client_("CONFIG SET timeout 7 min-replicas-max-lag 99999"), StartsWith(failed));
  EXPECT_THAT(client_("CONFIG SET maxmemory 9mb notify-keyspace-events ?"), StartsWith(failed));
  EXPECT_THAT(client_("CONFIG SET timeout 7 foo 1"), StartsWith("-ERR Unknown option"));
  EXPECT_EQ(client_("CONFIG GET timeout maxmemory"),
            EncodeCommand({"maxmemory", "0", "timeout", "0"}));
}

TEST_F(ServerCommands, WaitCountsAndEndsAtItsTimeOut) {
  client_("SET a 1");
  EXPECT_EQ(client_("WAIT 0 0"), ":0\r\n");
  EXPECT_EQ(client_("WAIT 1 -1"), "-ERR timeout is negative\r\n");
  client_.Send("WAIT 1 100000\r\n");
  EXPECT_EQ(client_.Arrived(), "");
  client_.Advance(absl::Seconds(101));
  EXPECT_EQ(client_.Next(), ":0\r\n");
  client_("MULTI");
  client_("WAIT 1 0");
  EXPECT_EQ(client_("EXEC"), "*1\r\n:0\r\n");
  client_.Send("WAIT 1 0\r\n");  // must not keep the port from closing
}

TEST_F(ServerCommands, TheSlowLogFeedsTheLatencyMonitor) {
  EXPECT_EQ(client_("CONFIG SET latency-monitor-threshold 20 "
                    "slowlog-log-slower-than -1"),
            "+OK\r\n");
  client_("SLOWLOG RESET");
  for (const int ms : {10, 30}) {
    service_.statistics().slow_log().Add(
        {.at = absl::Now(), .took = absl::Milliseconds(ms), .arguments = {"keys", "*"}}, 10);
  }
  EXPECT_EQ(client_("SLOWLOG LEN"), ":2\r\n");
  EXPECT_THAT(
      client_("SLOWLOG GET 1"),
      AllOf(StartsWith("*1\r\n*6\r\n"), HasSubstr(":30000\r\n" + EncodeCommand({"keys", "*"}))));
  EXPECT_THAT(client_("LATENCY LATEST"), HasSubstr(":30\r\n:30\r\n"));
  EXPECT_THAT(client_("LATENCY HISTORY command"), StartsWith("*1\r\n*2\r\n"));
  EXPECT_EQ(client_("LATENCY RESET"), ":1\r\n");
  EXPECT_EQ(client_("LATENCY LATEST"), "*0\r\n");
}

TEST_F(ServerCommands, MemoryUsageIsOfKeyAndValue) {
  client_.Call({"SET", "a", std::string(1000, 'x')});
  EXPECT_EQ(client_("MEMORY USAGE a SAMPLES 5"),
            ":" + std::to_string(node_->Inspect("a")->memory_bytes) + "\r\n");
  EXPECT_EQ(client_("MEMORY USAGE b"), "$-1\r\n");
}

TEST_F(ServerCommands, AClientCannotEndOrMoveAnApplication) {
  EXPECT_THAT(client_("SHUTDOWN NOSAVE"), HasSubstr("application"));
  EXPECT_THAT(client_("REPLICAOF a 1"), HasSubstr("application"));
  EXPECT_EQ(client_("REPLICAOF NO ONE"), "+OK\r\n");
  EXPECT_EQ(client_("FAILOVER"), "-ERR FAILOVER requires connected replicas.\r\n");
  EXPECT_EQ(client_("FUNCTION FLUSH"), "+OK\r\n");
}

}  // namespace
}  // namespace vigil::redis::server_commands_test
