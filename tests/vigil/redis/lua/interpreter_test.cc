// The interpreter alone. What equals Redis is left to the differential test.
#include "vigil/redis/lua/interpreter.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <ctime>
#include <functional>
#include <initializer_list>
#include <map>
#include <new>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace vigil::redis::lua {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr Limits kAmple = {.time = absl::Minutes(5)};
constexpr Limits kLittleTime = {.time = absl::Milliseconds(10)};
// Enough to reach the call that takes long.
constexpr Limits kSomeTime = {.time = absl::Milliseconds(200)};
constexpr Limits kLittleMemory = {.time = absl::Minutes(5), .memory_bytes = 2 << 20};

class InterpreterTest : public ::testing::Test, private Host {
 protected:
  // The reply, after "undo " if that is what the interpreter asks for.
  std::string Run(std::string_view source, const Limits& limits = kAmple,
                  std::vector<std::string_view> arguments = {}) {
    std::string out = "before ";
    Reply reply(out, 3);
    const auto writes =
        interpreter_.Run(*Script::Parse(source), {}, arguments, limits, *this, reply);
    EXPECT_THAT(out, StartsWith("before "));
    return (writes == Interpreter::Writes::kUndo ? "undo " : "") + out.substr(7);
  }

  // By the processor's time, which other processes do not stretch. The bound is Redis' default
  // limit for scripts.
  std::string RunBriefly(std::string_view source, const Limits& limits,
                         const std::vector<std::string>& arguments = {}) {
    const std::clock_t start = std::clock();
    std::string reply = Run(source, limits, {arguments.begin(), arguments.end()});
    EXPECT_LT(std::clock() - start, 5 * CLOCKS_PER_SEC) << source.substr(0, 200);
    return reply;
  }

  void ExpectEnded(std::initializer_list<std::string> sources, const Limits& limits,
                   const std::string& error) {
    for (const std::string& source : sources) {
      const std::string reply = RunBriefly(source, limits);
      EXPECT_THAT(reply, StartsWith("undo -ERR")) << source;
      EXPECT_THAT(reply, HasSubstr(error)) << source;
      EXPECT_EQ(Run("return #string.format('%d', 12)"), ":2\r\n") << source;
    }
  }

  // A command's reply is its first word.
  void Call(Words command, Reply& reply) override {
    on_call_();
    reply.Raw(command[0]);
  }
  std::optional<bool> MayCall(Words) override { return true; }
  void Log(LogLevel level, std::string_view message) override {
    log_.push_back(absl::StrCat(static_cast<int>(level), " ", std::string(message)));
  }

  Interpreter interpreter_{/*seed=*/1};
  std::function<void()> on_call_ = [] {};
  std::vector<std::string> log_;
};

TEST_F(InterpreterTest, EachKindOfReplyPassesThroughAScriptUnchanged) {
  for (const std::string reply :
       {":-7\r\n", "$4\r\na\r\nb\r\n", "+OK\r\n", "-NO way\r\n", "_\r\n", "#t\r\n", "#f\r\n",
        ",1.5\r\n", ",-inf\r\n", "(123\r\n", "=6\r\ntxt:hi\r\n", "*2\r\n*0\r\n:1\r\n",
        "%1\r\n$1\r\na\r\n:1\r\n", "~1\r\n:5\r\n"}) {
    EXPECT_EQ(Run("redis.setresp(3) return redis.pcall(ARGV[1])", kAmple, {reply}), reply);
  }
}

TEST_F(InterpreterTest, OrdinaryErrorsKeepTheWrites) {
  EXPECT_THAT(Run("error('x')"), StartsWith("-ERR user_script:1: x script: "));
  EXPECT_THAT(Run("return typo"), StartsWith("-ERR user_script:1: Script att"));
  EXPECT_THAT(Run("return +"), StartsWith("-ERR Error compiling script"));
  EXPECT_THAT(Run("error({})"), StartsWith("-ERR unknown error script: "));
  EXPECT_EQ(Run("return pcall(function() return io end) or 1"), ":1\r\n");
}

TEST_F(InterpreterTest, EndlessLoopIsEndedWhereverItHides) {
  const std::string spin = "local function spin() while true do end end ";
  ExpectEnded(
      {spin + "spin()", "local function f() return f() end f()", spin + "pcall(spin) return 1",
       spin + "while true do pcall(spin) end", spin + "xpcall(spin, spin)",
       spin + "xpcall(error, spin)", spin + "coroutine.wrap(spin)()",
       spin + "while true do coroutine.resume(coroutine.create(spin)) end",
       spin + "local function f() pcall(f) pcall(f) spin() end f()", spin + "load(spin)",
       "load(math.random)", spin + "('a'):gsub('.', spin)", spin + "table.sort({1, 2}, spin)",
       spin + "return setmetatable({}, {__index = spin}).x",
       "while true do redis.pcall(':1\\r\\n') end"},
      kLittleTime, "exceeded its time limit of 10 ms");
}

// Without their checks each of these runs for minutes at least.
TEST_F(InterpreterTest, LongWorkInCIsEnded) {
  const std::string text = "local s = ('a'):rep(1e5) local p = 'a*a*a*a*a*b' ";
  const std::string zeros =
      "local s = ('\\0'):rep(1e5) local t = {} "
      "for i = 1, 1e4 do t[i] = s end ";
  ExpectEnded({text + "s:find(p)", text + "s:match(p)", text + "s:gsub(p, '')",
               text + "s:gmatch(p)()", text + "s:find('.-.-.-b')",
               text + "s:find('[' .. ('b'):rep(1e5) .. 'a]*c')", "('('):rep(1e6):find('%b()')",
               zeros + "table.sort(t)", "while true do (''):rep(2^31 - 1) end",
               "loadstring(('if ' .. ('a or '):rep(4e4) .. 'a then end '):rep(40))"},
              kLittleTime, "exceeded its time limit");
  EXPECT_EQ(Run("local s = ('a'):rep(4e6) "
                "return (s .. s):find(s .. 'b', 1, true)"),
            "_\r\n");
}

TEST_F(InterpreterTest, ShiftingElementsThatAreNotThereIsEnded) {
  std::string sparse = "local t = {1, 2, 3, 4, [5] = 1";
  for (int i = 0; i < 28; ++i) absl::StrAppend(&sparse, ",[", 5 << i, "]=1");
  ExpectEnded({"local t = {} for i = 1, 4095 do t[i + .5] = 1 end "
               "table.insert(t, -16000000, 1)",
               "table.insert({}, -2^31 + 1, 1)", sparse + "} table.remove(t, 1)",
               sparse + "} table.insert(t, 1, 1)"},
              kSomeTime, "exceeded its time limit");
}

TEST_F(InterpreterTest, EncodingTheGapsBetweenKeysThatCollideIsEnded) {
  std::string source = "cjson.encode_sparse_array(false, 0) cjson.encode({";
  // Lua adds the halves of a number, modulo one less than the size of the table.
  for (int key = 1, count = 0; count < 4000; ++key) {
    const auto bits = std::bit_cast<uint64_t>(static_cast<double>(key));
    if (static_cast<uint32_t>(bits + (bits >> 32)) % 4095 != 0) continue;
    absl::StrAppend(&source, "[", key, "]=1,");
    ++count;
  }
  ExpectEnded({source + "})"}, kSomeTime, "exceeded its time limit");
}

// They differ only in bytes that Lua's own hash skips.
TEST_F(InterpreterTest, SimilarLongStringsTakeLinearTime) {
  std::vector<std::string> strings;
  std::string json, reply = "*100000\r\n";
  for (int i = 100'000; i < 200'000; ++i) {
    const std::string digits = std::to_string(i);
    const std::string& text = strings.emplace_back(std::string(174, 'x') + digits.substr(0, 5) +
                                                   "x" + digits[5] + "xxxxx");
    absl::StrAppend(&json, json.empty() ? "[\"" : ",\"", text, "\"");
    absl::StrAppend(&reply, "$186\r\n", text, "\r\n");
  }
  const std::string all = ":100000\r\n";
  EXPECT_EQ(RunBriefly("return #cjson.decode(ARGV[1])", kAmple, {json + "]"}), all);
  EXPECT_EQ(RunBriefly("return #redis.call(ARGV[1])", kAmple, {reply}), all);
  EXPECT_EQ(RunBriefly("return #ARGV", kAmple, strings), all);
  EXPECT_EQ(RunBriefly("local t, head = {}, ('x'):rep(174) "
                       "for i = 1e4, 2e4 - 1 do for j = 0, 9 do "
                       "  t[#t + 1] = head .. i .. 'x' .. j .. 'xxxxx' end end "
                       "return #t",
                       kAmple),
            all);
}

// 2^blocks strings with one hash: each block is one of two that have the same effect.
std::vector<std::string> CollidingStrings(int blocks) {
  std::vector<std::string> strings = {""};
  for (unsigned hash = 3 * blocks; blocks > 0; --blocks) {
    std::map<unsigned, std::string> tried;
    for (int i = 0;; ++i) {
      const std::string block = {static_cast<char>('0' + i % 43),
                                 static_cast<char>('0' + i / 43 % 43),
                                 static_cast<char>('0' + i / 43 / 43)};
      unsigned next = hash;
      for (const char c : {block[2], block[1], block[0]}) next ^= (next << 5) + (next >> 2) + c;
      const auto [other, is_new] = tried.emplace(next, block);
      if (is_new) continue;
      for (size_t j = strings.size(); j-- > 0;) {
        strings.push_back(block + strings[j]);
        strings[j].insert(0, other->second);
      }
      hash = next;
      break;
    }
  }
  return strings;
}

TEST_F(InterpreterTest, DecodingStringsThatWereMadeToCollideIsEnded) {
  std::string json = "{";
  for (const std::string& key : CollidingStrings(17)) absl::StrAppend(&json, "\"", key, "\":1,");
  json.back() = '}';
  EXPECT_THAT(RunBriefly("cjson.decode(ARGV[1])", kSomeTime, {json}),
              HasSubstr("exceeded its time limit"));
}

TEST_F(InterpreterTest, KillEndsOnlyTheScriptThatIsRunning) {
  EXPECT_FALSE(interpreter_.Kill());
  on_call_ = [this] { EXPECT_TRUE(interpreter_.Kill()); };
  ExpectEnded({"redis.call(':1\\r\\n') while true do end"}, kAmple, "killed by user");
}

TEST_F(InterpreterTest, ScriptThatEatsMemoryIsEnded) {
  const std::string shared = "local t = {'x'} for i = 1, 60 do t = {t, t} end ";
  ExpectEnded(
      {"local s = 'x' while true do s = s .. s end", "local t = {} while true do t[#t + 1] = 1 end",
       "local t while true do t = {t} end", "return ('x'):rep(2^31 - 1)",
       "pcall(string.rep, 'x', 1e9) return 1", "local s = ('x'):rep(1e5) s:gsub('.', s)",
       "local s = ('x'):rep(1e5) table.concat({s:byte(1, 7000)}, s)",
       "local t = {} while true do "
       "  local c = coroutine.wrap(function() while true do coroutine.yield() "
       "end end)"
       "  c() c(('x'):rep(7000):byte(1, -1)) t[#t + 1] = c end",
       shared + "return t", shared + "cjson.encode(t)",
       "cjson.encode_sparse_array(false, 0) cjson.encode({[1e9] = 1})",
       "cjson.decode('[' .. ('{},'):rep(1e5) .. '1]')",
       "local s, t = ('x'):rep(1e5), {} for i = 1, 99 do t[i] = s end "
       "redis.call(unpack(t))"},
      kLittleMemory, "exceeded its memory limit of 2097152 bytes");
}

TEST_F(InterpreterTest, PackingAndUnpackingStayWithinTheBudget) {
  const std::string cycle = "local t = {} for i = 1, 9 do t[i] = t end cmsgpack.pack(t)";
  ExpectEnded({cycle}, kLittleTime, "exceeded its time limit");
  const std::string copies = "local s, t = ('x'):rep(1e5), {} for i = 1, 99 do t[i] = s end ";
  ExpectEnded({copies + "cmsgpack.pack(t)", copies + "struct.pack(('s'):rep(99), unpack(t))",
               "cmsgpack.unpack('\\221' .. ('\\144'):rep(1e5))"},
              kLittleMemory, "exceeded its memory limit");
  EXPECT_THAT(Run("cmsgpack.unpack(('\\145'):rep(1e6))"), HasSubstr("Excessive nesting"));
}

// For the sanitizers.
TEST_F(InterpreterTest, UnpackingSurvivesRandomInput) {
  EXPECT_EQ(Run(R"(
      local letters = 'bBhHlLTiIfdxscc<>! 00139'
      for _ = 1, 2000 do
        local data, format = '', ''
        for i = 1, math.random(40) do data = data .. string.char(math.random(0, 255)) end
        for i = 1, math.random(5) do
          local at = math.random(#letters)
          format = format .. letters:sub(at, at)
        end
        pcall(function() cmsgpack.pack(cmsgpack.unpack_one(data)) end)
        pcall(function() struct.pack(format, struct.unpack(format, data, math.random(-2, 9))) end)
      end
      return 1)"),
            ":1\r\n");
}

TEST_F(InterpreterTest, CommandThatFindsNoMemoryEndsTheScript) {
  on_call_ = [] { throw std::bad_alloc(); };
  ExpectEnded({"pcall(redis.call, 'x') return 1"}, kAmple, "memory limit");
}

TEST_F(InterpreterTest, GarbageDoesNotCountAsMemory) {
  EXPECT_EQ(Run("local s = ('x'):rep(2e5) for i = 1, 200 do local t = s .. i "
                "end return 1",
                kLittleMemory),
            ":1\r\n");
}

TEST_F(InterpreterTest, RecursionEndsBeforeTheStackDoes) {
  ExpectEnded(
      {"local function f() return 1 + f() end f()", "local function f() ('a'):gsub('.', f) end f()",
       "local function f() table.sort({1, 2}, f) end f()",
       "local function f() coroutine.wrap(f)() end f()"},
      kAmple, "stack overflow");
  EXPECT_THAT(Run("('a'):rep(3e5):find(('a?'):rep(3e5))"), HasSubstr("pattern too complex"));
  EXPECT_THAT(Run("return " + std::string(100000, '(')), HasSubstr("too many syntax levels"));
  EXPECT_THAT(Run("local t = {} t[1] = t return t"),
              HasSubstr("*1\r\n-ERR reached lua stack limit\r\n"));
  EXPECT_THAT(Run("local t = {} t[1] = t cjson.encode(t)"), HasSubstr("excessive nesting (1001)"));
  EXPECT_THAT(Run("cjson.decode_max_depth(1e9) cjson.decode(('['):rep(1e6))"),
              HasSubstr("too many nested data structures"));
}

TEST_F(InterpreterTest, ArgumentsThatCrashOrHangLuaAreRefused) {
  EXPECT_THAT(Run("unpack({}, 0, 2^31 - 1)"), HasSubstr("too many results"));
  EXPECT_EQ(Run("return bit.tohex(65535, -2^31)"), "$8\r\n0000FFFF\r\n");
}

TEST_F(InterpreterTest, BytecodeIsNotLoaded) {
  const std::string dump = "local code = string.dump(function() end) ";
  ExpectEnded(
      {dump + "assert(loadstring(code))", dump + "assert(load(function() local c = code code = nil "
                                                 "return c end))"},
      kAmple, "unexpected symbol");
  EXPECT_THAT(Run("\x1bLuaQ"), HasSubstr("unexpected symbol"));
}

TEST_F(InterpreterTest, ScriptsCannotReachTheOperatingSystem) {
  ExpectEnded({"io.open('/etc/passwd')", "dofile('/etc/passwd')", "loadfile('/etc/passwd')",
               "require('os')", "print(1)", "package.loadlib('libc.so.6', 'abort')",
               "debug.sethook()", "getfenv(0)", "newproxy(true)", "loadstring('return io')()",
               "coroutine.wrap(function() return io end)()"},
              kAmple, "nonexistent global variable");
  EXPECT_EQ(Run("local names = {} for name in pairs(_G) do "
                "names[#names + 1] = name end "
                "table.sort(names) return {ok = table.concat(names, ' ')}"),
            "+ARGV KEYS _G _VERSION assert bit cjson cmsgpack collectgarbage "
            "coroutine "
            "error gcinfo getmetatable ipairs load loadstring math next os pairs "
            "pcall rawequal rawget rawset redis select setmetatable string "
            "struct table tonumber tostring type unpack xpcall\r\n");
}

TEST_F(InterpreterTest, GlobalsAndLibrariesCannotBeChanged) {
  ExpectEnded({"x = 1", "redis = 1", "_G._G.x = 1", "string.format = nil", "rawset(_G, 'x', 1)",
               "rawget(_G, 'math').pi = 3", "table.insert(cjson, 1)", "setmetatable(_G, nil)",
               "getmetatable(_G).__index = {}", "getmetatable('').__index = {}",
               "select(2, pairs(string)).format = nil", "loadstring('x = 1')()",
               "coroutine.wrap(function() x = 1 end)()"},
              kAmple, "Attempt to modify a readonly table");
  EXPECT_EQ(Run("for name, value in pairs(_G) do "
                "  if type(value) == 'table' and name ~= 'KEYS' and "
                "     name ~= 'ARGV' and pcall(rawset, value, 1, 1) then "
                "    return name end end"),
            "_\r\n");
}

TEST_F(InterpreterTest, SettingsEndWithTheirScript) {
  EXPECT_EQ(Run("cjson.encode_number_precision(2) redis.setresp(3) KEYS.x = 1 "
                "return cjson.encode(1.234)"),
            "$3\r\n1.2\r\n");
  EXPECT_EQ(Run("return {cjson.encode(1.234), true, KEYS.x}"), "*2\r\n$5\r\n1.234\r\n:1\r\n");
  const auto after_seeding = [this] {
    EXPECT_EQ(Run("math.randomseed(10) return math.random(1e6)"),
              ":878852\r\n");  // as in Redis
    return Run("return math.random(1e9)");
  };
  EXPECT_NE(after_seeding(), after_seeding());
}

TEST_F(InterpreterTest, LogJoinsItsArguments) {
  Run("redis.log(redis.LOG_WARNING, 'a', 1)");
  EXPECT_THAT(log_, ElementsAre("3 a 1"));
}

// The same script, here and with Lua's own string library.
TEST_F(InterpreterTest, PatternsMatchAsLuasOwn) {
  constexpr char kScript[] = R"lua(
    local state, out = 1, {}
    local function pick(list)
      state = state * 16807 % 2147483647
      return list[state % #list + 1]
    end
    local function join(list, lengths)
      local text = ''
      for i = 1, pick(lengths) do text = text .. pick(list) end
      return text
    end
    local function record(...)
      local line = {...}
      for i = 1, select('#', ...) do line[i] = tostring(line[i]) end
      out[#out + 1] = table.concat(line, ',')
    end
    local items = {'a', 'a', 'b', '.', '.', '*', '+', '-', '?', '^', '$', '(',
      ')', '()', '(.)', '(a*)', '%a', '%W', '%d', '%z', '%s', '%p', '%', '%1',
      '%2', '%0', '%b()', '%baa', '%b', '%f[%w]', '%f[^a]', '%f', '[', ']',
      '[a-c]', '[^%d]', '[]a]', '[a-]', '[%]-]', '[\200-\255]', '\0'}
    local letters = {'a', 'a', 'a', 'b', 'B', '1', ' ', '(', ')', ']', '-', '^',
      '\0', '\222'}
    local replacements = {'', '<%0>', '%1%1', '%2', '%%', '%', 7, {a = 1, b = {}},
      function(a, b) return b end}
    for i = 1, 5000 do
      local s = join(letters, {0, 1, 3, 6, 9})
      local p = join(items, {0, 1, 2, 2, 3, 3, 4, 6})
      record(s, p)
      record(pcall(string.find, s, p, pick{1, 1, 0, 3, -2, -20, 20}, i % 9 == 0))
      record(pcall(string.match, s, p))
      record(pcall(string.gsub, s, p, pick(replacements), pick{99, 99, 1, 0}))
      local next_match = s:gmatch(p)
      for j = 1, 3 do record(pcall(next_match)) end
      record(s:rep(pick{-1, 0, 1, 2, 7}))
    end
    return table.concat(out, '\n')
  )lua";
  lua_State* L = luaL_newstate();
  luaL_openlibs(L);
  EXPECT_EQ(luaL_dostring(L, kScript), 0);
  size_t size = 0;
  const char* text = lua_tolstring(L, -1, &size);
  std::string expected;
  Reply(expected, 3).Bulk({text, size});
  lua_close(L);
  const std::string actual = Run(kScript);
  // Around the first difference: gtest's own diff is quadratic.
  const size_t at = std::ranges::mismatch(actual, expected).in1 - actual.begin();
  const size_t from = at - std::min<size_t>(at, 100);
  EXPECT_EQ(actual.substr(from, 200), expected.substr(from, 200));
}

}  // namespace
}  // namespace vigil::redis::lua
