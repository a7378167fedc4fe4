// Type: what a directive of redis.conf takes as its value. Redis' clients know these
// ranges, so they may be wider than those of the option behind the directive.
#ifndef VIGIL_INTERNAL_DIRECTIVE_TYPE_H_
#define VIGIL_INTERNAL_DIRECTIVE_TYPE_H_

#include <cstdint>

#include "absl/time/time.h"

namespace vigil::redis::directives {

struct Type {
  enum Kind { kChoice, kNumber, kBytes, kOctal, kText, kWords, kOwnSyntax };
  Kind kind;
  const char* choices = "";  // "a, b"
  int64_t min = 0;
  int64_t max = INT64_MAX;
  absl::Duration unit = {};  // of a number that is a time
};

constexpr Type Choice(const char* choices) { return {Type::kChoice, choices}; }
constexpr Type Number(int64_t min, int64_t max = INT32_MAX) {
  return {Type::kNumber, "", min, max};
}
constexpr Type Time(absl::Duration unit, int64_t min, int64_t max = INT32_MAX) {
  return {Type::kNumber, "", min, max, unit};  // -1 is infinite
}
inline constexpr Type kFlag = Choice("yes, no");
inline constexpr Type kPort = Number(0, 65535);
inline constexpr Type kBytes = {Type::kBytes};
inline constexpr Type kText = {Type::kText};
inline constexpr Type kWords = {Type::kWords};
inline constexpr Type kOwn = {Type::kOwnSyntax};

}  // namespace vigil::redis::directives

#endif  // VIGIL_INTERNAL_DIRECTIVE_TYPE_H_
