// RequestParser: finds the commands in what a client sends: arrays of bulk
// strings, or inline commands, which are lines of words.
//
// It copies no bulk string, and parses a command at most twice, in however many pieces
// it arrives. It allocates for what has arrived, never for what is announced.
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
  // If not, a command has at most 10 arguments of 16 KiB, as in Redis.
  bool authenticated = true;
};

class RequestParser {
 public:
  enum class Result { kComplete, kIncomplete, kError };

  // Parses the command at the front of `input`; and with it a *run* of up to `commands_max`,
  // as far as they are complete and valid. After kIncomplete, `input` must begin with the
  // same bytes, which may have moved. After kError the rest of the input has no meaning.
  Result Parse(std::string_view input, const RequestLimits& limits, size_t commands_max = 1);
  // Goes on to the next command of the run; false if there is none.
  bool Next() { return ++present_ < run_.size(); }
  // Forgets the run. Call it before its input may move.
  void EndRun() { run_.clear(); }

  // After kComplete or Next(). The arguments are valid until `input` changes or Parse is
  // called. There are none for an empty line or array.
  Arguments arguments() const { return ArgumentsOf(run_[present_]); }
  size_t consumed() const { return run_[present_].bytes; }
  // Of the command so many behind that one; none beyond the run.
  Arguments Ahead(size_t commands) const {
    return present_ + commands < run_.size() ? ArgumentsOf(run_[present_ + commands]) : Arguments();
  }
  // After kError: Redis' reply.
  const std::string& error() const { return error_; }

  // What an incomplete command is going to take besides its input.
  size_t memory_bytes() const { return partial_.words * sizeof(words_[0]); }
  // Returns the memory of the lists of words, which is kept from one command to the next.
  size_t allocated_bytes() const {
    return words_.capacity() * sizeof(words_[0]) + inline_words_.capacity() * sizeof(std::string);
  }

 private:
  struct Parsed {
    size_t first_word, words, bytes;
  };
  // How far an array is parsed.
  struct Progress {
    size_t bytes = 0;
    size_t words = 0;
    size_t announced = 0;
  };

  Arguments ArgumentsOf(const Parsed& command) const {
    return Arguments(words_).subspan(command.first_word, command.words);
  }
  Result ParseInline(std::string_view input, const RequestLimits& limits);
  // Goes on from `at`, and adds to words_.
  Result ParseArray(std::string_view input, const RequestLimits& limits, Progress& at);
  Result Fail(std::string_view what);

  Progress partial_;  // of the command that was incomplete
  std::vector<std::string> inline_words_;
  std::vector<std::string_view> words_;
  std::vector<Parsed> run_;
  size_t present_ = 0;
  std::string error_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RESP_REQUEST_PARSER_H_
