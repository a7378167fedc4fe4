// The cache keeps its promise in every state of each scope, and each condition is needed.
#include "tests/model/cache/search.h"

#include "gtest/gtest.h"

namespace vigil::model::cache {
namespace {

using enum Kind;

constexpr Scope kKey{.name = "key", .others_call = kInvalidate, .overflow = true};
constexpr Scope kTag{.name = "tag", .others_call = kInvalidateTag, .overflow = true};
constexpr Scope kCleared{.name = "clear", .others_call = kClear};
constexpr Scope kFlushed{.name = "flush", .others_call = kFlushAll};
constexpr Scope kSets{.name = "set", .others_call = kSet};
constexpr Scope kFailover{
    .name = "failover", .others_call = kInvalidate, .changes = 1, .failover = true};
constexpr Scope kTagFailover{
    .name = "tag_failover", .others_call = kInvalidateTag, .changes = 1, .failover = true};
constexpr Scope kFullSync{.name = "full_sync",
                          .others_call = kInvalidate,
                          .node_calls = kInvalidate,
                          .loads = 1,
                          .records = 4,
                          .full_sync = true};
constexpr Scope kExpiry{
    .name = "expiry", .others_call = kSet, .changes = 1, .records = 4, .ticks = 2};
constexpr Scope kOwnKey{.name = "own_key", .node_calls = kInvalidate, .records = 4};
constexpr Scope kOwnTag{
    .name = "own_tag", .others_call = kInvalidate, .node_calls = kInvalidateTag, .loads = 1};
constexpr Scope kOwnSet{
    .name = "own_set", .others_call = kInvalidate, .node_calls = kSet, .loads = 1};
constexpr Scope kOwnFailover{.name = "own_failover",
                             .node_calls = kInvalidate,
                             .changes = 1,
                             .loads = 1,
                             .failover = true,
                             .full_sync = true};

TEST(CacheModel, NoAnswerIsStale) {
  for (const Scope& scope : {kKey, kTag, kCleared, kFlushed, kSets, kFailover, kTagFailover,
                             kFullSync, kExpiry, kOwnKey, kOwnTag, kOwnSet, kOwnFailover}) {
    const Result result = Search({scope});
    EXPECT_EQ(result.stale_answer, "") << scope.name << "\n" << result.trace;
  }
}

// The length of the shortest trace changes only when the rules do.
TEST(CacheModel, EachConditionThatIsLeftOutGivesAStaleAnswer) {
  constexpr std::string_view kStored = "the stored entry", kPending = "a pending fill",
                             kRunning = "a running load";
  const struct {
    Flaw flaw;
    Scope scope;
    std::string_view stale_answer;
    int steps;
  } kCases[] = {{Flaw::kNoMarkOfMissingKey, kKey, kRunning, 4},
                {Flaw::kEntryStays, kKey, kStored, 6},
                {Flaw::kSetLeavesNoMark, kSets, kRunning, 4},
                {Flaw::kFlushLeavesNoMark, kFlushed, kRunning, 4},
                {Flaw::kBucketHasNoFloor, kTag, kPending, 6},
                {Flaw::kPositionAfterLoad, kKey, kPending, 5},
                {Flaw::kMasterIgnoresMark, kKey, kStored, 6},
                {Flaw::kMasterIgnoresEpoch, kFailover, kStored, 10},
                {Flaw::kEntryHasIndexOfRecord, kTag, kStored, 6},
                {Flaw::kReadIgnoresTag, kTag, kStored, 6},
                {Flaw::kReadIgnoresClear, kCleared, kStored, 6},
                {Flaw::kTtlCountsFromRecord, kExpiry, kStored, 5},
                {Flaw::kPendingIgnoresMark, kKey, kPending, 5},
                {Flaw::kPendingIgnoresTag, kTag, kPending, 5},
                {Flaw::kPendingIgnoresClear, kCleared, kPending, 5},
                {Flaw::kJoinIgnoresMark, kKey, kRunning, 4},
                {Flaw::kJoinTakesTaggedValue, kTag, kRunning, 4},
                {Flaw::kNodeIgnoresEpoch, kFailover, kRunning, 8},
                {Flaw::kUnloadedMeansNoMark, kFullSync, kRunning, 6},
                {Flaw::kPendingNeverExpires, kExpiry, kPending, 3},
                {Flaw::kOwnHidesNoEntry, kOwnKey, kStored, 6},
                {Flaw::kOwnCancelsNoFill, kOwnTag, kPending, 4},
                {Flaw::kOwnCancelsNoLoad, kOwnKey, kRunning, 3},
                {Flaw::kOwnGoesAtError, kOwnKey, kRunning, 5},
                {Flaw::kOwnGoesAtAck, kOwnKey, kRunning, 6},
                {Flaw::kOwnGoesWithoutAck, kOwnFailover, kRunning, 9},
                {Flaw::kOwnGoesByIndexAlone, kOwnFailover, kRunning, 10},
                {Flaw::kSetIsSentAgain, kOwnSet, kStored, 9}};
  for (const auto& each : kCases) {
    SCOPED_TRACE(static_cast<int>(each.flaw));
    const Result result = Search({each.scope, each.flaw});
    EXPECT_EQ(result.stale_answer, each.stale_answer) << result.trace;
    EXPECT_EQ(result.steps, each.steps) << result.trace;
  }
}

}  // namespace
}  // namespace vigil::model::cache
