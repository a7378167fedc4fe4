// The pages of a tree, as bytes. The first byte is the PageKind.
//
//   leaf      elements, packed. Each has one or two parts: a varint, 4 * size + form,
//             and so many bytes. An empty key or value takes none.
//   inner     | children u16 | each: page u64, count u32, end of separator u32 | separators |
//   overflow  one large value
//
// A separator is above all keys of the children before it, and not above any of its own;
// that of the first child is empty. A leaf does not hold its count, so that an insertion
// changes it in one place.
//
// Pure. Errors: damaged bytes read as nonsense, but never beyond their end.
#ifndef VIGIL_ENGINE_RECORD_PAGE_H_
#define VIGIL_ENGINE_RECORD_PAGE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "engine/base/coding.h"

namespace vigil::engine {

enum PageKind : char { kLeafPage = 'L', kInnerPage = 'I', kOverflowPage = 'O' };
inline constexpr std::string_view kEmptyLeaf = "L";

// An element as its leaf has it.
struct LeafEntry {
  enum Form { kKeyAlone, kKey, kValue, kOverflow };

  void AppendTo(std::string& leaf) const;

  std::string_view key = {};
  std::string_view value = {};
  uint64_t overflow = 0;  // not 0: the page that has the value
};

class LeafReader {
 public:
  // REQUIRES: `leaf` is not empty.
  explicit LeafReader(std::string_view leaf)
      : size_(leaf.size()), rest_(leaf.substr(1)) {}

  bool done() const { return rest_.empty(); }
  size_t offset() const { return size_ - rest_.size(); }  // of the next entry
  // The inner loop of every search: a call would cost as much as the work.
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
  void Skip(uint64_t entries) {
    for (; entries > 0 && !done(); --entries) Next();
  }

 private:
  uint64_t Tag() {
    uint64_t tag = 0;
    if (!TakeVarint(rest_, tag)) rest_.remove_prefix(rest_.size());
    return tag;
  }
  std::string_view Bytes(uint64_t size) {
    const std::string_view bytes(rest_.data(),
                                 std::min<uint64_t>(size, rest_.size()));
    rest_.remove_prefix(bytes.size());
    return bytes;
  }

  size_t size_;
  std::string_view rest_;
};

class InnerPage {
 public:
  struct Child {
    uint64_t page = 0;
    uint64_t count = 0;  // of the elements below it
    std::string separator = {};
  };

  // A page of another kind has no children.
  explicit InnerPage(std::string_view bytes);
  static std::string Encode(absl::Span<const Child> children);
  std::vector<Child> Decode() const;

  size_t size() const { return size_; }
  // These REQUIRE: i < size().
  uint64_t page(size_t i) const {
    return LoadLittleEndian<8>(&bytes_[Slot(i)]);
  }
  uint64_t count(size_t i) const {
    return LoadLittleEndian<kCountBytes>(&bytes_[CountOffset(i)]);
  }
  std::string_view separator(size_t i) const;

  static constexpr size_t kCountBytes = 4;
  static constexpr size_t CountOffset(size_t i) { return Slot(i) + 8; }

  // The child in whose range `key` is.
  size_t Find(std::string_view key) const;

 private:
  static constexpr size_t Slot(size_t i) { return 3 + 16 * i; }

  std::string_view bytes_;
  size_t size_ = 0;
};

// The pages to which a page of any kind refers.
void ForEachChild(std::string_view page,
                  absl::FunctionRef<void(uint64_t)> visit);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_PAGE_H_
