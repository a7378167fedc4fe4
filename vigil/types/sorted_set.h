// SortedSetHandle: distinct members in the order of their scores, under one key. Members with
// equal scores are in the order of their bytes. See handle.h for what holds for all handles.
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

  // nullopt: no bound.
  Bound min = {};
  Bound max = {};
  bool exclude_min = false;
  bool exclude_max = false;
};

// A part of a sorted set; by default, all. Each field narrows what those above it have left.
struct SortedRange {
  Interval<double> scores = {};
  // For members that have the same score. Among others, the choice is unspecified.
  Interval<std::string> members = {};
  // Ranks from 0, both included. Negative ones count from the end.
  int64_t first = 0;
  int64_t last = -1;
  uint64_t count = UINT64_MAX;  // at most
  // The highest score comes first, also for `first`, `last` and `count`.
  bool reverse = false;
};

enum class ScoreIf { kAlways = 0, kGreater = 1, kLess = 2 };

struct ScoreOptions {
  When when = When::kAlways;  // of each member
  // How a new score must compare to the present one, if the member has one.
  ScoreIf only_if = ScoreIf::kAlways;
  // The scores are added to the present ones.
  bool increment = false;
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

struct ScoreResult {
  uint64_t added = 0;
  uint64_t updated = 0;  // members that had another score
  // Of the last member. nullopt: a condition did not hold for it.
  std::optional<double> score;
};

enum class ScoreEnd { kMin = 0, kMax = 1 };

struct PoppedMembers {
  std::vector<ScoredMember> members;  // empty if all sets were
  std::string key;                    // of the set that had them
};

enum class Aggregate { kSum = 0, kMin = 1, kMax = 2 };

// How the scores of several sets are combined.
struct Weighting {
  // Empty, or for each set a factor for its scores.
  Owned<std::vector<double>> weights = {};
  // Of the scores that a member has in several sets. What would be NaN is 0.
  Aggregate aggregate = Aggregate::kSum;
};

template <typename Target = WriteCommands>
class SortedSetHandle : public Handle {
 public:
  SortedSetHandle(Target& target, const KeyName& key) : Handle(target, key) {}
  using Names = Items<std::string_view>;

  // --- Members

  // These add members, or change their scores (ZADD).
  WriteOf<Target, ScoreResult> Add(std::string_view member, double score,
                                   const ScoreOptions& options = {}) const;
  WriteOf<Target, ScoreResult> AddMany(Items<std::pair<std::string_view, double>> members,
                                       const ScoreOptions& options = {}) const;
  // Returns the new score. A new member begins at 0 (ZINCRBY).
  WriteOf<Target, double> Increment(std::string_view member, double delta = 1,
                                    const AckOptions& options = {}) const;
  // These return whether the member was there, or how many were (ZREM).
  WriteOf<Target, bool> Remove(std::string_view member, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> RemoveMany(Names members, const AckOptions& options = {}) const;

  // ZCARD.
  ReadOf<Target, uint64_t> Size() const;
  // kNotFound, or in a list nullopt: there is no such member (ZSCORE, ZMSCORE).
  ReadOf<Target, double> Score(std::string_view member) const;
  ReadOf<Target, std::vector<std::optional<double>>> Scores(Names members) const;
  // How many members are nearer to that end; kNotFound: there is no such member (ZRANK, ZREVRANK).
  ReadOf<Target, uint64_t> Rank(std::string_view member, ScoreEnd from = ScoreEnd::kMin) const;
  // Random members (ZRANDMEMBER).
  ReadOf<Target, std::vector<ScoredMember>> Sample(const SampleOptions& options = {}) const;
  // In no order; see MemberPage (ZSCAN).
  ReadOf<Target, MemberPage<ScoredMember>> Scan(const MemberScanOptions& options = {}) const;

  // --- Ranges

  // ZRANGE and its older forms.
  ReadOf<Target, std::vector<ScoredMember>> Range(const SortedRange& range = {}) const;
  // The size of the range, without reading it (ZCOUNT, ZLEXCOUNT).
  ReadOf<Target, uint64_t> Count(const SortedRange& range) const;
  // Returns how many were removed (ZREMRANGEBYRANK, -SCORE, -LEX). A large part of a set that
  // is itself larger than a batch may be Reason::kTooLarge: remove it in steps, with `count`.
  WriteOf<Target, uint64_t> RemoveRange(const SortedRange& range,
                                        const AckOptions& options = {}) const;

  // --- Popping. If the set is still empty after `options.wait`, a call for one member is
  // kNotFound, and a call for several returns none.

  // ZPOPMIN, ZPOPMAX, BZPOPMIN, BZPOPMAX.
  WriteOf<Target, ScoredMember> PopMin(const PopOptions& options = {}) const;
  WriteOf<Target, ScoredMember> PopMax(const PopOptions& options = {}) const;
  // Up to `count` members, the outermost first.
  WriteOf<Target, std::vector<ScoredMember>> PopMany(ScoreEnd end, uint64_t count,
                                                     const PopOptions& options = {}) const;
  // Likewise; if this set is empty, from the first of `others` that is not (ZMPOP, BZMPOP).
  WriteOf<Target, PoppedMembers> PopAny(Names others, ScoreEnd end, uint64_t count,
                                        const PopOptions& options = {}) const;

  // --- Several keys, all in the database of this one. An unordered set has the scores 1.

  // Of this set and `others`, in order (ZUNION, ZINTER, ZDIFF).
  ReadOf<Target, std::vector<ScoredMember>> Union(Names others, const Weighting& how = {}) const;
  ReadOf<Target, std::vector<ScoredMember>> Intersection(Names others,
                                                         const Weighting& how = {}) const;
  ReadOf<Target, std::vector<ScoredMember>> Difference(Names others,
                                                       const Weighting& how = {}) const;
  // It stops counting at `limit`, unless that is 0 (ZINTERCARD).
  ReadOf<Target, uint64_t> IntersectionSize(Names others, uint64_t limit = 0) const;
  // These replace this key, of any type, and return its new size. It may be a source, too
  // (ZUNIONSTORE, ZINTERSTORE, ZDIFFSTORE; ZRANGESTORE).
  WriteOf<Target, uint64_t> StoreUnion(Names sources, const Weighting& how = {},
                                       const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreIntersection(Names sources, const Weighting& how = {},
                                              const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreDifference(Names sources, const Weighting& how = {},
                                            const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreRange(std::string_view source, const SortedRange& range,
                                       const AckOptions& options = {}) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_SORTED_SET_H_
