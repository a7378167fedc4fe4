// Vigil and the real redis-server get the same commands, and must give the same replies,
// notifications and data. forms/README.md tells how to add commands.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "tests/support/group.h"
#include "tests/support/process/child.h"
#include "tests/support/temp_dir.h"
#include "tests/vigil/redis/differential/client_pair.h"
#include "tests/vigil/redis/differential/forms.h"
#include "tests/vigil/redis/differential/round.h"
#include "tests/vigil/redis/socket_client.h"
#include "vigil/redis.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

constexpr char kEvents[] = "KEg$lshztn";

class Differential : public testing::Test {
 protected:
  explicit Differential(const std::string& group = "string") : forms_(ReadForms(group)) {}

  void SetUp() override {
    if (forms_.needs_new_redis && !HasNewRedis())
      GTEST_SKIP() << "new-redis-server is not in PATH: .ci/setup tools";
    // A blocked command times out only at a tick.
    auto redis = process::Child::Spawn(
        peer_, {"--port", "0", "--unixsocket", sockets_.theirs, "--save", "", "--hz", "500",
                "--dir", folder_.path(), "--logfile", "log", "--notify-keyspace-events", kEvents});
    ASSERT_TRUE(redis.ok()) << redis.status();
    redis_ = *std::move(redis);
    ASSERT_TRUE(
        test::Eventually([&] { return SocketClient(sockets_.theirs)("ping") == "+PONG\r\n"; }));
    Open({});
  }
  void Open(const Options& options) {
    server_.reset();
    node_.reset();
    node_ = Node::Open(options).value();
    Serve(*node_);
  }
  void Serve(Node& node) {
    server_.reset();
    server_ = RedisServer::Start(node, {.port = std::nullopt,
                                        .unix_socket = sockets_.ours,
                                        .threads = 2,
                                        .write_timeout = absl::Minutes(1),
                                        .forward_writes = group_ != nullptr,
                                        .notify_keyspace_events = kEvents,
                                        .script_time_limit = absl::ZeroDuration()})
                  .value();
  }
  ClientPair Connect() { return ClientPair(sockets_, forms_); }

  Forms forms_;
  std::string peer_ = HasNewRedis() ? "new-redis-server" : "redis-server";
  const TempDir folder_;
  const Sockets sockets_{folder_.path() + "/vigil", folder_.path() + "/redis"};
  std::unique_ptr<process::Child> redis_;
  std::unique_ptr<Node> node_;
  std::unique_ptr<test::Group> group_;
  std::unique_ptr<RedisServer> server_;
};

// For what has changed since Redis 7.0.
class NewDifferential : public Differential {
 protected:
  NewDifferential() { forms_.needs_new_redis = true; }
};

// For the list of commands: Vigil is not meant to have all of Redis 8.
class OldDifferential : public Differential {
 protected:
  OldDifferential() { peer_ = "redis-server"; }
};

class RandomCommands : public Differential, public testing::WithParamInterface<std::string> {
 protected:
  RandomCommands() : Differential(GetParam()) {}

  testing::AssertionResult AgreeFor(uint64_t rounds, Round::Start start) {
    const auto number = [](const char* name, uint64_t otherwise) {
      return std::getenv(name) ? std::stoull(std::getenv(name)) : otherwise;
    };
    const uint64_t first = number("VIGIL_SEED", 1);
    for (uint64_t seed = first; seed < first + number("VIGIL_SEEDS", rounds); ++seed) {
      Connect().DeleteAllKeys();
      if (auto agreed = Round(sockets_, forms_, seed).Run(start); !agreed)
        return agreed << "\nReplay: VIGIL_SEED=" << seed << " VIGIL_TRACE=1";
    }
    return Connect().AgreeAfterRestoring();
  }
};

TEST_P(RandomCommands, OnSmallValues) { EXPECT_TRUE(AgreeFor(12, Round::Start::kEmpty)); }

TEST_P(RandomCommands, OnLargeValuesAndAfterARestart) {
  Options options;
  options.data_dir = folder_.path() + "/data";
  Open(options);
  ASSERT_TRUE(AgreeFor(4, Round::Start::kFilled));
  Open(options);
  EXPECT_TRUE(Connect().AgreeOnData());
}

TEST_P(RandomCommands, ThroughAReplicaAndOnEveryNode) {
  group_ = std::make_unique<test::Group>(
      3, test::InMemory([](Options& options) { options.sentinel.down_after = absl::Seconds(10); }));
  const auto serve_when_level = [this](int i) {
    Node& node = (*group_)[i];
    // In a database that is not compared.
    const std::string mark = std::to_string(i);
    ASSERT_TRUE(test::Master(*group_).Set(mark, "", {.database = 9}).ok());
    ASSERT_TRUE(test::Eventually(
        [&] { return node.Get(mark, {.database = 9}).ok() && !node.status().loading; }));
    Serve(node);
  };
  const int forwarding = group_->replicas()[0];
  const int restarted = group_->replicas()[1];
  serve_when_level(forwarding);
  {
    const auto masters = RedisServer::Start(
        test::Master(*group_),
        {.port = 0, .notify_keyspace_events = kEvents, .script_time_limit = absl::ZeroDuration()});
    ASSERT_TRUE(AgreeFor(1, Round::Start::kFilled));
  }
  // Now the replica runs the commands. In a transaction that writes, these need the master.
  forms_.DropCommon({"flushdb", "flushall", "swapdb", "keys", "scan", "dbsize", "randomkey"});
  ASSERT_TRUE(AgreeFor(1, Round::Start::kFilled));
  group_->Restart(restarted);
  for (const int i : {group_->master(), restarted}) {
    serve_when_level(i);
    EXPECT_TRUE(Connect().AgreeOnData());
  }
}

std::string GroupName(const testing::TestParamInfo<std::string>& group) { return group.param; }
INSTANTIATE_TEST_SUITE_P(Redis, RandomCommands, testing::ValuesIn(FormGroups()), GroupName);

TEST_F(NewDifferential, ConversationsAreTheSameUntilTheConnectionCloses) {
  for (const char* lines : {"subscribe a b a;psubscribe c*;ssubscribe d;ping;ping x;get a;client "
                            "id;unsubscribe b x;"
                            "unsubscribe;unsubscribe;punsubscribe;sunsubscribe;ping;subscribe "
                            "a;reset;ping",
                            "multi;subscribe a;select 1;client setname n;get a;exec;reset;client "
                            "getname",
                            "pubsub channels;pubsub channels a b;pubsub numsub a;pubsub "
                            "numpat;pubsub shardnumsub;"
                            "pubsub x;pubsub;spublish a b",
                            "client reply off;ping;nonsense;client reply skip;client reply "
                            "on;client reply skip;"
                            "echo 1;echo 2;client reply x",
                            "client reply off;subscribe a b;ping;unsubscribe a b;client reply on;"
                            "client reply skip;psubscribe a;ping",
                            // Redis leaves out WRONGPASS behind other replies.
                            "auth a b;auth;auth x;auth default x;auth a b c;hello 4;hello x;hello "
                            "3 auth;"
                            "hello 2 setname \"a b\"",
                            "hello 3 auth a b;ping",
                            "client setinfo LIB-NAME x;client setinfo lib-ver \"1 2\";client "
                            "setinfo x y;"
                            "client no-touch on;client no-touch x;client kill maxage 0;client kill "
                            "maxage x;"
                            "client kill maxage 9999;waitaof 2 0 0;waitaof 0 -1 0;waitaof 0 0 "
                            "-1;waitaof 1 0 0;"
                            "waitaof 0 0 0;waitaof 0 1 1;latency histogram nonsense;command "
                            "getkeys get",
                            "zadd n 1e15 a 1e17 b 1.5e20 c 1e-4 d 1e-6 e 1e-7 f 1.2345e-5 g "
                            "123456789.12345679 h "
                            "4611686018427387904 i 9223372036854775807 j 1.2345678901234568e22 k "
                            "-1.25e-10 l "
                            "0.00123456789 m 5e-324 n 1.1 o -inf p 1234.5678901 q;zrange n 0 -1 "
                            "withscores",
                            "client;client kill x;client kill id 0;client kill id 99999;client "
                            "kill type x;"
                            "client kill user x;client kill skipme x;client kill addr x y;client "
                            "list x;"
                            "client list id 99999;client list type master;client unblock "
                            "99999;client unblock 1 x;"
                            "client pause x;client pause -1;client pause 0 x;client pause 0 "
                            "write;client unpause;"
                            "client no-evict on;client no-evict x",
                            "client getredir;client trackinginfo;client caching yes;client "
                            "tracking x;client tracking on x;"
                            "client tracking on prefix a;client tracking on redirect 99999;client "
                            "tracking on optin optout;client tracking on bcast optin;"
                            "client tracking on optin noloop;client caching no;client caching "
                            "yes;client trackinginfo;ping;client trackinginfo;"
                            "client tracking on optout;client tracking on bcast;client tracking "
                            "off;client tracking on bcast prefix b prefix a;client "
                            "trackinginfo;reset;client getredir",
                            "command getkeys mset a 1 b 2;command getkeys ping x;command getkeys x "
                            "y;"
                            "command getkeys get a b;command info x;command list filterby pattern "
                            "GETR*;"
                            "command list x;get|x y;client|id y",
                            "set k v ex 9223372036854775807;expire k 9223372036854775807;set k 1;"
                            "pexpire k 9223372036854775807;expire k -9223372036854775808;"
                            "decrby k -9223372036854775808;setrange k 536870912 x;setbit k "
                            "4294967296 1;"
                            "select 4294967296;move k 4294967296;copy k l db 4294967296;swapdb 0 "
                            "4294967296;"
                            "object encoding k;object idletime x;object x k;scan x;pexpire k "
                            "-1;exists k",
                            "config set hash-max-ziplist-entries 1 hash-max-ziplist-value 2 "
                            "set-max-intset-entries 1 zset-max-ziplist-entries 1 "
                            "zset-max-listpack-value 2;"
                            "config set set-max-listpack-entries 2 set-max-listpack-value 2;"
                            "sadd u abc;object encoding u;sadd v a b c;object encoding v;"
                            "hsetex x ex 9000 fields 1 a b;object encoding x;"
                            "config get zset-max-ziplist-value;rpush l a;object encoding l;"
                            "hset h a bb;object encoding h;hset h b c;object encoding h;hset i a "
                            "bbb;object encoding i;"
                            "sadd s 1;object encoding s;sadd r 1 2;object encoding r;sadd t "
                            "01;object encoding t;"
                            "zadd y 1 aa;object encoding y;zadd y 1 b;object encoding y;zadd z 1 "
                            "aaa;object encoding z",
                            "set e v exat 8000000000;expireat e 8000000000;expireat e 8000000000 "
                            "gt;expireat e 8000000000 lt",
                            "pfadd p a;append p hello;pfcount p;pfmerge q p;setrange p 4 x;pfadd p",
                            "ping;*1\r\n$x", "ping;*1\r\nx", "*x", "echo \"a", "*0\r\n*-1;;ping"}) {
    SCOPED_TRACE(lines);
    ClientPair pair = Connect();
    const std::string bytes = absl::StrReplaceAll(std::string(lines) + ";quit;", {{";", "\r\n"}});
    pair.ours.Send(bytes);
    pair.theirs.Send(bytes);
    EXPECT_THAT(pair.ours.Rest(), testing::ElementsAreArray(pair.theirs.Rest()));
  }
}

#ifdef VIGIL_HAS_LUA
TEST_F(NewDifferential, ScriptsGiveTheSameRepliesAndErrors) {
  for (const char* hello : {"hello 2", "hello 3"}) {
    ClientPair pair = Connect();
    pair.ours(hello);
    pair.theirs(hello);
    std::ifstream file(VIGIL_SOURCE_DIR "/tests/vigil/redis/lua/scripts.txt");
    ASSERT_TRUE(file.is_open());
    for (std::string line; std::getline(file, line);) {
      if (line.empty() || line.starts_with("--")) continue;
      EXPECT_TRUE(pair.Agree(line[0] == '>' ? SplitWords(line.substr(1)).value()
                                            : Words{"eval", line, "1", "key", "a", "b"}));
    }
  }
}
#endif

std::set<std::string> CommandsOf(SocketClient& client) {
  std::set<std::string> names;
  for (const std::string& name : ElementsOf(client("command list"))) names.insert(BulkOf(name));
  return names;
}

TEST_F(NewDifferential, UsersAreRefusedAndLoggedAlike) {
  ClientPair admin = Connect(), client = Connect();
  std::ifstream file(VIGIL_SOURCE_DIR "/tests/vigil/redis/acl.txt");
  ASSERT_TRUE(file.is_open());
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('#')) continue;
#ifndef VIGIL_HAS_LUA
    if (line.starts_with("> eval")) continue;
#endif
    ClientPair& pair = line[0] == '>' ? client : admin;
    line.erase(0, line[0] == '>');
    EXPECT_EQ(pair.ours(line), pair.theirs(line)) << line;
  }
  const auto log = [](SocketClient& of) {
    Words entries = ElementsOf(of("acl log 100"));
    for (std::string& entry : entries) entry.erase(entry.find("age-seconds"));
    return entries;
  };
  EXPECT_THAT(log(admin.ours), testing::ElementsAreArray(log(admin.theirs)));
}

TEST_F(NewDifferential, EachCommandNeedsTheSameRights) {
  ClientPair pair = Connect();
  const Words users = {"+@all",
                       "+@all %R~* &1",
                       "+@all %W~* &?",
                       "+@all ~1 %R~*",
                       "+@all ~1 %W~*",
                       "+@all %R~1 %W~[^1]",
                       "+@all %W~[12] %R~[^1]",
                       "~* &* +@read +@admin -@fast +client -client|id +get|1",
                       "+@all -@write ~1 (+@write -@list ~[12]) (+@pubsub &[^e])"};
  const auto agree = [&](const std::string& line) {
    EXPECT_EQ(pair.ours(line), pair.theirs(line)) << line;
  };
  for (size_t i = 0; i < users.size(); ++i) agree(absl::StrCat("acl setuser ", i, " ", users[i]));
  const std::set<std::string> theirs = CommandsOf(pair.theirs);
  for (const std::string& name : CommandsOf(pair.ours)) {
    if (!theirs.contains(name) || name == "cluster") continue;  // ours has no subcommands
    const Words info = ElementsOf(ElementsOf(pair.ours("command info " + name)).at(0));
    const int arity = std::stoi(info.at(1).substr(1));
    const char* const tail =
        name.starts_with("xread") ? " group g c streams 1 2 0 0" : " 1 2 c d e store g h";
    Words words = absl::StrSplit(name + tail, absl::ByAnyChar(" |"));
    if (arity > 0 || name == "sort_ro") words.resize(std::abs(arity));
    for (size_t i = 0; i < users.size(); ++i)
      agree(absl::StrCat("acl dryrun ", i, " ", absl::StrJoin(words, " ")));
  }
}

TEST_F(NewDifferential, EveryDataCommandHasAForm) {
  std::set<std::string> covered;
  for (const std::string& group : FormGroups()) {
    const Forms forms = ReadForms(group);
    for (const auto& list : {forms.own, forms.common}) {
      for (const Words& form : list) {
        covered.insert(form[0]);
        if (form.size() > 1) covered.insert(form[0] + "|" + form[1]);
      }
    }
  }
  SocketClient client(sockets_.ours);
  for (const std::string& name : CommandsOf(client)) {
    const std::string categories =
        ElementsOf(ElementsOf(client("command info " + name)).at(0)).at(6);
    // lua/scripts.txt has those of FUNCTION. Redis has no recipes, such as QUEUE.PUSH.
    if (covered.contains(name) || name.starts_with("function|") || name.find('.') != name.npos)
      continue;
    EXPECT_THAT(categories, testing::Not(testing::ContainsRegex("@read|@write")))
        << name << " has no form";
  }
}

TEST_F(NewDifferential, CommandTellsTheSameArityFlagsKeysAndCategories) {
  ClientPair pair = Connect();
  const std::set<std::string> theirs = CommandsOf(pair.theirs);
  for (const std::string& name : CommandsOf(pair.ours)) {
    if (!theirs.contains(name)) continue;
    const auto described = [&name](SocketClient& client) {
      Words fields = ElementsOf(ElementsOf(client("command info " + name)).at(0));
      fields.resize(7);  // without tips, key specifications and subcommands
      // Vigil refuses no command while a sync runs beside its data.
      Words flags = ElementsOf(fields[2]);
      std::erase(flags, "+no_async_loading\r\n");
      if (name.ends_with("subscribe")) std::erase(flags, "+denyoom\r\n");  // since Redis 8
      fields.insert(fields.end(), flags.begin(), flags.end());
      fields[2].clear();
      return fields;
    };
    EXPECT_EQ(described(pair.ours), described(pair.theirs));
  }
}

TEST_F(NewDifferential, CommandFindsTheSameKeys) {
  ClientPair pair = Connect();
  const std::set<std::string> theirs = CommandsOf(pair.theirs);
  for (const std::string& name : CommandsOf(pair.ours)) {
    if (!theirs.contains(name)) continue;
    const auto field = [&name](SocketClient& client, size_t i) {
      return ElementsOf(ElementsOf(client("command info " + name)).at(0)).at(i);
    };
    const Words specs = ElementsOf(field(pair.ours, 8)),
                expected = ElementsOf(field(pair.theirs, 8));
    ASSERT_EQ(specs.empty(), expected.empty()) << name;
    if (specs.empty()) continue;
    // Redis splits a range whose keys have different flags.
    for (size_t i = 0; specs.size() == expected.size() && i < specs.size(); ++i) {
      EXPECT_THAT(expected[i], testing::EndsWith(specs[i].substr(specs[i].find("begin_search"))))
          << name;
    }
    const int arity = std::stoi(field(pair.ours, 1).substr(1));
    for (const char* tail :
         {"1 2 c d e f g h", "2 1 c d e store g h", "group g c streams a b 0 0"}) {
      if (name == "sort_ro" && tail[0] == '2') continue;  // it has no STORE
      Words words = absl::StrSplit("command getkeys " + name + " " + tail, absl::ByAnyChar(" |"));
      if (arity > 0) words.resize(2 + arity);
      EXPECT_TRUE(pair.Agree(words));
    }
  }
  EXPECT_TRUE(pair.Agree({"command", "getkeysandflags", "mget", "a", "b"}));
  EXPECT_TRUE(pair.Agree({"command", "getkeysandflags", "incr", "a"}));
}

TEST_F(Differential, RedisCliBuildsItsHelpFromCommandDocs) {
  EXPECT_TRUE(Connect().Agree({"command", "docs", "nonsense"}));
  const std::string output = folder_.path() + "/help";
  ASSERT_EQ(std::system(("redis-cli -s " + sockets_.ours + " help @string >" + output).c_str()), 0);
  std::string help;
  std::getline(std::ifstream(output), help, '\0');
  EXPECT_THAT(help, testing::HasSubstr("key arg [arg"));
}

// The heading of docs/reference.md under which each command is in a table's first column.
std::map<std::string, std::string> DocumentedCommands() {
  std::map<std::string, std::string> headings;
  std::ifstream document(VIGIL_SOURCE_DIR "/docs/reference.md");
  std::string section, heading;
  for (std::string line; std::getline(document, line);) {
    if (line.starts_with("## ")) section = line;
    if (line.starts_with("#")) heading = line;
    if (section != "## Commands" || !line.starts_with("| `")) continue;
    const Words parts = absl::StrSplit(line.substr(0, line.find('|', 1)), '`');
    for (size_t i = 1; i < parts.size(); i += 2) {
      const std::string name = absl::StrReplaceAll(absl::AsciiStrToLower(parts[i]), {{" ", "|"}});
      EXPECT_TRUE(headings.emplace(name, heading).second) << name << " is listed twice";
    }
  }
  return headings;
}

TEST_F(OldDifferential, TheDocumentListsEachCommandWhereItBelongs) {
  ClientPair pair = Connect();
  const std::set<std::string> ours = CommandsOf(pair.ours), theirs = CommandsOf(pair.theirs);
  std::set<std::string> all = ours;
  all.insert(theirs.begin(), theirs.end());
  std::map<std::string, std::string> headings = DocumentedCommands();
  for (const auto& [name, heading] : headings) EXPECT_TRUE(all.contains(name)) << name;
  for (const std::string& name : all) {
    const std::string container = name.substr(0, name.find('|'));
#ifndef VIGIL_HAS_LUA
    if (name.starts_with("eval") || name.starts_with("fcall") || container == "script" ||
        container == "function")
      continue;
#endif
    // A container that is missing stands for its subcommands, and else they for it.
    if (name.ends_with("|help") || ours.contains(name + "|help") ||
        (name != container && !ours.contains(container)))
      continue;
    if (name.starts_with("cluster|")) continue;  // all get the same error
    if (!ours.contains(name)) {
      EXPECT_EQ(headings[name], "### Missing") << name;
    } else if (headings[name] != "### As in Redis") {
      EXPECT_EQ(headings[name], "### Different") << name;
    }
  }
}

}  // namespace
}  // namespace vigil::redis
