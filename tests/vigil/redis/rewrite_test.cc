#include "vigil/redis/config/rewrite.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace vigil::redis::rewrite_test {
namespace {

ConfigLines Lines(const std::string& text) {
  return SplitLines({"f", text}).value();
}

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
  return RewriteMonitors(SentinelConfig::Read(Lines(said)).value(), source)
      .value_or("refused");
}

TEST(Rewrite, OnlyLinesThatChangeAreTouched) {
  EXPECT_EQ(
      AfterConfig(Source("# it's\nreplica-priority 1\n\nSlave-Priority 2\n  "
                         "maxmemory '1kb'\nslaveof a 1"),
                  "replica-priority 3\nmaxmemory 1024\nmasterauth \"a\\nb\""),
      "# it's\n\nreplica-priority 3\n  maxmemory '1kb'\nslaveof a "
      "1\nmasterauth \"a\\nb\"\n");
  EXPECT_EQ(AfterConfig(Source("hz 1\r\nport 1\r\n"), "hz 2"),
            "hz 2\r\nport 1\r\n");
}

TEST(Rewrite, NoIncludeOverridesAChange) {
  EXPECT_EQ(AfterConfig(Source("hz 1\ninclude x\n", "hz 2"), "hz 3"),
            "include x\nhz 3\n");
}

TEST(Rewrite, UsersAreKeptAddedAndRemoved) {
  EXPECT_THAT(AfterConfig(Source("user a on >p\nuser b\n"),
                          "user a on >p\nuser c \"~it's\" (+get ~x)"),
              testing::StartsWith("user a on >p\nuser c off"));
}

TEST(Rewrite, WhatTheNextStartWouldRefuseOrUndoIsRefused) {
  EXPECT_EQ(AfterConfig(Source("include x", "user a"), "user a on"), "refused");
  EXPECT_EQ(AfterConfig(Source("include x", "user a"), ""), "refused");
  EXPECT_EQ(AfterConfig(Source("", "", "requirepass a"), "requirepass b"),
            "refused");
  EXPECT_EQ(AfterMonitors(Source("sentinel monitor m ::1 1 2\ninclude x",
                                 "sentinel auth-pass m p"),
                          ""),
            "refused");
}

TEST(Rewrite, AFailoverSwapsTwoServersAndAddsNone) {
  const std::string old = "sentinel monitor m ::1 1 2\n";
  const std::string now = "sentinel monitor m ::1 2 2\n";
  EXPECT_EQ(AfterMonitors(Source(old), now), now);
  EXPECT_EQ(
      AfterMonitors(Source(old + "SENTINEL known-slave m ::1 2\n#\n"), now),
      now + "sentinel known-replica m ::1 1\n#\n");
}

TEST(Rewrite, AServerFindsTheSameGroupAfterAnyChanges) {
  // In base 4: three changes, each the port of a master, or 0 for REMOVE.
  for (int changes = 0; changes < 64; ++changes) {
    std::string text = "sentinel monitor m h 1 2\nsentinel known-replica m h 2";
    for (const int port : {changes % 4, changes / 4 % 4, changes / 16}) {
      text = AfterMonitors(Source(text), port == 0
                                             ? ""
                                             : "sentinel monitor m h " +
                                                   std::to_string(port) + " 2");
      SentinelConfig read = SentinelConfig::Read(Lines(text)).value();
      ASSERT_EQ(read.monitors.empty() ? 0 : read.monitors[0].servers[0].port,
                port);
      ApplyGroupNotes(text, read);
      ASSERT_THAT(
          read.monitors.at(0).servers,
          testing::UnorderedElementsAre(Endpoint{"h", 1}, Endpoint{"h", 2}))
          << text;
    }
  }
}

}  // namespace
}  // namespace vigil::redis::rewrite_test
