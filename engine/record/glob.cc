#include "engine/record/glob.h"

#include <algorithm>
#include <bitset>
#include <utility>

namespace vigil::engine {
namespace {

using ByteSet = std::bitset<256>;

// Removes a class, whose '[' is already removed, from the front of `pattern`.
// Returns the bytes in the class. As in Redis, an escaped byte does not begin a range, and the end
// of a range is taken literally, even if it is ']' or '\\'.
ByteSet TakeClass(std::string_view& pattern) {
  const bool negated = !pattern.empty() && pattern[0] == '^';
  if (negated) pattern.remove_prefix(1);
  ByteSet bytes;
  while (!pattern.empty() && pattern[0] != ']') {
    const bool escaped = pattern[0] == '\\' && pattern.size() >= 2;
    const bool range = !escaped && pattern.size() >= 3 && pattern[1] == '-';
    if (escaped) pattern.remove_prefix(1);
    auto low = static_cast<unsigned char>(pattern[0]);
    auto high = static_cast<unsigned char>(pattern[range ? 2 : 0]);
    if (low > high) std::swap(low, high);
    bytes |= ~ByteSet() >> (255u - (high - low)) << low;
    pattern.remove_prefix(range ? 3 : 1);
  }
  if (!pattern.empty()) pattern.remove_prefix(1);
  return negated ? ~bytes : bytes;
}

// Removes one atom (a literal byte, '?' or a class) from the front of `pattern`. Returns the bytes
// that match it.
ByteSet TakeAtom(std::string_view& pattern) {
  char first = pattern[0];
  pattern.remove_prefix(1);
  if (first == '?') return ~ByteSet();
  if (first == '[') return TakeClass(pattern);
  if (first == '\\' && !pattern.empty()) {
    first = pattern[0];
    pattern.remove_prefix(1);
  }
  return ByteSet().set(static_cast<unsigned char>(first));
}

uint64_t BitOf(size_t state) { return uint64_t{1} << state % 64; }

}  // namespace

Glob::Glob(std::string_view pattern, size_t text_bytes_max)
    : words_(std::min(pattern.size(), text_bytes_max + 1) / 64 + 1),
      advancing_(256 * words_),
      starred_(words_),
      states_(words_) {
  // Once there are more atoms than any text has bytes, nothing can match, so the rest is ignored.
  while (!pattern.empty() && atoms_ <= text_bytes_max) {
    if (pattern[0] == '*') {
      pattern.remove_prefix(1);
      starred_[atoms_ / 64] |= BitOf(atoms_);
      continue;
    }
    const ByteSet bytes = TakeAtom(pattern);
    for (size_t byte = 0; byte < bytes.size(); ++byte) {
      if (bytes[byte]) advancing_[byte * words_ + atoms_ / 64] |= BitOf(atoms_);
    }
    ++atoms_;
  }
}

bool Glob::Matches(std::string_view text) {
  if (text.size() < atoms_) return false;
  const size_t last = atoms_ / 64;
  std::fill_n(states_.begin(), last + 1, 0);
  states_[0] = BitOf(0);
  for (const char c : text) {
    if ((states_[last] & starred_[last] & BitOf(atoms_)) != 0) return true;
    const uint64_t* const advancing = &advancing_[static_cast<unsigned char>(c) * words_];
    uint64_t carry = 0;
    uint64_t any = 0;
    for (size_t i = 0; i <= last; ++i) {
      const uint64_t advanced = states_[i] & advancing[i];
      states_[i] = (states_[i] & starred_[i]) | advanced << 1 | carry;
      carry = advanced >> 63;
      any |= states_[i];
    }
    if (any == 0) return false;
  }
  return (states_[last] & BitOf(atoms_)) != 0;
}

}  // namespace vigil::engine
