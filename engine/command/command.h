// A Command describes a write, or a read through a handle such as Hash(). The command travels
// unchanged from the API call to its rule, which is the function that executes the operation
// (engine/types/rule.h). The rule runs on this node or on the master.
//
//   Set, Hash().Get, ... ─▶ Command ─▶ [forwarded as it is] ─▶ rule ─▶ Outcome ─▶ SetResult, ...
//
// Only the call and its rule know what the arguments and the result mean.
#ifndef VIGIL_ENGINE_COMMAND_COMMAND_H_
#define VIGIL_ENGINE_COMMAND_COMMAND_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "engine/base/bytes.h"
#include "engine/base/tuple.h"
#include "engine/command/acks.h"
#include "vigil/operation.h"
#include "vigil/status.h"

namespace vigil {

// The tuple encodings of the public structs that rules read or write.
auto TupleMembers(MaybeConst<Version> auto& s) { return std::tie(s.index); }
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

// The time-out of a call that names none, if no Node or Client supplies a default_timeout.
inline constexpr absl::Duration kFallbackTimeout = absl::Seconds(5);

// Returns `timeout`, or `default_timeout` if `timeout` is not set. The entry points of the API call
// this, so the layers behind them see only plain durations. Those layers compare time-outs with
// zero, and std::nullopt would compare below every duration.
inline absl::Duration Resolve(const std::optional<Duration>& timeout,
                              const absl::Duration& default_timeout) {
  return timeout ? static_cast<const absl::Duration&>(*timeout) : default_timeout;
}

// Identifies a rule by the FNV-1a hash of its name, so that no list of rule numbers is needed.
struct RuleId {
  constexpr RuleId() = default;
  consteval RuleId(const char* name) : number(Of(name).number) {}
  static constexpr RuleId Of(std::string_view name) {
    RuleId id;
    id.number = 2166136261;
    for (const char c : name) id.number = (id.number ^ static_cast<uint8_t>(c)) * 16777619;
    return id;
  }
  friend bool operator==(RuleId, RuleId) = default;

  uint32_t number = 0;
};

// The in-place tag for absl::StatusOr. Older versions of Abseil have their own tag, which newer
// versions deprecate.
#if defined(ABSL_LTS_RELEASE_VERSION) && ABSL_LTS_RELEASE_VERSION < 20250512
inline constexpr auto kInPlace = absl::in_place;
#else
inline constexpr auto kInPlace = std::in_place;
#endif

// kBatchRule executes several commands, which are concatenated in Command::value. kCheckRule only
// tests a condition on a key, and writes nothing.
inline constexpr RuleId kBatchRule = "batch", kCheckRule = "key.check";

// The prefixes of the recipes' keys. The name of the queue, lock or rate limiter follows the
// prefix.
inline constexpr char kQueuePrefix[] = "queue:jobs:", kLockPrefix[] = "lock:beat:",
                      kOwnerPrefix[] = "lock:owner:", kRatePrefix[] = "rate:";
// The prefix of the keys of a CacheNode's tables, which are in the protected database, too.
inline constexpr char kTablePrefix[] = "vigil:table:";

// Lifetime: a Command does not own the bytes that its views point to.
struct Command {
  // The numbers of the kinds are sent over the wire. Only kWrite and kRead commands name a rule.
  // The arguments of the other kinds are described in vigil/internal/write/writer.h.
  enum class Kind : uint8_t {
    kWrite = 0,
    kRead = 1,  // A read runs on any node, and is never forwarded.
    kCall = 2,
    kWait = 3,
    kTouch = 4,
    // The numbers 5 to 7 are reserved.
    kCacheFills = 8,
  };
  static constexpr Kind kLastKind = Kind::kCacheFills;

  Kind kind = Kind::kWrite;
  RuleId rule = {};
  KeyName key = std::string_view();
  std::string_view more_keys = {};  // A tuple of further keys, each as name and database.
  std::string_view arguments = {};  // The rule's arguments, encoded as a tuple.
  std::string_view value = {};      // One more argument, kept out of the tuple to avoid a copy.
  uint64_t seed = 0;                // The seed for the rule's random numbers, or 0 to draw a seed.
  Ack ack = Ack::kMemory;
  // For kWait, this is the position of the write to wait for. For other kinds it is usually empty.
  // A command that compares key versions may set it to the end of the log at the time when the
  // caller read those versions. The command is then applied only if the master's log contains the
  // record at that position.
  LogPosition receipt = {};
  // The versions that the command's conditions name. Their indexes are also in `arguments`, or in
  // the commands of a batch. They are sent apart from the tuple. See
  // vigil/internal/write/versions.h.
  absl::Span<const Version> versions = {};

  // `timeout` and `wait` are not sent over the wire.
  absl::Duration timeout = {};
  absl::Duration wait = {};  // How long to keep retrying while the result is empty.

  static auto Members(auto& self) {
    return std::tie(self.kind, self.rule.number, self.key.name, self.key.database, self.more_keys,
                    self.arguments, self.value, self.seed, self.ack.durability_, self.ack.replicas_,
                    self.receipt.epoch, self.receipt.index);
  }
  bool names_rule() const { return kind <= Kind::kRead; }
  template <typename Visit>
  void ForEachOfMoreKeys(Visit visit) const {
    for (TupleReader in(more_keys); !in.done();) visit(KeyName{in.String(), {in.Read<int>()}});
  }
};

// A Command that owns the bytes of `arguments` and `more_keys`. It does not own `key`, `value`
// and `versions`.
class Request {
 public:
  template <typename... Arguments>
  explicit Request(const Command& command, const Arguments&... arguments)
      // Copying member by member makes g++ build the command in place instead of in a temporary.
      : command_{command.kind,      command.rule,     command.key,     command.more_keys,
                 command.arguments, command.value,    command.seed,    command.ack,
                 command.receipt,   command.versions, command.timeout, command.wait} {
    AddArguments(arguments...);
  }
  // REQUIRES: no key was added yet.
  template <typename... Arguments>
  void AddArguments(const Arguments&... arguments) {
    TupleWriter<>(bytes_).Add(arguments...);
    arguments_bytes_ = bytes_.size();
  }
  // Notes the version that a condition among the arguments names.
  void NoteVersion(const std::optional<Version>& version) {
    if (version && version->epoch_id != 0) command_.versions = {&*version, 1};
  }
  void AddKey(const KeyName& key) { TupleWriter<>(bytes_).Add(key.name, key.database); }
  // The returned command is valid until this request is changed or moved.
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
  // True if the command removed data, such as a list element, that must reach the caller.
  bool popped = false;
  // True if the command was forwarded, and its record has not reached the caller's node yet.
  bool unseen = false;
  uint64_t epoch_id = 0;  // For a read, the Version::epoch_id of the values in `tuple`.

  // Decodes this outcome into the result type of an API call.
  template <typename Result>
  Result As() const {
    Result result{};
    ReadInto(result);
    return result;
  }
  // Like As(), but decodes directly into a StatusOr, which saves a move.
  template <typename Result>
  absl::StatusOr<Result> AsStatusOr() const {
    absl::StatusOr<Result> result(kInPlace);
    ReadInto(*result);
    return result;
  }

 private:
  // requests.h specializes this function for result types that are decoded differently.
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
