#include "vigil/redis/config/config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>

#include "vigil/redis/config/deployment.h"
#include "vigil/redis/config/sentinel_config.h"

namespace vigil::redis::config_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

ConfigLines Lines(const std::string& text) { return SplitLines({"f", text}).value(); }

// Of either reader.
std::string ErrorIn(const std::string& text, bool sentinel = false) {
  const auto lines = SplitLines({"f", text});
  absl::Status status = lines.status();
  if (status.ok()) status = Config::Read(*lines, sentinel).status();
  if (status.ok()) status = SentinelConfig::Read(*lines).status();
  return std::string(status.message());
}

TEST(RedisConf, TheEvictionPolicySieveOfVersion04IsReadAsS3Fifo) {
  const Config config = Config::Read(Lines("maxmemory-policy sieve"), false).value();
  EXPECT_EQ(config.NodeOptions().eviction, Eviction::kS3Fifo);
  EXPECT_EQ(config.Text("maxmemory-policy"), "s3-fifo");
}

TEST(RedisConf, DirectivesBecomeOptions) {
  const Config config = Config::Read(Lines(R"(
      # a comment with a ' in it
      MaxMemory 1k
      maxmemory 870MB
      slave-priority 5000
      appendfsync always
      requirepass "a b\x21"
      port 0
      unixsocketperm 770
      slowlog-log-slower-than -1
      client-output-buffer-limit pubsub 1m 0 0
      write-ack quorum
      slaveof ::1 6380)"),
                                     false)
                            .value();
  const Options node = config.NodeOptions();
  EXPECT_EQ(node.max_memory, 870u << 20);
  EXPECT_EQ(node.eviction, Eviction::kNoEviction);
  EXPECT_EQ(node.priority, 1000);
  EXPECT_EQ(node.fsync, Fsync::kAlways);
  const RedisServerOptions port = config.PortOptions();
  EXPECT_EQ(port.password, "a b!");
  EXPECT_EQ(port.port, std::nullopt);
  EXPECT_EQ(port.unix_socket_permissions, 0770);
  EXPECT_EQ(port.slow_log_threshold, absl::InfiniteDuration());
  EXPECT_EQ(port.max_subscriber_output_bytes, 1'000'000u);
  EXPECT_EQ(port.ack, Ack(Ack::kQuorum));
  EXPECT_EQ(config.replicaof()->ToString(), "[::1]:6380");
}

TEST(RedisConf, EachDirectiveStandsInOneTableAndKeepsItsDefaultAsAnOption) {
  Config adopted;
  adopted.Adopt(Config().NodeOptions(), Config().PortOptions());
  for (const Directive& each : AllDirectives()) {
    EXPECT_EQ(FindDirective(each.name), &each) << each.name;
    EXPECT_EQ(adopted.Text(each.name), each.initial) << each.name;
  }
}

TEST(RedisConf, OnlyTheDirectivesThatWereSetChangeTheNode) {
  const OptionChanges changes =
      Config::Read(Lines("min-replicas-max-lag 3\nreplica-priority 5000"), false)->NodeChanges();
  EXPECT_EQ(changes.min_replicas_max_lag, absl::Seconds(3));
  EXPECT_EQ(changes.priority, 1000);
  EXPECT_EQ(changes.max_memory, std::nullopt);
}

TEST(RedisConf, DirectivesWithoutEffectAreListedByReason) {
  const auto config =
      Config::Read(Lines("save 1 2\nhz 5\nrdbchecksum no\nport 1\ncluster-enabled no"), false);
  EXPECT_THAT(config->WithoutEffect(),
              ElementsAre(StartsWith("rdbchecksum: Vigil's log has"), StartsWith("hz: expiry")));
}

TEST(RedisConf, ErrorsNameTheLineButNoValue) {
  EXPECT_EQ(ErrorIn("\nfoo bar"), "f, line 2: foo: unknown directive");
  EXPECT_EQ(ErrorIn("dir \"a"), "f, line 1: unbalanced quotes");
  EXPECT_EQ(ErrorIn("requirepass my secret"), "f, line 1: requirepass: wrong number of arguments");
  EXPECT_THAT(ErrorIn("port 65536"), HasSubstr("between 0 and 65535"));
  EXPECT_THAT(ErrorIn("maxmemory 99999999999gb"), HasSubstr("memory value"));
  EXPECT_THAT(ErrorIn("sentinel myid a"), HasSubstr("add --sentinel"));
  EXPECT_THAT(ErrorIn("sentinel foo 1", true),
              StartsWith("f, line 1: sentinel: foo: unknown directive"));
  EXPECT_THAT(ErrorIn("sentinel auth-pass m p", true),
              HasSubstr("no `sentinel monitor` has this name"));
}

TEST(RedisConf, OtherVersionsAreUnderstood) {
  const Config config =
      Config::Read(Lines("locale-collate ''\nlookahead 9\nprimaryauth "
                         "p\nmin-slaves-to-write 1\nmin-slaves-max-lag 0\nuser a alldbs"),
                   false)
          .value();
  EXPECT_EQ(config.Text("masterauth"), "p");
  EXPECT_EQ(config.NodeOptions().min_replicas_to_write, 0);
  EXPECT_THAT(config.WithoutEffect(), ElementsAre(StartsWith("locale-collate, lookahead")));
}

TEST(RedisConf, ARestrictionIsNeverIgnored) {
  for (const char* line :
       {"rename-command FLUSHALL", "aclfile users\nuser bob", "cluster-enabled yes",
        "loadmodule a.so", "user bob db=1", "user bob\nuser bob"})
    EXPECT_NE(ErrorIn(line), "") << line;
  const auto config =
      Config::Read(Lines("requirepass p\nuser default on nopass ~* &* +@all"), false);
  EXPECT_FALSE(config->users.at("default")->Accepts("q"));
}

TEST(RedisConf, IncludesAreReadInPlaceAndACircleEnds) {
  const ReadFiles read = [](const std::string& path) {
    return std::vector<ConfigFile>{{path, path == "inner" ? "\nport 2" : "include circle"}};
  };
  Faults faults;
  const auto lines = ExpandIncludes(Lines("port 1\ninclude inner\nhz 3"), read, faults);
  ASSERT_EQ(lines.size(), 3u);
  EXPECT_EQ(lines[1].where, "inner, line 2");
  ExpandIncludes(Lines("include circle"), read, faults);
  EXPECT_EQ(faults.status().message(), "circle, line 1: include: a file includes itself");
}

TEST(RedisConf, TheCommandLineIsThatOfRedisServer) {
  auto command = ParseCommandLine({"a.conf", "--replicaof", "h", "1", "--port 7", "--save", ""});
  EXPECT_EQ(command->file, "a.conf");
  EXPECT_FALSE(command->sentinel);
  const auto config = Config::Read(command->lines, false);
  EXPECT_EQ(config->replicaof(), (Endpoint{"h", 1}));
  EXPECT_EQ(config->Number("port"), 7);
  for (const auto& words :
       std::vector<std::vector<std::string>>{{"s.conf", "--sentinel"}, {"--sentinel", "s.conf"}}) {
    command = ParseCommandLine(words);
    EXPECT_TRUE(command->sentinel && command->file == "s.conf" && command->lines.empty());
  }
  EXPECT_FALSE(ParseCommandLine({"a.conf", "b.conf"}).ok());
}

TEST(RedisConf, TheManualHasEachDirectiveUnderItsEffect) {
  std::ifstream file(VIGIL_SOURCE_DIR "/docs/reference.md");
  const std::string manual(std::istreambuf_iterator<char>(file), {});
  const auto part = [&](const std::string& heading) {
    const size_t begin = manual.find("\n### " + heading + "\n");
    return manual.substr(begin, manual.find("\n#", begin + 1) - begin);
  };
  for (const Directive& each : AllDirectives()) {
    const std::string text = part(each.effect == Directive::kNone      ? "Without effect"
                                  : each.effect == Directive::kRefused ? "Refused"
                                                                       : "Honoured");
    EXPECT_NE(text.find("`" + std::string(each.name) + "`"), std::string::npos) << each.name;
  }
}

TEST(Deployment, AWipedMemberWaitsForItsVoteUntilTheChangeHasCommitted) {
  using enum MemberKind;
  const std::vector<MemberStatus> members = {{"a", "", kMember},
                                             {"b", "", kJoining},
                                             {"b", "", kLeaving},
                                             {"j", "", kJoining},
                                             {"r", "", kReadReplica}};
  EXPECT_TRUE(WaitsForItsVote(members, "a", kNewcomer));
  EXPECT_TRUE(WaitsForItsVote(members, "b", kJoining));
  EXPECT_FALSE(WaitsForItsVote(members, "a", kMember));
  EXPECT_FALSE(WaitsForItsVote(members, "j", kJoining));
  EXPECT_FALSE(WaitsForItsVote(members, "r", kNewcomer));
  EXPECT_FALSE(WaitsForItsVote(members, "new", kNewcomer));
}

}  // namespace
}  // namespace vigil::redis::config_test
