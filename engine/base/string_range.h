// StringRange converts the indexes of GETRANGE and BITCOUNT to a range of bytes or bits. Pure.
#ifndef VIGIL_ENGINE_BASE_STRING_RANGE_H_
#define VIGIL_ENGINE_BASE_STRING_RANGE_H_

#include <algorithm>
#include <cstdint>

namespace vigil {

// The range includes both `first` and `last`.
struct StringRange {
  // Negative indexes count from the end of the string. Unlike in a list, an `end` that lies before
  // the first byte is clamped to 0.
  static StringRange Clamp(int64_t start, int64_t end, int64_t size) {
    const auto from_front = [size](int64_t index) {
      return index < 0 ? std::max<int64_t>(index + size, 0) : index;
    };
    return {from_front(start), std::min(from_front(end), size - 1)};
  }
  bool empty() const { return first > last; }

  int64_t first;
  int64_t last;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_STRING_RANGE_H_
