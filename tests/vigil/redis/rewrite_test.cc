#include "vigil/redis/config/rewrite.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace vigil::redis::rewrite_test {
namespace {

ConfigLines Lines(const std::string& text) { return SplitLines({"f", text}).value(); }

ConfigSource Source(const std::string& text, const std::string& included = "",
                    const std::string& command_line = "") {
  return {{"f", text},
          [included](const std::string& path) {
            return std::vector<ConfigFile>{{path, included}};
          },
          Lines(command_line)};
}

// `said` are what commands have set, in the form of a file.
std::string AfterConfig(const ConfigSource& source, const std::string& said) {
  Config config = Config::Read(Lines(said), false).value();
  for (const ConfigLine& line : Lines(said)) {
    if (line.name != "user") config.set_by_command.insert(line.name);
  }
  return RewriteConfig(config, source).value_or("refused");
}

std::string AfterMonitors(const ConfigSource& source, const std::string& said) {
  return RewriteMonitors(SentinelConfig::Read(Lines(said)).value(), source).value_or("refused");
}

TEST(Rewrite, OnlyLinesThatChangeAreTouched) {
  EXPECT_EQ(AfterConfig(Source("# it's\nreplica-priority 1\n\nSlave-Priority 2\n  "
                               "maxmemory '1kb'\nslaveof a 1"),
                        "replica-priority 3\nmaxmemory 1024\nmasterauth \"a\\nb\""),
            "# it's\n\nreplica-priority 3\n  maxmemory '1kb'\nslaveof a "
            "1\nmasterauth \"a\\nb\"\n");
  EXPECT_EQ(AfterConfig(Source("hz 1\r\nport 1\r\n"), "hz 2"), "hz 2\r\nport 1\r\n");
}

TEST(Rewrite, NoIncludeOverridesAChange) {
  EXPECT_EQ(AfterConfig(Source("hz 1\ninclude x\n", "hz 2"), "hz 3"), "include x\nhz 3\n");
}

TEST(Rewrite, UsersAreKeptAddedAndRemoved) {
  EXPECT_THAT(
      AfterConfig(Source("user a on >p\nuser b\n"), "user a on >p\nuser c \"~it's\" (+get ~x)"),
      testing::StartsWith("user a on >p\nuser c off"));
}

TEST(Rewrite, ChangesThatTheNextStartWouldRefuseOrUndoAreRefused) {
  EXPECT_EQ(AfterConfig(Source("include x", "user a"), "user a on"), "refused");
  EXPECT_EQ(AfterConfig(Source("include x", "user a"), ""), "refused");
  EXPECT_EQ(AfterConfig(Source("", "", "requirepass a"), "requirepass b"), "refused");
  EXPECT_EQ(
      AfterMonitors(Source("sentinel monitor m ::1 1 2\ninclude x", "sentinel auth-pass m p"), ""),
      "refused");
}

TEST(Rewrite, TheServersAndSentinelsThatAreKnownAreListed) {
  const std::string old =
      "sentinel monitor m ::1 1 2\nSENTINEL known-slave m ::1 2\nsentinel "
      "known-sentinel m ::1 3 x\n";
  const std::string now =
      "sentinel monitor m ::1 2 2\nsentinel known-replica m ::1 1\nsentinel "
      "known-sentinel m ::1 3 y\n";
  EXPECT_EQ(AfterMonitors(Source(old), old), old);
  EXPECT_EQ(AfterMonitors(Source(old), now), now);
}

TEST(Rewrite, AReplicaNamesItsMasterAndAMasterTheVoters) {
  const KnownServers voters = {{"b:1", "[::1]:2"}, {"Pod-c-2"}};
  const std::string promoted = RewriteRole({}, voters, Source("slaveof a 1\nhz 5\n")).value();
  EXPECT_EQ(promoted, "hz 5\n#known-servers b:1 [::1]:2 Pod-c-2\n");
  EXPECT_EQ(NotedServers(promoted), voters);
  EXPECT_EQ(RewriteRole(Endpoint{"c", 1}, {}, Source(promoted)).value(), "hz 5\nreplicaof c 1\n");
  const KnownServers generated = {.last_master = "c:1"};
  EXPECT_EQ(NotedServers(RewriteRole(Endpoint{"c", 1}, generated, Source(promoted)).value()),
            generated);
  EXPECT_FALSE(RewriteRole({}, {}, Source("", "", "replicaof a 1")).ok());
}

}  // namespace
}  // namespace vigil::redis::rewrite_test
