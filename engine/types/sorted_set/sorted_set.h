// SortedSet: a collection as members in the order of their scores, then of their bytes.
//
//   tree 0, the order   score · member ─▶ nothing   a score is 8 bytes that sort as it does
//   tree 1, the index   member ─▶ score             empty until tree 0 outgrows one page
//
// It reports its changes. A score is never NaN, and -0 is stored as 0.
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
  // From `begin` to before `end`. If `reverse`, they are visited from the last to the first.
  struct Ranks {
    uint64_t begin = 0;
    uint64_t end = 0;
    bool reverse = false;

    uint64_t size() const { return end > begin ? end - begin : 0; }
    // In the order of a visit: at most `count`, after the first `offset`.
    Ranks Slice(uint64_t offset, uint64_t count) const;
  };
  // Returns false to stop.
  using Visitor = absl::FunctionRef<bool(const Entry&)>;

  // The key `i` of the rule. nullopt: the rule has failed.
  static std::optional<SortedSet> Open(Invocation& op, size_t i = 0);
  // What takes the place of the rule's first key.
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
  // Of a key of the order, or a value of the index.
  static double ScoreIn(std::string_view bytes);

  Entry At(uint64_t rank) const;
  std::optional<double> Score(std::string_view member) const;
  // The number of entries before this one, which need not exist.
  uint64_t Rank(const Entry& entry) const;
  // The number of entries with a lower score, or also with an equal one.
  uint64_t CountBelow(double score, bool or_equal) const;
  void Visit(const Ranks& ranks, Visitor visit) const;

  // REQUIRES: `former` is Score(entry.member).
  void Put(const Entry& entry, std::optional<double> former = std::nullopt);
  bool Erase(std::string_view member);  // true: it was there
  void Erase(const Ranks& ranks);

 private:
  Collection& collection_;
  Tree order_;
  Tree index_;
};

// Makes a rule of a function on the first key.
template <void (*body)(Invocation&, SortedSet&)>
void OnSortedSet(Invocation& op) {
  if (auto set = SortedSet::Open(op)) body(op, *set);
}

// Adds members under the conditions of ZADD, and counts them.
struct ScoreUpdate {
  // As vigil::When and vigil::ScoreIf.
  enum When : int64_t { kAlways = 0, kIfAbsent = 1, kIfPresent = 2 };
  enum ScoreIf : int64_t { kAny = 0, kGreater = 1, kLess = 2 };

  // The member's score afterwards. nullopt: a condition does not hold, or the rule has failed.
  std::optional<double> Apply(Invocation& op, SortedSet& set, SortedSet::Entry entry);

  int64_t when = kAlways;
  int64_t only_if = kAny;
  bool increment = false;

  uint64_t added = 0;
  uint64_t updated = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_SORTED_SET_SORTED_SET_H_
