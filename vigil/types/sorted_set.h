// SortedSetHandle: distinct members in the order of their scores, under one key. Members with equal
// scores are in the order of their bytes. See handle.h for what holds for all handles.
//
//   auto board = node->SortedSet("scores");
//   board.Add("ann", 10);
//   board.Increment("bob", 2.5);
//   auto top = board.Range({.count = 10, .reverse = true});
//   board.RemoveRange({.scores = {.max = 0}});
//
// Time: O(log n) for each member that is named or changed, and to find a range.
// Errors: a score may be infinite, but NaN is kInvalidArgument.
#ifndef VIGIL_TYPES_SORTED_SET_H_
#define VIGIL_TYPES_SORTED_SET_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

struct ScoredMember {
  std::string member;
  double score = 0;

  bool operator==(const ScoredMember&) const = default;
};

template <typename T>
struct Interval {
  using Bound =
      std::conditional_t<std::is_arithmetic_v<T>, std::optional<T>, Owned<std::optional<T>>>;

  // A bound that is nullopt leaves its side of the interval unlimited.
  Bound min = {};
  Bound max = {};
  bool exclude_min = false;
  bool exclude_max = false;
};

// Selects a part of a sorted set, by default the whole set. The fields are applied in order, and
// each narrows the selection further.
struct SortedRange {
  Interval<double> scores = {};
  // A lexicographic range of members. The result is unspecified unless the members have the same
  // score.
  Interval<std::string> members = {};
  // An inclusive range of zero-based ranks. Negative ranks count from the end.
  int64_t first = 0;
  int64_t last = -1;
  uint64_t count = UINT64_MAX;  // The maximum number of members.
  // If true, the highest score comes first. `first`, `last` and `count` then refer to that order.
  bool reverse = false;
};

enum class ScoreIf { kAlways = 0, kGreater = 1, kLess = 2 };

struct ScoreOptions {
  When when = When::kAlways;  // Evaluated for each member.
  // How a new score must compare to the present one, if the member has one.
  ScoreIf only_if = ScoreIf::kAlways;
  // If true, the given scores are added to the members' current scores.
  bool increment = false;
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

struct ScoreResult {
  uint64_t added = 0;
  uint64_t updated = 0;  // The number of existing members whose score has changed.
  // The new score of the last member in the call, or nullopt if a condition did not hold for that
  // member.
  std::optional<double> score;
};

enum class ScoreEnd { kMin = 0, kMax = 1 };

struct PoppedMembers {
  std::vector<ScoredMember> members;  // Empty if every set was empty.
  std::string key;                    // The key of the set that the members came from.
};

enum class Aggregate { kSum = 0, kMin = 1, kMax = 2 };

// How the scores of several sets are combined.
struct Weighting {
  // Either empty, or one factor for each set, by which that set's scores are multiplied.
  Owned<std::vector<double>> weights = {};
  // How the scores of a member that is in several sets are combined. A result of NaN becomes 0.
  Aggregate aggregate = Aggregate::kSum;
};

template <typename Target = WriteCommands>
class SortedSetHandle : public Handle {
 public:
  SortedSetHandle(Target& target, const KeyName& key) : Handle(target, key) {}
  using Names = Items<std::string_view>;

  // --- Members

  // These add members, or change their scores (ZADD).
  WriteOf<Target, ScoreResult> Add(OneString member, double score,
                                   const ScoreOptions& options = {}) const;
  WriteOf<Target, ScoreResult> AddMany(Items<std::pair<std::string_view, double>> members,
                                       const ScoreOptions& options = {}) const;
  // Adds `delta` to the member's score, and returns the new score (ZINCRBY). A new member starts at
  // 0.
  WriteOf<Target, double> Increment(OneString member, double delta = 1,
                                    const AckOptions& options = {}) const;
  // These remove members (ZREM). Remove returns whether the member existed, and RemoveMany how many
  // existed.
  WriteOf<Target, bool> Remove(OneString member, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> RemoveMany(Names members, const AckOptions& options = {}) const;

  // Returns the number of members (ZCARD).
  ReadOf<Target, uint64_t> Size() const;
  // These return scores (ZSCORE, ZMSCORE). For a missing member, Score returns kNotFound and Scores
  // returns nullopt.
  ReadOf<Target, double> Score(OneString member) const;
  ReadOf<Target, std::vector<std::optional<double>>> Scores(Names members) const;
  // Returns the member's zero-based rank, counted from the end `from` (ZRANK, ZREVRANK). Returns
  // kNotFound if there is no such member.
  ReadOf<Target, uint64_t> Rank(OneString member, ScoreEnd from = ScoreEnd::kMin) const;
  // Returns random members (ZRANDMEMBER).
  ReadOf<Target, std::vector<ScoredMember>> Sample(const SampleOptions& options = {}) const;
  // Returns one page of a scan, in no particular order (ZSCAN). See MemberPage.
  ReadOf<Target, MemberPage<ScoredMember>> Scan(const MemberScanOptions& options = {}) const;

  // --- Ranges

  // Returns the members in the range (ZRANGE and its older forms).
  ReadOf<Target, std::vector<ScoredMember>> Range(const SortedRange& range = {}) const;
  // Returns the number of members in the range, without reading them (ZCOUNT, ZLEXCOUNT).
  ReadOf<Target, uint64_t> Count(const SortedRange& range) const;
  // Removes the members in the range, and returns their number (ZREMRANGEBYRANK, -SCORE, -LEX). If
  // the set exceeds the size limit of a batch, removing a large part may fail with
  // Reason::kTooLarge. Use `count` to remove the range in steps.
  WriteOf<Target, uint64_t> RemoveRange(const SortedRange& range,
                                        const AckOptions& options = {}) const;

  // --- Popping. If the set is still empty after `options.wait`, a call for one member returns
  // kNotFound, and a call for several members returns an empty result.

  // These remove and return the member with the lowest or highest score (ZPOPMIN, ZPOPMAX,
  // BZPOPMIN, BZPOPMAX).
  WriteOf<Target, ScoredMember> PopMin(const PopOptions& options = {}) const;
  WriteOf<Target, ScoredMember> PopMax(const PopOptions& options = {}) const;
  // Removes and returns up to `count` members, starting at `end`.
  WriteOf<Target, std::vector<ScoredMember>> PopMany(ScoreEnd end, uint64_t count,
                                                     const PopOptions& options = {}) const;
  // Like PopMany, but if this set is empty, pops from the first non-empty set in `others` (ZMPOP,
  // BZMPOP).
  WriteOf<Target, PoppedMembers> PopAny(Names others, ScoreEnd end, uint64_t count,
                                        const PopOptions& options = {}) const;

  // --- Operations on several keys, which are all in this handle's database. The members of an
  // unordered set count as having the score 1.

  // These combine this set with `others`, and return the result ordered by score (ZUNION, ZINTER,
  // ZDIFF).
  ReadOf<Target, std::vector<ScoredMember>> Union(Names others, const Weighting& how = {}) const;
  ReadOf<Target, std::vector<ScoredMember>> Intersection(Names others,
                                                         const Weighting& how = {}) const;
  ReadOf<Target, std::vector<ScoredMember>> Difference(Names others,
                                                       const Weighting& how = {}) const;
  // Returns the size of the intersection (ZINTERCARD). If `limit` is not 0, counting stops at
  // `limit`.
  ReadOf<Target, uint64_t> IntersectionSize(Names others, uint64_t limit = 0) const;
  // These replace this key, whatever its type, with the result, and return its new size
  // (ZUNIONSTORE, ZINTERSTORE, ZDIFFSTORE, ZRANGESTORE). This key may also be a source.
  WriteOf<Target, uint64_t> StoreUnion(Names sources, const Weighting& how = {},
                                       const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreIntersection(Names sources, const Weighting& how = {},
                                              const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreDifference(Names sources, const Weighting& how = {},
                                            const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreRange(OneString source, const SortedRange& range,
                                       const AckOptions& options = {}) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_SORTED_SET_H_
