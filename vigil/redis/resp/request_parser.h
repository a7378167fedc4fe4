// A RequestParser splits a client's input into commands. A command is either an array of bulk
// strings, or an inline command, which is a line of words.
//
// The parser copies no bulk string. It parses a command at most twice, however fragmented the input
// is. It allocates memory only for data that has arrived, never for an announced size.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_RESP_REQUEST_PARSER_H_
#define VIGIL_REDIS_RESP_REQUEST_PARSER_H_

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace vigil::redis {

// A command: its name, then its arguments.
using Arguments = std::span<const std::string_view>;

struct RequestLimits {
  size_t max_bulk_bytes = 512 << 20;
  // An unauthenticated client may send at most 10 arguments of 16 KiB each, as in Redis.
  bool authenticated = true;
};

class RequestParser {
 public:
  enum class Result { kComplete, kIncomplete, kError };

  // Parses the command at the front of `input`. Also parses the following commands, as long as they
  // are complete and valid, up to `commands_max` in total. The parsed commands are called a *run*.
  //
  // After kIncomplete, the next `input` must begin with the same bytes, though their address may
  // differ. After kError, the rest of the input cannot be parsed.
  Result Parse(std::string_view input, const RequestLimits& limits, size_t commands_max = 1);
  // Advances to the next command of the run. Returns false if there is no next command.
  bool Next() { return ++present_ < run_.size(); }
  // Discards the run. Call EndRun() before the input is moved in memory.
  void EndRun() { run_.clear(); }

  // Returns the words of the current command, after kComplete or a successful Next(). The words are
  // valid until `input` changes or Parse() is called. An empty line or array has no words.
  Arguments arguments() const { return ArgumentsOf(run_[present_]); }
  size_t consumed() const { return run_[present_].bytes; }
  // Returns the words of the command that is `commands` places after the current command. The
  // result is empty beyond the end of the run.
  Arguments Ahead(size_t commands) const {
    return present_ + commands < run_.size() ? ArgumentsOf(run_[present_ + commands]) : Arguments();
  }
  // After kError, returns the error reply that Redis would give.
  const std::string& error() const { return error_; }

  // Returns the memory that the incomplete command will need in addition to its input bytes.
  size_t memory_bytes() const { return partial_.words * sizeof(std::string_view); }
  // Returns the memory of the lists of words, which is kept from one command to the next.
  size_t allocated_bytes() const {
    return words_.capacity() * sizeof(std::string_view) +
           inline_words_.capacity() * sizeof(std::string);
  }

 private:
  struct Parsed {
    size_t first_word, words, bytes;
  };
  // Records how much of an array has been parsed.
  struct Progress {
    size_t bytes = 0;
    size_t words = 0;
    size_t announced = 0;
  };

  Arguments ArgumentsOf(const Parsed& command) const {
    return Arguments(words_).subspan(command.first_word, command.words);
  }
  Result ParseInline(std::string_view input, const RequestLimits& limits);
  // Continues parsing an array from `at`, and appends the words to `words_`.
  Result ParseArray(std::string_view input, const RequestLimits& limits, Progress& at);
  Result Fail(std::string_view what);

  Progress partial_;  // The progress within the command that was incomplete at the last Parse().
  std::vector<std::string> inline_words_;
  std::vector<std::string_view> words_;
  std::vector<Parsed> run_;
  size_t present_ = 0;
  std::string error_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RESP_REQUEST_PARSER_H_
