// vigil-cli, as an operator or a script runs it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/cluster/network/raw_peer.h"
#include "tests/cluster/program_run.h"
#include "tests/support/process/free_port.h"
#include "vigil/vigil.h"

namespace vigil::test {
namespace {

class Cli : public testing::Test {
 protected:
  using Words = std::vector<std::string>;

  // Returns "exit status: output".
  std::string Run(Words words) const {
    words.insert(words.end(), common_.begin(), common_.end());
    ProgramRun run(VIGIL_CLI_BINARY, words);
    const int status = run.AwaitEnd(absl::Seconds(60));
    return absl::StrCat(status, ": ", run.Output());
  }
  void Use(const std::string& address) { common_ = {"--address", address, "--timeout", "30s"}; }
  static testing::Matcher<std::string> Ends(int status, const std::string& words = "") {
    return AllOf(testing::StartsWith(absl::StrCat(status, ": ")), testing::HasSubstr(words));
  }

  Words common_;
  const TempDir folder_;
};

TEST_F(Cli, PrintsEveryTypeToItsEnd) {
  LiveGroup group(1);
  Use(group.options(0).members[0].address);
  Node& node = group.master();
  constexpr int kElements = 1500;  // more than one step
  for (int i = 1; i <= kElements; ++i) {
    const std::string name = absl::StrCat("#", i);
    ASSERT_TRUE(
        node.Hash("hash").Set(name, "v").ok() && node.List("list").PushBack(name).ok() &&
        node.UnorderedSet("set").Add(name).ok() && node.SortedSet("zset").Add(name, i + 0.5).ok() &&
        node.Stream("stream").Add({{name, "v"}}, {.id = StreamId{7}, .next_sequence = true}).ok());
  }
  for (const auto& [key, line] : {std::pair("hash", "#1500\tv"),
                                  {"list", "#1499\n#1500"},
                                  {"set", "#1500"},
                                  {"zset", "#1500\t1500.5"},
                                  {"stream", "7-1499\t#1500\tv"}}) {
    const std::string output = Run({"get", key});
    EXPECT_THAT(output, Ends(0, line));
    EXPECT_EQ(std::ranges::count(output, '#'), kElements) << key;
  }
  ASSERT_TRUE(node.Expire("list", absl::Minutes(150)).ok());
  EXPECT_THAT(Run({"get", "list", "--details"}), Ends(0, ", ttl 2h"));
}

TEST_F(Cli, ListsAndInvalidatesCaches) {
  LiveGroup group(1);
  Use(group.options(0).members[0].address);
  const Cache<std::string> cache(group.master(), "pages");
  for (const char* key : {"a", "b", "c"})
    ASSERT_TRUE(cache.Set(key, "v\n", {.tags = {std::string("of-") + key}}).ok());
  const auto present = [&] {
    std::string keys;
    for (const char* key : {"a", "b", "c"}) keys += cache.GetIfPresent(key).ok() ? key : "";
    return keys;
  };
  EXPECT_THAT(Run({"cache", "get", "pages", "a", "--tag", "of-a"}),
              AllOf(Ends(0), testing::ContainsRegex("state +fresh\nsize +2 bytes\nage .*\n"
                                                    "tags +of-a\nversion +0\n")));
  EXPECT_EQ(Run({"cache", "get", "pages", "a", "--raw"}), "0: v\n-- stderr\n");
  EXPECT_THAT(Run({"cache", "invalidate", "pages"}), Ends(2, "--tag"));
  EXPECT_THAT(Run({"cache", "invalidate", "pages", "a"}), Ends(0, "OK"));
  EXPECT_EQ(present(), "bc");
  EXPECT_THAT(Run({"cache", "get", "pages", "a"}),
              Ends(1, "no entry: the key was last invalidated"));
  EXPECT_THAT(Run({"cache", "invalidate", "pages", "--tag", "of-b"}), Ends(0));
  EXPECT_EQ(present(), "c");
  EXPECT_THAT(Run({"cache", "clear", "pages"}), Ends(0));
  EXPECT_EQ(present(), "");
  EXPECT_THAT(
      Run({"cache", "list"}),
      AllOf(Ends(0), testing::ContainsRegex("pages +2 +[0-9]+ B +0 +3 +0 +6 .* cleared 33 %")));
}

TEST_F(Cli, CountsTheCallsOfACacheNodeWithoutAVote) {
  std::vector<std::string> peers;
  const std::vector<int> ports = process::FreePorts(2).value();
  for (const int port : ports) peers.push_back(absl::StrCat("127.0.0.1:", port));
  std::vector<std::unique_ptr<CacheNode>> nodes;
  for (const std::string& address : peers) {
    nodes.push_back(CacheNode::Open({.group = "g", .peers = peers, .listen = address}).value());
    ASSERT_EQ(nodes.back()->WaitUntilReady(), absl::OkStatus());
  }
  const Cache<int> pages(*nodes[1], "pages");
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(pages.Get("k", [] { return 1; }).ok());
  Use(peers[0]);
  EXPECT_THAT(Run({"cache", "list"}), AllOf(Ends(0), testing::ContainsRegex("pages .* 49 +0 +1 ")));
}

TEST_F(Cli, ListsAndRedrivesDeadLetters) {
  LiveGroup group(1);
  Use(group.options(0).members[0].address);
  const Queue queue(group.master(), "mail", {.max_attempts = 1});
  for (int i = 0; i < 20; ++i) {
    const std::string data(Queue::kMaxJobBytes, 'j');
    ASSERT_TRUE(queue.Push(data, {.id = absl::StrCat("#", i)}).ok());
    ASSERT_EQ(queue.Retry(queue.Pop().value(), {.error = "no\nroute"}), absl::OkStatus());
  }
  EXPECT_THAT(Run({"queues"}), testing::ContainsRegex("mail +0 +0 +0 +20 "));
  EXPECT_THAT(Run({"queues", "dead", "mail"}), testing::ContainsRegex("#19 +1 +no.nroute"));
  EXPECT_EQ(std::ranges::count(Run({"queues", "dead", "mail", "-n", "9"}), '#'), 9);
  EXPECT_THAT(Run({"queues", "redrive", "mail", ""}), Ends(2, "--all"));
  EXPECT_THAT(Run({"queues", "redrive", "mail", "#1", "--all"}), Ends(2));
  EXPECT_EQ(Run({"queues", "redrive", "mail", "#20"}), "1: 0\n-- stderr\n");
  EXPECT_EQ(Run({"queues", "redrive", "mail", "#7"}), "0: 1\n-- stderr\n");
  EXPECT_EQ(queue.Pop().value().id, "#7");
  EXPECT_EQ(Run({"queues", "redrive", "mail", "--all"}), "0: 19\n-- stderr\n");
}

TEST_F(Cli, TakesNamesAndIdsAsItsListsShowThem) {
  LiveGroup group(1);
  Use(group.options(0).members[0].address);
  const Queue queue(group.master(), "ann's", {.max_attempts = 1});
  for (const char* id : {"o'brien", R"(a\nb)"}) {
    ASSERT_TRUE(queue.Push("job", {.id = id}).ok());
    ASSERT_EQ(queue.Retry(queue.Pop().value(), {.error = "KeyError('to')"}), absl::OkStatus());
  }
  EXPECT_THAT(Run({"queues"}), Ends(0, R"(ann\'s)"));
  EXPECT_THAT(Run({"queues", "dead", R"(ann\'s)"}),
              AllOf(Ends(0, R"(o\'brien)"), testing::HasSubstr("KeyError('to')")));
  EXPECT_THAT(Run({"queues", "redrive", R"(ann\'s)", R"(o\'brien)"}), Ends(0));
  EXPECT_THAT(Run({"queues", "redrive", "ann's", R"(a\nb)"}), Ends(0));  // The ID's own bytes.
}

TEST_F(Cli, ShowsAGroupAndItsKeysThroughAnyNode) {
  // A master that hears no replica for half of this refuses quorum writes.
  LiveGroup group(3, [](Options& o) { o.sentinel.down_after = absl::Seconds(5); });
  const size_t replica = (group.master_index() + 1) % 3;
  Use(group.options(0).members[replica].address);
  EXPECT_THAT(Run({"set", "cart:1", "tea"}), Ends(0, "OK"));
  EXPECT_THAT(Run({"set", "cart:1", "milk", "--if-absent"}), Ends(1));
  EXPECT_THAT(Run({"get", "cart:1"}), Ends(0, "tea"));
  EXPECT_THAT(Run({"get", "cart:1", "--details"}),
              Ends(0, absl::StrCat("version ", group.master().Get("cart:1")->version.ToString(),
                                   ", ttl none\ntea")));
  EXPECT_THAT(Run({"scan", "cart:*"}), Ends(0, "cart:1"));
  EXPECT_THAT(Run({"set", "[cart:1]", "[]"}), Ends(0));
  EXPECT_THAT(Run({"get", "[cart:1]"}), Ends(0, "[]"));
  EXPECT_THAT(Run({"del", "[cart:1]"}), Ends(0, ": 1"));
  EXPECT_TRUE(group.master().Exists("cart:1").value());
  EXPECT_THAT(Run({"del", "cart:1", "cart:2"}), Ends(0, ": 1"));
  EXPECT_THAT(Run({"get", "cart:1"}), Ends(1));
  EXPECT_THAT(Run({"status"}), Ends(0, "group test: master "));
  EXPECT_THAT(Run({"status", "--json"}), Ends(0, R"("role":{"role":"master")"));
  EXPECT_THAT(Run({"top", "-n", "1"}), Ends(0, "WRITES/S"));
  EXPECT_THAT(Run({"events", "--all"}), Ends(0, "+elected-leader"));
  EXPECT_THAT(Run({"dropped"}), Ends(0, "UNREAD"));

  EXPECT_THAT(Run({"set", "cart:3", "bread"}), Ends(0));
  ASSERT_TRUE(Eventually([&] { return group.live(replica)->Exists("cart:3").value_or(false); }));
  group.Close((replica + 1) % 3);
  group.Close(group.master_index());
  ASSERT_TRUE(
      Eventually([&] { return !group.live(replica)->status().unavailable_reason.empty(); }));
  EXPECT_THAT(Run({"status"}), Ends(1, "TAKES NO WRITES"));
  EXPECT_THAT(Run({"get", "--stale", "cart:3"}), Ends(0, "bread"));
}

TEST_F(Cli, ExplainsThatAMasterAloneRefusesOnlyQuorumWrites) {
  LiveGroup group(3);
  const size_t alone = group.master_index();
  Node& master = group.master();
  Use(group.options(0).members[alone].address);
  group.Close((alone + 1) % 3);
  group.Close((alone + 2) % 3);
  ASSERT_TRUE(Eventually([&] { return !master.status().unavailable_reason.empty(); }));
  EXPECT_TRUE(master.Set("k", "v").ok());
  EXPECT_THAT(Run({"explain"}), Ends(0, "TAKES NO QUORUM WRITES"));
  EXPECT_THAT(Run({"explain"}), Ends(0, "run `vigil-cli recover`"));
  // Until the master counts as isolated, it admits a quorum write, whose outcome stays unknown.
  ASSERT_TRUE(Eventually([&] {
    return !MayHaveBeenApplied(
        master.Set("k", "v", {.ack = Ack::kQuorum, .timeout = absl::Milliseconds(10)}).status());
  }));
  EXPECT_THAT(Run({"cache", "clear", "pages"}), Ends(3, "repeat the command"));
}

TEST_F(Cli, ChangesMembers) {
  LiveGroup group(1);
  Use(group.options(0).members[0].address);
  group.Close(0);
  Options growing = group.options(0);
  growing.join = {growing.members[0].address};
  LiveNode founder(growing);
  ProgramRun early(VIGIL_CLI_BINARY, {"member", "add", "d", "--read-replica", "-a", common_[1]});
  ASSERT_TRUE(early.AwaitLine("waiting for 'd'", absl::Seconds(60)));
  Options options = OptionsOfGroup(1, "")[0];
  options.node_id = options.members[0].name = "d";
  options.join = {group.options(0).members[0].address};
  LiveNode newcomer(options);
  EXPECT_EQ(early.AwaitEnd(absl::Seconds(60)), 0) << early.Output();
  EXPECT_THAT(Run({"member", "move", "d", "127.0.0.1:1"}), Ends(2, "'d' is running"));
  EXPECT_THAT(Run({"member", "add", "d"}), Ends(0));
  EXPECT_THAT(Run({"member", "remove", "d"}), Ends(2, "--yes"));
  EXPECT_EQ(founder->status().members.size(), 2u);
  EXPECT_THAT(Run({"member", "remove", "d", "--yes"}), Ends(0));
  EXPECT_EQ(founder->status().members.size(), 1u);
  EXPECT_TRUE(Eventually([&] { return Ends(0, "newcomer").Matches(Run({"status"})); }));
  common_.back() = "300ms";
  EXPECT_THAT(Run({"member", "add", "misspelt"}), Ends(3));
}

TEST_F(Cli, SteersAGroupAndRecoversIt) {
  LiveGroup group(3, [](Options& o) { o.sentinel.down_after = absl::Seconds(5); });
  const size_t first = group.master_index();
  const size_t second = (first + 1) % 3;
  const size_t third = (first + 2) % 3;
  const auto name = [&](size_t i) { return group.options(i).node_id; };
  Use(group.options(0).members[first].address);
  ASSERT_TRUE(
      SetKeys(group.master(), "k", 8, std::string(1 << 20, 'v'), {.ack = Ack::Replicas(2)}).ok());

  EXPECT_THAT(Run({"config", "set", "max_memory", "4mb"}), Ends(2, "--yes"));
  EXPECT_THAT(Run({"config", "set", "priority", "0"}), Ends(2, "--node"));
  EXPECT_THAT(Run({"config", "set", "group", "other"}), Ends(2, "opened again"));
  EXPECT_THAT(Run({"config", "set", "slow_log_length", "77"}), Ends(0));
  for (size_t i = 0; i < 3; ++i)
    EXPECT_EQ(group.live(i)->admin().GetOptions().slow_log_length, 77u);
  EXPECT_THAT(Run({"config", "get"}), Ends(0, " 77 "));
  EXPECT_THAT(Run({"config", "set", "priority", "0", "labels", "zone=west", "--node", name(third)}),
              Ends(0));
  EXPECT_THAT(Run({"config", "get", "labels", "--node", name(third)}), Ends(0, ": zone=west"));
  EXPECT_TRUE(Eventually([&] { return Ends(0, "zone=west").Matches(Run({"status"})); }));
  EXPECT_THAT(Run({"metrics"}), Ends(0, "vigil_keys{"));

  EXPECT_THAT(Run({"failover", "z"}), Ends(6, "explain"));
  EXPECT_THAT(Run({"failover"}), Ends(0, name(second) + " took over from " + name(first)));
  EXPECT_TRUE(Eventually([&] {
    return Ends(0, name(second) + " became master in place of " + name(first))
        .Matches(Run({"explain"}));
  }));
  EXPECT_THAT(Run({"recover", "--yes"}), Ends(6, "nothing was changed"));

  group.Close(third);
  const RawPeer elsewhere;
  const std::string address = "127.0.0.1:" + elsewhere.port();
  EXPECT_THAT(Run({"member", "move", name(third), address}), Ends(0, "moved_from"));
  EXPECT_EQ(group.live(second)->status().members.at(third).address, address);

  group.Close(second);
  Node& survivor = *group.live(first);
  ASSERT_TRUE(Eventually([&] { return survivor.admin().Recover({.dry_run = true}).ok(); }));
  const std::filesystem::path backup = folder_.path() + "/backup-2001-01-01T000000.000Z";
  create_directory(backup);
  EXPECT_THAT(Run({"backup", folder_.path(), "--keep", "1", "--node", name(first)}),
              Ends(0, "no backup was removed"));
  EXPECT_TRUE(exists(backup));
  EXPECT_THAT(Run({"recover", "--dry-run"}), Ends(0, "may be missing"));
  EXPECT_THAT(Run({"recover"}), Ends(2, "--yes"));
  EXPECT_EQ(survivor.status().members.size(), 3u);
  EXPECT_THAT(Run({"recover", "--yes"}), Ends(0, name(first) + " is the master"));
  EXPECT_THAT(Run({"set", "after", "v"}), Ends(0));
  EXPECT_EQ(survivor.KeyCount().value(), 9u);
}

TEST_F(Cli, KeepsTheLastBackupsAndRemovesNoneAfterAFailure) {
  LiveGroup group(1);
  Use(group.options(0).members[0].address);
  ASSERT_TRUE(group.master().Set("k", "v").ok());
  const std::filesystem::path folder = folder_.path() + "/backups";
  const auto oldest = folder / "backup-2001-01-01T000000.000Z",
             older = folder / "backup-2002-01-01T000000.000Z", foreign = folder / "backup-by-hand";
  const auto leftover = folder / "backup-2003-01-01T000000.000Z.unverified";
  for (const auto& each : {oldest, older, foreign, leftover}) create_directories(each);
  EXPECT_THAT(Run({"backup", relative(folder), "--keep", "1", "--node", "a"}), Ends(2, "absolute"));
  EXPECT_TRUE(exists(oldest));
  EXPECT_THAT(Run({"backup", folder, "--keep", "2", "--node", "a"}),
              AllOf(Ends(0, "intact"), Ends(0, "kept as")));
  EXPECT_TRUE(!exists(oldest) && exists(older) && exists(foreign) && !exists(leftover));

  LiveGroup lost(1);
  ASSERT_EQ(lost.master().admin().Backup(oldest), absl::OkStatus());
  EXPECT_THAT(Run({"backup", folder, "--keep", "1", "--node", "a"}), Ends(0, "an earlier group"));
  EXPECT_TRUE(exists(oldest));
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(folder), {}), 3);
}

TEST_F(Cli, BacksUpVerifiesAndRestores) {
  LiveGroup group(1);
  Use(group.options(0).members[0].address);
  ASSERT_TRUE(group.master().Set("k", "v", {.ack = Ack::kDisk}).ok());
  const std::string backup = folder_.path() + "/backup";
  EXPECT_THAT(Run({"backup", "relative"}), Ends(2, "absolute"));
  EXPECT_THAT(Run({"backup", backup}), Ends(0));
  EXPECT_THAT(Run({"verify", backup}),
              AllOf(Ends(0, "intact: group test, made 2"), Ends(0, ", 1 keys")));
  EXPECT_THAT(Run({"verify", folder_.path()}), Ends(6));
  const Options options = OptionsOfGroup(1, folder_.path())[0];
  EXPECT_THAT(Run({"restore", backup, options.data_dir, "--group", "test", "--node", "a",
                   "--member", "a=" + options.members[0].address}),
              Ends(0, "restored"));
  LiveNode restored(options);
  ASSERT_TRUE(restored.status().ok()) << restored.status();
  EXPECT_EQ(restored->Get("k").value().data, "v");
}

TEST_F(Cli, MigratesTheDataDirOfAnOldVersion) {
  const std::string old = folder_.path() + "/old";
  std::filesystem::copy(VIGIL_SOURCE_DIR "/tests/cluster/testdata/formats/0.1/b", old);
  Options alone;
  alone.data_dir = folder_.path() + "/new";
  EXPECT_THAT(Run({"restore", old, alone.data_dir}),
              Ends(0, "restored: group test, a data_dir of an earlier version"));
  LiveNode migrated(alone);
  ASSERT_EQ(migrated.status(), absl::OkStatus());
  EXPECT_EQ(migrated->Get("counter").value().data, "42");
}

TEST_F(Cli, AMistakeGetsAnExitStatusAndItsReason) {
  LiveGroup group(1, [](Options& o) {
    o.security = {.secrets = {"what only members know"}, .clients = {{"what readers know"}}};
  });
  EXPECT_THAT(Run({"--help"}), Ends(0, "Exit status"));
  EXPECT_THAT(Run({"status"}), Ends(2, "--address"));
  EXPECT_THAT(Run({"stats"}), Ends(2, "did you mean 'status'?"));
  EXPECT_THAT(Run({"member", "remvoe", "d"}), Ends(2, "mean 'remove'?"));
  EXPECT_THAT(Run({"frobnicate"}), Ends(2, "see --help"));
  EXPECT_THAT(Run({"status", "-a", "nowhere"}), Ends(2, "host:port"));
  const RawPeer silent;
  const std::string nobody = "127.0.0.1:" + silent.port();
  EXPECT_THAT(Run({"status", "-a", nobody}), Ends(3, nobody));
  ASSERT_EQ(listen(silent.fd(), 1), 0);
  EXPECT_THAT(Run({"status", "-a", nobody, "--timeout", "100ms"}), Ends(3, nobody));

  Use(group.options(0).members[0].address);
  EXPECT_THAT(Run({"status"}), Ends(4, "secret"));
  const std::string secret = folder_.path() + "/secret";
  std::ofstream(secret) << "what readers know\n";
  EXPECT_THAT(Run({"scan", "--secret-file", secret}), Ends(0));
  EXPECT_THAT(Run({"set", "k", "v", "--secret-file", secret}), Ends(4, "read-only"));
  std::ofstream(secret) << "what readers know \n";
  EXPECT_THAT(Run({"scan", "--secret-file", secret}), Ends(4, "ends with a space"));
}

}  // namespace
}  // namespace vigil::test
