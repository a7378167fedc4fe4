// Command: any write, or a read of a handle. It is one value from the
// call to the rule that decides it (engine/types/rule.h), on this node or on the master.
//
//   Set, Hash().Get, ... ─▶ Command ─▶ [forwarded as it is] ─▶ rule ─▶ Outcome ─▶ SetResult, ...
//
// Only the call and its rule know what the arguments and the result mean.
#ifndef VIGIL_ENGINE_COMMAND_COMMAND_H_
#define VIGIL_ENGINE_COMMAND_COMMAND_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <tuple>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/bytes.h"
#include "engine/base/tuple.h"
#include "vigil/operation.h"
#include "vigil/status.h"

namespace vigil {

// The structs of the API that rules read or write, as tuples.
auto TupleMembers(MaybeConst<Value> auto& s) { return std::tie(s.data, s.version, s.expires_at); }
auto TupleMembers(MaybeConst<OperationResult> auto& s) {
  return std::tie(s.applied, s.size, s.integer, s.expires_at, s.real);
}
auto TupleMembers(MaybeConst<QueueStatus> auto& s) {
  return std::tie(s.ready, s.running, s.delayed, s.dead, s.oldest_age);
}
auto TupleMembers(MaybeConst<LockStatus> auto& s) {
  return std::tie(s.holder, s.token, s.waiters, s.heartbeat_age, s.ttl);
}

}  // namespace vigil

namespace vigil::internal {

// Makes an Ack from its two numbers, as they are sent.
struct AckAccess {
  static Ack Make(Ack::Level level, int replicas) {
    Ack ack(level);
    if (level != Ack::kMemory) ack.replicas_ = replicas;
    return ack;
  }
};
inline Ack AckOf(Ack::Level level, int replicas) { return AckAccess::Make(level, replicas); }

// Whether `ack` asks for a number of replicas in addition to another level.
inline bool IsCombined(Ack ack) {
  return ack.replicas() != 0 && ack.level() != Ack::kReplicas && ack.level() != Ack::kMemory;
}

// Returns the weakest Ack that promises all that `a` and `b` do. REQUIRES: neither is kDefault.
inline Ack AckForBoth(Ack a, Ack b) {
  if (a == b || b == Ack::kMemory) return a;
  if (a == Ack::kMemory) return b;
  Ack::Level level = a.level();
  if (level == Ack::kReplicas) {
    level = b.level();
  } else if (b.level() != Ack::kReplicas && b.level() != level) {
    level = Ack::kQuorumDurable;  // two of kDisk, kQuorum and kQuorumDurable
  }
  return AckOf(level, std::max(a.replicas(), b.replicas()));
}

// Returns the Ack that a call waits for. A call that names an Ack gets that Ack. Any other call
// gets both the default of its store and the `minimum` of its recipe.
//
// This is the only place that replaces Ack::kDefault. The entry points of the API call it, so
// the layers behind them never see that level.
inline Ack Resolve(Ack ack, Ack default_ack, Ack minimum = Ack::kMemory) {
  return ack.level() == Ack::kDefault ? AckForBoth(default_ack, minimum) : ack;
}

// The minimum of the recipes: with less, a failover could lose a job or grant a lock twice.
inline constexpr Ack kRecipeAck = Ack::kQuorum;

// A rule, by the FNV-1a hash of its name. So no list of numbers has to be kept.
struct RuleId {
  constexpr RuleId() = default;
  consteval RuleId(const char* name) : number(Of(name).number) {}  // NOLINT
  static constexpr RuleId Of(std::string_view name) {
    RuleId id;
    id.number = 2166136261;
    for (const char c : name) id.number = (id.number ^ static_cast<uint8_t>(c)) * 16777619;
    return id;
  }
  friend bool operator==(RuleId, RuleId) = default;

  uint32_t number = 0;
};

// For absl::StatusOr. Older versions of Abseil have a tag of their own, which newer ones deprecate.
#if defined(ABSL_LTS_RELEASE_VERSION) && ABSL_LTS_RELEASE_VERSION < 20250512
inline constexpr auto kInPlace = absl::in_place;
#else
inline constexpr auto kInPlace = std::in_place;
#endif

// The `value` of a batch is its commands, one after the other. A check only has a condition.
inline constexpr RuleId kBatchRule = "batch", kCheckRule = "key.check";

// How the keys of the recipes begin. A name follows.
inline constexpr char kQueuePrefix[] = "queue:jobs:", kLockPrefix[] = "lock:beat:",
                      kOwnerPrefix[] = "lock:owner:", kRatePrefix[] = "rate:";

// Lifetime: it does not own its bytes.
struct Command {
  // The numbers are sent over the wire. Only the first two name a rule; the arguments of
  // the others are described in vigil/internal/write/writer.h.
  enum class Kind : uint8_t {
    kWrite = 0,
    kRead = 1,  // on any node; it is not forwarded
    kCall = 2,
    kWait = 3,
    kTouch = 4,
    // These three are of the leases of version 0.4's GetOrLoad.
    kLease = 5,
    kFill = 6,
    kRevokePrefix = 7,
    kCacheFills = 8,
  };
  static constexpr Kind kLastKind = Kind::kCacheFills;

  Kind kind = Kind::kWrite;
  RuleId rule = {};
  KeyName key = std::string_view();
  std::string_view more_keys = {};  // a tuple of names, each with its database
  std::string_view arguments = {};  // a tuple
  std::string_view value = {};      // one more argument, which is not copied
  uint64_t seed = 0;                // unless 0: of the rule's random numbers
  Ack ack = Ack::kMemory;
  // Of a kWait: the write. Of others, unless it is empty: the end of the log from which
  // their versions were read. They are applied only if the master's log has that record.
  LogPosition receipt = {};

  // These two are not sent.
  absl::Duration timeout = {};
  absl::Duration wait = {};  // how long to try again while the result is empty

  static auto Members(auto& self) {
    return std::tie(self.kind, self.rule.number, self.key.name, self.key.database, self.more_keys,
                    self.arguments, self.value, self.seed, self.ack.level_, self.ack.replicas_,
                    self.receipt.epoch, self.receipt.index);
  }
  bool names_rule() const { return kind <= Kind::kRead; }
  template <typename Visit>
  void ForEachOfMoreKeys(Visit visit) const {
    for (TupleReader in(more_keys); !in.done();) visit(KeyName{in.String(), {in.Read<int>()}});
  }
};

// A Command with the bytes of its tuples. It still does not own `key` and `value`.
class Request {
 public:
  template <typename... Arguments>
  explicit Request(const Command& command, const Arguments&... arguments)
      // Member by member, so that g++ builds it here and not in a temporary.
      : command_{command.kind,      command.rule,    command.key,  command.more_keys,
                 command.arguments, command.value,   command.seed, command.ack,
                 command.receipt,   command.timeout, command.wait} {
    AddArguments(arguments...);
  }
  // REQUIRES: no key was added yet.
  template <typename... Arguments>
  void AddArguments(const Arguments&... arguments) {
    TupleWriter<>(bytes_).Add(arguments...);
    arguments_bytes_ = bytes_.size();
  }
  void AddKey(const KeyName& key) { TupleWriter<>(bytes_).Add(key.name, key.database); }
  // Valid until this request is changed or moved.
  Command& command() {
    command_.arguments = command_.more_keys = bytes_.view();
    command_.arguments.remove_suffix(bytes_.size() - arguments_bytes_);
    command_.more_keys.remove_prefix(arguments_bytes_);
    return command_;
  }

 private:
  Command command_;
  SmallBuffer<192> bytes_;
  size_t arguments_bytes_;
};

// The result of a Command.
struct Outcome {
  SmallBuffer<128> tuple;
  Receipt receipt;
  // It has taken something away that must reach the caller.
  bool popped = false;

  // Converts it to the result of a call.
  template <typename Result>
  Result As() const {
    Result result{};
    ReadInto(result);
    return result;
  }
  // Likewise, without moving it.
  template <typename Result>
  absl::StatusOr<Result> AsStatusOr() const {
    absl::StatusOr<Result> result(kInPlace);
    ReadInto(*result);
    return result;
  }

 private:
  // requests.h has the exceptions.
  template <typename Result>
  void ReadInto(Result& result) const {
    if constexpr (requires { result.receipt; }) {
      TupleReader(tuple.view()).Read(result.value);
      result.receipt = receipt;
    } else {
      TupleReader(tuple.view()).Read(result);
    }
  }
};

}  // namespace vigil::internal

#endif  // VIGIL_ENGINE_COMMAND_COMMAND_H_
