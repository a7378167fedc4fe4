#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "vigil/redis/resp/reply.h"
#include "vigil/redis/resp/request_parser.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// The commands of `input` with | after each word and ; after each command, then the error, if any.
std::string Parsed(std::string_view input, const RequestLimits& limits = {}) {
  RequestParser parser;
  std::string text;
  while (parser.Parse(input, limits) == RequestParser::Result::kComplete) {
    for (const std::string_view word : parser.arguments()) text.append(word) += '|';
    text += ';';
    input.remove_prefix(parser.consumed());
  }
  return text + parser.error();
}

TEST(RequestParser, AnInlineCommandOfManyWordsNeedsALogin) {
  std::string line;
  for (int i = 0; i < 2000; ++i) line += "a ";
  EXPECT_EQ(RequestParser().Parse(line + "\n", {}), RequestParser::Result::kComplete);
  EXPECT_EQ(RequestParser().Parse(line + "\n", {.authenticated = false}),
            RequestParser::Result::kError);
}

TEST(RequestParser, FindsArraysAndInlineCommands) {
  EXPECT_EQ(Parsed("*2\r\n$3\r\nGET\r\n$2\r\n\r\n\r\n*1\r\n$0\r\n\r\n*1\r\n$1"), "GET|\r\n|;|;");
  EXPECT_EQ(Parsed("*0\r\n*-1\r\n\r\nPING\n"), ";;;PING|;");
  EXPECT_EQ(Parsed(" set  \"a\\x41\\n\\\"\" 'b\\' \\n' \"\"\r\n"), "set|aA\n\"|b' \\n||;");
}

TEST(RequestParser, ARunEndsBeforeWhatIsNoCompleteArrayAndAtItsLimit) {
  const std::string two = "*1\r\n$1\r\na\r\n*2\r\n$1\r\nb\r\n$0\r\n\r\n";
  for (const auto& [behind, commands_max] : {std::pair("", 32u),
                                             {"PING\r\n", 32u},
                                             {"*2\r\n$1\r\nc\r\n", 32u},
                                             {"*1\r\n+c\r\n", 32u},
                                             {"*1\r\n$1\r\nc\r\n", 2u}}) {
    const std::string input = two + behind;
    RequestParser parser;
    ASSERT_EQ(parser.Parse(input, {}, commands_max), RequestParser::Result::kComplete);
    EXPECT_THAT(parser.arguments(), testing::ElementsAre("a"));
    const size_t first = parser.consumed();
    ASSERT_TRUE(parser.Next());
    EXPECT_THAT(parser.arguments(), testing::ElementsAre("b", ""));
    EXPECT_EQ(first + parser.consumed(), two.size());
    EXPECT_FALSE(parser.Next()) << behind;
  }
}

TEST(RequestParser, RefusesWhatRedisRefusesInItsWords) {
  const std::string endless(70'000, '1');
  for (const auto& [input, error] : std::vector<std::pair<std::string, std::string>>{
           {"*x\r\n", "invalid multibulk length"},
           {"*2147483648\r\n", "invalid multibulk length"},
           {"*1\r\n+a\r\n", "expected '$', got '+'"},
           {"*1\r\n$-1\r\n", "invalid bulk length"},
           {"*1\r\n$536870913\r\n", "invalid bulk length"},
           {"a \"b\r\n", "unbalanced quotes in request"},
           {"a 'b'c\r\n", "unbalanced quotes in request"},
           {endless, "too big inline request"},
           {"*" + endless, "too big mbulk count string"},
           {"*1\r\n$" + endless, "too big bulk count string"}})
    EXPECT_EQ(Parsed(input), "ERR Protocol error: " + error);
}

TEST(RequestParser, AnUnauthenticatedClientMaySendLittle) {
  EXPECT_EQ(Parsed("*10\r\n$16384\r\n", {.authenticated = false}), "");
  EXPECT_EQ(Parsed("*11\r\n", {.authenticated = false}),
            "ERR Protocol error: unauthenticated multibulk length");
  EXPECT_EQ(Parsed("*1\r\n$16385\r\n", {.authenticated = false}),
            "ERR Protocol error: unauthenticated bulk length");
}

TEST(Reply, HasTheFormOfItsProtocol) {
  const auto written = [](int protocol) {
    std::string out;
    Reply reply(out, protocol);
    reply.Map(1);
    reply.Set(2);
    reply.Null();
    reply.Bool(true);
    reply.Double(1.5);
    reply.BigNumber("7");
    reply.Verbatim("a");
    reply.Error("ERR a\r\nb");
    return out;
  };
  EXPECT_EQ(written(2),
            "*2\r\n*2\r\n$-1\r\n:1\r\n$3\r\n1.5\r\n$1\r\n7\r\n$1\r\na\r\n-ERR "
            "a  b\r\n");
  EXPECT_EQ(written(3), "%1\r\n~2\r\n_\r\n#t\r\n,1.5\r\n(7\r\n=5\r\ntxt:a\r\n-ERR a  b\r\n");
}

}  // namespace
}  // namespace vigil::redis
