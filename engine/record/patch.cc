#include "engine/record/patch.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "engine/record/record.h"

namespace vigil::engine {
namespace {

// No write produces a value or a page that is longer than this.
constexpr size_t kPatchedBytesMax = kRecordBytesMax / 2;

// ForEachDifference() compares an old and a new value, and reports each range that differs as one
// edit. A range ends where the two values agree again for this many consecutive bytes. Compilers
// inline a memcmp of this size.
constexpr size_t kCompared = 16;
bool SameBlock(const char* a, const char* b) { return std::memcmp(a, b, kCompared) == 0; }

// CommonPrefix() and CommonSuffix() return how many leading or trailing bytes are equal in two
// arrays of `size` bytes.
size_t CommonPrefix(const char* a, const char* b, size_t size) {
  size_t i = 0;
  while (i + kCompared <= size && SameBlock(a + i, b + i)) i += kCompared;
  for (; i + 8 <= size; i += 8) {
    if (const uint64_t bits = LoadLittleEndian<8>(a + i) ^ LoadLittleEndian<8>(b + i))
      return i + static_cast<size_t>(std::countr_zero(bits)) / 8;
  }
  while (i < size && a[i] == b[i]) ++i;
  return i;
}
size_t CommonSuffix(const char* a, const char* b, size_t size) {
  size_t i = size;
  while (i >= kCompared && SameBlock(a + i - kCompared, b + i - kCompared)) i -= kCompared;
  for (; i >= 8; i -= 8) {
    if (const uint64_t bits = LoadLittleEndian<8>(a + i - 8) ^ LoadLittleEndian<8>(b + i - 8))
      return size - i + static_cast<size_t>(std::countl_zero(bits)) / 8;
  }
  while (i > 0 && a[i - 1] == b[i - 1]) --i;
  return size - i;
}

}  // namespace

[[gnu::flatten]] void Patch::ForEachDifference(std::string_view from, std::string_view to,
                                               Visitor visit) {
  const size_t shorter = std::min(from.size(), to.size());
  const size_t suffix =
      CommonSuffix(from.data() + from.size() - shorter, to.data() + to.size() - shorter, shorter);
  from.remove_suffix(suffix);
  to.remove_suffix(suffix);
  const size_t both = shorter - suffix;
  size_t at = 0;
  for (;;) {
    at += CommonPrefix(from.data() + at, to.data() + at, both - at);
    size_t end = at;
    while (end + kCompared <= both && !SameBlock(&from[end], &to[end])) end += kCompared / 4;
    if (end + kCompared > both) break;
    visit({at, to.substr(at, end - at)});
    at = end;
  }
  Edit rest{at, to.substr(at)};
  if (from.size() != to.size()) rest.removed = from.size() - at;
  visit(rest);
}

bool Patch::IsValid(std::string_view encoded) {
  uint64_t base = 0;
  if (!TakeVarint(encoded, base)) return false;
  for (Edit edit; !encoded.empty();) {
    if (!Take(encoded, edit) || edit.offset > kPatchedBytesMax ||
        edit.bytes.size() > kPatchedBytesMax - edit.offset)
      return false;
  }
  return true;
}

}  // namespace vigil::engine
