// Rule: what one operation does, written once for every way to call it.
//
//   a call (vigil/types/hash.h) ─▶ Command ─▶ [forwarded] ─▶ Rule ─▶ Tree ─▶ Draft
//
// The command names the rule and its keys, and has its arguments as a tuple. So a new rule
// needs no code for the wire. Names and arguments are part of the protocol, and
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
    // Its result is what it has taken away, as that of a pop. If it has changed anything,
    // the result must reach the caller.
    kPops = 2 | kWrites,
    kAnyKey = 4,  // it uses keys that it was not given, so all are locked
    // What it adds is not refused at max_memory: a full stream could never be drained.
    kDrains = 8,
    kAwaitsFirstKey = 16,  // a caller that waits does not mind the other keys
    // Its first argument, a string, ends the name of its queue.
    kQueueByArgument = 32,
    kKeyless = 64,               // Command::key is no key
    kBatch = 128,                // Command::value is further commands
    kDatabases = 256 | kAnyKey,  // it changes whole databases
    // A dry run only proposes it, and reads nothing, so that it conflicts with no other write.
    // The body then has no result. Therefore a failure is that of the whole transaction.
    kOnMaster = 512,
    // A read that has a result for one caller at a time. Without arguments, its result is the
    // arguments of that caller. So a change need not wake all who wait.
    kTakesTurns = 1024 | kAwaitsFirstKey,
    kOfCaches = 2048,  // its keys may be of kCacheDatabase
  };

  constexpr bool has(Flags wanted) const { return (flags & wanted) == wanted; }

  std::string_view name;
  std::string_view signature;  // of its arguments: signature.h
  int flags;
  void (*run)(Invocation&);
  OperationKind counted_as = has(kWrites) ? OperationKind::kCollection : OperationKind::kGet;
  // In which its callers wait for elements, as WakeOnChange names it.
  std::string_view queue = {};
};

// Without arguments; see Collection::set_due.
inline constexpr char kTimerRule[] = "hash.delete_expired";

// Longer durations count as this long, some 35,000 years, so that no sum overflows.
inline constexpr int64_t kDurationMsMax = int64_t{1} << 50;

// Of all types.
absl::Span<const Rule> AllRules();
const Rule* FindRule(internal::RuleId id);  // null: there is none

// A command with its rule and its keys. Lifetime: that of the command.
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
  // For WaitQueues::Join.
  absl::Span<const KeyName> AwaitedKeys() const {
    return {keys.data(), rule->has(Rule::kAwaitsFirstKey) ? 1 : keys.size()};
  }
  std::string Queue() const;

  const internal::Command& command;
  const Rule* rule = nullptr;
  absl::Span<const KeyName> keys;  // at least one, unless it is kKeyless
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

// Each is in the file of its type.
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
// kTimerRule, for a hash that is a queue.
void RunQueueTimer(Invocation& op);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_RULE_H_
