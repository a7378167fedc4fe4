// RequestParser: finds the commands in what a client sends: arrays of bulk
// strings, or inline commands, which are lines of words.
//
// It copies no bulk string, and does not parse an argument again when more of the
// command arrives. It allocates for what has arrived, never for what is announced.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_RESP_REQUEST_PARSER_H_
#define VIGIL_REDIS_RESP_REQUEST_PARSER_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace vigil::redis {

// A command: its name, then its arguments.
using Arguments = std::span<const std::string_view>;

struct RequestLimits {
  size_t bulk_bytes_max = 512 << 20;
  // If not, a command has at most 10 arguments of 16 KiB, as in Redis.
  bool authenticated = true;
};

class RequestParser {
 public:
  enum class Result { kComplete, kIncomplete, kError };

  // Parses the command at the front of `input`. After kIncomplete, `input` must
  // begin with the same bytes, which may have moved. After kError the rest of
  // the input has no meaning.
  Result Parse(std::string_view input, const RequestLimits& limits);

  // After kComplete. The arguments are valid until `input` changes or Parse is
  // called. There are none for an empty line or array.
  Arguments arguments() const { return arguments_; }
  size_t consumed() const { return consumed_; }
  // After kError: Redis' reply.
  const std::string& error() const { return error_; }

  // What an incomplete command takes besides its input.
  size_t memory_bytes() const { return extents_.size() * sizeof(extents_[0]); }

 private:
  Result ParseInline(std::string_view input);
  Result ParseCount(std::string_view input, const RequestLimits& limits);
  Result ParseBulk(std::string_view input, const RequestLimits& limits);
  Result Fail(std::string_view what);

  size_t position_ = 0;  // in the input: all before it is parsed
  size_t missing_ = 0;   // arguments that are announced and not yet parsed
  std::vector<std::pair<size_t, size_t>> extents_;  // offset and size of each
  std::vector<std::string> words_;                  // of an inline command
  std::vector<std::string_view> arguments_;
  size_t consumed_ = 0;
  std::string error_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RESP_REQUEST_PARSER_H_
