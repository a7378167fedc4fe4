#include "engine/record/page.h"

namespace vigil::engine {

void LeafEntry::AppendTo(std::string& leaf) const {
  const bool has_value = overflow != 0 || !value.empty();
  if (!key.empty() || !has_value) {
    AppendVarint(4 * key.size() + (has_value ? kKey : kKeyAlone), leaf);
    leaf.append(key);
  }
  if (!has_value) return;
  AppendVarint(
      overflow != 0 ? 4 * overflow + kOverflow : 4 * value.size() + kValue,
      leaf);
  leaf.append(value);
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
    if (i > 0) bytes.append(children[i].separator);
    StoreLittleEndian<8>(children[i].page, &bytes[Slot(i)]);
    StoreLittleEndian<kCountBytes>(children[i].count, &bytes[CountOffset(i)]);
    StoreLittleEndian<4>(bytes.size() - slots_end, &bytes[Slot(i) + 12]);
  }
  return bytes;
}

std::vector<InnerPage::Child> InnerPage::Decode() const {
  std::vector<Child> children;
  children.reserve(size_ + 1);
  for (size_t i = 0; i < size_; ++i)
    children.push_back({page(i), count(i), std::string(separator(i))});
  return children;
}

std::string_view InnerPage::separator(size_t i) const {
  if (i == 0) return {};
  const size_t begin = LoadLittleEndian<4>(&bytes_[Slot(i - 1) + 12]);
  const size_t end = LoadLittleEndian<4>(&bytes_[Slot(i) + 12]);
  return bytes_.substr(std::min(Slot(size_) + begin, bytes_.size()),
                       end - begin);
}

size_t InnerPage::Find(std::string_view key) const {
  size_t low = 0;
  for (size_t high = size_; high - low > 1;) {
    const size_t middle = (low + high) / 2;
    (separator(middle) <= key ? low : high) = middle;
  }
  return low;
}

void ForEachChild(std::string_view page,
                  absl::FunctionRef<void(uint64_t)> visit) {
  const InnerPage inner(page);
  for (size_t i = 0; i < inner.size(); ++i) visit(inner.page(i));
  if (!page.starts_with(kLeafPage)) return;
  for (LeafReader leaf(page); !leaf.done();) {
    if (const uint64_t overflow = leaf.Next().overflow) visit(overflow);
  }
}

}  // namespace vigil::engine
