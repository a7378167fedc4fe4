// Users, where the differential test cannot compare them with Redis'.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "tests/support/temp_dir.h"
#include "tests/vigil/redis/test_client.h"

namespace vigil::redis {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class RedisUsers : public RedisTest {
 protected:
  RedisUsers() {
    client_("acl setuser bob on >p ~* &a &b +@all");
    bob_("auth bob p");
  }

  TestClient bob_{service_};
};

TEST_F(RedisUsers, AClientOfADeletedUserDoesNotBecomeItsNamesake) {
  client_("acl deluser bob");
  client_("acl setuser bob on >q ~* +@all");
  EXPECT_EQ(bob_("ping"), "closed");
}

TEST_F(RedisUsers, AClientThatDeletesItsOwnUserGetsTheReplyAndNothingMore) {
  EXPECT_EQ(bob_("acl deluser bob\r\nping"), ":1\r\n");
  EXPECT_EQ(bob_.Next(), "closed");
}

TEST_F(RedisUsers, ASubscriberLeavesWithItsChannel) {
  bob_("subscribe a");
  client_("acl setuser bob resetchannels &a");
  EXPECT_THAT(bob_("ping"), HasSubstr("pong"));
  client_("acl setuser bob resetchannels &b");
  service_.channels().PublishLocally("a", "secret");
  EXPECT_EQ(bob_.Next(), "closed");
}

TEST_F(RedisUsers, ABlockedClientPopsNothingOnceItHasLostTheKey) {
  bob_.Send("blpop k 0\r\n");
  client_("acl setuser bob resetkeys");
  client_("rpush k v");
  EXPECT_THAT(bob_.Next(), StartsWith("-NOPERM"));
  EXPECT_EQ(client_("llen k"), ":1\r\n");
}

TEST_F(RedisUsers, ExecChecksTheKeysAgainAndDenialsAreCounted) {
  for (const char* line : {"multi", "get k", "get k"}) bob_(line);
  client_("acl setuser bob resetkeys");
  EXPECT_THAT(bob_("exec"), StartsWith("*2\r\n-NOPERM"));
  EXPECT_THAT(client_("info stats"), HasSubstr("acl_access_denied_key:2\r"));
  EXPECT_THAT(client_("acl log"), HasSubstr("entry-id\r\n:0\r"));
}

TEST_F(RedisUsers, AFileIsLoadedWhollyOrNotAtAll) {
  const TempDir folder;
  const std::string path = folder.path() + "/users";
  Configure([&](auto& options) { options.acl_file = path; });
  const std::string saved = client_("acl list");
  EXPECT_EQ(client_("acl save"), "+OK\r\n");
  client_("acl setuser eve");
  EXPECT_EQ(bob_("acl load"), "+OK\r\n");
  std::ofstream(path) << "user a -flushal\nuser b +psync\nuser c hush\n";
  EXPECT_THAT(bob_("acl load"),
              testing::ContainsRegex("line 1: user: -flushal.*line 3: user: Syntax"));
  EXPECT_EQ(client_("acl list"), saved);
}

TEST_F(RedisUsers, ARenamedCommandKeepsItsRights) {
  const auto lines = SplitLines({"f", "r FLUSHALL ''\nr config Hush\nr debug ''"});
  ASSERT_EQ(service_.commands().Rename(*lines), absl::OkStatus());
  for (const char* gone : {"flushall", "''", "config resetstat", "config|resetstat"})
    EXPECT_THAT(bob_(gone), StartsWith("-ERR unknown command"));
  EXPECT_EQ(bob_("hush resetstat"), "+OK\r\n");
  client_("acl setuser bob -config");
  EXPECT_THAT(bob_("hush resetstat"), StartsWith("-NOPERM"));
}

TEST_F(RedisUsers, OnlyUsersWhoMayRedirectTheServerCanRequestTheWitnessSecret) {
  client_("acl setuser bob -slaveof -replicaof");
  EXPECT_THAT(bob_("replconf witness"), StartsWith("-NOPERM"));
  client_("acl setuser bob -@all +slaveof");
  EXPECT_EQ(bob_("replconf witness"), "$0\r\n\r\n");
}

}  // namespace
}  // namespace vigil::redis
