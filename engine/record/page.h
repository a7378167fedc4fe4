// The encoding of the pages of a B+ tree. The first byte of a page is its PageKind.
//
//   leaf      packed elements. An element has a key, a value or both. Each part is the varint
//             4 * size + form, followed by `size` bytes. An empty part is omitted.
//   inner     | children u16 | each: page u64, count u32, end of separator u32 | separators |
//   overflow  one large value
//
// A child's separator is greater than all keys of earlier children, and not greater than any key of
// the child itself. The first child's separator is empty. A leaf does not store its element count,
// so that an insertion changes the leaf in only one place.
//
// Pure. Errors: a damaged page decodes to garbage, but is never read out of bounds.
#ifndef VIGIL_ENGINE_RECORD_PAGE_H_
#define VIGIL_ENGINE_RECORD_PAGE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "engine/base/coding.h"

namespace vigil::engine {

enum PageKind : char { kLeafPage = 'L', kInnerPage = 'I', kOverflowPage = 'O' };
inline constexpr std::string_view kEmptyLeaf = "L";

// Returns a < b. The first bytes nearly always differ, and are compared without calling memcmp.
inline bool KeyLess(std::string_view a, std::string_view b) {
  if (a.size() >= 8 && b.size() >= 8) {
    const uint64_t x = LoadBigEndian64(a.data()), y = LoadBigEndian64(b.data());
    if (x != y) return x < y;
  } else if (!a.empty() && !b.empty() && a[0] != b[0]) {
    return static_cast<uint8_t>(a[0]) < static_cast<uint8_t>(b[0]);
  }
  return a < b;
}

// An element in the form in which a leaf stores it.
struct LeafEntry {
  enum Form { kKeyAlone = 0, kKey = 1, kValue = 2, kOverflow = 3 };

  void AppendTo(ByteBuffer& leaf) const;

  std::string_view key = {};
  std::string_view value = {};
  uint64_t overflow = 0;  // The number of the page that holds the value, or 0 if it is inline.
};

class LeafReader {
 public:
  // REQUIRES: `leaf` is not empty.
  explicit LeafReader(std::string_view leaf) : leaf_(leaf) {}

  bool done() const { return at_ == leaf_.size(); }
  size_t offset() const { return at_; }  // Returns the offset of the next entry.
  // Decodes the next entry. It is always inlined, because it is the inner loop of every search.
  [[gnu::always_inline]] LeafEntry Next() {
    LeafEntry entry;
    uint64_t tag = Tag();
    if (tag % 4 <= LeafEntry::kKey) {
      entry.key = Bytes(tag / 4);
      if (tag % 4 == LeafEntry::kKeyAlone) return entry;
      tag = Tag();
    }
    if (tag % 4 == LeafEntry::kOverflow) {
      entry.overflow = tag / 4;
    } else {
      entry.value = Bytes(tag / 4);
    }
    return entry;
  }
  // Skips entries while skips(key) returns true, and returns how many it skipped. It also stops
  // near the end of the leaf, and at a key or value of 32 bytes or more, whose tag needs a second
  // byte. It is twice as fast as Next(). skips() may read 31 bytes from the start of `key`.
  template <typename Skips>
  [[gnu::always_inline]] uint64_t SkipShortWhile(Skips skips) {
    constexpr size_t kKeyBytesMax = 31;
    uint64_t skipped = 0;
    for (; at_ + kKeyBytesMax + 1 < leaf_.size(); ++skipped) {
      const size_t tag = Byte(at_);
      if ((tag & 0x82) != 0 || !skips(std::string_view(&leaf_[at_ + 1], tag / 4))) break;
      size_t end = at_ + 1 + tag / 4;
      if (tag % 4 == LeafEntry::kKey) {
        if ((Byte(end) & 0x83) != LeafEntry::kValue) break;
        end += 1 + Byte(end) / 4;
      }
      at_ = end;
    }
    at_ = std::min(at_, leaf_.size());
    return skipped;
  }
  void Skip(uint64_t entries) {
    for (; entries > 0 && !done(); --entries) Next();
  }

 private:
  size_t Byte(size_t at) const { return static_cast<uint8_t>(leaf_[at]); }
  [[gnu::always_inline]] uint64_t Tag() {
    if (done()) [[unlikely]]
      return 0;
    if (Byte(at_) < 0x80) [[likely]]
      return Byte(at_++);
    const auto [tag, bytes] = internal::LoadLongVarint({&leaf_[at_], leaf_.size() - at_});
    at_ = bytes == 0 ? leaf_.size() : at_ + bytes;
    return tag;
  }
  [[gnu::always_inline]] std::string_view Bytes(uint64_t size) {
    const char* const begin = leaf_.data() + at_;
    if ((at_ += size) <= leaf_.size()) [[likely]]
      return {begin, size};
    at_ = leaf_.size();
    return {};
  }

  std::string_view leaf_;
  size_t at_ = 1;
};

class InnerPage {
 public:
  struct Child {
    uint64_t page = 0;
    uint64_t count = 0;  // The number of elements in the child's subtree.
    std::string_view separator = {};
  };
  // The inline capacity covers all children of a page of the default size.
  using Children = absl::InlinedVector<Child, 128>;

  // If `bytes` is not an inner page, size() is 0.
  explicit InnerPage(std::string_view bytes);
  static std::string Encode(absl::Span<const Child> children);
  Children Decode() const;  // The returned separators point into this page.

  size_t size() const { return size_; }
  // These REQUIRE: i < size().
  uint64_t page(size_t i) const { return LoadLittleEndian<8>(&bytes_[Slot(i)]); }
  uint64_t count(size_t i) const { return LoadLittleEndian<kCountBytes>(&bytes_[CountOffset(i)]); }
  std::string_view separator(size_t i) const {
    if (i == 0) return {};
    const size_t begin = SeparatorEnd(i - 1), end = SeparatorEnd(i);
    return bytes_.substr(std::min(Slot(size_) + begin, bytes_.size()), end - begin);
  }

  static constexpr size_t kCountBytes = 4;
  static constexpr size_t CountOffset(size_t i) { return Slot(i) + 8; }

  // Returns the index of the child whose range contains `key`.
  size_t Find(std::string_view key) const;

 private:
  static constexpr size_t Slot(size_t i) { return 3 + 16 * i; }
  size_t SeparatorEnd(size_t i) const { return LoadLittleEndian<4>(&bytes_[Slot(i) + 12]); }

  std::string_view bytes_;
  size_t size_ = 0;
};

// Calls visit() with the number of each page to which `page` refers. `page` may be of any kind.
void ForEachChild(std::string_view page, absl::FunctionRef<void(uint64_t)> visit);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_PAGE_H_
