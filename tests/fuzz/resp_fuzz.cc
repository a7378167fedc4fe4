// Requests of Redis clients: the same commands however the bytes are cut up, and each survives
// being written again, as an array and as an inline command.
#include <algorithm>

#include "tests/fuzz/fuzz_target.h"
#include "vigil/redis/resp/reply.h"
#include "vigil/redis/resp/request_parser.h"
#include "vigil/redis/resp/text.h"

namespace vigil::fuzz::resp_fuzz {
namespace {

using Words = std::vector<std::string>;

// An error is the last command. `bytes` arrive in pieces of `step`, and are parsed in runs.
std::vector<Words> Commands(std::string_view bytes, size_t step, size_t run_max = 1) {
  using Result = redis::RequestParser::Result;
  redis::RequestParser parser;
  std::vector<Words> commands;
  for (size_t begin = 0, end = 0; end < bytes.size();) {
    end = std::min(end + step, bytes.size());
    while (true) {
      // A copy of exactly this size, at another address each time.
      const std::vector<char> input(bytes.begin() + begin, bytes.begin() + end);
      const Result result = parser.Parse({input.data(), input.size()}, {}, run_max);
      if (result == Result::kIncomplete) break;
      if (result == Result::kError) {
        commands.push_back({parser.error()});
        return commands;
      }
      do {
        Require(parser.consumed() > 0 && parser.consumed() <= end - begin, "progress");
        commands.emplace_back(parser.arguments().begin(), parser.arguments().end());
        begin += parser.consumed();
      } while (parser.Next());
    }
  }
  return commands;
}

}  // namespace

void TryOne(std::string_view bytes) {
  const std::vector<Words> commands = Commands(bytes, bytes.size());
  Require(commands == Commands(bytes, 1 + bytes.size() / 256), "the same in pieces");
  for (const size_t step : {bytes.size(), bytes.size() / 2 + 1, bytes.size() / 5 + 1})
    Require(commands == Commands(bytes, step, /*run_max=*/3), "the same in runs");
  for (const Words& words : commands) {
    std::string array, line;
    redis::Reply(array, 2).Bulks(words);
    Require(Commands(array, array.size()) == std::vector<Words>(1, words), "as an array");
    for (const std::string& word : words) line += redis::Quoted(word) + ' ';
    Require(redis::SplitWords(line) == words, "as a line");
  }
}

std::vector<std::string> Seeds() {
  return {"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$0\r\n\r\n*1\r\n$4\r\nPING\r\n",
          "*0\r\n*-1\r\n\r\nset \"a\\x41\\n\" 'b\\''\r\n", "*2147483647\r\n$536870912\r\nx",
          "*[^a-c\\]]?\\ abc\n"};
}

const bool kAdded = Add({"resp", TryOne, Seeds});

}  // namespace vigil::fuzz::resp_fuzz
