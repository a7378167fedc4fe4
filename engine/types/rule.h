// Rule: what one operation on a typed value does, written once for every way to call it.
//
//   handle (vigil/types/hash.h) ─▶ Mutation::kRule ─▶ [forwarded] ─▶ Rule ─▶ Tree ─▶ MutationBatch
//
// The mutation names the first key. Its value is a tuple: the name of the rule; a list of
// the other keys, each with its database; and the arguments. So a new rule needs no code
// for the wire. Names and arguments are part of the protocol.
//
// Pure.
#ifndef VIGIL_ENGINE_TYPES_RULE_H_
#define VIGIL_ENGINE_TYPES_RULE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/mutation/mutation.h"

namespace vigil::engine {

class Invocation;

struct Rule {
  enum Flags : uint8_t {
    kReads = 0,
    kWrites = 1,
    // Its result is what it has taken away, as that of a pop. If it has changed anything,
    // the result must reach the caller.
    kPops = 2 | kWrites,
    kAnyKey = 4,  // it uses keys that it was not given, so all are locked
    // What it adds is not refused at max_memory: a full stream could never be drained.
    kDrains = 8,
    kAwaitsFirstKey = 16,  // a caller that waits does not mind the other keys
    kQueueByArgument =
        32,  // its first argument, a string, ends the name of its queue
  };

  bool has(Flags wanted) const { return (flags & wanted) == wanted; }

  std::string_view name;
  int flags;
  void (*run)(Invocation&);
  // In which its callers wait for elements, as WakeOnChange names it.
  std::string_view queue = {};
};

// Without arguments; see Collection::set_due.
inline constexpr std::string_view kTimerRule = "hash.delete_expired";

// A Mutation::kRule, decoded. Lifetime: that of the mutation's bytes.
struct RuleCall {
  // kInvalidArgument: there is no such rule or database, or a key is too long.
  static absl::StatusOr<RuleCall> Of(const Mutation& mutation,
                                     const MutationLimits& limits);

  // For WaitQueues::Join.
  absl::Span<const KeyName> AwaitedKeys() const {
    return {keys.data(), rule->has(Rule::kAwaitsFirstKey) ? 1 : keys.size()};
  }
  std::string Queue() const;

  const Rule* rule = nullptr;
  absl::InlinedVector<KeyName, 2> keys = {};  // at least one
  std::string_view arguments = {};
};

// Of all types.
absl::Span<const Rule> AllRules();

// Each is in the file of its type.
absl::Span<const Rule> KeyRules();
absl::Span<const Rule> StringRules();
absl::Span<const Rule> BitmapRules();
absl::Span<const Rule> HyperLogLogRules();
absl::Span<const Rule> SortRules();
absl::Span<const Rule> HashRules();
absl::Span<const Rule> SetRules();
absl::Span<const Rule> SortedSetRules();
absl::Span<const Rule> SortedSetAlgebraRules();
absl::Span<const Rule> GeoRules();
absl::Span<const Rule> ListRules();
absl::Span<const Rule> StreamRules();
absl::Span<const Rule> ConsumerGroupRules();

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_RULE_H_
