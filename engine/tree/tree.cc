#include "engine/tree/tree.h"

#include <algorithm>
#include <cassert>
#include <vector>

namespace vigil::engine {
namespace {

// The maximum number of elements in a tree, as in Redis. Inner pages store counts in 32 bits.
constexpr uint64_t kElementsMax = UINT32_MAX;
// A descent fails at this depth, which it reaches only if damaged pages form a cycle.
constexpr size_t kTreeDepthMax = 100;

// Frees the page `number`, which holds the large value of an entry in the leaf at `path`. In a
// damaged tree, `number` may be a page on `path` itself. That is reported as damage, because the
// caller is about to edit those pages.
[[gnu::noinline]] void FreeOverflow(Pages& pages, const TreePath& path, uint64_t number) {
  bool is_on_path = number == path.page.number;
  for (const TreePath::Step& step : path.parents) is_on_path |= number == step.page.number;
  if (is_on_path) return pages.FailAsDamaged();
  pages.Free(number);
}

}  // namespace

// --- Finding

template <typename Choose>
Tree::LeafRange Tree::Descend(Choose choose) const {
  LeafRange at;
  at.leaf_count = size();
  at.path.page = pages_.Find(paged() ? root().page : which_ + 1);
  while ((at.leaf = pages_.Read(at.path.page))[0] != kLeafPage) {
    const InnerPage inner(at.leaf);
    if (inner.size() == 0 || at.path.parents.size() == kTreeDepthMax) {
      pages_.FailAsDamaged();
      at.leaf = kEmptyLeaf;
      break;
    }
    const size_t child = choose(inner);
    at.leaf_count = inner.count(child);
    at.path.parents.emplace_back(at.path.page, child, at.leaf_count, child + 1 == inner.size());
    at.path.page = pages_.Find(inner.page(child));
  }
  return at;
}

Tree::LeafRange Tree::SeekEnd() const {
  LeafRange at = Descend([](const InnerPage& inner) { return inner.size() - 1; });
  at.index = at.leaf_count;
  at.begin = at.end = at.leaf.size();
  return at;
}

Tree::LeafRange Tree::LeafOf(uint64_t rank) const {
  LeafRange at = Descend([&](const InnerPage& inner) {
    size_t i = 0;
    for (; i + 1 < inner.size() && rank >= inner.count(i); ++i) rank -= inner.count(i);
    return i;
  });
  at.index = rank;
  return at;
}

Tree::LeafRange Tree::Seek(uint64_t rank, bool with_entry) const {
  LeafRange at = LeafOf(rank);
  at.begin = at.end = at.leaf.size();
  if (at.index >= at.leaf_count) return at;
  LeafReader leaf(at.leaf);
  leaf.Skip(at.index);
  at.begin = leaf.offset();
  if (with_entry) at.entry = leaf.Next();
  at.end = leaf.offset();
  return at;
}

Tree::LeafRange Tree::LeafOf(std::string_view key) const {
  char hash[kCursorBytes];
  if (order_ == TreeOrder::kHash && paged())
    key = HashOrderKey(CursorOfKey(key, pages_.head.salt), hash);
  return Descend([&](const InnerPage& inner) { return inner.Find(key); });
}

[[gnu::noinline, gnu::flatten]] Tree::LeafRange Tree::Seek(std::string_view key) const {
  assert(order_ != TreeOrder::kRank);
  LeafRange at = LeafOf(key);
  // Prefetch every second cache line of the leaf, because the processor fetches lines in pairs.
  for (size_t i = 0; paged() && i < at.leaf.size(); i += 2 * kCacheLine)
    __builtin_prefetch(&at.leaf[i]);
  LeafReader leaf(at.leaf);
  // Searches the leaf for `key`. passes(k) returns true if the search must continue past the stored
  // key k. surely(k) is a cheaper test that is tried first: if it is true, passes(k) is true as
  // well.
  const auto find = [&](auto surely, auto passes) {
    for (uint64_t index = 0;; ++index) {
      index += leaf.SkipShortWhile(surely);
      const size_t begin = leaf.offset();
      const LeafEntry entry = leaf.Next();
      if (begin != leaf.offset() && passes(entry.key)) continue;
      at.index = index;
      at.begin = at.end = begin;
      if (order_ == TreeOrder::kKey && entry.key != key) return;
      at.entry = entry;
      at.end = leaf.offset();
      return;
    }
  };
  if (order_ == TreeOrder::kHash) {
    // Compare the last byte first, because keys tend to differ at their end. For an empty stored
    // key, the index is -1. That is safe, because a length byte precedes each key in the leaf.
    const char last = key.empty() ? 0 : key.back();
    find(
        [&](std::string_view each) {
          return !key.empty() && each.data()[std::ssize(each) - 1] != last;
        },
        [&](std::string_view each) { return !BytesEqual(each, key); });
  } else {
    const uint64_t first = key.size() < 8 ? 0 : LoadBigEndian64(key.data());
    find(
        [&](std::string_view each) {
          return LoadBigEndian64(each.data()) < first && each.size() >= 8;
        },
        [&](std::string_view each) { return KeyLess(each, key); });
  }
  return at;
}

Element Tree::ElementOf(const LeafEntry& entry) const {
  return {entry.key, entry.overflow == 0 ? entry.value : pages_.Read(entry.overflow).substr(1)};
}

// --- Reading

[[gnu::flatten]] std::optional<std::string_view> Tree::Find(std::string_view key) const {
  const LeafRange at = Seek(key);
  if (!at.found()) return std::nullopt;
  return ElementOf(at.entry).value;
}

uint64_t Tree::LowerBound(std::string_view key) const {
  assert(order_ == TreeOrder::kKey);
  const LeafRange at = Seek(key);
  uint64_t rank = at.index;
  for (const TreePath::Step& step : at.path.parents) {
    const InnerPage inner(pages_.Read(step.page));
    for (size_t i = 0; i < step.child; ++i) rank += inner.count(i);
  }
  return rank;
}

Element Tree::At(uint64_t rank) const { return ElementOf(Seek(rank, /*with_entry=*/true).entry); }

void Tree::Visit(uint64_t begin, uint64_t end, bool reverse, Visitor visit) const {
  std::vector<LeafEntry> entries;
  for (end = std::min(end, size()); begin < end;) {
    const LeafRange at = LeafOf(reverse ? end - 1 : begin);
    const uint64_t wanted = reverse ? std::min(end - begin, at.index + 1) : end - begin;
    LeafReader leaf(at.leaf);
    leaf.Skip(reverse ? at.index + 1 - wanted : at.index);
    if (leaf.done()) return pages_.FailAsDamaged();
    for (; !reverse && begin < end && !leaf.done(); ++begin) {
      if (!visit(ElementOf(leaf.Next()))) return;
    }
    while (reverse && entries.size() < wanted && !leaf.done()) entries.push_back(leaf.Next());
    for (; !entries.empty(); entries.pop_back(), --end) {
      if (!visit(ElementOf(entries.back()))) return;
    }
  }
}

uint64_t Tree::Scan(uint64_t cursor, uint64_t count,
                    absl::FunctionRef<void(const Element&)> visit) const {
  assert(order_ == TreeOrder::kHash);
  for (uint64_t seen = 0;;) {
    char bytes[kCursorBytes];
    const std::string_view from = HashOrderKey(cursor, bytes);
    uint64_t next = 0;
    const LeafRange at = Descend([&](const InnerPage& inner) {
      const size_t child = inner.Find(from);
      if (child + 1 < inner.size()) next = CursorOf(inner.separator(child + 1));
      return child;
    });
    for (LeafReader leaf(at.leaf); !leaf.done(); ++seen) visit(ElementOf(leaf.Next()));
    if (next <= cursor) return 0;
    if (seen >= count) return next;
    cursor = next;
  }
}

// --- Changing

[[gnu::flatten]] bool Tree::Put(std::string_view key, std::string_view value) {
  LeafRange at = Seek(key);
  if (at.found() && BytesEqual(ElementOf(at.entry).value, value)) return false;
  if (!Overwrite(at, value)) Store(at, key, value);
  return !at.found();
}

void Tree::Append(std::string_view key, std::string_view value) {
  assert(order_ != TreeOrder::kRank);
  LeafRange at = order_ == TreeOrder::kHash ? LeafOf(key) : SeekEnd();
  at.index = at.leaf_count;
  at.begin = at.end = at.leaf.size();
  Store(at, key, value);
}

void Tree::Insert(uint64_t rank, std::string_view value) {
  assert(order_ == TreeOrder::kRank && rank <= size());
  LeafRange at = rank == size() ? SeekEnd() : Seek(rank, /*with_entry=*/false);
  Store(at, {}, value);
}

void Tree::Assign(uint64_t rank, std::string_view value) {
  assert(order_ == TreeOrder::kRank && rank < size());
  LeafRange at = Seek(rank, /*with_entry=*/true);
  if (!Overwrite(at, value)) Store(at, {}, value);
}

bool Tree::Erase(std::string_view key) {
  LeafRange at = Seek(key);
  if (!at.found()) return false;
  if (at.entry.overflow != 0) FreeOverflow(pages_, at.path, at.entry.overflow);
  Splice(at, {}, -1);
  return true;
}

void Tree::EraseRange(uint64_t begin, uint64_t end) {
  for (end = std::min(end, size()); begin < end && pages_.ok();) {
    LeafRange at = LeafOf(begin);
    LeafReader leaf(at.leaf);
    leaf.Skip(at.index);
    if (leaf.done()) return pages_.FailAsDamaged();
    at.begin = leaf.offset();
    int64_t erased = 0;
    std::vector<uint64_t> overflows;
    for (; begin < end && !leaf.done(); --end, ++erased) {
      if (const uint64_t page = leaf.Next().overflow) overflows.push_back(page);
    }
    at.end = leaf.offset();
    for (const uint64_t page : overflows) FreeOverflow(pages_, at.path, page);
    Splice(at, {}, -erased);
  }
}

bool Tree::Overwrite(const LeafRange& at, std::string_view value) {
  if (value.empty() || value.size() != at.entry.value.size()) return false;
  pages_.Edit(at.path.page, {at.end - value.size(), value});
  return true;
}

[[gnu::noinline, gnu::flatten]] void Tree::Store(LeafRange& at, std::string_view key,
                                                 std::string_view value) {
  if (!pages_.ok()) return;
  if (!at.found() && size() >= kElementsMax)
    return pages_.Fail(absl::OutOfRangeError("a collection holds at most 4294967295 elements"));
  if (!pages_.Admits(key.size() + value.size())) return;
  LeafEntry entry{key, value};
  if (value.size() > pages_.page_bytes_max() / 4)
    entry = {key, {}, pages_.Add(std::string(1, kOverflowPage).append(value))};
  SmallBuffer<512> encoded;
  entry.AppendTo(encoded);
  if (at.entry.overflow != 0) FreeOverflow(pages_, at.path, at.entry.overflow);
  Splice(at, encoded.view(), at.found() ? 0 : 1);
}

void Tree::Splice(LeafRange& at, std::string_view entries, int64_t added) {
  if (!pages_.ok()) return;
  assert(at.begin <= at.end && at.end <= at.leaf.size());
  const size_t leaf_bytes = at.leaf.size() - (at.end - at.begin) + entries.size();
  pages_.Edit(at.path.page, {at.begin, entries, at.end - at.begin});
  root().count += static_cast<uint64_t>(added);
  bool first = added > 0 && at.index == 0;
  bool last = added > 0 && at.index == at.leaf_count;
  for (const TreePath::Step& step : at.path.parents) {
    if (added == 0) break;
    char count[InnerPage::kCountBytes];
    StoreLittleEndian<sizeof count>(step.count + static_cast<uint64_t>(added), count);
    pages_.Edit(step.page, {InnerPage::CountOffset(step.child), {count, sizeof count}});
    first &= step.child == 0;
    last &= step.is_last;
  }
  Balancer balancer(pages_, which_, order_, at.path);
  if (added < 0) return balancer.AfterShrinking(leaf_bytes);
  if (leaf_bytes <= pages_.page_bytes_max()) return;
  balancer.SplitLeaf(last    ? Balancer::Cut::kBeforeLast
                     : first ? Balancer::Cut::kAfterFirst
                             : Balancer::Cut::kInHalf);
}

}  // namespace vigil::engine
