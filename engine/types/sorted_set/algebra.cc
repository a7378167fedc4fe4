// The rules (command implementations) that combine sorted sets. An operand may also be a plain set,
// whose members all count as having the score 1.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "engine/base/seeded_hash.h"
#include "engine/types/sorted_set/sorted_set.h"

namespace vigil::engine {
namespace {

struct ScoredOperand {
  bool sorted() const { return collection->type() == ValueType::kSortedSet; }
  Tree members() const { return collection->tree(0, TreeOrder::kHash); }
  uint64_t size() const { return sorted() ? SortedSet(*collection).size() : members().size(); }
  std::optional<double> Score(std::string_view member) const {
    if (sorted()) return SortedSet(*collection).Score(member);
    return members().Find(member) ? std::optional(1.0) : std::nullopt;
  }
  void Visit(SortedSet::Visitor visit) const {
    if (sorted()) return SortedSet(*collection).Visit({0, size()}, visit);
    members().Visit([&](const Element& element) { return visit({1, element.key}); });
  }

  Collection* collection;
  double weight = 1;
};

// A union, intersection or difference. Reads the arguments: operation, list of weights, aggregate.
class ScoredCombination {
 public:
  // The operands are the keys from index `first` on. If the rule fails, there are no operands.
  ScoredCombination(Invocation& op, size_t first) : operation_(op.in.Integer()) {
    std::vector<double> weights;
    while (op.in.More()) weights.push_back(op.in.Real());
    aggregate_ = op.in.Integer();
    if (weights.empty()) weights.resize(op.key_count() - first, 1);
    if (weights.size() != op.key_count() - first ||
        std::ranges::any_of(weights, [](double w) { return std::isnan(w); })) {
      op.Fail(absl::InvalidArgumentError("weights must have one number for each set"));
      return;
    }
    for (const double weight : weights) {
      const KeyName& key = op.key(first++);
      const bool plain = op.Find(key).type == ValueType::kSet;
      operands_.push_back({op.Open(plain ? ValueType::kSet : ValueType::kSortedSet, key), weight});
      if (operands_.back().collection != nullptr) continue;
      operands_.clear();
      return;
    }
    // Sort by size. An intersection then iterates over the smallest set, and a union adds scores in
    // Redis' order, which gives the same rounding errors.
    if (operation_ != kDifference) std::ranges::stable_sort(operands_, {}, &ScoredOperand::size);
  }

  // Visits the entries of the result in unspecified order.
  void Visit(SortedSet::Visitor visit) const {
    if (!operands_.empty()) {
      if (operation_ == kUnion) {
        Unite(visit);
      } else {
        Filter(visit);
      }
    }
  }

  std::vector<SortedSet::Entry> Sorted() const {
    std::vector<SortedSet::Entry> entries;
    Visit([&](const SortedSet::Entry& entry) {
      entries.push_back(entry);
      return true;
    });
    std::sort(entries.begin(), entries.end());
    return entries;
  }

 private:
  // These numbers match the enums in vigil/types/sorted_set.h.
  enum Operation : int64_t { kUnion = 0, kIntersection = 1, kDifference = 2 };
  enum Aggregate : int64_t { kSum = 0, kMin = 1, kMax = 2 };

  // As in Redis, ∞ - ∞ and 0 · ∞ are 0.
  static double Defined(double score) { return std::isnan(score) ? 0 : score; }

  double Merge(double so_far, double next) const {
    if (aggregate_ == kMin) return std::min(so_far, next);
    if (aggregate_ == kMax) return std::max(so_far, next);
    return Defined(so_far + next);
  }

  void Unite(SortedSet::Visitor visit) const {
    std::unordered_map<std::string_view, size_t, SeededHash> places;
    // Keep the order of first occurrence, so that the record does not depend on the hash seed.
    std::vector<SortedSet::Entry> united;
    for (const ScoredOperand& operand : operands_) {
      operand.Visit([&](const SortedSet::Entry& entry) {
        const double score = Defined(entry.score * operand.weight);
        const auto [known, is_new] = places.try_emplace(entry.member, united.size());
        if (is_new) {
          united.push_back({score, entry.member});
        } else {
          double& merged = united[known->second].score;
          merged = Merge(merged, score);
        }
        return true;
      });
    }
    for (const SortedSet::Entry& entry : united) {
      if (!visit(entry)) return;
    }
  }

  // Visits the members of the first operand that are in all others (intersection) or in none
  // (difference).
  void Filter(SortedSet::Visitor visit) const {
    operands_[0].Visit([&](const SortedSet::Entry& entry) {
      double score = Defined(entry.score * operands_[0].weight);
      for (const ScoredOperand& other : std::span(operands_).subspan(1)) {
        const std::optional<double> found = other.Score(entry.member);
        if (found.has_value() == (operation_ == kDifference)) return true;
        if (found) score = Merge(score, *found * other.weight);
      }
      return visit({score, entry.member});
    });
  }

  int64_t operation_;
  int64_t aggregate_;
  std::vector<ScoredOperand> operands_;
};

// Arguments: a ScoredCombination. Result: list of (member, score).
void SortedSetCombine(Invocation& op) {
  for (const SortedSet::Entry& entry : ScoredCombination(op, 0).Sorted())
    op.out.Item(entry.member, entry.score);
  op.out.End();
}

// Stores the combination of the other keys in the first key.
// Arguments: a ScoredCombination. Result: the size of the stored set.
void SortedSetStoreCombined(Invocation& op) {
  if (op.key_count() == 1)
    return op.Fail(absl::InvalidArgumentError("at least one source is needed"));
  SortedSet result = SortedSet::Replace(op);
  for (const SortedSet::Entry& entry : ScoredCombination(op, 1).Sorted()) result.Put(entry);
  op.out.Add(result.size());
}

// Arguments: limit (0 for none), a ScoredCombination. Result: its size, capped at the limit.
void SortedSetCountCombined(Invocation& op) {
  const uint64_t limit = op.in.Unsigned();
  uint64_t count = 0;
  ScoredCombination(op, 0).Visit([&](const SortedSet::Entry&) { return ++count != limit; });
  op.out.Add(count);
}

constexpr Rule kSortedSetAlgebraRules[] = {
    {"zset.combine", "2[d]2", Rule::kReads, SortedSetCombine},
    {"zset.store_combined", "2[d]2", Rule::kWrites, SortedSetStoreCombined},
    {"zset.count_combined", "i2[d]2", Rule::kReads, SortedSetCountCombined},
};

}  // namespace

absl::Span<const Rule> SortedSetAlgebraRules() { return kSortedSetAlgebraRules; }

}  // namespace vigil::engine
