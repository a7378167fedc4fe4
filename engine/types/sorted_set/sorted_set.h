// SortedSet: a view of a collection whose members are ordered by score, and then by their bytes.
//
//   tree 0, the order   score · member ─▶ nothing   the score is 8 order-preserving bytes
//   tree 1, the index   member ─▶ score             empty until tree 0 outgrows one page
//
// Changes are reported to subscribers. A score is never NaN, and -0 is stored as 0.
//
// Pure. Lifetime: a view of its Collection. Members are valid until the next change.
// Invariant: the index has all members or none.
#ifndef VIGIL_ENGINE_TYPES_SORTED_SET_SORTED_SET_H_
#define VIGIL_ENGINE_TYPES_SORTED_SET_SORTED_SET_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/types/invocation.h"

namespace vigil::engine {

class SortedSet {
 public:
  struct Entry {
    double score;
    std::string_view member;

    auto operator<=>(const Entry&) const = default;
  };
  // The ranks [begin, end). If `reverse` is true, they are visited from the last to the first.
  struct Ranks {
    uint64_t begin = 0;
    uint64_t end = 0;
    bool reverse = false;

    uint64_t size() const { return end > begin ? end - begin : 0; }
    // Skips `offset` ranks in visiting order, and returns at most the next `count`.
    Ranks Slice(uint64_t offset, uint64_t count) const;
  };
  // A visitor returns false to stop.
  using Visitor = absl::FunctionRef<bool(const Entry&)>;

  // Opens key `i` of the command. Returns nullopt if the rule has failed.
  static std::optional<SortedSet> Open(Invocation& op, size_t i = 0);
  // Returns an empty set, which will replace the command's first key.
  static SortedSet Replace(Invocation& op) {
    return SortedSet(op.Replace(ValueType::kSortedSet, op.key(0)));
  }
  explicit SortedSet(Collection& collection)
      : collection_(collection),
        order_(collection.tree(0, TreeOrder::kKey)),
        index_(collection.tree(1, TreeOrder::kHash)) {}

  uint64_t size() const { return order_.size(); }
  Ranks all(bool reverse = false) const { return {0, size(), reverse}; }
  const Tree& index() const { return index_; }
  // Decodes the score in a key of tree 0, or in a value of tree 1.
  static double ScoreIn(std::string_view bytes);

  Entry At(uint64_t rank) const;
  std::optional<double> Score(std::string_view member) const;
  // Returns the number of entries before `entry`, which need not exist.
  uint64_t Rank(const Entry& entry) const;
  // Returns the number of entries with a lower score, including equal scores if `or_equal` is true.
  uint64_t CountBelow(double score, bool or_equal) const;
  void Visit(const Ranks& ranks, Visitor visit) const;

  // REQUIRES: `former` is Score(entry.member).
  void Put(const Entry& entry, std::optional<double> former = std::nullopt);
  bool Erase(std::string_view member);  // Returns true if the member existed.
  void Erase(const Ranks& ranks);

 private:
  Collection& collection_;
  Tree order_;
  Tree index_;
};

// Adapts `body` to a rule that opens the command's first key as a sorted set.
template <void (*body)(Invocation&, SortedSet&)>
void OnSortedSet(Invocation& op) {
  if (auto set = SortedSet::Open(op)) body(op, *set);
}

// Adds members under the conditions of ZADD, and counts them.
struct ScoreUpdate {
  // These enums mirror vigil::When and vigil::ScoreIf.
  enum When : int64_t { kAlways = 0, kIfAbsent = 1, kIfPresent = 2 };
  enum ScoreIf : int64_t { kAny = 0, kGreater = 1, kLess = 2 };

  // Returns the member's new score, or nullopt if a condition does not hold or the rule has failed.
  std::optional<double> Apply(Invocation& op, SortedSet& set, SortedSet::Entry entry);

  int64_t when = kAlways;
  int64_t only_if = kAny;
  bool increment = false;

  uint64_t added = 0;
  uint64_t updated = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_SORTED_SET_SORTED_SET_H_
