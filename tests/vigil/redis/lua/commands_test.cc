// Scripts as transactions: what the comparison with Redis cannot show.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <string>
#include <vector>

#include "tests/vigil/redis/test_client.h"
#include "vigil/redis/rdb/libraries.h"

namespace vigil::redis {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class ScriptCommands : public RedisTest {
 protected:
  std::string Eval(const std::string& script) { return client_.Call({"eval", script, "0"}); }
  // A library with one function, both of this name.
  static std::string LibraryOf(const std::string& name, const std::string& body,
                               const std::string& flags = "") {
    return "#!lua name=" + name + "\nredis.register_function{function_name='" + name +
           "', flags={" + flags + "}, callback=function(_, a) " + body + " end}";
  }
  std::string Load(const std::string& source) {
    return client_.Call({"function", "load", "replace", source});
  }
};

TEST_F(ScriptCommands, AllWritesOfAScriptAreOneRecord) {
  const uint64_t before = node_->Set("a", "0").value().receipt.index;
  Eval(
      "redis.call('incr', 'a') redis.call('set', 'b', 'x') "
      "redis.call('select', 3) redis.call('set', 'c', 'y')");
  EXPECT_EQ(node_->Get("a")->version, before + 1);
  EXPECT_EQ(node_->Get("b")->version, before + 1);
  EXPECT_EQ(node_->Get("c", {3})->version, before + 1);
}

TEST_F(ScriptCommands, EachErrorCountsOnceWhetherItIsCaughtOrNot) {
  Eval("redis.pcall('select', 'x') redis.pcall('nonsense')");
  Eval("redis.call('select', 'x')");
  Eval("redis.pcall('select', 'x') error('another')");
  EXPECT_THAT(client_("info errorstats"), HasSubstr("errorstat_ERR:count=5\r"));
}

TEST_F(ScriptCommands, AScriptThatIsEndedLeavesNoWriteAndNoMessage) {
  TestClient subscriber(service_);
  subscriber("subscribe news");
  client_("set kept 1");
  const auto expect_undone = [this](const std::string& ending, const std::string& error) {
    EXPECT_THAT(Eval("redis.call('flushall') redis.call('set', 'new', 1) "
                     "redis.call('publish', 'news', 'early') " +
                     ending),
                HasSubstr(error));
    EXPECT_EQ(client_("keys *"), EncodeCommand({"kept"})) << ending;
  };
  expect_undone("string.rep('x', 2^30)", "memory limit");
  expect_undone("local function f() f() end f()", "stack overflow");
  expect_undone("io.open('x')", "nonexistent global variable 'io'");
  expect_undone("redis.call = nil", "readonly table");
  Configure([](auto& o) { o.script_time_limit = absl::Milliseconds(20); });
  expect_undone("while true do end", "time limit of 20 ms");
  client_("publish news late");
  EXPECT_EQ(subscriber.Next(), EncodeCommand({"message", "news", "late"}));
}

TEST_F(ScriptCommands, AScriptThatIsEndedUndoesItsWholeExec) {
  client_("multi");
  client_("set a 1");
  Eval("io.exit()");
  client_("set b 1");
  EXPECT_THAT(client_("exec"), StartsWith("-"));
  EXPECT_EQ(client_("dbsize"), ":0\r\n");
}

TEST_F(ScriptCommands, ACommandTakesAsManyArgumentsAsUnpackGives) {
  EXPECT_EQ(Eval("local t = {} for i = 1, 7998 do t[i] = i end "
                 "return redis.call('rpush', 'l', unpack(t))"),
            ":7998\r\n");
}

TEST_F(ScriptCommands, CommandsCannotFillTheMemoryForAScript) {
  Configure([](auto& o) { o.max_script_bytes = 4 << 20; });
  client_("setrange k 1000000 x");
  EXPECT_THAT(Eval("local t = {} for i = 1, 7000 do t[i] = 'k' end "
                   "redis.call('mget', unpack(t))"),
              HasSubstr("memory limit"));
  EXPECT_THAT(Eval("for i = 1, 1e6 do redis.call('copy', 'k', i) end"), StartsWith("-ERR"));
  EXPECT_EQ(client_("dbsize"), ":1\r\n");
}

TEST_F(ScriptCommands, KillEndsAndUndoesAScriptThatHasWritten) {
  std::promise<void> running;
  Configure([&](auto& o) {
    o.script_time_limit = absl::ZeroDuration();
    o.logger = [&](LogSeverity, std::string_view) { running.set_value(); };
  });
  TestClient other(service_);
  auto reply = std::async(std::launch::async, [this] {
    return Eval(
        "redis.call('set', 'k', 1) redis.log(redis.LOG_NOTICE, 'running') "
        "while true do end");
  });
  running.get_future().wait();
  EXPECT_EQ(other("script kill"), "+OK\r\n");
  EXPECT_THAT(reply.get(), StartsWith("-ERR Script killed by user"));
  EXPECT_EQ(other("exists k"), ":0\r\n");
}

TEST_F(ScriptCommands, AScriptThatCallsInfoWritesOnce) {
  client_("set a 1");
  client_("multi");
  client_("incr n");
  Eval("redis.call('incr', 'n') return redis.pcall('info')");
  EXPECT_THAT(client_("exec"), testing::AllOf(HasSubstr("role:master"), HasSubstr("db0:keys=1,")));
  EXPECT_EQ(node_->Get("n")->data, "2");
}

TEST_F(ScriptCommands, AFunctionThatCallsInfoRunsOnceOrIsRefused) {
  const auto counter = [](const std::string& name, const std::string& command) {
    return "#!lua name=" + name + "\nlocal n = 0 redis.register_function('" + name +
           "', function(_, words) n = n + 1 redis.call(" + command + ") return n end)";
  };
  Load(counter("named", "'INFO'"));
  Load(counter("passed", "words[1] .. (words[2] or '')"));
  EXPECT_EQ(client_("fcall named 0"), ":1\r\n");
  EXPECT_EQ(client_("fcall named 0"), ":2\r\n");
  EXPECT_EQ(client_("fcall passed 0 info"), ":1\r\n");
  EXPECT_THAT(client_("fcall passed 0 in fo"), HasSubstr("-ERR INFO cannot"));
  EXPECT_EQ(client_("fcall passed 0 ping"), ":3\r\n");
}

TEST_F(ScriptCommands, FunctionsAreThoseOfTheStoreWhoeverChangesIt) {
  Load(LibraryOf("f", "return 1"));
  client_("multi");
  Load(LibraryOf("f", "return 2"));
  client_("fcall f 0");
  Eval("io.open('x')");
  EXPECT_THAT(client_("exec"), StartsWith("-"));
  EXPECT_EQ(client_("fcall f 0"), ":1\r\n");

  // As replication does it.
  const std::string payload = rdb::LibrariesPayload(
      {{"broken", "#!lua name=broken\n("}, {"f", LibraryOf("f", "return 3")}});
  ASSERT_TRUE(node_->Set(rdb::kLibrariesKey.name, payload, {.database = kProtectedDatabase}).ok());
  EXPECT_EQ(client_("fcall f 0"), ":3\r\n");
  EXPECT_EQ(client_("function delete broken"), "+OK\r\n");
}

// Rewriting all libraries would sort them by name.
TEST_F(ScriptCommands, ANewLibraryIsAppendedToThoseThatAreStored) {
  std::vector<std::string> sources;
  for (const std::string name : {"c", "b", "a"}) {
    sources.push_back(LibraryOf(name, "return 1 --[[" + std::string(3000, 'x') + "]]"));
    EXPECT_EQ(BulkOf(Load(sources.back())), name);
  }
  EXPECT_THAT(Load("#!lua name=d\nredis.register_function('A', function() end)"),
              HasSubstr("Function A already exists"));
  client_("multi");
  Load(LibraryOf("undone", "return 1"));
  Eval("io.open('x')");
  EXPECT_THAT(client_("exec"), StartsWith("-"));
  EXPECT_THAT(client_("fcall undone 0"), HasSubstr("not found"));
  EXPECT_EQ(client_("fcall a 0"), ":1\r\n");
  const auto stored = node_->Get(rdb::kLibrariesKey.name, {kProtectedDatabase});
  EXPECT_TRUE(rdb::ReadLibraries(stored.value().data).value() == sources);
}

TEST_F(ScriptCommands, APauseOfWritesHoldsOnlyWhatMayWrite) {
  using Words = std::vector<std::string>;
  const auto calls = [&](const std::string& name, const std::string& flags) {
    const std::string script = "#!lua flags=" + flags + "\nreturn 1";
    const std::string sha(BulkOf(client_.Call({"script", "load", script})));
    Load(LibraryOf(name, "return 1", flags.empty() ? "" : "'" + flags + "'"));
    return std::vector<Words>{{"eval", script, "0"}, {"evalsha", sha, "0"}, {"fcall", name, "0"}};
  };
  const auto readers = calls("r", "no-writes"), writers = calls("w", "");
  const auto arrived = [&](const std::string& pause, const Words& call, bool within_multi) {
    TestClient other(service_);
    if (within_multi) {
      other("multi");
      other.Call(call);
    }
    client_("client pause 3600000 " + pause);
    other.Send(within_multi ? "exec\r\n" : EncodeCommand(call));
    const std::string bytes = other.Arrived();
    service_.clients().Unpause();
    return bytes;
  };
  for (const bool multi : {false, true}) {
    for (const Words& call : readers) {
      EXPECT_THAT(arrived("write", call, multi), testing::EndsWith(":1\r\n"));
      EXPECT_EQ(arrived("all", call, multi), "");
    }
    for (const Words& call : writers) EXPECT_EQ(arrived("write", call, multi), "");
  }
}

TEST_F(ScriptCommands, AFunctionIsShownKilledUndoneAndCalledAgain) {
  std::promise<void> running;
  Configure([&](auto& o) {
    o.script_time_limit = absl::ZeroDuration();
    o.logger = [&](LogSeverity, std::string_view) { running.set_value(); };
  });
  Load(LibraryOf("f",
                 "if a[1] then redis.call('set', 'k', 1) redis.log(2, 'x') "
                 "while true do end end return redis.call('exists', 'k')"));
  TestClient other(service_);
  auto reply = std::async(std::launch::async, [this] { return client_("fcall f 0 spin"); });
  running.get_future().wait();
  EXPECT_THAT(other("function stats"), HasSubstr(EncodeCommand({"fcall", "f", "0", "spin"})));
  EXPECT_EQ(other("function kill"), "+OK\r\n");
  EXPECT_THAT(reply.get(), StartsWith("-ERR Script killed by user"));
  EXPECT_EQ(other("fcall f 0"), ":0\r\n");
}

TEST_F(ScriptCommands, ALibraryHasTheLimitsOfAScript) {
  Configure([](auto& o) { o.max_script_bytes = 4 << 20; });
  EXPECT_THAT(Load("#!lua name=l\nlocal text = ('x'):rep(1e5) for i = 1, 99 do "
                   "redis.register_function{function_name = i, "
                   "description = text, callback = function() end} end"),
              HasSubstr("memory limit"));
  Configure([](auto& o) { o.script_time_limit = absl::Milliseconds(20); });
  EXPECT_THAT(Load("#!lua name=l\nwhile true do end"), HasSubstr("time limit"));
  EXPECT_EQ(client_("function list"), "*0\r\n");
}

TEST_F(ScriptCommands, AStaleServerRunsOnlyWhatAllowsItAndShowsItNoData) {
  const std::string body = "return redis.call(unpack(a))";
  Load(LibraryOf("fresh", body, "'no-writes'"));
  Load(LibraryOf("stale", body, "'no-writes', 'allow-stale'"));
  Configure([](auto& o) { o.serve_stale_data = false; });
  service_.SetStandby({.refusal = Reason::kNotMaster});
  EXPECT_THAT(Eval("return 1"), StartsWith("-MASTERDOWN"));
  EXPECT_EQ(Eval("#!lua flags=no-writes,allow-stale\nreturn 1"), ":1\r\n");
  EXPECT_THAT(client_("fcall fresh 0 time"), StartsWith("-MASTERDOWN"));
  EXPECT_THAT(client_("fcall stale 0 info"), HasSubstr("role:slave"));
  EXPECT_THAT(client_("fcall_ro stale 0 get k"), HasSubstr("stale replica"));
}

}  // namespace
}  // namespace vigil::redis
