#include "vigil/types/sorted_set.h"

#include <array>

#include "vigil/internal/api/handle_call.h"

namespace vigil {
namespace {

enum Operation { kUnion = 0, kIntersection = 1, kDifference = 2 };

}  // namespace

auto TupleMembers(MaybeConst<ScoredMember> auto& s) { return std::tie(s.member, s.score); }
template <typename T>
auto TupleMembers(const Interval<T>& s) {
  return std::tie(s.exclude_min, s.min, s.exclude_max, s.max);
}
auto TupleMembers(MaybeConst<SortedRange> auto& s) {
  return std::tie(s.reverse, s.scores, s.members, s.first, s.last, s.count);
}
auto TupleMembers(MaybeConst<ScoreResult> auto& s) { return std::tie(s.added, s.updated, s.score); }
auto TupleMembers(MaybeConst<PoppedMembers> auto& s) { return std::tie(s.members, s.key); }
auto TupleMembers(MaybeConst<Weighting> auto& s) { return std::tie(s.weights, s.aggregate); }

template <typename Target>
WriteOf<Target, ScoreResult> SortedSetHandle<Target>::Add(OneString member, double score,
                                                          const ScoreOptions& options) const {
  return AddMany({{member, score}}, options);
}

template <typename Target>
WriteOf<Target, ScoreResult> SortedSetHandle<Target>::AddMany(
    Items<std::pair<std::string_view, double>> members, const ScoreOptions& options) const {
  return WriteCall(*this, "zset.add", options, options.when, options.only_if, options.increment,
                   members);
}

template <typename Target>
WriteOf<Target, double> SortedSetHandle<Target>::Increment(OneString member, double delta,
                                                           const AckOptions& options) const {
  return WriteCall(*this, "zset.increment", options, delta, member);
}

template <typename Target>
WriteOf<Target, bool> SortedSetHandle<Target>::Remove(OneString member,
                                                      const AckOptions& options) const {
  return WriteCall(*this, "zset.remove", options, std::array{member});
}

template <typename Target>
WriteOf<Target, uint64_t> SortedSetHandle<Target>::RemoveMany(Names members,
                                                              const AckOptions& options) const {
  return WriteCall(*this, "zset.remove", options, members);
}

template <typename Target>
ReadOf<Target, uint64_t> SortedSetHandle<Target>::Size() const {
  return ReadCall(*this, "zset.size");
}

template <typename Target>
ReadOf<Target, double> SortedSetHandle<Target>::Score(OneString member) const {
  return ReadCall(*this, "zset.score", member).OrNotFound();
}

template <typename Target>
ReadOf<Target, std::vector<std::optional<double>>> SortedSetHandle<Target>::Scores(
    Names members) const {
  return ReadCall(*this, "zset.scores", members);
}

template <typename Target>
ReadOf<Target, uint64_t> SortedSetHandle<Target>::Rank(OneString member, ScoreEnd from) const {
  return ReadCall(*this, "zset.rank", member, from).OrNotFound();
}

template <typename Target>
ReadOf<Target, std::vector<ScoredMember>> SortedSetHandle<Target>::Sample(
    const SampleOptions& options) const {
  return ReadCall(*this, "zset.sample", options);
}

template <typename Target>
ReadOf<Target, MemberPage<ScoredMember>> SortedSetHandle<Target>::Scan(
    const MemberScanOptions& options) const {
  return ReadCall(*this, "zset.scan", options);
}

template <typename Target>
ReadOf<Target, std::vector<ScoredMember>> SortedSetHandle<Target>::Range(
    const SortedRange& range) const {
  return ReadCall(*this, "zset.range", range);
}

template <typename Target>
ReadOf<Target, uint64_t> SortedSetHandle<Target>::Count(const SortedRange& range) const {
  return ReadCall(*this, "zset.count", range);
}

template <typename Target>
WriteOf<Target, uint64_t> SortedSetHandle<Target>::RemoveRange(const SortedRange& range,
                                                               const AckOptions& options) const {
  return WriteCall(*this, "zset.remove_range", options, range);
}

template <typename Target>
WriteOf<Target, ScoredMember> SortedSetHandle<Target>::PopMin(const PopOptions& options) const {
  return WriteCall(*this, "zset.pop", options, ScoreEnd::kMin, 1).OrNotFound();
}

template <typename Target>
WriteOf<Target, ScoredMember> SortedSetHandle<Target>::PopMax(const PopOptions& options) const {
  return WriteCall(*this, "zset.pop", options, ScoreEnd::kMax, 1).OrNotFound();
}

template <typename Target>
WriteOf<Target, std::vector<ScoredMember>> SortedSetHandle<Target>::PopMany(
    ScoreEnd end, uint64_t count, const PopOptions& options) const {
  return WriteCall(*this, "zset.pop", options, end, count);
}

template <typename Target>
WriteOf<Target, PoppedMembers> SortedSetHandle<Target>::PopAny(Names others, ScoreEnd end,
                                                               uint64_t count,
                                                               const PopOptions& options) const {
  return WriteCall(*this, {"zset.pop", others}, options, end, count);
}

template <typename Target>
ReadOf<Target, std::vector<ScoredMember>> SortedSetHandle<Target>::Union(
    Names others, const Weighting& how) const {
  return ReadCall(*this, {"zset.combine", others}, kUnion, how);
}

template <typename Target>
ReadOf<Target, std::vector<ScoredMember>> SortedSetHandle<Target>::Intersection(
    Names others, const Weighting& how) const {
  return ReadCall(*this, {"zset.combine", others}, kIntersection, how);
}

template <typename Target>
ReadOf<Target, std::vector<ScoredMember>> SortedSetHandle<Target>::Difference(
    Names others, const Weighting& how) const {
  return ReadCall(*this, {"zset.combine", others}, kDifference, how);
}

template <typename Target>
ReadOf<Target, uint64_t> SortedSetHandle<Target>::IntersectionSize(Names others,
                                                                   uint64_t limit) const {
  return ReadCall(*this, {"zset.count_combined", others}, limit, kIntersection);
}

template <typename Target>
WriteOf<Target, uint64_t> SortedSetHandle<Target>::StoreUnion(Names sources, const Weighting& how,
                                                              const AckOptions& options) const {
  return WriteCall(*this, {"zset.store_combined", sources}, options, kUnion, how);
}

template <typename Target>
WriteOf<Target, uint64_t> SortedSetHandle<Target>::StoreIntersection(
    Names sources, const Weighting& how, const AckOptions& options) const {
  return WriteCall(*this, {"zset.store_combined", sources}, options, kIntersection, how);
}

template <typename Target>
WriteOf<Target, uint64_t> SortedSetHandle<Target>::StoreDifference(
    Names sources, const Weighting& how, const AckOptions& options) const {
  return WriteCall(*this, {"zset.store_combined", sources}, options, kDifference, how);
}

template <typename Target>
WriteOf<Target, uint64_t> SortedSetHandle<Target>::StoreRange(OneString source,
                                                              const SortedRange& range,
                                                              const AckOptions& options) const {
  return WriteCall(*this, {"zset.store_range", {source}}, options, range);
}

template class SortedSetHandle<WriteCommands>;
template class SortedSetHandle<Async>;
template std::optional<ScoredMember> UnconfirmedValueOf(
    const absl::StatusOr<WriteResult<ScoredMember>>&);
template std::optional<std::vector<ScoredMember>> UnconfirmedValueOf(
    const absl::StatusOr<WriteResult<std::vector<ScoredMember>>>&);
template std::optional<PoppedMembers> UnconfirmedValueOf(
    const absl::StatusOr<WriteResult<PoppedMembers>>&);

}  // namespace vigil
