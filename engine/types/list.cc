// The rules (command implementations) of lists. A list keeps its values in tree 0 of a Collection,
// ordered by rank, which is the position from the front. A negative index counts from the back. The
// argument `back` is true if a rule works at the back of the list instead of the front.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

// The half-open range of ranks [begin, end).
struct ListRanks {
  uint64_t begin = 0;
  uint64_t end = 0;
};

// Wraps a list, and reports each change to subscribers.
class OpenList {
 public:
  static std::optional<OpenList> Of(Invocation& op, size_t key = 0) {
    Collection* const list = op.Open(ValueType::kList, op.key(key));
    return list != nullptr ? std::optional(OpenList(*list)) : std::nullopt;
  }

  const Tree& tree() const { return tree_; }
  uint64_t size() const { return tree_.size(); }
  bool empty() const { return tree_.empty(); }

  // Returns the ranks from index `first` to index `last`, both inclusive.
  ListRanks Between(int64_t first, int64_t last) const {
    const auto n = static_cast<int64_t>(size());
    first = first < 0 ? std::max<int64_t>(first + n, 0) : first;
    last = last < 0 ? last + n : std::min(last, n - 1);
    if (first > last) return {};
    return {static_cast<uint64_t>(first), static_cast<uint64_t>(last + 1)};
  }
  ListRanks AtEnd(bool back, uint64_t count) const {
    count = std::min(count, size());
    return back ? ListRanks{size() - count, size()} : ListRanks{0, count};
  }
  // Calls `found` with the rank of each element equal to `value`, until `found` returns false.
  // Searches at most `within` elements.
  void Find(std::string_view value, bool back, uint64_t within,
            absl::FunctionRef<bool(uint64_t)> found) const {
    ListRanks rest = AtEnd(back, within);
    tree_.Visit(rest.begin, rest.end, back, [&](const Element& element) {
      const uint64_t rank = back ? --rest.end : rest.begin++;
      return element.value != value || found(rank);
    });
  }
  void CopyTo(TupleWriter<>& out, ListRanks ranks, bool reverse) const {
    tree_.Visit(ranks.begin, ranks.end, reverse, [&](const Element& element) {
      out.Item(element.value);
      return !out.full();
    });
    out.End();
  }

  void Insert(uint64_t rank, std::string_view value) {
    tree_.Insert(rank, value);
    list_.Report({.kind = ElementChange::Kind::kInsert, .value = value, .rank = rank});
  }
  void Push(bool back, std::string_view value) { Insert(back ? size() : 0, value); }
  void Assign(uint64_t rank, std::string_view value) {
    tree_.Assign(rank, value);
    list_.Report({.value = value, .rank = rank});
  }
  void Erase(ListRanks ranks) {
    if (ranks.begin == ranks.end) return;
    tree_.EraseRange(ranks.begin, ranks.end);
    list_.Report({.kind = ElementChange::Kind::kRemoveRange,
                  .rank = ranks.begin,
                  .count = ranks.end - ranks.begin});
  }

 private:
  explicit OpenList(Collection& list) : list_(list), tree_(list.tree(0, TreeOrder::kRank)) {}

  Collection& list_;
  Tree tree_;
};

template <void (*rule)(Invocation&, OpenList&)>
void OnList(Invocation& op) {
  if (auto list = OpenList::Of(op)) rule(op, *list);
}

// Result: the size of the list.
void ListSize(Invocation& op, OpenList& list) { op.out.Add(list.size()); }

// Arguments: first index, last index. Result: list of values.
void ListRange(Invocation& op, OpenList& list) {
  const int64_t first = op.in.Integer();
  const int64_t last = op.in.Integer();
  list.CopyTo(op.out, list.Between(first, last), /*reverse=*/false);
}

// Arguments: value, `back`, number of matches to skip, number of matches to return, number of
// elements to search. Result: list of ranks.
void ListFind(Invocation& op, OpenList& list) {
  const std::string_view value = op.in.String();
  const bool back = op.in.Bool();
  const uint64_t skip = op.in.Unsigned();
  uint64_t count = op.in.Unsigned();
  const uint64_t within = count == 0 ? 0 : op.in.Unsigned();
  uint64_t matches = 0;
  list.Find(value, back, within, [&](uint64_t rank) {
    if (++matches <= skip) return true;
    op.out.Item(rank);
    return --count > 0 && !op.out.full();
  });
  op.out.End();
}

// Arguments: `back`, whether the list must exist, list of values. Result: the new size.
void ListPush(Invocation& op, OpenList& list) {
  const bool back = op.in.Bool();
  const bool only_if_exists = op.in.Bool();
  if (only_if_exists && list.empty()) return op.out.Add(0);
  while (op.in.More()) list.Push(back, op.NewElement(op.in.String()));
  op.out.Add(list.size());
}

// Pops from the first key that exists. Arguments: `back`, count.
// Result: list of values, the name of that key, its new size.
void ListPop(Invocation& op) {
  const bool back = op.in.Bool();
  const uint64_t count = op.in.Unsigned();
  for (size_t i = 0; i < op.key_count(); ++i) {
    auto list = OpenList::Of(op, i);
    if (!list) return;
    if (list->empty()) continue;
    const ListRanks ranks = list->AtEnd(back, count);
    list->CopyTo(op.out, ranks, /*reverse=*/back);
    list->Erase(ranks);
    return op.out.Add(op.key(i).name, list->size());
  }
}

// Moves an element from the first key to the second. Arguments: whether to pop from the back,
// whether to push to the back. Result: the value, if there was one.
void ListMove(Invocation& op) {
  auto source = OpenList::Of(op, 0);
  if (!source || source->empty()) return;
  auto destination = OpenList::Of(op, 1);
  if (!destination) return;
  const ListRanks ranks = source->AtEnd(op.in.Bool(), 1);
  const std::string value(source->tree().At(ranks.begin).value);
  source->Erase(ranks);
  destination->Push(op.in.Bool(), value);
  op.out.Item(value);
}

// Arguments: whether to insert after the pivot, pivot, value.
// Result: the new size, if the pivot was found.
void ListInsert(Invocation& op, OpenList& list) {
  const bool after = op.in.Bool();
  std::optional<uint64_t> pivot;
  list.Find(op.in.String(), /*back=*/false, list.size(), [&](uint64_t rank) {
    pivot = rank;
    return false;
  });
  if (!pivot) return op.out.Add(false);
  list.Insert(*pivot + after, op.NewElement(op.in.String()));
  op.out.Item(list.size());
}

// Arguments: index, value. Result: the size of the list.
void ListSet(Invocation& op, OpenList& list) {
  if (list.empty()) return op.Fail(absl::NotFoundError("no such key"));
  const int64_t index = op.in.Integer();
  const ListRanks ranks = list.Between(index, index);
  if (ranks.begin == ranks.end) return op.Fail(absl::OutOfRangeError("index out of range"));
  list.Assign(ranks.begin, op.NewElement(op.in.String()));
  op.out.Add(list.size());
}

// Arguments: value, `back`, maximum count. Result: the number of elements removed.
void ListRemove(Invocation& op, OpenList& list) {
  const std::string_view value = op.in.String();
  const bool back = op.in.Bool();
  const uint64_t count = op.in.Unsigned();
  std::vector<ListRanks> runs;
  uint64_t removed = 0;
  list.Find(value, back, count == 0 ? 0 : list.size(), [&](uint64_t rank) {
    if (!runs.empty() && runs.back().end == rank) {
      ++runs.back().end;
    } else if (!runs.empty() && runs.back().begin == rank + 1) {
      --runs.back().begin;
    } else {
      runs.push_back({rank, rank + 1});
    }
    return ++removed < count;
  });
  // Erase from the back, so that the remaining ranks stay valid.
  if (!back) std::reverse(runs.begin(), runs.end());
  for (const ListRanks run : runs) list.Erase(run);
  op.out.Add(removed);
}

// Arguments: first and last index to keep. Result: the number of elements removed.
void ListTrim(Invocation& op, OpenList& list) {
  const int64_t first = op.in.Integer();
  const int64_t last = op.in.Integer();
  const uint64_t size = list.size();
  const ListRanks kept = list.Between(first, last);
  if (size > 0 && kept.begin == kept.end) {
    // Unlike Erase, deleting the key frees the pages in the background.
    op.Delete(op.Locate());
  } else {
    list.Erase({kept.end, size});
    list.Erase({0, kept.begin});
  }
  op.out.Add(size - (kept.end - kept.begin));
}

constexpr Rule kListRules[] = {
    {"list.size", "", Rule::kReads, OnList<ListSize>},
    {"list.range", "ii", Rule::kReads, OnList<ListRange>},
    {"list.find", "sbiii", Rule::kReads, OnList<ListFind>},
    {"list.push", "bb[s]", Rule::kWrites, OnList<ListPush>},
    {"list.pop", "bi", Rule::kPops, ListPop, OperationKind::kCollection, "list"},
    {"list.move", "bb", Rule::kWrites | Rule::kAwaitsFirstKey, ListMove, OperationKind::kCollection,
     "list"},
    {"list.insert", "bss", Rule::kWrites, OnList<ListInsert>},
    {"list.set", "is", Rule::kWrites, OnList<ListSet>},
    {"list.remove", "sbi", Rule::kWrites, OnList<ListRemove>},
    {"list.trim", "ii", Rule::kWrites, OnList<ListTrim>},
};

}  // namespace

absl::Span<const Rule> ListRules() { return kListRules; }

}  // namespace vigil::engine
