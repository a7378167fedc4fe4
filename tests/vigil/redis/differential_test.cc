// Vigil and the real redis-server get the same commands, and must give the same
// replies, notifications and data. VIGIL_SEED chooses other commands, VIGIL_SEEDS more.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <map>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "tests/cluster/live_group.h"
#include "tests/support/process/child.h"
#include "tests/support/temp_dir.h"
#include "tests/vigil/redis/socket_client.h"
#include "vigil/redis.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

using Words = std::vector<std::string>;

// --- The intended differences. docs/redis.md tells each to users.

enum class Compare {
  kExactly,
  kWithinAMinute,  // the two do not read their clocks at the same moment
  kInAnyOrder,
  kTypeOnly,  // of the reply; an error is still compared exactly
};
const std::map<std::string, Compare> kDifferences = {
    {"ttl", Compare::kWithinAMinute},
    {"pttl", Compare::kWithinAMinute},
    {"expiretime", Compare::kWithinAMinute},
    {"pexpiretime", Compare::kWithinAMinute},
    {"keys", Compare::kInAnyOrder},
    {"randomkey", Compare::kTypeOnly},
    {"scan", Compare::kTypeOnly},
    {"object", Compare::kTypeOnly},
};

// After these, WATCH also fails for a key that neither database had.
bool ReplacesADatabase(const std::string& command) {
  return command.starts_with("flush") || command == "swapdb";
}

bool Alike(const std::string& command, const std::string& ours,
           const std::string& theirs) {
  if (ours == theirs) return true;
  const auto rule = kDifferences.find(command);
  if (rule == kDifferences.end() || ours[0] != theirs[0] || ours[0] == '-')
    return false;
  if (rule->second == Compare::kInAnyOrder)
    return std::ranges::is_permutation(ElementsOf(ours), ElementsOf(theirs));
  if (rule->second == Compare::kTypeOnly)
    return (ours[1] == '-') == (theirs[1] == '-');
  const long a = std::stol(ours.substr(1)), b = std::stol(theirs.substr(1));
  return a > 0 && b > 0 && std::abs(a - b) < (command[0] == 'p' ? 60'000 : 60);
}

// Two faults of Redis' BITFIELD are not provoked. If all operations fail, it lengthens the value unnoticed by WATCH and notifications. And it saturates a number near INT64_MIN to the maximum.

// --- Random commands.

// A capital is a word of kPools, or a time. What follows a "?" is there one time in
// three; a ":" joins words.
const Words kForms = {
    "set K V",
    "set K V",
    "set K I",
    "set K V ?nx ?xx ?get ?keepttl",
    "set K V ?get ?ex:S ?px:M",
    "set K V ?exat:U ?pxat:W ?keepttl",
    "setnx K V",
    "setex K S V",
    "psetex K M V",
    "get K",
    "getset K V",
    "getdel K",
    "getex K ?ex:S ?pxat:W ?persist",
    "getex K exat 1",
    "mget K K ?K",
    "mset K V ?K:V",
    "msetnx K V ?K:V",
    "append K V",
    "strlen K",
    "setrange K N V",
    "getrange K R R",
    "substr K R R",
    "incr K",
    "decr K",
    "incrby K I",
    "decrby K I",
    "incrbyfloat K F",
    "lcs K K ?len ?idx ?minmatchlen:R ?withmatchlen",
    "setbit K N B",
    "getbit K N",
    "bitcount K ?R:R ?Y",
    "bitcount K R R Y",
    "bitpos K B ?R ?R",
    "bitpos K B R R Y",
    "bitop O K K ?K ?K",
    "bitfield_ro K get T P ?set:T:P:J",
    "bitfield K ?overflow:X set T P J ?get:T:P",
    "bitfield K incrby u1 0 1 overflow fail ?set:T:P:J incrby T P I",
    "bitfield K ?overflow:X incrby T P I ?incrby:T:P:I",
    "del K ?K",
    "unlink K ?K",
    "exists K ?K",
    "touch K ?K",
    "type K",
    "rename K K",
    "renamenx K K",
    "copy K K ?db:D ?replace",
    "move K D",
    "expire K S ?nx ?xx ?gt ?lt",
    "pexpire K M ?gt ?lt",
    "expireat K U ?xx ?lt",
    "pexpireat K W ?nx ?gt",
    "persist K",
    "ttl K",
    "pttl K",
    "expiretime K",
    "pexpiretime K",
    "object refcount K",
    "object encoding K",
    "keys G",
    "randomkey",
    "dbsize",
    "scan 0 ?match:G ?count:R ?type:string",
    "select D",
    "swapdb D D",
    "flushdb ?sync ?nx ?nx ?nx",
    "flushall ?async ?nx ?nx ?nx",
    "multi",
    "multi",
    "exec",
    "exec",
    "exec",
    "discard",
    "watch K ?K",
    "watch K",
    "unwatch",
    "ping ?V",
    "echo V",
    "publish K V",
    "client setname V",
    "client getname",
    "nonsense ?V ?V"};

const std::map<std::string, Words> kPools = {
    {"K", {"a", "b", "c", "d", "", "k\r\n\xff"}},
    {"V",
     {"", "x", "12", "-7", "007", " 1", "1.5", "ohmytext", "mynewtext",
      "\xff\xff\xf0", std::string("\0\0\x01", 3), std::string(20, '\xff'),
      std::string(20, '\0')}},
    {"I",
     {"1", "-1", "100", "255", "-129", "4000000000", "9223372036854775807",
      "-9223372036854775807"}},
    {"F",
     {"0.1", "0.2", "-1", "1e3", "1e-20", "3.0e40", "inf", "nan", "0x10",
      "1.23456789012345678"}},
    {"N", {"0", "1", "7", "8", "23", "100"}},
    {"R", {"0", "1", "2", "5", "9", "70", "150", "-1", "-2", "-9", "-200"}},
    {"B", {"0", "1"}},
    {"Y", {"bit", "BYTE"}},
    {"O", {"and", "or", "xor", "NOT"}},
    {"T", {"i1", "u1", "i8", "u8", "i13", "u31", "u63", "i64", "u64"}},
    {"P", {"0", "3", "#0", "#2", "61"}},
    {"X", {"wrap", "sat"}},
    {"J", {"0", "1", "-1", "255", "-129", "9223372036854775807"}},
    {"D", {"0", "0", "1", "16"}},
    {"G", {"*", "?", "[a-b]", "[^a]*", "", "k*"}}};

// No small positive number: as a time to live it would make replies depend on timing.
const Words kJunk = {"",  "x",   "nx", "-1",
                     "0", "1.5", "+1", "99999999999999999999"};

class CommandGenerator {
 public:
  explicit CommandGenerator(uint64_t seed) : random_(seed) {}

  size_t Below(size_t bound) { return random_() % bound; }
  Words Next() {
    Words words;
    for (std::string part : Words(absl::StrSplit(Pick(kForms), ' '))) {
      if (part[0] == '?' && Below(3) != 0) continue;
      if (part[0] == '?') part.erase(0, 1);
      for (const std::string& word : Words(absl::StrSplit(part, ':')))
        words.push_back(Expand(word));
    }
    const auto at = words.begin() + 1 + static_cast<long>(Below(words.size()));
    const size_t damage = Below(30);
    if (damage == 0) words.insert(at, Pick(kJunk));
    if (damage == 1 && at != words.end()) words.erase(at);
    if (damage == 2 && at != words.end()) *at = Pick(kJunk);
    return words;
  }

 private:
  const std::string& Pick(const Words& pool) {
    return pool[Below(pool.size())];
  }
  std::string Expand(const std::string& word) {
    if (kPools.contains(word)) return Pick(kPools.at(word));
    // No two relative times are close, so that GT and LT do not depend on timing.
    if (word == "S" || word == "M")
      return std::to_string((++times_ * 7919 % 100'003 + 1) *
                            (word == "S" ? 1000 : 1'000'000));
    if (word == "U") return std::to_string(8'000'000'000 + Below(3));
    if (word == "W") return std::to_string(8'000'000'000'000 + 500 * Below(5));
    return word;
  }

  std::mt19937_64 random_;
  uint64_t times_ = 0;
};

// One connection to each.
struct ClientPair {
  SocketClient ours;
  SocketClient theirs;
  std::vector<std::string> queued = {};  // the names since MULTI
  bool replaced_database = false;        // by the last command
  bool watch_may_fail = false;

  testing::AssertionResult Agree(const Words& words) {
    const std::string actual = ours.Call(words);
    const bool ends = words.size() == 1 &&
                      (words[0] == "exec" || words[0] == "discard") &&
                      actual[0] != '-';
    if (ends && std::exchange(watch_may_fail, false) &&
        (actual == "*-1\r\n" || actual == "_\r\n"))
      return testing::AssertionResult(theirs("discard") == "+OK\r\n");
    replaced_database =
        ends ? std::ranges::any_of(queued, ReplacesADatabase)
             : ReplacesADatabase(words[0]) && actual == "+OK\r\n";
    const std::string expected = theirs.Call(words);
    bool alike = Alike(words[0], actual, expected);
    if (words[0] == "exec" && !alike && actual[0] == '*' &&
        expected[0] == '*') {
      const Words a = ElementsOf(actual), b = ElementsOf(expected);
      alike = a.size() == queued.size() && b.size() == queued.size() &&
              !queued.empty();
      for (size_t i = 0; alike && i < queued.size(); ++i)
        alike = Alike(queued[i], a[i], b[i]);
    }
    if (words[0] == "multi" && expected == "+OK\r\n") queued.clear();
    if (expected == "+QUEUED\r\n") queued.push_back(words[0]);
    if (alike) return testing::AssertionSuccess();
    return testing::AssertionFailure()
           << testing::PrintToString(words)
           << "\nVigil: " << absl::CHexEscape(actual)
           << "\nRedis: " << absl::CHexEscape(expected);
  }
};

class Differential : public testing::Test {
 protected:
  void SetUp() override {
    auto redis = process::Child::Spawn(
        "redis-server", {"--port", "0", "--unixsocket", theirs_, "--save", "",
                         "--dir", folder_.path(), "--logfile", "log",
                         "--notify-keyspace-events", "KEg$n"});
    ASSERT_TRUE(redis.ok()) << redis.status();
    redis_ = *std::move(redis);
    ASSERT_TRUE(test::Eventually(
        [&] { return SocketClient(theirs_)("ping") == "+PONG\r\n"; }));
    server_ = RedisServer::Start(*node_, {.port = std::nullopt,
                                          .unix_socket = ours_,
                                          .threads = 2,
                                          .notify_keyspace_events = "KEg$n"})
                  .value();
  }
  ClientPair Connect() { return {SocketClient(ours_), SocketClient(theirs_)}; }

  void RunSeed(uint64_t seed) {
    ClientPair clients[] = {Connect(), Connect()}, subscriber = Connect(),
               checker = Connect();
    ASSERT_TRUE(checker.Agree({"flushall"}));
    ASSERT_TRUE(subscriber.Agree({"psubscribe", "__key*"}));
    clients[seed % 2].ours("hello 3");
    clients[seed % 2].theirs("hello 3");
    CommandGenerator generator(seed);
    Words history;
    for (int i = 0; i < 4000; ++i) {
      const size_t who = generator.Below(4) == 0;
      const Words words = generator.Next();
      if (history.size() == 12) history.erase(history.begin());
      history.push_back(std::to_string(who) + ": " +
                        absl::CHexEscape(absl::StrJoin(words, " ")));
      ASSERT_TRUE(clients[who].Agree(words)) << "after\n"
                                             << absl::StrJoin(history, "\n");
      if (clients[who].replaced_database)
        clients[0].watch_may_fail = clients[1].watch_may_fail = true;
    }
    for (const char* database : {"0", "1"}) {
      ASSERT_TRUE(checker.Agree({"select", database}));
      ASSERT_TRUE(checker.Agree({"keys", "*"}));
      for (const std::string& key : ElementsOf(checker.theirs("keys *"))) {
        ASSERT_TRUE(checker.Agree({"get", BulkOf(key)}));
        ASSERT_TRUE(checker.Agree({"pexpiretime", BulkOf(key)}));
      }
    }
    ASSERT_TRUE(checker.Agree({"set", "the end", ""}));
    for (std::string event, before;
         event.find("the end") == std::string::npos;) {
      before = std::exchange(event, subscriber.theirs.Next());
      ASSERT_EQ(subscriber.ours.Next(), event) << "after " << before;
    }
  }

  const TempDir folder_;
  const std::string ours_ = folder_.path() + "/vigil";
  const std::string theirs_ = folder_.path() + "/redis";
  std::unique_ptr<process::Child> redis_;
  const std::unique_ptr<Node> node_ = Node::Open({}).value();
  std::unique_ptr<RedisServer> server_;
};

TEST_F(Differential, RandomCommandsGiveTheSameRepliesNotificationsAndData) {
  const auto number = [](const char* name, uint64_t otherwise) {
    return std::getenv(name) ? std::stoull(std::getenv(name)) : otherwise;
  };
  const uint64_t first = number("VIGIL_SEED", 1);
  for (uint64_t seed = first; seed < first + number("VIGIL_SEEDS", 3); ++seed) {
    SCOPED_TRACE("VIGIL_SEED=" + std::to_string(seed));
    RunSeed(seed);
  }
}

TEST_F(Differential, ConversationsAreTheSameUntilTheConnectionCloses) {
  for (const char* lines :
       {"subscribe a b a;psubscribe c*;ssubscribe d;ping;ping x;get a;client "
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
        "auth;auth x;auth a b;auth default x;auth a b c;hello 4;hello x;hello "
        "3 auth;"
        "hello 3 auth a b;hello 2 setname \"a b\"",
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
        "command list x;get|x;client|id",
        "set k v ex 9223372036854775807;expire k 9223372036854775807;set k 1;"
        "pexpire k 9223372036854775807;expire k -9223372036854775808;"
        "decrby k -9223372036854775808;setrange k 536870912 x;setbit k "
        "4294967296 1;"
        "select 4294967296;move k 4294967296;copy k l db 4294967296;swapdb 0 "
        "4294967296;"
        "object encoding k;object idletime x;object x k;scan x;pexpire k "
        "-1;exists k",
        "ping;*1\r\n$x", "ping;*1\r\nx", "*x", "echo \"a", "*0\r\n*-1;;ping"}) {
    SCOPED_TRACE(lines);
    ClientPair pair = Connect();
    const std::string bytes =
        absl::StrReplaceAll(std::string(lines) + ";quit;", {{";", "\r\n"}});
    pair.ours.Send(bytes);
    pair.theirs.Send(bytes);
    EXPECT_THAT(pair.ours.Rest(),
                testing::ElementsAreArray(pair.theirs.Rest()));
  }
}

#ifdef VIGIL_HAS_LUA
TEST_F(Differential, RandomCommandsInScriptsGiveTheSameRepliesAndData) {
  CommandGenerator generator(1);
  ClientPair pair = Connect();
  for (int i = 0; i < 2000; ++i) {
    if (i == 1000) {
      pair.ours("hello 3");
      pair.theirs("hello 3");
    }
    Words words = generator.Next();
    if (kDifferences.contains(words[0])) continue;
    const std::string script =
        std::string(generator.Below(2) ? "" : "redis.setresp(3) ") +
        (generator.Below(2) ? "return redis.call(unpack(ARGV))"
                            : "return {redis.pcall(unpack(ARGV)), 1}");
    words.insert(words.begin(),
                 {generator.Below(9) ? "eval" : "eval_ro", script, "0"});
    ASSERT_TRUE(pair.Agree(words));
  }
  for (const std::string& key : kPools.at("K"))
    EXPECT_TRUE(pair.Agree({"get", key}));
}

TEST_F(Differential, ScriptsGiveTheSameRepliesAndErrors) {
  for (const char* hello : {"hello 2", "hello 3"}) {
    ClientPair pair = Connect();
    pair.ours(hello);
    pair.theirs(hello);
    std::ifstream file(VIGIL_SOURCE_DIR "/tests/vigil/redis/lua/scripts.txt");
    ASSERT_TRUE(file.is_open());
    for (std::string line; std::getline(file, line);) {
      if (line.empty() || line.starts_with("--")) continue;
      EXPECT_TRUE(pair.Agree(line[0] == '>'
                                 ? SplitWords(line.substr(1)).value()
                                 : Words{"eval", line, "1", "key", "a", "b"}));
    }
  }
}
#endif

std::set<std::string> CommandsOf(SocketClient& client) {
  std::set<std::string> names;
  for (const std::string& name : ElementsOf(client("command list")))
    names.insert(BulkOf(name));
  return names;
}

TEST_F(Differential, CommandTellsTheSameArityFlagsKeysAndCategories) {
  ClientPair pair = Connect();
  const std::set<std::string> theirs = CommandsOf(pair.theirs);
  for (const std::string& name : CommandsOf(pair.ours)) {
    if (!theirs.contains(name)) continue;
    const auto described = [&name](SocketClient& client) {
      Words fields =
          ElementsOf(ElementsOf(client("command info " + name)).at(0));
      fields.resize(7);  // without tips, key specifications and subcommands
      // Vigil refuses no command while a sync runs beside its data.
      Words flags = ElementsOf(fields[2]);
      std::erase(flags, "+no_async_loading\r\n");
      fields.insert(fields.end(), flags.begin(), flags.end());
      fields[2].clear();
      return fields;
    };
    EXPECT_EQ(described(pair.ours), described(pair.theirs));
  }
}

TEST_F(Differential, CommandFindsTheSameKeys) {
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
    for (size_t i = 0; specs.size() == expected.size() && i < specs.size();
         ++i) {
      EXPECT_THAT(
          expected[i],
          testing::EndsWith(specs[i].substr(specs[i].find("begin_search"))))
          << name;
    }
    const int arity = std::stoi(field(pair.ours, 1).substr(1));
    for (const char* tail : {"1 2 c d e f g h", "2 1 c d e store g h",
                             "group g c streams a b 0 0"}) {
      if (name == "sort_ro" && tail[0] == '2') continue;  // it has no STORE
      Words words = absl::StrSplit("command getkeys " + name + " " + tail,
                                   absl::ByAnyChar(" |"));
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
  ASSERT_EQ(std::system(
                ("redis-cli -s " + ours_ + " help @string >" + output).c_str()),
            0);
  std::string help;
  std::getline(std::ifstream(output), help, '\0');
  EXPECT_THAT(help, testing::HasSubstr("key arg [arg"));
}

// The heading of docs/redis.md under which each command is in a table's first column.
std::map<std::string, std::string> DocumentedCommands() {
  std::map<std::string, std::string> headings;
  std::ifstream document(VIGIL_SOURCE_DIR "/docs/redis.md");
  std::string section, heading;
  for (std::string line; std::getline(document, line);) {
    if (line.starts_with("## ")) section = line;
    if (line.starts_with("#")) heading = line;
    if (section != "## Commands" || !line.starts_with("| `")) continue;
    const Words parts = absl::StrSplit(line.substr(0, line.find('|', 1)), '`');
    for (size_t i = 1; i < parts.size(); i += 2) {
      const std::string name =
          absl::StrReplaceAll(absl::AsciiStrToLower(parts[i]), {{" ", "|"}});
      EXPECT_TRUE(headings.emplace(name, heading).second)
          << name << " is listed twice";
    }
  }
  return headings;
}

TEST_F(Differential, TheDocumentListsEachCommandWhereItBelongs) {
  ClientPair pair = Connect();
  const std::set<std::string> ours = CommandsOf(pair.ours),
                              theirs = CommandsOf(pair.theirs);
  std::set<std::string> all = ours;
  all.insert(theirs.begin(), theirs.end());
  std::map<std::string, std::string> headings = DocumentedCommands();
  for (const auto& [name, heading] : headings)
    EXPECT_TRUE(all.contains(name)) << name;
  for (const std::string& name : all) {
    const std::string container = name.substr(0, name.find('|'));
#ifndef VIGIL_HAS_LUA
    if (name.starts_with("eval") || container == "script") continue;
#endif
    // A container that is missing stands for its subcommands, and else they for it.
    if (name.ends_with("|help") || ours.contains(name + "|help") ||
        (name != container && !ours.contains(container)))
      continue;
    if (!ours.contains(name)) {
      EXPECT_EQ(headings[name], "### Missing") << name;
    } else if (!theirs.contains(name) || headings[name] != "### As in Redis") {
      EXPECT_EQ(headings[name], "### Different") << name;
    }
  }
}

}  // namespace
}  // namespace vigil::redis
