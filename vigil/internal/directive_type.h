// Type: describes the values that a redis.conf directive accepts. The ranges are the ones that
// Redis clients expect, so they may be wider than the range of the underlying Vigil option.
#ifndef VIGIL_INTERNAL_DIRECTIVE_TYPE_H_
#define VIGIL_INTERNAL_DIRECTIVE_TYPE_H_

#include <cstdint>

#include "absl/time/time.h"

namespace vigil::redis::directives {

struct Type {
  enum Kind { kChoice, kNumber, kBytes, kOctal, kText, kWords, kOwnSyntax };
  Kind kind;
  const char* choices = "";  // The allowed words of a kChoice, such as "yes, no".
  int64_t min = 0;
  int64_t max = INT64_MAX;
  absl::Duration unit = {};  // Set if the number is a duration.
};

constexpr Type Choice(const char* choices) { return {Type::kChoice, choices}; }
constexpr Type Number(int64_t min, int64_t max = INT32_MAX) {
  return {Type::kNumber, "", min, max};
}
constexpr Type Time(absl::Duration unit, int64_t min, int64_t max = INT32_MAX) {
  return {Type::kNumber, "", min, max, unit};  // In such a directive, -1 means an infinite time.
}
inline constexpr Type kFlag = Choice("yes, no");
inline constexpr Type kPort = Number(0, 65535);
inline constexpr Type kBytes = {Type::kBytes};
inline constexpr Type kText = {Type::kText};
inline constexpr Type kWords = {Type::kWords};
inline constexpr Type kOwn = {Type::kOwnSyntax};

}  // namespace vigil::redis::directives

#endif  // VIGIL_INTERNAL_DIRECTIVE_TYPE_H_
