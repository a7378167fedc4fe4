// The commands on sorted sets.
#include "vigil/types/sorted_set.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/redis/types/members.h"

namespace vigil::redis {
namespace {

SortedSetHandle<> ZSet(Call& call) { return call.data().SortedSet(call.Key(1)); }

void ZReplyScore(Call& call, std::optional<double> score) {
  if (score) {
    call.reply.Double(*score);
  } else {
    call.reply.Null();
  }
}

void ZReplyPairs(Call& call, const std::vector<ScoredMember>& members, bool nested) {
  call.reply.Array(members.size() * (nested ? 1 : 2));
  for (const auto& [member, score] : members) {
    if (nested) call.reply.Array(2);
    call.reply.Bulk(member);
    call.reply.Double(score);
  }
}

void ZReplyMembers(Call& call, const absl::StatusOr<std::vector<ScoredMember>>& members,
                   bool with_scores) {
  if (!call.Check(members)) return;
  if (with_scores) return ZReplyPairs(call, *members, call.reply.protocol() > 2);
  call.reply.Array(members->size());
  for (const ScoredMember& each : *members) call.reply.Bulk(each.member);
}

void ZReplyRemoved(Call& call, const absl::StatusOr<WriteResult<uint64_t>>& removed) {
  if (ReplyCount(call, removed))
    NotifyRemoval(call, EventClass::kSortedSet, call.command.name, call[1]);
}

// --- Members

void ZAdd(Call& call) {
  bool nx = false, xx = false, gt = false, lt = false, ch = false;
  bool incr = call.command.name == "zincrby";
  size_t i = ParseFlags(
      call, 2, {{"nx", &nx}, {"xx", &xx}, {"gt", &gt}, {"lt", &lt}, {"ch", &ch}, {"incr", &incr}});
  const size_t words = call.size() - i;
  if (words == 0 || words % 2 != 0) return call.reply.Error(kSyntaxError);
  if (nx && xx)
    return call.reply.Error("ERR XX and NX options at the same time are not compatible");
  if (nx + gt + lt > 1)
    return call.reply.Error("ERR GT, LT, and/or NX options at the same time are not compatible");
  if (incr && words > 2)
    return call.reply.Error("ERR INCR option supports a single increment-element pair");
  absl::InlinedVector<std::pair<std::string_view, double>, 4> members;
  for (; i < call.size(); i += 2) {
    const std::optional<double> score = ParseDouble(call, i);
    if (!score) return;
    members.emplace_back(call[i + 1], *score);
  }
  ScoreOptions options{.increment = incr};
  if (nx || xx) options.when = nx ? When::kIfAbsent : When::kIfPresent;
  if (gt || lt) options.only_if = gt ? ScoreIf::kGreater : ScoreIf::kLess;
  const auto result = ZSet(call).AddMany(members, options);
  if (!call.Check(result)) return;
  const auto& [added, updated, score] = result->value;
  if (added + updated > 0) call.Notify(EventClass::kSortedSet, incr ? "zincr" : "zadd", call[1]);
  if (incr) return ZReplyScore(call, score);
  call.reply.Integer(static_cast<int64_t>(added + (ch ? updated : 0)));
}

void ZRem(Call& call) { ZReplyRemoved(call, ZSet(call).RemoveMany(call.arguments.subspan(2))); }

void ZCard(Call& call) { ReplyCount(call, ZSet(call).Size()); }

void ZScore(Call& call) {
  const auto score = ZSet(call).Score(call[2]);
  if (CheckUnlessMissing(call, score)) {
    if (score.ok()) {
      ZReplyScore(call, *score);
    } else {
      call.reply.Null();
    }
  }
}

void ZMScore(Call& call) {
  const auto scores = ZSet(call).Scores(call.arguments.subspan(2));
  if (!call.Check(scores)) return;
  call.reply.Array(scores->size());
  for (const std::optional<double>& score : *scores) ZReplyScore(call, score);
}

template <ScoreEnd from>
void ZRank(Call& call) {
  if (call.size() > 4) return call.reply.Error(WrongArityError(call.command.name));
  const bool with_score = call.size() == 4;
  if (with_score && !Is(call[3], "withscore")) return call.reply.Error(kSyntaxError);
  const auto set = ZSet(call);
  const auto rank = set.Rank(call[2], from);
  if (!CheckUnlessMissing(call, rank)) return;
  if (!rank.ok()) return with_score ? call.reply.NullArray() : call.reply.Null();
  if (with_score) call.reply.Array(2);
  call.reply.Integer(static_cast<int64_t>(*rank));
  if (with_score) ZReplyScore(call, set.Score(call[2]).value_or(0));
}

void ZRandMember(Call& call) {
  const auto options = ParseSample(call, "withscores");
  if (!options) return;
  const auto drawn = ZSet(call).Sample(*options);
  if (call.size() > 2) return ZReplyMembers(call, drawn, call.size() == 4);
  if (!call.Check(drawn)) return;
  if (drawn->empty()) {
    call.reply.Null();
  } else {
    call.reply.Bulk(drawn->front().member);
  }
}

void ZScan(Call& call) {
  const auto options = ParseScan(call, ValueType::kSortedSet);
  if (!options) return;
  const auto page = ZSet(call).Scan(*options);
  if (!call.Check(page)) return;
  BeginScanReply(call, page->cursor);
  const int protocol = call.reply.protocol();
  call.reply.set_protocol(2);  // ZSCAN returns scores as strings even in RESP3.
  ZReplyPairs(call, page->items, /*nested=*/false);
  call.reply.set_protocol(protocol);
}

// --- Ranges

// Implements all range queries. `general` is true for ZRANGE and ZRANGESTORE, whose options may
// override `by` and `reverse`.
void ZRangeWith(Call& call, RangeBy by, bool reverse, bool general) {
  const bool stores = call.command.has(kWrite);
  const size_t bounds = stores ? 3 : 2;
  bool with_scores = false;
  std::optional<int64_t> offset = 0, count = -1;
  for (size_t i = bounds + 2; i < call.size(); ++i) {
    if (!stores && Is(call[i], "withscores")) {
      with_scores = true;
    } else if (Is(call[i], "limit") && i + 2 < call.size()) {
      if (!(offset = call.Integer(++i)) || !(count = call.Integer(++i))) return;
    } else if (general && !reverse && Is(call[i], "rev")) {
      reverse = true;
    } else if (general && by == RangeBy::kRank && Is(call[i], "byscore")) {
      by = RangeBy::kScore;
    } else if (general && by == RangeBy::kRank && Is(call[i], "bylex")) {
      by = RangeBy::kLex;
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }
  if (by == RangeBy::kRank && count != -1)
    return call.reply.Error(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  if (by == RangeBy::kLex && with_scores)
    return call.reply.Error("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  auto range = ParseSortedRange(call, bounds, by, reverse);
  if (!range) return;
  if (by != RangeBy::kRank) range->first = *offset < 0 ? INT64_MAX : *offset;
  if (*count >= 0) range->count = std::min(range->count, static_cast<uint64_t>(*count));
  if (!stores) return ZReplyMembers(call, ZSet(call).Range(*range), with_scores);
  StoreResult(call, EventClass::kSortedSet, call.command.name, call[1],
              [&] { return ZSet(call).StoreRange(call[2], *range); });
}

void ZRange(Call& call) { ZRangeWith(call, RangeBy::kRank, /*reverse=*/false, /*general=*/true); }

template <RangeBy by, ScoreEnd from>
void ZRangeBy(Call& call) {
  ZRangeWith(call, by, from == ScoreEnd::kMax, /*general=*/false);
}

template <RangeBy by>
void ZCount(Call& call) {
  if (const auto range = ParseSortedRange(call, 2, by)) ReplyCount(call, ZSet(call).Count(*range));
}

template <RangeBy by>
void ZRemRange(Call& call) {
  if (const auto range = ParseSortedRange(call, 2, by))
    ZReplyRemoved(call, ZSet(call).RemoveRange(*range));
}

// --- Popping

// Pops from the first non-empty key, and sends the keyspace notification. A blocking command asks
// to block if all keys are empty. On failure, replies with the error and returns nullopt.
std::optional<PoppedMembers> ZPopFrom(Call& call, const MultiPop& pop) {
  auto result =
      call.data()
          .SortedSet({pop.keys[0], {call.database()}})
          .PopAny(pop.keys.subspan(1), pop.from_back ? ScoreEnd::kMax : ScoreEnd::kMin, pop.count);
  if (!call.Check(result)) return std::nullopt;
  PoppedMembers& popped = result->value;
  if (!popped.members.empty()) {
    NotifyRemoval(call, EventClass::kSortedSet, pop.from_back ? "zpopmax" : "zpopmin", popped.key);
  } else if (pop.timeout) {
    call.Block(*pop.timeout);
  }
  return std::move(popped);
}

template <ScoreEnd end>
void ZPop(Call& call) {
  if (call.size() > 3) return call.reply.Error(kSyntaxError);
  const bool counted = call.size() == 3;
  const auto count = ParsePopCount(call);
  if (!count) return;
  const auto popped = ZPopFrom(call, {call.arguments.subspan(1, 1), end == ScoreEnd::kMax, *count});
  if (popped) ZReplyPairs(call, popped->members, counted && call.reply.protocol() > 2);
}

template <ScoreEnd end>
void BZPop(Call& call) {
  const auto timeout = ParseTimeout(call, call.size() - 1);
  if (!timeout) return;
  const auto popped = ZPopFrom(
      call, {call.arguments.subspan(1, call.size() - 2), end == ScoreEnd::kMax, 1, timeout});
  if (!popped) return;
  if (popped->members.empty()) return call.reply.NullArray();
  call.reply.Array(3);
  call.reply.Bulk(popped->key);
  call.reply.Bulk(popped->members[0].member);
  call.reply.Double(popped->members[0].score);
}

void ZMPop(Call& call) {
  const auto pop = ParseMultiPop(call, "min", "max");
  const auto popped = pop ? ZPopFrom(call, *pop) : std::nullopt;
  if (!popped) return;
  if (popped->members.empty()) return call.reply.NullArray();
  call.reply.Array(2);
  call.reply.Bulk(popped->key);
  ZReplyPairs(call, popped->members, /*nested=*/true);
}

// --- Combining

// Parses "numkeys key [key ...]" from argument `i` on. Also checks the types of the keys, because
// Redis does so before it parses the options.
std::optional<Arguments> ZParseOperands(Call& call, size_t i) {
  const std::optional<int64_t> count = call.Integer(i);
  if (!count) return std::nullopt;
  if (*count < 1)
    return Refuse(call,
                  "ERR at least 1 input key is needed for '" + call.command.name + "' command");
  if (std::cmp_greater_equal(*count, call.size() - i)) return Refuse(call, kSyntaxError);
  const Arguments keys = call.arguments.subspan(i + 1, static_cast<size_t>(*count));
  for (const std::string_view key : keys) {
    const auto found = call.Inspect(key);
    if (found && found->type != ValueType::kSortedSet && found->type != ValueType::kSet)
      return Refuse(call, kWrongTypeError);
  }
  return keys;
}

std::optional<Aggregate> ZParseAggregate(Call& call, size_t i) {
  if (Is(call[i], "sum")) return Aggregate::kSum;
  if (Is(call[i], "min")) return Aggregate::kMin;
  if (Is(call[i], "max")) return Aggregate::kMax;
  return Refuse(call, kSyntaxError);
}

template <auto combine, auto store>
void ZCombine(Call& call) {
  const bool stores = call.command.has(kWrite);
  const bool merges = !call.command.name.starts_with("zdiff");
  const auto keys = ZParseOperands(call, 1 + stores);
  if (!keys) return;
  Weighting how;
  bool with_scores = false;
  for (size_t i = 2 + stores + keys->size(); i < call.size(); ++i) {
    if (merges && Is(call[i], "weights") && i + keys->size() < call.size()) {
      for (how.weights.clear(); how.weights.size() < keys->size();) {
        const auto weight = ParseDouble(call, ++i, "ERR weight value is not a float");
        if (!weight) return;
        how.weights.push_back(*weight);
      }
    } else if (merges && Is(call[i], "aggregate") && i + 1 < call.size()) {
      const auto aggregate = ZParseAggregate(call, ++i);
      if (!aggregate) return;
      how.aggregate = *aggregate;
    } else if (!stores && Is(call[i], "withscores")) {
      with_scores = true;
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }
  if (stores)
    return StoreResult(call, EventClass::kSortedSet, call.command.name, call[1],
                       [&] { return (ZSet(call).*store)(*keys, how, {}); });
  const auto first = call.data().SortedSet({keys->front(), {call.database()}});
  ZReplyMembers(call, (first.*combine)(keys->subspan(1), how), with_scores);
}

void ZInterCard(Call& call) {
  const auto keys = ZParseOperands(call, 1);
  if (!keys) return;
  const auto limit = ParseIntersectionLimit(call, 2 + keys->size());
  if (!limit) return;
  const auto first = call.data().SortedSet({keys->front(), {call.database()}});
  ReplyCount(call, first.IntersectionSize(keys->subspan(1), *limit));
}

}  // namespace

void AddSortedSetCommands(CommandTable& table) {
  using enum RangeBy;
  using enum ScoreEnd;
  using Z = SortedSetHandle<>;
  constexpr auto kUnion = ZCombine<&Z::Union, &Z::StoreUnion>;
  constexpr auto kIntersection = ZCombine<&Z::Intersection, &Z::StoreIntersection>;
  constexpr auto kDifference = ZCombine<&Z::Difference, &Z::StoreDifference>;
  constexpr KeySpec kCounted = KeySpec::Counted(1);
  constexpr KeySpec kStored = KeySpec::StoreCounted();
  constexpr uint32_t kWaits = kWrite | kBlocking | kFast;
  table.Add("sortedset", {
                             {"bzmpop", -5, kWrite | kBlocking, ZMPop, KeySpec::Counted(2)},
                             {"bzpopmax", -3, kWaits, BZPop<kMax>, {1, -2, 1}},
                             {"bzpopmin", -3, kWaits, BZPop<kMin>, {1, -2, 1}},
                             {"zadd", -4, kGrows | kFast, ZAdd, kKey},
                             {"zcard", 2, kReadOnly | kFast, ZCard, kKey},
                             {"zcount", 4, kReadOnly | kFast, ZCount<kScore>, kKey},
                             {"zdiff", -3, kReadOnly, kDifference, kCounted},
                             {"zdiffstore", -4, kGrows, kDifference, kStored},
                             {"zincrby", 4, kGrows | kFast, ZAdd, kKey},
                             {"zinter", -3, kReadOnly, kIntersection, kCounted},
                             {"zintercard", -3, kReadOnly, ZInterCard, kCounted},
                             {"zinterstore", -4, kGrows, kIntersection, kStored},
                             {"zlexcount", 4, kReadOnly | kFast, ZCount<kLex>, kKey},
                             {"zmpop", -4, kWrite, ZMPop, kCounted},
                             {"zmscore", -3, kReadOnly | kFast, ZMScore, kKey},
                             {"zpopmax", -2, kWrite | kFast, ZPop<kMax>, kKey},
                             {"zpopmin", -2, kWrite | kFast, ZPop<kMin>, kKey},
                             {"zrandmember", -2, kReadOnly, ZRandMember, kKey},
                             {"zrange", -4, kReadOnly, ZRange, kKey},
                             {"zrangebylex", -4, kReadOnly, ZRangeBy<kLex, kMin>, kKey},
                             {"zrangebyscore", -4, kReadOnly, ZRangeBy<kScore, kMin>, kKey},
                             {"zrangestore", -5, kGrows, ZRange, kTwoKeys},
                             {"zrank", -3, kReadOnly | kFast, ZRank<kMin>, kKey},
                             {"zrem", -3, kWrite | kFast, ZRem, kKey},
                             {"zremrangebylex", 4, kWrite, ZRemRange<kLex>, kKey},
                             {"zremrangebyrank", 4, kWrite, ZRemRange<kRank>, kKey},
                             {"zremrangebyscore", 4, kWrite, ZRemRange<kScore>, kKey},
                             {"zrevrange", -4, kReadOnly, ZRangeBy<kRank, kMax>, kKey},
                             {"zrevrangebylex", -4, kReadOnly, ZRangeBy<kLex, kMax>, kKey},
                             {"zrevrangebyscore", -4, kReadOnly, ZRangeBy<kScore, kMax>, kKey},
                             {"zrevrank", -3, kReadOnly | kFast, ZRank<kMax>, kKey},
                             {"zscan", -3, kReadOnly, ZScan, kKey},
                             {"zscore", 3, kReadOnly | kFast, ZScore, kKey},
                             {"zunion", -3, kReadOnly, kUnion, kCounted},
                             {"zunionstore", -4, kGrows, kUnion, kStored},
                         });
}

}  // namespace vigil::redis
