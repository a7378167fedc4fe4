// The rules (command implementations) of SORT, for a list, a set or a sorted set.
#include <algorithm>
#include <cmath>
#include <compare>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/decimal.h"
#include "engine/types/fields.h"
#include "engine/types/invocation.h"

namespace vigil::engine {
namespace sorting {
namespace {

using OptionalText = std::optional<std::string_view>;
constexpr size_t kNowhere = std::string_view::npos;

// The decoded form of a vigil::SortOptions.
struct Query {
  explicit Query(TupleReader& in) {
    if (in.More()) by = in.String();
    while (in.More()) get.push_back(in.String());
    if (get.empty()) get.push_back("#");
    offset = in.Unsigned();
    count = in.Unsigned();
    reverse = in.Bool();
    as_text = in.Bool();
  }
  bool keeps_order() const { return by && by->find('*') == kNowhere; }

  OptionalText by;
  std::vector<std::string_view> get;
  uint64_t offset;
  uint64_t count;
  bool reverse;
  bool as_text;
};

// An element to sort. Rows are compared by number, then by text, then by original rank.
struct Row {
  double number = 0;
  OptionalText text = {};
  size_t original_rank = 0;
  std::string_view element;
};

// Returns the value that a pattern such as "#", "name:*" or "user:*->name" gives for `element`.
OptionalText Resolve(Invocation& op, std::string_view pattern, std::string_view element) {
  if (pattern == "#") return element;
  const size_t star = pattern.find('*');
  if (star == kNowhere) return std::nullopt;
  const size_t arrow = pattern.substr(0, pattern.size() - 1).find("->", star);
  std::string name(pattern.substr(0, arrow));
  const KeyName key{name.replace(star, 1, element), {op.key(0).database}};
  const KeyState state = op.Find(key);
  if (!state.exists || state.type != (arrow == kNowhere ? ValueType::kString : ValueType::kHash))
    return std::nullopt;
  if (arrow == kNowhere) return state.value;
  Collection* const hash = op.Open(ValueType::kHash, key);
  if (hash == nullptr) return std::nullopt;
  const OptionalText field = Fields(op, *hash).Find(pattern.substr(arrow + 2));
  op.Close(key);
  return field;
}

// Parses a sort weight as Redis does with strtod: "" is 0, and leading spaces and anything after a
// zero byte are ignored.
std::optional<double> ParseWeight(std::string_view text) {
  text = text.substr(0, text.find('\0'));
  if (text.empty()) return 0;
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
  const std::optional<long double> exact = ParseDecimal(text);
  if (!exact || std::fpclassify(*exact) != std::fpclassify(static_cast<double>(*exact)))
    return std::nullopt;
  return static_cast<double>(*exact);
}

// Sets the sort key of `row`. Returns false if a numeric sort finds a weight that is not a number.
bool Weigh(Invocation& op, const Query& query, Row& row) {
  const OptionalText weight = Resolve(op, query.by.value_or("#"), row.element);
  row.text = query.as_text ? weight : row.element;
  if (query.as_text || !weight) return true;
  const std::optional<double> number = ParseWeight(*weight);
  row.number = number.value_or(0);
  return number.has_value();
}

Tree TreeOf(Collection& source) {
  return source.tree(0, source.type() == ValueType::kList  ? TreeOrder::kRank
                        : source.type() == ValueType::kSet ? TreeOrder::kHash
                                                           : TreeOrder::kKey);
}

// Returns the elements with ranks in [begin, end) as rows, backwards if `reverse` is true.
std::vector<Row> RowsOf(Collection& source, uint64_t begin, uint64_t end, bool reverse) {
  const size_t score_bytes = source.type() == ValueType::kSortedSet ? sizeof(double) : 0;
  std::vector<Row> rows;
  TreeOf(source).Visit(begin, end, reverse, [&](const Element& each) {
    rows.push_back({.original_rank = rows.size(),
                    .element = source.type() == ValueType::kList
                                   ? each.value
                                   : each.key.substr(std::min(score_bytes, each.key.size()))});
    return true;
  });
  return rows;
}

// Returns the requested range of sorted rows, or no rows if the rule has failed.
std::vector<Row> Select(Invocation& op, Query query) {
  const ValueType type = op.Find(op.key(0)).type;
  Collection* const source =
      op.Open(type == ValueType::kSet || type == ValueType::kSortedSet ? type : ValueType::kList);
  if (source == nullptr) return {};
  const uint64_t size = TreeOf(*source).size();
  const uint64_t begin = std::min(query.offset, size);
  const uint64_t end = begin + std::min(query.count, size - begin);
  if (query.keeps_order()) {
    if (type != ValueType::kSet)
      return query.reverse ? RowsOf(*source, size - end, size - begin, true)
                           : RowsOf(*source, begin, end, false);
    // A set has no order to keep, so sort it as text. Redis does so for STORE and in scripts.
    query.by.reset();
    query.as_text = true;
  }
  std::vector<Row> rows = RowsOf(*source, 0, size, false);
  if (rows.size() != size) return {};  // a page is damaged
  for (Row& row : rows) {
    if (Weigh(op, query, row)) continue;
    op.Fail(absl::InvalidArgumentError("One or more scores can't be converted into double"));
    return {};
  }
  std::partial_sort(
      rows.data(), rows.data() + end, rows.data() + size, [&](const Row& a, const Row& b) {
        const auto order = std::tie(a.number, a.text) <=> std::tie(b.number, b.text);
        return order == 0 ? a.original_rank < b.original_rank : (order < 0) != query.reverse;
      });
  return {rows.data() + begin, rows.data() + end};
}

// Runs the query, and calls `take` for each resulting value until `take` returns false.
void ForEachResult(Invocation& op, absl::FunctionRef<bool(OptionalText)> take) {
  const Query query(op.in);
  for (const Row& row : Select(op, query)) {
    for (const std::string_view pattern : query.get) {
      if (!take(Resolve(op, pattern, row.element))) return;
    }
  }
}

// Arguments: a Query. Result: list of optional values.
void Sort(Invocation& op) {
  // The count is limited because the caller allocates a string for each value, however short.
  constexpr size_t kResultsMax = 8 << 20;
  size_t results = 0;
  ForEachResult(op, [&](OptionalText value) {
    op.out.Item(value);
    return ++results <= kResultsMax && !op.out.full();
  });
  op.out.End();
  if (results > kResultsMax)
    op.Fail(TooLargeError("the sorted result has too many values; ask for fewer at a time"));
}

// Keys: the source, then the destination. Arguments: a Query. Result: the size of the stored list.
void SortInto(Invocation& op) {
  Tree list = TreeOf(op.Replace(ValueType::kList, op.key(1)));
  ForEachResult(op, [&](OptionalText value) {
    list.Insert(list.size(), value.value_or(""));
    return op.ok();
  });
  op.out.Add(list.size());
}

constexpr Rule kRules[] = {
    {"sort.read", "(s)[s]iibb", Rule::kReads, Sort},
    {"sort.read_joined", "(s)[s]iibb", Rule::kReads | Rule::kAnyKey, Sort},
    {"sort.store", "(s)[s]iibb", Rule::kWrites, SortInto},
    {"sort.store_joined", "(s)[s]iibb", Rule::kWrites | Rule::kAnyKey, SortInto},
};

}  // namespace
}  // namespace sorting

absl::Span<const Rule> SortRules() { return sorting::kRules; }

}  // namespace vigil::engine
