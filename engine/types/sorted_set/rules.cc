// The rules (command implementations) that work on a single sorted set. In the lists of arguments
// below, an entry is a member and its score, and a range is a vigil::SortedRange.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/types/members.h"
#include "engine/types/sorted_set/sorted_set.h"

namespace vigil::engine {
namespace {

// --- Ranges. Each NarrowBy function reads one part of a range argument, and narrows `ranks`.

void NarrowByScores(Invocation& op, const SortedSet& set, SortedSet::Ranks& ranks) {
  for (const bool upper : {false, true}) {
    const bool or_equal = op.in.Bool() != upper;
    if (!op.in.More()) continue;
    const double bound = op.in.Real();
    if (std::isnan(bound)) op.Fail(absl::InvalidArgumentError("min or max is not a float"));
    (upper ? ranks.end : ranks.begin) = set.CountBelow(bound, or_equal);
  }
}

// Applies lexicographic bounds (BYLEX) by binary search. As in Redis, this works if all scores are
// equal, or rise with the members.
void NarrowByMembers(Invocation& op, const SortedSet& set, SortedSet::Ranks& ranks) {
  for (const bool upper : {false, true}) {
    const bool or_equal = op.in.Bool() != upper;
    if (!op.in.More()) continue;
    const std::string_view bound = op.in.String();
    SortedSet::Ranks rest = ranks;
    while (rest.size() > 0) {
      const uint64_t middle = rest.begin + rest.size() / 2;
      const std::string_view member = set.At(middle).member;
      if (or_equal ? member <= bound : member < bound) {
        rest.begin = middle + 1;
      } else {
        rest.end = middle;
      }
    }
    (upper ? ranks.end : ranks.begin) = rest.begin;
  }
}

void NarrowByRanks(Invocation& op, SortedSet::Ranks& ranks) {
  const auto size = static_cast<int64_t>(ranks.size());
  const auto take = [&](int64_t plus) {
    const int64_t rank = op.in.Integer();
    const int64_t from_front = rank < 0 ? rank + size : std::min(rank, size);
    return static_cast<uint64_t>(std::max<int64_t>(from_front + plus, 0));
  };
  const SortedSet::Ranks wanted{take(0), take(1)};
  ranks = ranks.Slice(wanted.begin, wanted.size());
}

SortedSet::Ranks TakeSortedRange(Invocation& op, const SortedSet& set) {
  SortedSet::Ranks ranks = set.all(op.in.Bool());
  NarrowByScores(op, set, ranks);
  NarrowByMembers(op, set, ranks);
  NarrowByRanks(op, ranks);
  return ranks.Slice(0, op.in.Unsigned());
}

void ReturnScoredEntries(Invocation& op, const SortedSet& set, const SortedSet::Ranks& ranks) {
  set.Visit(ranks, [&](const SortedSet::Entry& entry) {
    op.out.Item(entry.member, entry.score);
    return !op.out.full();
  });
  op.out.End();
}

// --- Reading

// Result: the number of members.
void SortedSetSize(Invocation& op, SortedSet& set) { op.out.Add(set.size()); }

// Arguments: member. Result: optional score.
void SortedSetScore(Invocation& op, SortedSet& set) { op.out.Add(set.Score(op.in.String())); }

// Arguments: list of members. Result: list of optional scores.
void SortedSetScores(Invocation& op, SortedSet& set) {
  while (op.in.More()) op.out.Item(set.Score(op.in.String()));
  op.out.End();
}

// Arguments: member, whether to count from the highest score. Result: optional rank.
void SortedSetRank(Invocation& op, SortedSet& set) {
  const std::string_view member = op.in.String();
  const std::optional<double> score = set.Score(member);
  op.out.Add(score.has_value());
  if (!score) return;
  const uint64_t rank = set.Rank({*score, member});
  op.out.Add(op.in.Bool() ? set.size() - 1 - rank : rank);
}

// Arguments: range. Result: the number of entries in the range.
void SortedSetCount(Invocation& op, SortedSet& set) { op.out.Add(TakeSortedRange(op, set).size()); }

// Arguments: range. Result: list of entries.
void SortedSetRange(Invocation& op, SortedSet& set) {
  ReturnScoredEntries(op, set, TakeSortedRange(op, set));
}

// Arguments: a Sample. Result: list of random entries.
void SortedSetSample(Invocation& op, SortedSet& set) {
  Sample::Read(op.in).Draw(op, set.size(), [&](uint64_t rank) {
    const SortedSet::Entry entry = set.At(rank);
    op.out.Item(entry.member, entry.score);
    return true;
  });
  op.out.End();
}

// Arguments: those of MemberScan. Result: list of entries, next cursor.
void SortedSetScan(Invocation& op, SortedSet& set) {
  MemberScan scan(op);
  if (!set.index().empty()) {
    return scan.Run(set.index(), [&](const Element& element) {
      op.out.Item(element.key, SortedSet::ScoreIn(element.value));
    });
  }
  set.Visit(set.all(), [&](const SortedSet::Entry& entry) {
    if (scan.Matches(entry.member)) op.out.Item(entry.member, entry.score);
    return true;
  });
  op.out.End();
}

// --- Writing

// Arguments: when, only_if and increment (see ScoreUpdate), list of entries.
// Result: the number added, the number updated, the optional new score of the last entry.
void SortedSetAdd(Invocation& op, SortedSet& set) {
  ScoreUpdate update{op.in.Integer(), op.in.Integer(), op.in.Bool()};
  std::optional<double> score;
  while (op.in.More()) {
    const std::string_view member = op.in.String();
    score = update.Apply(op, set, {op.in.Real(), member});
  }
  op.out.Add(update.added, update.updated, score);
}

// Arguments: delta, member. Result: the new score.
void SortedSetIncrement(Invocation& op, SortedSet& set) {
  ScoreUpdate update{.increment = true};
  op.out.Add(update.Apply(op, set, {op.in.Real(), op.in.String()}).value_or(0));
}

// Arguments: list of members. Result: the number of members removed.
void SortedSetRemove(Invocation& op, SortedSet& set) {
  uint64_t removed = 0;
  while (op.in.More()) removed += set.Erase(op.in.String());
  op.out.Add(removed);
}

// Arguments: range. Result: the number of entries removed.
void SortedSetRemoveRange(Invocation& op, SortedSet& set) {
  const SortedSet::Ranks ranks = TakeSortedRange(op, set);
  op.out.Add(ranks.size());
  if (ranks.size() == set.size()) {
    SortedSet::Replace(op);  // Deletes the key. Its pages are freed in the background.
  } else {
    set.Erase(ranks);
  }
}

// Pops from the first key that is not empty. Arguments: whether to pop the highest scores, count.
// Result: list of entries, the name of that key.
void SortedSetPop(Invocation& op) {
  const bool highest = op.in.Bool();
  const uint64_t count = op.in.Unsigned();
  for (size_t i = 0; i < op.key_count(); ++i) {
    auto set = SortedSet::Open(op, i);
    if (!set) return;
    if (set->size() == 0) continue;
    const SortedSet::Ranks ranks = set->all(highest).Slice(0, count);
    ReturnScoredEntries(op, *set, ranks);
    op.out.Add(op.key(i).name);
    if (!op.out.full()) set->Erase(ranks);
    return;
  }
}

// Stores a range of the second key in the first key. Arguments: range. Result: the number stored.
void SortedSetStoreRange(Invocation& op) {
  const auto source = SortedSet::Open(op, 1);
  if (!source) return;
  SortedSet result = SortedSet::Replace(op);
  source->Visit(TakeSortedRange(op, *source), [&](const SortedSet::Entry& entry) {
    result.Put(entry);
    return true;
  });
  op.out.Add(result.size());
}

constexpr Rule kSortedSetRules[] = {
    {"zset.size", "", Rule::kReads, OnSortedSet<SortedSetSize>},
    {"zset.score", "s", Rule::kReads, OnSortedSet<SortedSetScore>},
    {"zset.scores", "[s]", Rule::kReads, OnSortedSet<SortedSetScores>},
    {"zset.rank", "sb", Rule::kReads, OnSortedSet<SortedSetRank>},
    {"zset.count", "bb(d)b(d)b(s)b(s)iii", Rule::kReads, OnSortedSet<SortedSetCount>},
    {"zset.range", "bb(d)b(d)b(s)b(s)iii", Rule::kReads, OnSortedSet<SortedSetRange>},
    {"zset.sample", "ib", Rule::kReads, OnSortedSet<SortedSetSample>},
    {"zset.scan", "isi", Rule::kReads, OnSortedSet<SortedSetScan>},
    {"zset.add", "22b[sd]", Rule::kWrites, OnSortedSet<SortedSetAdd>},
    {"zset.increment", "ds", Rule::kWrites, OnSortedSet<SortedSetIncrement>},
    {"zset.remove", "[s]", Rule::kWrites, OnSortedSet<SortedSetRemove>},
    {"zset.remove_range", "bb(d)b(d)b(s)b(s)iii", Rule::kWrites, OnSortedSet<SortedSetRemoveRange>},
    {"zset.pop", "bi", Rule::kPops, SortedSetPop, OperationKind::kCollection, "zset"},
    {"zset.store_range", "bb(d)b(d)b(s)b(s)iii", Rule::kWrites, SortedSetStoreRange},
};

}  // namespace

absl::Span<const Rule> SortedSetRules() { return kSortedSetRules; }

}  // namespace vigil::engine
