// ShortHeader: a line of a request such as "*3" or "$100". Nearly all have a few digits,
// which are read in one pass and cannot overflow.
#ifndef VIGIL_REDIS_RESP_SHORT_HEADER_H_
#define VIGIL_REDIS_RESP_SHORT_HEADER_H_

#include <cstddef>
#include <string_view>

namespace vigil::redis {

struct ShortHeader {
  size_t bytes =
      0;  // with its end; 0: the line is incomplete, or of another form
  size_t number = 0;
};

// Does not look at the first byte. As in Redis, any byte may follow the CR.
inline ShortHeader ReadShortHeader(std::string_view rest) {
  constexpr size_t kDigitsMax = 9;
  size_t number = 0;
  for (size_t i = 1; i + 1 < rest.size(); ++i) {
    if (rest[i] == '\r' && i > 1) return {i + 2, number};
    const auto digit = static_cast<size_t>(rest[i] - '0');
    const bool after_leading_zero = i > 1 && number == 0;
    if (digit > 9 || i > kDigitsMax || after_leading_zero) break;
    number = 10 * number + digit;
  }
  return {};
}

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RESP_SHORT_HEADER_H_
