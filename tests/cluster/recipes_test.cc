// The recipes of docs/recovery.md, as an operator follows them. Each has a test that is named after
// it, and that runs exactly the commands which the recipe has.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "tests/cluster/live_group.h"
#include "tests/cluster/program_run.h"
#include "tests/support/damage.h"
#include "tests/support/process/free_port.h"
#include "vigil/vigil.h"

namespace vigil::recipes {
namespace {

using test::Eventually;
using testing::ContainsRegex;
using testing::HasSubstr;
using Commands = std::set<std::string>;  // each without "vigil-cli "

// "There is no master." becomes "ThereIsNoMaster".
std::string TestNameOf(const std::string& title) {
  std::string name;
  char before = ' ';
  for (const char c : title) {
    if (absl::ascii_isalnum(c)) name += before == ' ' ? absl::ascii_toupper(c) : c;
    if (c != '`') before = c;
  }
  return name;
}

Commands CommandsIn(const std::string& recipe) {
  const std::string program = "vigil-cli ";
  const std::string text = absl::StrReplaceAll(recipe, {{"\\\n  ", ""}});
  Commands commands = {"status"};  // each recipe begins with it
  for (size_t at = 0; (at = text.find(program, at)) != std::string::npos;) {
    at += program.size();
    commands.emplace(
        absl::StripTrailingAsciiWhitespace(text.substr(at, text.find_first_of("`#\n", at) - at)));
  }
  return commands;
}

// By the name of the test. A recipe begins with its title in bold.
std::map<std::string, Commands> RecipesOfTheGuide() {
  std::stringstream file;
  file << std::ifstream(VIGIL_SOURCE_DIR "/docs/recovery.md").rdbuf();
  const std::string guide = file.str();
  const size_t begin = guide.find("\n## Troubleshooting\n");
  const std::vector<std::string> texts =
      absl::StrSplit(guide.substr(begin, guide.find("\n## ", begin + 1) - begin), "\n\n**");
  std::map<std::string, Commands> recipes;
  for (size_t i = 1; i < texts.size(); ++i)
    recipes[TestNameOf(texts[i].substr(0, texts[i].find("**")))] = CommandsIn(texts[i]);
  return recipes;
}

TEST(Recipes, EachHasItsTest) {
  std::set<std::string> tests;
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *all.GetTestSuite(i);
    if (std::string(suite.name()) != "Recipe") continue;
    for (int j = 0; j < suite.total_test_count(); ++j) tests.emplace(suite.GetTestInfo(j)->name());
  }
  std::set<std::string> recipes;
  for (const auto& each : RecipesOfTheGuide()) recipes.insert(each.first);
  EXPECT_EQ(tests, recipes);
}

// The group "shop" of the guide. Its master is a, and all members have the key "k".
class Recipe : public testing::Test {
 protected:
  static constexpr size_t kA = 0, kB = 1, kC = 2;

  void SetUp() override {
    ASSERT_EQ(group_.master_index(), kA);
    ASSERT_TRUE(node(kA).Set("k", "v", {.ack = Ack::Replicas(2)}).ok());
    for (size_t i : {kA, kB, kC}) {
      const MemberAddress& member = group_.options(i).members[i];
      addresses_.push_back(member.address);
      places_["shop-" + member.name + ".internal:7001"] = member.address;
    }
    places_["/var/lib/shop"] = group_.options(kA).data_dir;
    places_["/var/backups"] = folder_.path();
  }
  void TearDown() override {
    if (HasFatalFailure()) return;
    EXPECT_EQ(run_,
              RecipesOfTheGuide()[testing::UnitTest::GetInstance()->current_test_info()->name()]);
  }

  // Runs a command as the recipe spells it. `keys` stand for what the operator would do at the
  // terminal. Returns "exit status: output".
  std::string Cli(const std::string& command, const std::vector<std::string>& keys = {}) {
    run_.insert(command);
    std::vector<std::string> words = absl::StrSplit(absl::StrReplaceAll(command, places_), ' ');
    words.insert(words.end(), keys.begin(), keys.end());
    words.insert(words.end(), {"--address", addresses_[kA] + "," + addresses_[kB]});
    if (!absl::StrContains(command, "--timeout")) words.insert(words.end(), {"--timeout", "30s"});
    test::ProgramRun run(VIGIL_CLI_BINARY, words);
    const int status = run.AwaitEnd(absl::Seconds(60));
    return absl::StrCat(status, ": ", run.Output());
  }
  // For a command that only looks: returns its output once that matches.
  std::string Await(const std::string& command, const testing::Matcher<std::string>& matcher,
                    const std::vector<std::string>& keys = {}) {
    std::string output;
    Eventually([&] { return matcher.Matches(output = Cli(command, keys)); });
    EXPECT_THAT(output, matcher);
    return output;
  }
  static testing::Matcher<std::string> Says(const std::string& pattern, int status = 0) {
    return AllOf(testing::StartsWith(absl::StrCat(status, ": ")), ContainsRegex(pattern));
  }

  Node& node(size_t i) { return *group_.live(i); }
  void CloseAll() {
    for (size_t i : {kC, kB, kA}) group_.Close(i);
  }
  void Wipe(size_t i) { std::filesystem::remove_all(group_.options(i).data_dir); }
  static bool IsMemberWith(Node& member, const std::string& key) {
    return Eventually([&] {
      const NodeStatus status = member.status();
      return status.kind == MemberKind::kMember && !status.loading &&
             member.Exists(key).value_or(false);
    });
  }
  static bool TakesQuorumWrites(Node& member) {
    return Eventually([&] { return member.Set("after", "v", {.ack = Ack::kQuorum}).ok(); });
  }
  static std::string FreeAddress() {
    return absl::StrCat("127.0.0.1:", process::FreePorts(1).value()[0]);
  }
  // Opens the new node d, and waits until it follows a.
  Node& OpenNewNode() {
    new_node_ = std::make_unique<test::LiveNode>(Options{.group = "shop",
                                                         .node_id = "d",
                                                         .members = {{"d", FreeAddress()}},
                                                         .join = addresses_,
                                                         .data_dir = folder_.path() + "/d"});
    EXPECT_TRUE(Eventually([&] { return (*new_node_)->Exists("k").value_or(false); }));
    return **new_node_;
  }

  const TempDir folder_;
  test::LiveGroup group_{3, [](Options& o) {
                           o.group = "shop";
                           o.priority = o.node_id == "a" ? 1 : 100;
                           o.sentinel.down_after = absl::Seconds(2);
                           o.max_memory = 1 << 20;
                           o.eviction = Eviction::kNoEviction;
                         }};
  std::unique_ptr<test::LiveNode> new_node_;
  std::vector<std::string> addresses_;
  std::map<std::string, std::string> places_;  // those of the guide, and ours
  Commands run_ = {"status"};
};

TEST_F(Recipe, AMemberIsDownAndWillReturn) {
  group_.Close(kC);
  ASSERT_TRUE(node(kA).Set("missed", "v").ok());
  group_.Open(kC);
  // Its epoch, index, lag and keys.
  Await("top", Says("\nc .* replica +ok +[0-9]+ +[0-9]+ +0 +2 "), {"-n", "1"});
}

TEST_F(Recipe, AMemberHasLostItsDisk) {
  group_.Close(kC);
  Wipe(kC);
  group_.Open(kC);
  Await("status", Says("\nc +[^ ]+ +member +[a-z]+ +ok "));
  EXPECT_TRUE(IsMemberWith(node(kC), "k"));
}

TEST_F(Recipe, CopiesDiffer) {
  group_.Close(kC);
  group_.options(kC).auto_repair = false;
  group_.Open(kC);
  ASSERT_TRUE(node(kA).Set("big", std::string(3000, 'v')).ok());
  ASSERT_TRUE(IsMemberWith(node(kC), "big"));
  Await("check", Says("3 of 3 copies were compared"));
  FlipBit(node(kC), "big");
  EXPECT_THAT(Cli("check"), Says("\nc differs from the majority .* in 'big'", 1));
  EXPECT_THAT(Cli("status"), Says("\nc +[^ ]+ +member +replica +differs ", 1));
  EXPECT_THAT(Metrics(node(kA).status()), ContainsRegex("\nvigil_differing_copies[^ ]* 1\n"));
  group_.Close(kC);
  group_.options(kC).auto_repair = true;
  group_.Open(kC);
  Await("check", Says("3 of 3 copies were compared"));
}

TEST_F(Recipe, AMembersMachineIsGoneForGood) {
  group_.Close(kC);
  Node& d = OpenNewNode();
  EXPECT_THAT(Cli("member replace c d --timeout 10m"), Says("d has replaced c"));
  EXPECT_TRUE(IsMemberWith(d, "k"));
  group_.Close(kB);
  EXPECT_TRUE(TakesQuorumWrites(d));
}

TEST_F(Recipe, AMemberNeedsAnotherAddress) {
  group_.Close(kC);
  const std::string address = places_["shop-c2.internal:7001"] = FreeAddress();
  EXPECT_THAT(Cli("member move c shop-c2.internal:7001"), Says("moved_from"));
  Options& options = group_.options(kC);
  options.moved_from = std::exchange(options.members[kC].address, address);
  group_.Open(kC);
  group_.Close(kB);
  EXPECT_TRUE(TakesQuorumWrites(node(kC)));
  EXPECT_EQ(node(kC).status().full_syncs, 0u);
}

TEST_F(Recipe, TheMastersMachineNeedsMaintenance) {
  EXPECT_THAT(Cli("failover b"), Says("b took over from a in [0-9]+ ms; nothing was lost"));
  EXPECT_THAT(Cli("config set priority 0 --node a"), Says("a: OK"));
  ASSERT_TRUE(Eventually([&] { return node(kB).status().candidates.at(kA).priority == 0; }));
  group_.Close(kB);
  EXPECT_EQ(group_.AwaitNextMaster(), int{kC});
}

TEST_F(Recipe, ThereWasAFailoverAndNobodyKnowsWhy) {
  node(kA).SetHealth(absl::UnavailableError("no connection to the database"));
  Await("explain", Says("became master in place of a.*application is unhealthy"));
  Await("events", Says("[+]new-master . took over from a"));
  EXPECT_THAT(Cli("config set down_after 3s"), Says("c: OK"));
  for (size_t i : {kA, kB, kC}) {
    EXPECT_EQ(node(i).admin().GetOptions().sentinel.down_after, absl::Seconds(3));
  }

  // Regression test: a master that is stopped may take the report of its handover along. Then the
  // failover before it was called the last.
  const auto stopped = static_cast<size_t>(group_.AwaitNextMaster());
  const std::string name = group_.options(stopped).node_id;
  group_.Close(stopped);
  Await("explain", Says("record of how . became master|in place of " + name));
}

TEST_F(Recipe, ThereIsNoMaster) {
  CloseAll();
  Wipe(kC);
  group_.Open(kA);
  Await("status", Says("TAKES NO WRITES: b and c are down.\nStart them, or run "
                       "`vigil-cli recover` if they are gone for good.\n\n",
                       1));
  group_.Open(kB);
  group_.Open(kC);
  Await("status", Says("group shop: master "));
  EXPECT_TRUE(IsMemberWith(node(kC), "k"));
}

TEST_F(Recipe, ReadsAreRefusedAsStale) {
  CloseAll();
  group_.options(kA).max_staleness = Options().max_staleness;
  group_.Open(kA);
  Await("status", Says("b and c are down", 1));
  EXPECT_THAT(node(kA).Get("k").status().ToString(), HasSubstr("no quorum has confirmed"));
  EXPECT_THAT(Cli("get --stale", {"k"}), Says("v\n"));
  group_.Open(kB);
  EXPECT_TRUE(Eventually([&] { return node(kA).Get("k").ok(); }));
}

TEST_F(Recipe, AMajorityIsGoneForGood) {
  group_.Close(kB);
  group_.Close(kC);
  Await("recover --dry-run", Says("survivors: +a\nremoved: +b, c\n"));
  EXPECT_THAT(Cli("recover", {"--yes"}), Says("recovered: a is the master"));
  Node& d = OpenNewNode();
  EXPECT_THAT(Cli("member add d"), Says("d is a member"));
  EXPECT_TRUE(TakesQuorumWrites(d));
}

TEST_F(Recipe, MemoryIsFull) {
  const auto fill = [&] { return test::SetKeys(node(kA), "big", 20, std::string(100'000, 'v')); };
  ASSERT_TRUE(absl::IsResourceExhausted(fill()));
  EXPECT_THAT(Cli("config set max_memory 8gb"), Says("c: OK"));
  EXPECT_EQ(fill(), absl::OkStatus());
  group_.Close(kC);
  group_.Open(kC);
  Await("status", Says("\nc: max_memory is 1048576 .* but 8589934592 in its"));
  group_.Close(kC);
  group_.options(kC).max_memory = size_t{8} << 30;
  group_.Open(kC);
  EXPECT_THAT(Cli("status"), Not(HasSubstr("max_memory")));
}

TEST_F(Recipe, ANodeIsRefused) {
  const Options right = group_.options(kC);
  const std::pair<const char*, void (*)(Options&)> mistakes[] = {
      {"secret", [](Options& o) { o.security.secrets = {"what only c knows"}; }},
      {"group .shed.", [](Options& o) {
         o.group = "shed";
         o.data_dir.clear();
       }}};
  for (const auto& [reason, make] : mistakes) {
    group_.Close(kC);
    make(group_.options(kC) = right);
    group_.Open(kC);
    Await("status", Says(reason, 1));
  }
  group_.Close(kC);
  group_.options(kC) = right;
  group_.Open(kC);
  Await("status", Says("\nc .* replica +ok "));
}

TEST_F(Recipe, AReplicaLagsOrWritesAreSlow) {
  ASSERT_TRUE(node(kA).admin().SetOptions({.slow_log_threshold = absl::ZeroDuration()}).ok());
  ASSERT_TRUE(node(kA).Set("culprit", std::string(100'000, 'v')).ok());
  EXPECT_THAT(Cli("top", {"-n", "1"}), Says(" LAG "));
  EXPECT_THAT(Cli("info persistence --node b"), Says("durable"));
  EXPECT_THAT(Cli("info slowlog"), Says("culprit"));
  ASSERT_TRUE(Eventually([&] {
    for (int i = 0; i < 1000; ++i) EXPECT_TRUE(node(kA).GetPinned("culprit").ok());
    return !node(kA).status().hot_keys.empty();
  }));
  EXPECT_THAT(Cli("info hotkeys"), Says("culprit"));
  EXPECT_THAT(Cli("info bigkeys"), Says("# Bigkeys"));
}

TEST_F(Recipe, WritesAreRefused) {
  ASSERT_FALSE(node(kA).Set("big", std::string(2 << 20, 'v')).ok());
  EXPECT_THAT(Cli("info errorstats"), Says("errorstat_OOM:count=1"));
}

TEST_F(Recipe, AFailoverHasLostWrites) {
  group_.CloseReplicas();
  ASSERT_TRUE(node(kA).Set("order:7", "paid").ok());
  group_.Close(kA);
  group_.OpenReplicas();
  ASSERT_GE(group_.AwaitNextMaster(), 0);
  group_.Open(kA);
  const auto lists_it = Says("\na +1 .*/dropped/.*log\nb +0 ");
  ASSERT_TRUE(Eventually([&] { return node(kA).status().dropped_writes > 0; }));
  EXPECT_THAT(Cli("dropped"), lists_it);
  const std::string file = node(kA).status().dropped_file;

  // Regression test: the restart made it 0.
  group_.Close(kA);
  group_.Open(kA);
  EXPECT_THAT(Cli("dropped"), lists_it);
  places_["FILE"] = std::filesystem::path(file).filename();
  EXPECT_THAT(Cli("dropped /var/lib/shop/dropped/FILE"), Says("set\t0\torder:7\tpaid"));
  std::filesystem::remove(file);
  EXPECT_THAT(Cli("dropped"), Says("\na +0 "));
}

TEST_F(Recipe, KeysWereFlushedOrDeletedByMistake) {
  ASSERT_TRUE(Queue(node(kA), "mail").Push("before").ok());
  ASSERT_TRUE(node(kA).admin().Checkpoint().ok());
  ASSERT_TRUE(node(kA).Set("order:7", "paid").ok());
  const uint64_t flush = node(kA).FlushAll().value().index;
  ASSERT_TRUE(Queue(node(kA), "mail").Push("after").ok());
  ASSERT_TRUE(node(kA).Set("later", "v", {.ack = Ack::Replicas(2)}).ok());
  const std::string old_lineage = node(kA).status().lineage;

  EXPECT_THAT(Cli("backup /var/backups/shop-mistake --node a"), Says("backed up"));
  Await("events", Says(absl::StrCat("[+]flush at index ", flush, "\n")));
  EXPECT_THAT(Cli("log /var/backups/shop-mistake --kind flushed"),
              Says(absl::StrCat("^0: ", flush, "\tflushed\t0\t.*from ", flush - 2, " to ")));
  EXPECT_THAT(Cli("log /var/backups/shop-mistake --key order:7"),
              AllOf(Says("\tset\t0\torder:7\tpaid\n"), Not(HasSubstr("later"))));
  CloseAll();
  for (size_t i : {kA, kB, kC}) Wipe(i);
  const auto restore = [&](uint64_t index) {
    places_["1041"] = absl::StrCat(index);
    return Cli(
        "restore /var/backups/shop-mistake /var/lib/shop --to-index 1041 --group shop --node a "
        "--member a=shop-a.internal:7001,b=shop-b.internal:7001,c=shop-c.internal:7001");
  };
  EXPECT_THAT(restore(flush - 3), Says("Nothing was restored", 6));
  EXPECT_THAT(restore(flush - 1), Says("restored"));
  for (size_t i : {kB, kA, kC}) group_.Open(i);
  ASSERT_EQ(group_.AwaitNextMaster(), int{kA});
  for (size_t i : {kA, kB, kC}) {
    ASSERT_TRUE(IsMemberWith(node(i), "order:7"));
    EXPECT_TRUE(node(i).Exists("k").value());
    EXPECT_FALSE(node(i).Exists("later").value());
    EXPECT_EQ(Queue(node(i), "mail").status().value().ready, 1u);
    EXPECT_NE(node(i).status().lineage, old_lineage);
  }
  EXPECT_TRUE(TakesQuorumWrites(node(kB)));
}

TEST_F(Recipe, TheDataAreWrongOrAllDisksAreLost) {
  EXPECT_THAT(Cli("backup /var/backups/shop-monday --node b"), Says("backed up"));
  // First all have `members`. Then ever more have `join`, at last the restored one.
  for (const std::vector<size_t>& joining : std::vector<std::vector<size_t>>{{}, {kB, kC}, {kA}}) {
    ASSERT_TRUE(node(kA).Set("wrong", "v", {.ack = Ack::kQuorum}).ok());
    CloseAll();
    for (size_t i : {kA, kB, kC}) Wipe(i);
    EXPECT_THAT(Cli("verify /var/backups/shop-monday"), Says("intact"));
    EXPECT_THAT(Cli("restore /var/backups/shop-monday /var/lib/shop --group "
                    "shop --node a "
                    "--member a=shop-a.internal:7001,b=shop-b.internal:7001,"
                    "c=shop-c.internal:7001"),
                Says("restored"));
    for (size_t i : joining) {
      Options& options = group_.options(i);
      options.members = {{options.node_id, addresses_[i]}};
      options.join = addresses_;
    }
    for (size_t i : {kB, kA, kC}) group_.Open(i);
    ASSERT_EQ(group_.AwaitNextMaster(), int{kA}) << node(kA).status().unavailable_reason;
    for (size_t i : {kA, kB, kC}) {
      EXPECT_TRUE(IsMemberWith(node(i), "k"));
      EXPECT_FALSE(node(i).Exists("wrong").value());
    }
  }
}

}  // namespace
}  // namespace vigil::recipes
