#include "engine/tree/balancer.h"

#include <algorithm>
#include <utility>

#include "engine/record/hash.h"

namespace vigil::engine {
namespace {

struct SortedEntry {
  uint64_t hash;  // 0 unless the order is TreeOrder::kHash.
  std::string_view key;
  std::string_view encoded;
};

// Returns how many entries stay in the left half, or entries.size() if the leaf cannot be split.
size_t HalfOf(absl::Span<const SortedEntry> entries, size_t bytes, bool hashed) {
  size_t left = 1;
  for (size_t sum = entries[0].encoded.size(); left + 1 < entries.size() && sum < bytes / 2; ++left)
    sum += entries[left].encoded.size();
  while (hashed && left < entries.size() && entries[left].hash == entries[left - 1].hash) ++left;
  return left;
}

std::string ShortestSeparator(std::string_view left, std::string_view right) {
  const auto common = std::ranges::mismatch(left, right).in2 - right.begin();
  return std::string(right.substr(0, static_cast<size_t>(common) + 1));
}

}  // namespace

std::string_view HashOrderKey(uint64_t cursor, char (&bytes)[kCursorBytes]) {
  StoreLittleEndian<kCursorBytes>(__builtin_bswap64(cursor) >> (64 - 8 * kCursorBytes), bytes);
  return {bytes, kCursorBytes};
}

uint64_t CursorOfKey(std::string_view key, uint64_t salt) {
  return HashKey(0, key, salt) >> (64 - 8 * kCursorBytes);
}

uint64_t CursorOf(std::string_view separator) {
  char bytes[8] = {};
  separator.copy(bytes + 8 - kCursorBytes, kCursorBytes);
  return LoadBigEndian64(bytes);
}

// --- Growing

[[gnu::noinline]] void Balancer::SplitLeaf(Cut cut) {
  const bool hashed = order_ == TreeOrder::kHash;
  const std::string_view page = pages_.Read(path_.page);
  absl::InlinedVector<SortedEntry, 128> entries;
  for (LeafReader leaf(page); !leaf.done();) {
    const size_t begin = leaf.offset();
    const std::string_view key = leaf.Next().key;
    entries.push_back({hashed ? CursorOfKey(key, pages_.Salt()) : 0, key,
                       page.substr(begin, leaf.offset() - begin)});
  }
  if (entries.size() < 2) return;
  if (hashed) std::ranges::sort(entries, {}, &SortedEntry::hash);
  const size_t left = hashed || cut == Cut::kInHalf ? HalfOf(entries, page.size(), hashed)
                      : cut == Cut::kAfterFirst     ? 1
                                                    : entries.size() - 1;
  if (left == entries.size()) return;

  SmallBuffer<2048> halves[2];
  for (ByteBuffer& half : halves) half.append(kEmptyLeaf);
  for (size_t i = 0; i < entries.size(); ++i) halves[i >= left].append(entries[i].encoded);
  const SortedEntry &below = entries[left - 1], &above = entries[left];
  char low[kCursorBytes], high[kCursorBytes];
  std::string separator =
      hashed ? ShortestSeparator(HashOrderKey(below.hash, low), HashOrderKey(above.hash, high))
             : ShortestSeparator(below.key, above.key);
  if (path_.page.number == leaf_in_head_) {
    pages_.Free(leaf_in_head_);
    root_.page = pages_.Add(halves[0].view());
  } else {
    pages_.Write(path_.page, halves[0].view());
  }
  AddSibling(pages_.Add(halves[1].view()), entries.size() - left, std::move(separator));
}

void Balancer::AddSibling(uint64_t right, uint64_t count, std::string separator) {
  for (; !path_.parents.empty(); path_.parents.pop_back()) {
    const TreePath::Step& parent = path_.parents.back();
    InnerPage::Children children = InnerPage(pages_.Read(parent.page)).Decode();
    if (parent.child >= children.size()) return pages_.FailAsDamaged();
    children[parent.child].count -= count;
    children.insert(children.begin() + parent.child + 1, {right, count, separator});
    const std::string whole = InnerPage::Encode(children);
    // Do not split the parent if it still fits, or if a half would get fewer than two children.
    if (whole.size() <= pages_.page_bytes_max() || children.size() < 4)
      return pages_.Write(parent.page, whole);

    // Split the parent. Decode the children again, so that their separators point into `whole`
    // rather than into the page that is overwritten below.
    children = InnerPage(whole).Decode();
    const auto all = absl::MakeConstSpan(children);
    const auto upper = all.subspan(all.size() / 2);
    pages_.Write(parent.page, InnerPage::Encode(all.first(all.size() / 2)));
    right = pages_.Add(InnerPage::Encode(upper));
    separator = upper[0].separator;
    count = 0;
    for (const InnerPage::Child& child : upper) count += child.count;
  }
  root_.page =
      pages_.Add(InnerPage::Encode({{root_.page, root_.count - count}, {right, count, separator}}));
}

// --- Shrinking

[[gnu::noinline]] void Balancer::AfterShrinking(size_t leaf_bytes) {
  // Return early if the leaf is still a quarter full. The loop below would also stop then, but it
  // reads the pages that were just changed. Their changes are still pending patches, so each read
  // would have to build a patched copy of the page.
  if (!path_.parents.empty() && leaf_bytes >= pages_.page_bytes_max() / 4) return;
  for (; !path_.parents.empty(); path_.parents.pop_back()) {
    const TreePath::Step& parent = path_.parents.back();
    const Pages::Ref child = std::exchange(path_.page, parent.page);
    const InnerPage inner(pages_.Read(parent.page));
    if (parent.child >= inner.size()) return pages_.FailAsDamaged();
    if (inner.count(parent.child) == 0) {
      InnerPage::Children children = inner.Decode();
      children.erase(children.begin() + parent.child);
      pages_.Write(parent.page, InnerPage::Encode(children));
      pages_.Write(child, {});
      continue;
    }
    const std::string_view page = pages_.Read(child);
    if (page.size() >= pages_.page_bytes_max() / 4 && InnerPage(page).size() != 1) return;
    const bool merged = (parent.child > 0 && Merge(parent.page, parent.child - 1)) ||
                        (parent.child + 1 < inner.size() && Merge(parent.page, parent.child));
    if (!merged) return;
  }
  ShrinkRoot();
}

bool Balancer::Merge(const Pages::Ref& parent, size_t left) {
  const InnerPage inner(pages_.Read(parent));
  const std::string_view lower = pages_.Read(inner.page(left));
  const std::string_view upper = pages_.Read(inner.page(left + 1));
  // Merge only if an eighth of the page stays free, or the next insertion would split it again.
  if (lower.size() + upper.size() > pages_.page_bytes_max() / 8 * 7) return false;
  InnerPage::Children children = inner.Decode();
  const auto right = children.begin() + left + 1;
  if (InnerPage::Children moved = InnerPage(upper).Decode(); moved.empty()) {
    pages_.Write(pages_.Find(children[left].page), std::string(lower).append(upper.substr(1)));
  } else {
    moved[0].separator = right->separator;
    InnerPage::Children both = InnerPage(lower).Decode();
    both.insert(both.end(), moved.begin(), moved.end());
    pages_.Write(pages_.Find(children[left].page), InnerPage::Encode(both));
  }
  children[left].count += right->count;
  pages_.Free(right->page);
  children.erase(right);
  pages_.Write(parent, InnerPage::Encode(children));
  return true;
}

void Balancer::ShrinkRoot() {
  while (root_.page != 0) {
    // Reject a root number below kFirstPage as damage. Those numbers denote the leaves stored
    // inline in the collection's value, which the code below overwrites.
    if (root_.page < Head::kFirstPage) return pages_.FailAsDamaged();
    const std::string_view page = pages_.Read(root_.page);
    uint64_t next = 0;
    if (const InnerPage inner(page); inner.size() == 1) {
      next = inner.page(0);
    } else if (page[0] == kLeafPage && page.size() <= pages_.page_bytes_max() / 2) {
      pages_.Write({leaf_in_head_}, page);
    } else {
      return;
    }
    pages_.Free(std::exchange(root_.page, next));
  }
}

}  // namespace vigil::engine
