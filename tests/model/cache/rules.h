// The rules of vigil/internal/cache/README.md, which the comments cite by number: what may happen
// next, and what a call on the node may get.
#ifndef VIGIL_TESTS_MODEL_CACHE_RULES_H_
#define VIGIL_TESTS_MODEL_CACHE_RULES_H_

#include <string_view>
#include <vector>

#include "tests/model/cache/state.h"

namespace vigil::model::cache {

// What can happen in one search.
struct Scope {
  std::string_view name;
  // What follows a change of the source, in another process or in the node. Every loaded value has
  // the tag if one of the two is kInvalidateTag.
  Kind others_call = Kind::kNone;
  Kind node_calls = Kind::kNone;
  int changes = 2;
  int loads = 2;
  int records = 5;
  int ticks = 0;  // of the clock; a value lives for one
  bool failover = false;
  bool full_sync = false;  // and the node begins without a position
  bool overflow = false;
};

// A condition that is left out.
enum class Flaw {
  kNone,
  // Rule 1.
  kNoMarkOfMissingKey,
  kEntryStays,
  kSetLeavesNoMark,
  kFlushLeavesNoMark,
  kBucketHasNoFloor,
  // Rule 2.
  kPositionAfterLoad,
  // Rule 3.
  kMasterIgnoresMark,
  kMasterIgnoresEpoch,
  kEntryHasIndexOfRecord,
  kReadIgnoresTag,
  kReadIgnoresClear,
  kTtlCountsFromRecord,
  // Rule 4.
  kPendingIgnoresMark,
  kPendingIgnoresTag,
  kPendingIgnoresClear,
  kJoinIgnoresMark,
  kJoinTakesTaggedValue,
  kNodeIgnoresEpoch,
  kUnloadedMeansNoMark,
  // Rule 5.
  kPendingNeverExpires,
  // Rule 6.
  kOwnHidesNoEntry,
  kOwnCancelsNoFill,
  kOwnCancelsNoLoad,
  kOwnGoesAtError,
  kOwnGoesAtAck,
  kOwnGoesWithoutAck,
  kOwnGoesByIndexAlone,
  kSetIsSentAgain,
};

struct Model {
  Scope scope;
  Flaw flaw = Flaw::kNone;
};

struct Move {
  std::string_view does;
  State next;
};

State Initial(const Scope& scope);
std::vector<Move> MovesOf(const Model& model, const State& state);

struct Answer {
  std::string_view from;
  Value value;
};
// Returns all that a call which begins on the node in `state` may get, besides a load of its own.
std::vector<Answer> AnswersIn(const Model& model, const State& state);

}  // namespace vigil::model::cache

#endif  // VIGIL_TESTS_MODEL_CACHE_RULES_H_
