// A client's side of RESP2.
//
// Pure. Thread-safety: thread-compatible.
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
  std::vector<std::string> words = {};  // a null is an empty one
  size_t last_array = 0;                // where in `words` the array that was opened last begins
  bool is_error = false;

  std::string text() const { return words.empty() ? "" : words[0]; }
  bool operator==(const Response&) const = default;
};

class ResponseParser {
 public:
  explicit ResponseParser(size_t response_bytes_max) : bytes_max_(response_bytes_max) {}

  void Append(std::string_view bytes);
  // nullopt: more bytes are needed. kDataLoss: the reply is malformed or too large.
  absl::StatusOr<std::optional<Response>> Next();

 private:
  size_t bytes_max_;
  std::string input_;
  size_t read_ = 0;  // of input_
  Response response_;
  size_t bytes_ = 0;    // of response_, with what is announced
  size_t missing_ = 1;  // values of response_
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RESP_RESPONSE_PARSER_H_
