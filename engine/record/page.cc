#include "engine/record/page.h"

namespace vigil::engine {

[[gnu::flatten]] void LeafEntry::AppendTo(ByteBuffer& leaf) const {
  const bool has_value = overflow != 0 || !value.empty();
  if (!key.empty() || !has_value)
    AppendPrefixed(4 * key.size() + (has_value ? kKey : kKeyAlone), key, leaf);
  if (!has_value) return;
  AppendPrefixed(overflow != 0 ? 4 * overflow + kOverflow : 4 * value.size() + kValue, value, leaf);
}

InnerPage::InnerPage(std::string_view bytes) : bytes_(bytes) {
  if (bytes.size() < Slot(0) || bytes[0] != kInnerPage) return;
  const size_t children = LoadLittleEndian<2>(&bytes[1]);
  if (Slot(children) <= bytes.size()) size_ = children;
}

std::string InnerPage::Encode(absl::Span<const Child> children) {
  const size_t slots_end = Slot(children.size());
  std::string bytes(slots_end, kInnerPage);
  StoreLittleEndian<2>(children.size(), &bytes[1]);
  for (size_t i = 0; i < children.size(); ++i) {
    if (i > 0 && !children[i].separator.empty()) bytes.append(children[i].separator);
    StoreLittleEndian<8>(children[i].page, &bytes[Slot(i)]);
    StoreLittleEndian<kCountBytes>(children[i].count, &bytes[CountOffset(i)]);
    StoreLittleEndian<4>(bytes.size() - slots_end, &bytes[Slot(i) + 12]);
  }
  return bytes;
}

InnerPage::Children InnerPage::Decode() const {
  Children children;
  for (size_t i = 0; i < size_; ++i) children.push_back({page(i), count(i), separator(i)});
  return children;
}

[[gnu::flatten]] size_t InnerPage::Find(std::string_view key) const {
  const auto prefix = [](const char* bytes, size_t size) {
    const uint64_t eight = LoadBigEndian64(bytes);
    return size >= 8 ? eight : eight & ~(UINT64_MAX >> 8 * size);
  };
  char padded[8] = {};
  key.copy(padded, sizeof padded);
  const uint64_t wanted = LoadBigEndian64(padded);
  const std::string_view all = bytes_.substr(std::min(Slot(size_), bytes_.size()));
  size_t low = 0;
  for (size_t high = size_; high - low > 1;) {
    const size_t middle = (low + high) / 2;
    const size_t begin = SeparatorEnd(middle - 1);
    // Compare the first eight bytes as integers, which nearly always settles the order.
    const uint64_t there =
        begin + 8 <= all.size() ? prefix(&all[begin], SeparatorEnd(middle) - begin) : wanted;
    ((wanted != there ? wanted < there : key < separator(middle)) ? high : low) = middle;
  }
  return low;
}

void ForEachChild(std::string_view page, absl::FunctionRef<void(uint64_t)> visit) {
  const InnerPage inner(page);
  for (size_t i = 0; i < inner.size(); ++i) visit(inner.page(i));
  if (!page.starts_with(kLeafPage)) return;
  for (LeafReader leaf(page); !leaf.done();) {
    if (const uint64_t overflow = leaf.Next().overflow) visit(overflow);
  }
}

}  // namespace vigil::engine
