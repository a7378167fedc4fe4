// Rule: the function that implements one operation. All ways of calling the operation share it.
//
//   a call (vigil/types/hash.h) ─▶ Command ─▶ [forwarded] ─▶ Rule ─▶ Tree ─▶ Draft
//
// The command names the rule and its keys, and has its arguments as a tuple. So a new rule needs no
// code for the wire. Names and arguments are part of the protocol, and
// tests/vigil/collections/testdata/rules.txt has their bytes.
//
// Pure.
#ifndef VIGIL_ENGINE_TYPES_RULE_H_
#define VIGIL_ENGINE_TYPES_RULE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "engine/command/command.h"
#include "engine/draft/limits.h"
#include "engine/stats/operation_timer.h"

namespace vigil::engine {

class Invocation;

struct Rule {
  enum Flags : uint16_t {
    kReads = 0,
    kWrites = 1,
    // The rule returns what it has removed, like a pop. If it has changed anything, the result must
    // reach the caller.
    kPops = 2 | kWrites,
    kAnyKey = 4,  // The rule uses keys that it was not given, so all keys are locked.
    // The rule may use more memory even at max_memory. For example, reading a stream as a consumer
    // group adds pending entries, so a full stream could otherwise never be drained.
    kDrains = 8,
    kAwaitsFirstKey = 16,  // A blocking caller waits for changes of the first key only.
    // Blocking callers wait in a separate queue for each value of the first argument, such as the
    // name of a consumer group. That string is appended to Rule::queue.
    kQueueByArgument = 32,
    kKeyless = 64,               // Command::key does not name a key.
    kBatch = 128,                // Command::value holds further commands.
    kDatabases = 256 | kAnyKey,  // The rule changes whole databases.
    // The rule runs only on the master. A replica runs a transaction's body locally, and then sends
    // the commands to the master, which checks for conflicts. With this flag the replica sends the
    // command without running it, so it reads nothing that could conflict. The body cannot see the
    // command's error, so a failure of the rule fails the whole transaction.
    kOnMaster = 512,
    // A blocking read that succeeds for one waiter at a time, such as the first waiter for a lock.
    // After a change of the key, the rule is run once without arguments, and returns the arguments
    // of the waiter whose turn it is. Only that waiter needs to be woken.
    kTakesTurns = 1024 | kAwaitsFirstKey,
    kOfCaches = 2048,  // The rule's keys may be in kCacheDatabase.
    // The rule takes something for its caller without removing it, such as a lock or a job, or it
    // belongs to a recipe that does. An error in place of its result would discard what was taken.
    kTakes = 4096 | kWrites,
  };

  constexpr bool has(Flags wanted) const { return (flags & wanted) == wanted; }

  std::string_view name;
  std::string_view signature;  // The types of the arguments (signature.h).
  int flags;
  void (*run)(Invocation&);
  OperationKind counted_as = has(kWrites) ? OperationKind::kCollection : OperationKind::kGet;
  // The name of the wait queue in which blocking callers wait, as used by WakeOnChange.
  std::string_view queue = {};
};

// The rule that runs, without arguments, when a collection's timer is due (Collection::set_due).
inline constexpr char kTimerRule[] = "hash.delete_expired";

// Durations are clamped to this value, about 35,000 years, so that no sum overflows.
inline constexpr int64_t kDurationMsMax = int64_t{1} << 50;

// Returns the rules of all data types.
absl::Span<const Rule> AllRules();
const Rule* FindRule(internal::RuleId id);  // Returns null if there is no such rule.

// A command with its rule and its keys. Lifetime: the command must outlive it.
class RuleCall {
 public:
  explicit RuleCall(const internal::Command& called) : command(called) {}
  RuleCall(const RuleCall&) = delete;

  // Fills in the members. kInvalidArgument: there is no such rule or database, or a key or the
  // value is too long.
  absl::Status Decode(const WriteLimits& limits) {
    rule = FindRule(command.rule);
    if (rule == nullptr) return UnknownRuleError();
    all_keys = rule->has(Rule::kAnyKey);
    if (!IsValid(command.key, limits)) return ErrorOf(command.key, limits);
    if (!rule->has(Rule::kKeyless)) keys = {&command.key, 1};
    if (!command.more_keys.empty() || rule->has(Rule::kBatch)) return DecodeMore(limits);
    return limits.CheckValue(command.value.size());
  }

  OperationTimer StartTimer(Stats& stats, const Clock& clock) const {
    return {stats,
            clock,
            rule->counted_as,
            static_cast<uint8_t>(command.key.database),
            rule->has(Rule::kKeyless) ? std::string_view() : command.key.name,
            command.value.size()};
  }
  // Returns the keys that a blocking caller waits on, for WaitQueues::Join.
  absl::Span<const KeyName> AwaitedKeys() const {
    return {keys.data(), rule->has(Rule::kAwaitsFirstKey) ? 1 : keys.size()};
  }
  std::string Queue() const;

  const internal::Command& command;
  const Rule* rule = nullptr;
  absl::Span<const KeyName> keys;  // Not empty, unless the rule is kKeyless.
  bool all_keys = false;

 private:
  bool IsValid(const KeyName& key, const WriteLimits& limits) const {
    if (!IsDatabase(key.database, limits.databases)) [[unlikely]]
      return key.database == kCacheDatabase && rule->has(Rule::kOfCaches);
    return key.name.size() <= limits.max_key_bytes || !rule->has(Rule::kWrites);
  }
  static absl::Status ErrorOf(const KeyName& key, const WriteLimits& limits);
  static absl::Status UnknownRuleError();
  absl::Status DecodeMore(const WriteLimits& limits);

  std::optional<absl::InlinedVector<KeyName, 4>> several_;
};

// Each of these functions is defined in the source file of its data type.
absl::Span<const Rule> KeyRules();
absl::Span<const Rule> BatchRules();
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
absl::Span<const Rule> QueueRules();
absl::Span<const Rule> LockRules();
absl::Span<const Rule> RateLimiterRules();
absl::Span<const Rule> CacheRules();
// Implements kTimerRule for a hash that is a job queue.
void RunQueueTimer(Invocation& op);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_RULE_H_
