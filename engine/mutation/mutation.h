// Mutation: one change that a writer wants to make to a key, and its
// conditions.
//
// Decide() applies it to the present state of the key. The result is an effect:
// the key's new value, a patch of it, its deletion, or nothing. Only the effect is logged. So
// replicas and recovery need no conditions, no arithmetic and no clock.
//
// Pure.
#ifndef VIGIL_ENGINE_MUTATION_MUTATION_H_
#define VIGIL_ENGINE_MUTATION_MUTATION_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/base/clock.h"
#include "engine/record/entry.h"
#include "engine/record/record.h"
#include "vigil/operation.h"

namespace vigil::engine {

struct Mutation {
  // In the order of vigil::internal::Operation::Kind.
  enum class Kind : uint8_t {
    kSet,  // to `value`
    kDelete,
    kExpire,          // at expires_at, zero: never; in the past: delete
    kIncrement,       // by `delta`, unless the sum exceeds `max`
    kIncrementFloat,  // by `value`, as text; if that is empty, by `delta_float`
    kAppend,          // `value` at the end
    kSetRange,        // `value` from `offset` on; zero bytes fill a gap
    kRename,          // to the key `value`; the conditions are on that key
    kCheck,           // nothing but the conditions
    kPublish,  // the message `value` on the channel `key`; changes no key
    kRule,  // `value` calls one (types/rule.h); `offset`, unless 0, is its random seed
    // The rest of its batch repeats what a replica has done at the time `expires_at`.
    kReplay,
  };
  static constexpr Kind kLastKind = Kind::kReplay;
  enum class Existence : uint8_t { kAny, kAbsent, kPresent };
  enum class ExpireIf : uint8_t {
    kAlways,
    kNever,    // the key does not expire yet
    kAlready,  // the key expires already
    kGreater,  // later than the present expiry; never is the latest
    kLess,     // earlier than it
  };

  Kind kind = Kind::kSet;
  uint8_t database = 0;
  std::string_view key;
  std::string_view value;

  // Conditions. `version` must be that of the present entry; 0: no
  // such key exists.
  Existence existence = Existence::kAny;
  std::optional<uint64_t> version;

  // For kSet and kExpire. kSet replaces the present expiry unless
  // keep_expiry is set. Also for a key that kIncrement creates.
  WallTime expires_at;
  bool keep_expiry = false;
  ExpireIf expire_if = ExpireIf::kAlways;

  int64_t delta = 0;
  int64_t max = INT64_MAX;
  double delta_float = 0;
  uint64_t offset = 0;
  bool want_previous = false;
};

// The names under which mutations are counted: those of Redis' commandstats, in
// the order in which they are reported. A kExpire that never expires has the
// second name of its kind.
struct MutationName {
  Mutation::Kind kind;
  std::string_view name;
};
inline constexpr MutationName kMutationNames[] = {
    {Mutation::Kind::kSet, "set"},
    {Mutation::Kind::kDelete, "del"},
    {Mutation::Kind::kIncrement, "incrby"},
    {Mutation::Kind::kIncrementFloat, "incrbyfloat"},
    {Mutation::Kind::kAppend, "append"},
    {Mutation::Kind::kSetRange, "setrange"},
    {Mutation::Kind::kExpire, "pexpire"},
    {Mutation::Kind::kExpire, "persist"},
    {Mutation::Kind::kRename, "rename"},
    {Mutation::Kind::kRule, "collection"},
};

struct MutationResult {
  // False: a condition did not hold, or there was no such key to change.
  bool applied = false;
  // The index of the record; 0 if nothing changed, and so there is none.
  uint64_t index = 0;
  // The previous entry, if want_previous is set and the key existed.
  std::optional<Entry> previous;
  int64_t integer = 0;       // kIncrement: the value after it, applied or not
  WallTime expires_at = {};  // kIncrement: the expiry, likewise
  double real = 0;           // kIncrementFloat: the new value
  uint64_t size = 0;         // kAppend, kSetRange: the new size of the value
  std::string tuple;         // kRule: its result
  bool popped = false;       // see Rule::kPops
};

// A key as a mutation finds it.
struct KeyState {
  bool exists = false;
  std::string_view value;
  uint64_t version = 0;
  WallTime expires_at;
  ValueType type = ValueType::kString;
};

struct Effect {
  // No type: nothing changes.
  std::optional<RecordType> type;
  // In `built`, the mutation or the present entry. Of a kPatch, it is the Patch.
  std::string_view value;
  std::string built;
  WallTime expires_at;
};

struct MutationLimits {
  size_t key_bytes_max = 0;
  size_t value_bytes_max = 0;
  size_t patch_above_bytes =
      SIZE_MAX;  // see EngineOptions, for the next two as well
  size_t page_bytes_max = 0;
  int databases = 0;

  // The largest size of a batch's effects. Every key and value that is accepted
  // can also be renamed: that takes both names, the value, and their encoding.
  size_t batch_bytes_max() const {
    return 2 * key_bytes_max + value_bytes_max + 64;
  }
};

// A kInvalidArgument with Reason::kTooLarge.
absl::Status TooLargeError(const std::string& why);
// A kInvalidArgument with Reason::kWrongType.
absl::Status WrongTypeError();

// kInvalidArgument: the key or the value is over its
// limit. For kSetRange that applies to the value that it would make.
absl::Status Validate(const Mutation& mutation, const MutationLimits& limits);

// Whether the conditions on the key hold.
bool Holds(const Mutation& mutation, const KeyState& present);

// What MutationResult::previous must be, for a key in the state `present`.
std::optional<Entry> PreviousOf(const Mutation& mutation,
                                const KeyState& present);

// Decides what `mutation` does to a key in the state `present`, and fills in
// the result, except for the previous entry. Not for kRename, which takes two
// keys, or kPublish, which takes none (see batch.h).
// REQUIRES: Validate(mutation, limits) is OK.
//   kInvalidArgument  kIncrement, kIncrementFloat: the value is not such a
//                     number; or the new value is over the limit; or the key is a
//                     collection, and the mutation needs its value
//   kOutOfRange       kIncrement, kIncrementFloat: the sum is not a number
// On error there is no effect.
absl::Status Decide(const Mutation& mutation, const KeyState& present,
                    WallTime now, const MutationLimits& limits, Effect& effect,
                    MutationResult& result);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MUTATION_MUTATION_H_
