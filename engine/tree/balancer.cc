#include "engine/tree/balancer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/record/hash.h"

namespace vigil::engine {
namespace {

// JavaScript's clients keep a cursor in a double.
constexpr size_t kCursorBytes = 6;

struct SortedEntry {
  uint64_t hash;  // 0 in the other orders
  std::string_view key;
  std::string_view encoded;
};

uint64_t CursorOfKey(std::string_view key, uint64_t salt) {
  return HashKey(0, key, salt) >> (64 - 8 * kCursorBytes);
}

// How many entries stay in the left half; all: it cannot be split.
size_t HalfOf(const std::vector<SortedEntry>& entries, size_t bytes,
              bool hashed) {
  size_t left = 1;
  for (size_t sum = entries[0].encoded.size();
       left + 1 < entries.size() && sum < bytes / 2; ++left)
    sum += entries[left].encoded.size();
  while (hashed && left < entries.size() &&
         entries[left].hash == entries[left - 1].hash)
    ++left;
  return left;
}

std::string ShortestSeparator(std::string_view left, std::string_view right) {
  const auto common = std::ranges::mismatch(left, right).in2 - right.begin();
  return std::string(right.substr(0, static_cast<size_t>(common) + 1));
}

}  // namespace

std::string HashOrderKeyOf(uint64_t cursor) {
  char bytes[8];
  StoreBigEndian64(cursor, bytes);
  return std::string(bytes + 8 - kCursorBytes, kCursorBytes);
}

std::string HashOrderKey(std::string_view key, uint64_t salt) {
  return HashOrderKeyOf(CursorOfKey(key, salt));
}

uint64_t CursorOf(std::string_view separator) {
  char bytes[8] = {};
  separator.copy(bytes + 8 - kCursorBytes, kCursorBytes);
  return LoadBigEndian64(bytes);
}

// --- Growing

void Balancer::SplitLeaf(Cut cut) {
  const bool hashed = order_ == TreeOrder::kHash;
  const std::string_view page = pager_.Read(path_.page);
  std::vector<SortedEntry> entries;
  for (LeafReader leaf(page); !leaf.done();) {
    const size_t begin = leaf.offset();
    const std::string_view key = leaf.Next().key;
    entries.push_back({hashed ? CursorOfKey(key, pager_.Salt()) : 0, key,
                       page.substr(begin, leaf.offset() - begin)});
  }
  if (entries.size() < 2) return;
  if (hashed) std::ranges::stable_sort(entries, {}, &SortedEntry::hash);
  const size_t left = hashed || cut == Cut::kInHalf
                          ? HalfOf(entries, page.size(), hashed)
                      : cut == Cut::kAfterFirst ? 1
                                                : entries.size() - 1;
  if (left == entries.size()) return;

  std::string halves[2] = {std::string(kEmptyLeaf), std::string(kEmptyLeaf)};
  for (size_t i = 0; i < entries.size(); ++i)
    halves[i >= left].append(entries[i].encoded);
  const SortedEntry &below = entries[left - 1], &above = entries[left];
  std::string separator = hashed ? ShortestSeparator(HashOrderKeyOf(below.hash),
                                                     HashOrderKeyOf(above.hash))
                                 : ShortestSeparator(below.key, above.key);
  if (path_.page == leaf_in_head_) {
    pager_.Free(leaf_in_head_);
    root_.page = pager_.Add(std::move(halves[0]));
  } else {
    pager_.Write(path_.page, std::move(halves[0]));
  }
  AddSibling({pager_.Add(std::move(halves[1])), entries.size() - left,
              std::move(separator)});
}

void Balancer::AddSibling(InnerPage::Child right) {
  for (; !path_.parents.empty(); path_.parents.pop_back()) {
    const TreePath::Step& parent = path_.parents.back();
    std::vector<InnerPage::Child> children =
        InnerPage(pager_.Read(parent.page)).Decode();
    if (parent.child >= children.size()) return pager_.FailAsDamaged();
    children[parent.child].count -= right.count;
    children.insert(children.begin() + static_cast<ptrdiff_t>(parent.child) + 1,
                    std::move(right));
    std::string whole = InnerPage::Encode(children);
    // However long the separators are, each half gets two children.
    if (whole.size() <= pager_.page_bytes_max() || children.size() < 4)
      return pager_.Write(parent.page, std::move(whole));

    const auto all = absl::MakeConstSpan(children);
    const auto upper = all.subspan(all.size() / 2);
    pager_.Write(parent.page, InnerPage::Encode(all.first(all.size() / 2)));
    right = {pager_.Add(InnerPage::Encode(upper)), 0, upper[0].separator};
    for (const InnerPage::Child& child : upper) right.count += child.count;
  }
  root_.page = pager_.Add(
      InnerPage::Encode({{root_.page, root_.count - right.count}, right}));
}

// --- Shrinking

void Balancer::AfterShrinking(size_t leaf_bytes) {
  // To read the pages would copy them.
  if (!path_.parents.empty() && leaf_bytes >= pager_.page_bytes_max() / 4)
    return;
  for (; !path_.parents.empty(); path_.parents.pop_back()) {
    const TreePath::Step& parent = path_.parents.back();
    const uint64_t number = std::exchange(path_.page, parent.page);
    const InnerPage inner(pager_.Read(parent.page));
    if (parent.child >= inner.size()) return pager_.FailAsDamaged();
    if (inner.count(parent.child) == 0) {
      std::vector<InnerPage::Child> children = inner.Decode();
      children.erase(children.begin() + static_cast<ptrdiff_t>(parent.child));
      pager_.Write(parent.page, InnerPage::Encode(children));
      pager_.Free(number);
      continue;
    }
    const std::string_view page = pager_.Read(number);
    if (page.size() >= pager_.page_bytes_max() / 4 &&
        InnerPage(page).size() != 1)
      return;
    const bool merged =
        (parent.child > 0 && Merge(parent.page, parent.child - 1)) ||
        (parent.child + 1 < inner.size() && Merge(parent.page, parent.child));
    if (!merged) return;
  }
  ShrinkRoot();
}

bool Balancer::Merge(uint64_t parent, size_t left) {
  const InnerPage inner(pager_.Read(parent));
  const std::string_view lower = pager_.Read(inner.page(left));
  const std::string_view upper = pager_.Read(inner.page(left + 1));
  // With some room, or the next insertion would split it again.
  if (lower.size() + upper.size() > pager_.page_bytes_max() / 8 * 7)
    return false;
  std::vector<InnerPage::Child> children = inner.Decode();
  const auto right = children.begin() + static_cast<ptrdiff_t>(left) + 1;
  if (std::vector<InnerPage::Child> moved = InnerPage(upper).Decode();
      moved.empty()) {
    pager_.Write(children[left].page,
                 std::string(lower).append(upper.substr(1)));
  } else {
    moved[0].separator = right->separator;
    std::vector<InnerPage::Child> both = InnerPage(lower).Decode();
    both.insert(both.end(), moved.begin(), moved.end());
    pager_.Write(children[left].page, InnerPage::Encode(both));
  }
  children[left].count += right->count;
  pager_.Free(right->page);
  children.erase(right);
  pager_.Write(parent, InnerPage::Encode(children));
  return true;
}

void Balancer::ShrinkRoot() {
  while (root_.page != 0) {
    const std::string_view page = pager_.Read(root_.page);
    uint64_t next = 0;
    if (const InnerPage inner(page); inner.size() == 1) {
      next = inner.page(0);
    } else if (page[0] == kLeafPage &&
               page.size() <= pager_.page_bytes_max() / 2) {
      pager_.Write(leaf_in_head_, std::string(page));
    } else {
      return;
    }
    pager_.Free(std::exchange(root_.page, next));
  }
}

}  // namespace vigil::engine
