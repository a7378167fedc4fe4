// The rules (command implementations) of sets. A set's members are the keys in tree 0 of a
// Collection.
#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "engine/base/seeded_hash.h"
#include "engine/types/members.h"

namespace vigil::engine {
namespace {

template <void (*rule)(Invocation&, Collection&)>
void OnSet(Invocation& op) {
  if (Collection* const set = op.Open(ValueType::kSet)) rule(op, *set);
}

Tree SetTree(Collection& set) { return set.tree(0, TreeOrder::kHash); }

bool AddToSet(Collection& set, std::string_view member) {
  const bool added = SetTree(set).Put(member);
  if (added) set.Report({.name = member});
  return added;
}

bool RemoveFromSet(Collection& set, std::string_view member) {
  const bool removed = SetTree(set).Erase(member);
  if (removed) set.Report({.kind = ElementChange::Kind::kRemove, .name = member});
  return removed;
}

// Arguments: list of members. Result: the number of members added.
void SetAdd(Invocation& op, Collection& set) {
  uint64_t added = 0;
  while (op.in.More()) added += AddToSet(set, op.NewElement(op.in.String()));
  op.out.Add(added);
}

// Arguments: list of members. Result: the number of members removed.
void SetRemove(Invocation& op, Collection& set) {
  uint64_t removed = 0;
  while (op.in.More()) removed += RemoveFromSet(set, op.in.String());
  op.out.Add(removed);
}

// Moves a member from key 0 to key 1. Arguments: member. Result: whether it was in key 0.
void SetMove(Invocation& op, Collection& from) {
  const std::string_view member = op.in.String();
  op.out.Add(SetTree(from).Find(member).has_value());
  if (!from.existed()) return;  // As in Redis, the destination's type is then not checked.
  Collection* const to = op.Open(ValueType::kSet, op.key(1));
  if (to != nullptr && to != &from && RemoveFromSet(from, member)) AddToSet(*to, member);
}

// Arguments: count. Result: list of the random members that were removed.
void SetPop(Invocation& op, Collection& set) {
  const Tree members = SetTree(set);
  for (uint64_t count = op.in.Unsigned(); count > 0 && !members.empty() && !op.out.full();
       --count) {
    const std::string member(members.At(op.Uniform(members.size())).key);
    RemoveFromSet(set, member);
    op.out.Item(member);
  }
}

// Arguments: member. Result: whether it is in the set.
void SetContains(Invocation& op, Collection& set) {
  op.out.Add(SetTree(set).Find(op.in.String()).has_value());
}

// Arguments: list of members. Result: for each, whether it is in the set.
void SetContainsMany(Invocation& op, Collection& set) {
  while (op.in.More()) op.out.Item(SetTree(set).Find(op.in.String()).has_value());
}

// Result: the number of members.
void SetSize(Invocation& op, Collection& set) { op.out.Add(SetTree(set).size()); }

// Arguments: those of MemberScan. Result: list of members, next cursor.
void SetScan(Invocation& op, Collection& set) {
  MemberScan(op).Run(SetTree(set), [&](const Element& member) { op.out.Item(member.key); });
}

// Arguments: a Sample. Result: list of random members.
void SetSample(Invocation& op, Collection& set) {
  Sample::Read(op.in).Draw(op, SetTree(set).size(), [&](uint64_t rank) {
    op.out.Item(SetTree(set).At(rank).key);
    return true;
  });
}

// --- Algebra

using SetOperands = std::vector<Collection*>;  // Never empty.
// A set operator calls `visit` once for each member of its result.
using SetOperator = void(SetOperands sets, Tree::Visitor visit);

void IntersectSets(SetOperands sets, Tree::Visitor visit) {
  std::stable_sort(sets.begin(), sets.end(), [](Collection* a, Collection* b) {
    return SetTree(*a).size() < SetTree(*b).size();
  });
  SetTree(*sets[0]).Visit([&](const Element& member) {
    const auto lacks = [&](Collection* set) { return !SetTree(*set).Find(member.key); };
    return std::any_of(sets.begin() + 1, sets.end(), lacks) || visit(member);
  });
}

void UniteSets(SetOperands sets, Tree::Visitor visit) {
  std::unordered_set<std::string_view, SeededHash> seen;
  bool more = true;
  for (size_t i = 0; more && i < sets.size(); ++i) {
    SetTree(*sets[i]).Visit([&](const Element& member) {
      return more = !seen.insert(member.key).second || visit(member);
    });
  }
}

// Each subtracted set is either read whole or searched per member, whichever takes fewer steps.
void SubtractSets(SetOperands sets, Tree::Visitor visit) {
  const Tree first = SetTree(*sets[0]);
  std::unordered_set<std::string_view, SeededHash> excluded;
  std::vector<Tree> probed;
  for (size_t i = 1; i < sets.size(); ++i) {
    if (const Tree other = SetTree(*sets[i]); other.size() >= first.size()) {
      probed.push_back(other);
    } else {
      other.Visit([&](const Element& member) {
        excluded.insert(member.key);
        return true;
      });
    }
  }
  first.Visit([&](const Element& member) {
    const auto has = [&](const Tree& set) { return set.Find(member.key).has_value(); };
    return excluded.contains(member.key) || std::ranges::any_of(probed, has) || visit(member);
  });
}

// Applies `combine` to the sets at the keys from index `first` on.
void CombineSets(Invocation& op, SetOperator combine, size_t first, Tree::Visitor visit) {
  SetOperands sets;
  // Used to skip repeated operands, which change no result.
  std::unordered_set<Collection*> others;
  for (size_t i = first; i < op.key_count(); ++i) {
    Collection* const set = op.Open(ValueType::kSet, op.key(i));
    if (set == nullptr) return;
    if (i == first || others.insert(set).second) sets.push_back(set);
  }
  if (sets.empty()) return op.Fail(absl::InvalidArgumentError("at least one source is needed"));
  combine(std::move(sets), visit);
}

// Result: list of members. Up to 512 integers are sorted, because Redis keeps small sets of
// integers sorted, and programs rely on that.
template <SetOperator combine>
void SetList(Invocation& op) {
  constexpr size_t kSortedMax = 512;  // Redis' default for set-max-intset-entries.
  std::multimap<int64_t, std::string_view> integers;
  CombineSets(op, combine, 0, [&](const Element& member) {
    const char* const end = member.key.data() + member.key.size();
    if (int64_t number = 0; integers.size() < kSortedMax &&
                            std::from_chars(member.key.data(), end, number).ptr == end) {
      integers.emplace(number, member.key);
    } else {
      op.out.Item(member.key);
    }
    return !op.out.full();
  });
  for (const auto& [number, member] : integers) op.out.Item(member);
}

// Stores the combination of the other keys in key 0. Result: its size.
template <SetOperator combine>
void SetStore(Invocation& op) {
  Tree result = SetTree(op.Replace(ValueType::kSet, op.key(0)));
  CombineSets(op, combine, 1, [&](const Element& member) {
    result.Put(member.key);
    return op.ok();
  });
  op.out.Add(result.size());
}

// Arguments: limit, or 0 for none. Result: the size of the intersection, capped at the limit.
void SetIntersectionSize(Invocation& op) {
  const uint64_t limit = op.in.Unsigned();
  uint64_t size = 0;
  CombineSets(op, IntersectSets, 0, [&](const Element&) { return ++size != limit; });
  op.out.Add(size);
}

constexpr Rule kSetRules[] = {
    {"set.add", "[s]", Rule::kWrites, OnSet<SetAdd>},
    {"set.remove", "[s]", Rule::kWrites, OnSet<SetRemove>},
    {"set.move", "s", Rule::kWrites, OnSet<SetMove>},
    {"set.pop", "i", Rule::kPops, OnSet<SetPop>},
    {"set.contains", "s", Rule::kReads, OnSet<SetContains>},
    {"set.contains_many", "[s]", Rule::kReads, OnSet<SetContainsMany>},
    {"set.size", "", Rule::kReads, OnSet<SetSize>},
    {"set.scan", "isi", Rule::kReads, OnSet<SetScan>},
    {"set.sample", "ib", Rule::kReads, OnSet<SetSample>},
    {"set.intersection", "", Rule::kReads, SetList<IntersectSets>},
    {"set.union", "", Rule::kReads, SetList<UniteSets>},
    {"set.difference", "", Rule::kReads, SetList<SubtractSets>},
    {"set.intersection_size", "i", Rule::kReads, SetIntersectionSize},
    {"set.store_intersection", "", Rule::kWrites, SetStore<IntersectSets>},
    {"set.store_union", "", Rule::kWrites, SetStore<UniteSets>},
    {"set.store_difference", "", Rule::kWrites, SetStore<SubtractSets>},
};

}  // namespace

absl::Span<const Rule> SetRules() { return kSetRules; }

}  // namespace vigil::engine
