// The client side of RESP2: encodes requests and parses replies. This code does no I/O.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_RESP_RESPONSE_PARSER_H_
#define VIGIL_REDIS_RESP_RESPONSE_PARSER_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace vigil::redis {

std::string EncodeRequest(const std::vector<std::string>& words);

// A reply, with its arrays flattened.
struct Response {
  std::vector<std::string> words = {};  // A null bulk string becomes an empty word.
  size_t last_array = 0;  // The index in `words` at which the most recently opened array begins.
  bool is_error = false;

  std::string text() const { return words.empty() ? "" : words[0]; }
  bool operator==(const Response&) const = default;
};

class ResponseParser {
 public:
  explicit ResponseParser(size_t response_bytes_max) : bytes_max_(response_bytes_max) {}

  void Append(std::string_view bytes);
  // Returns the next reply, or nullopt if more bytes are needed. Returns kDataLoss if the reply is
  // malformed or too large.
  absl::StatusOr<std::optional<Response>> Next();

 private:
  size_t bytes_max_;
  std::string input_;
  size_t read_ = 0;  // The number of bytes of `input_` that have been parsed.
  Response response_;
  size_t bytes_ = 0;    // The memory of `response_`, including announced array elements.
  size_t missing_ = 1;  // The number of values that `response_` still lacks.
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RESP_RESPONSE_PARSER_H_
