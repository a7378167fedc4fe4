// The arguments, options and results of operations on keys. Plain values.
#ifndef VIGIL_OPERATION_H_
#define VIGIL_OPERATION_H_

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "vigil/duration.h"

namespace vigil::internal {
struct Access;  // the library's way to what is private in the API
struct AckAccess;
struct Command;
struct Outcome;
inline constexpr int kCacheDatabase = 127;  // see engine/record/databases.h
}  // namespace vigil::internal

#pragma GCC visibility push(default)
namespace vigil {

// The protected database: for keys that must not vanish by accident, even in a cache.
//
//   store.Set("schema", "7", {.database = vigil::kProtectedDatabase});
//
// Every store has it, besides those of Options::databases. A key in it goes only if it
// expires, or if a write names it:
//
//   - No policy evicts it. It counts towards max_memory, so it displaces other keys, and
//     writes are refused when none of those is left.
//   - FlushAll spares it. FlushDatabase, SwapDatabases and DeletePrefix refuse this
//     database with kInvalidArgument.
//   - The Redis port, RDB files, NodeStatus::keyspaces and a Watch of all databases
//     leave it out. Replicas and backups have it.
//
// Keys that begin with "lock:", "queue:" or "rate:" belong to the recipes. The key
// "redis:functions" holds the libraries of FUNCTION LOAD, which RDB files do have.
inline constexpr int kProtectedDatabase = 126;

// How safe a write is when the call returns: `{.ack = Ack::kQuorum}`,
// `{.ack = Ack::Replicas(2)}`.
//
// A node *holds* a write once it has handed it to the operating system: the
// write then survives if the process is killed. A node without a data_dir holds
// writes in memory only.
//
// A write can be asked for two Acks: by a transaction and a write in it, or by
// default_ack and a recipe. The write then waits for both. kDisk and kQuorum
// together are kQuorumDurable. Replicas(n) and another level together are a
// combined Ack, which has that level() and n replicas().
class Ack {
 public:
  enum class Level : int {
    // Applied on the master. A crash of the master may lose the write.
    kMemory = 0,
    // Synced to the master's disk. A crash of the master or a power cut does
    // not lose the write; a failover to a replica that had not received it
    // does.
    kDisk = 1,
    // Held by this many replicas (Redis' WAIT). A failover may still promote a
    // replica that lacks the write.
    kReplicas = 2,
    // Held by a majority of the members in the present epoch. No failover loses
    // the write, as long as a majority keeps its data.
    kQuorum = 3,
    // Synced to disk by a majority of the members. Survives all that kQuorum
    // does, and a power cut of all machines at once.
    kQuorumDurable = 4,
    // The default_ack of the Node or Client that is called. For a lock, a queue,
    // a rate limiter and an import, that Ack together with kQuorum.
    kDefault = 5,
  };
  // A level is written as Ack::kQuorum. It does not convert to a number.
  static constexpr Level kMemory = Level::kMemory;
  static constexpr Level kDisk = Level::kDisk;
  static constexpr Level kReplicas = Level::kReplicas;
  static constexpr Level kQuorum = Level::kQuorum;
  static constexpr Level kQuorumDurable = Level::kQuorumDurable;
  static constexpr Level kDefault = Level::kDefault;

  // kReplicas by itself means one replica.
  constexpr Ack(Level level)  // NOLINT: a level is an Ack.
      : level_(level), replicas_(level == kReplicas ? 1 : 0) {}
  // Range: 1 to the number of the other members.
  static constexpr Ack Replicas(int count) {
    Ack ack(kReplicas);
    ack.replicas_ = count;
    return ack;
  }

  constexpr Level level() const { return level_; }
  // Of kReplicas, and of a combined Ack; otherwise 0.
  constexpr int replicas() const { return replicas_; }
  friend constexpr bool operator==(const Ack&, const Ack&) = default;

 private:
  friend struct internal::AckAccess;
  friend struct internal::Command;

  Level level_;
  int replicas_;
};

inline bool IsQuorum(const Ack& ack) {
  return ack.level() == Ack::kQuorum || ack.level() == Ack::kQuorumDurable;
}

// A place in the log of a group: after the record `index`, which was written in the epoch
// `epoch`. {} is the place before the first record. A write, a read and a Watch each return
// one, and Wait, Freshness::AtLeast and WatchOptions::after take any of them.
//
// It is valid on every node of the group, and after restarts. But it means something only
// while NodeStatus::lineage is the same, and the group was not restored from a backup: a
// group that begins again gives the same places to other writes.
struct LogPosition {
  LogPosition() = default;
  LogPosition(uint64_t in_epoch, uint64_t of_leader, uint64_t at_index)
      : epoch(in_epoch), leader(of_leader), index(at_index) {}

  uint64_t epoch = 0;
  // Who began that epoch. It keeps apart two epochs of one number, which a forced recovery or
  // two takeovers can leave. It is 0 only in {}.
  uint64_t leader = 0;
  uint64_t index = 0;

  // As text, such as "3-1207-5581093217745", for a URL, a header, a cookie or a file.
  std::string ToString() const;
  // The reverse, for any input; nullopt: not such a text. A position grants nothing: an
  // invented one can at worst make the call that is given it wait for its time-out, or read
  // as if it had none.
  static std::optional<LogPosition> Parse(std::string_view text);

  friend bool operator==(const LogPosition&, const LogPosition&) = default;
};

// The position of a write, and how safe the write is.
struct Receipt : LogPosition {
  Receipt() = default;
  Receipt(const LogPosition& at, Ack has_reached) : LogPosition(at), reached(has_reached) {}

  // The Ack that the write is known to have reached: the one that was asked for
  // (kDisk for kMemory with Fsync::kAlways); in an error, perhaps a weaker one.
  Ack reached = Ack::kMemory;
  friend bool operator==(const Receipt&, const Receipt&) = default;
};

// A database is named in one way everywhere: by the option `database`.
//
//   store.Get("stock", {.database = 3});
//   store.Hash("cart", {.database = 3}).Set("tea", "1");
//
// Databases are numbered from 0 to Options::databases - 1, as in Redis. With
// another number a write is kInvalidArgument, and a read finds nothing.
struct KeyOptions {
  int database = 0;
};
using ReadOptions = KeyOptions;

// A key with its database: `"stock"`, or `{"stock", {.database = 3}}`. It does not own
// its bytes.
struct KeyName {
  // A string is a name, so these are implicit.
  constexpr KeyName(std::string_view key, KeyOptions options = {})  // NOLINT
      : name(key), database(options.database) {}
  KeyName(const std::string& key, KeyOptions options = {})  // NOLINT
      : name(key), database(options.database) {}
  constexpr KeyName(const char* key, KeyOptions options = {})  // NOLINT
      : name(key), database(options.database) {}
  // Or the list {"stock", 0} would have a null pointer as its second key.
  template <std::integral Number>
  KeyName(Number) = delete;
  KeyName(std::nullptr_t) = delete;

  std::string_view name;
  int database;
};

struct DeleteOptions {
  std::optional<uint64_t> if_version = {};  // as in SetOptions
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
  int database = 0;
};

struct IncrementOptions {
  // Of a key that this call creates, as in SetOptions. One that exists keeps its expiry.
  Duration ttl = absl::InfiniteDuration();
  // A condition: the sum is at most this.
  int64_t max = INT64_MAX;
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
  int database = 0;
};

struct WriteOptions {
  Ack ack = Ack::kDefault;
  // How long the call may wait: under back-pressure (a full log, or a
  // max_unreplicated_ bound), and for the Ack. If the Ack is not reached by
  // then, the outcome is unknown. Zero or less: the call does not wait.
  Duration timeout = absl::Seconds(5);
  int database = 0;

  operator DeleteOptions() const {  // NOLINT
    return {.ack = ack, .timeout = timeout, .database = database};
  }
  operator IncrementOptions() const {  // NOLINT
    return {.ack = ack, .timeout = timeout, .database = database};
  }
};

// Whether the key must exist already for the write to be applied.
enum class When { kAlways = 0, kIfAbsent = 1, kIfPresent = 2 };

struct SetOptions {
  // The key expires this long after the master received the write; infinite:
  // never. Zero or less is kInvalidArgument, as in Redis. Rounded up to
  // milliseconds.
  Duration ttl = absl::InfiniteDuration();
  // The key expires at this time. Each node goes by its own clock, for a ttl,
  // too. A time in the past is accepted; then nobody sees the value. Set at
  // most one of ttl, expires_at and keep_ttl.
  absl::Time expires_at = absl::InfiniteFuture();
  // The key keeps its present expiry. If it does not exist yet, it never
  // expires.
  bool keep_ttl = false;
  When when = When::kAlways;
  // Compare and set: apply the write only if the present value has this
  // version, as Get returned it; 0: only if the key does not exist. Both this
  // and `when` must hold. A new expiry gives the value a new version, too.
  //
  // If a failover loses a write, a later write may get the same version. So if
  // a lost update would do harm, take the version from a Get with
  // Freshness::Linearizable(), or from the receipt of a kQuorum write: such a
  // version is not used again. The same holds for Batch::Check.
  std::optional<uint64_t> if_version = {};
  bool return_previous = false;  // works even if the condition does not hold
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
  int database = 0;
};

struct SetManyOptions {
  Duration ttl = absl::InfiniteDuration();  // of each key, as in SetOptions
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
  int database = 0;
};

struct Value {
  std::string data;
  uint64_t version = 0;  // index of the write that set it
  absl::Time expires_at = absl::InfiniteFuture();
};

// The types of Redis. All but kString are collections (handle.h). The numbers are
// stored, in three bits.
enum class ValueType : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kSortedSet = 3,
  kHash = 4,
  kStream = 5
};

// What Node::Inspect returns about a key.
struct KeyInfo {
  ValueType type = ValueType::kString;
  uint64_t version = 0;
  absl::Time expires_at = absl::InfiniteFuture();
  size_t size = 0;          // of the value, in bytes; a collection's as it is stored
  size_t memory_bytes = 0;  // of key and value on this node, as allocated
  // What this node's eviction policy knows, if it is an LRU or an LFU one: the
  // time since the last use, and Redis' logarithmic counter of uses (0 to 255).
  std::optional<absl::Duration> idle = {};
  std::optional<int> frequency = {};
};

// --- Results of writes. If a write changed nothing, its receipt is the end of
// the log.

// What a write of a handle returns, or the body of an Update.
template <typename T>
struct WriteResult {
  T value = {};
  Receipt receipt = {};
};

struct SetResult {
  bool applied = true;            // false: the condition did not hold
  std::optional<Value> previous;  // if return_previous, and the key existed
  Receipt receipt;
};

struct DeleteResult {
  bool existed = false;  // and was deleted; with if_version: in that version
  Receipt receipt;
};

struct DeleteManyResult {
  uint64_t deleted = 0;  // how many of the keys existed
  Receipt receipt;
};

struct IncrementResult {
  bool applied = true;                             // false: the sum would have exceeded `max`
  int64_t value = 0;                               // after the call, whether or not it was applied
  absl::Time expires_at = absl::InfiniteFuture();  // of the key, likewise
  Receipt receipt;
};

struct IncrementFloatResult {
  // The new value, to the nearest double; an infinity beyond that type's range.
  // Get returns all its digits.
  double value = 0;
  Receipt receipt;
};

struct SizeResult {
  uint64_t size = 0;  // new size of the value, in bytes
  Receipt receipt;
};

// Result of Expire, Persist and Rename, which may have nothing to change.
struct ChangeResult {
  bool applied = false;
  Receipt receipt;
};

// The result of one operation of a batch.
struct OperationResult {
  bool applied = false;  // false: nothing to delete, expire or persist
  int64_t integer = 0;   // Increment: the value after it
  double real = 0;       // IncrementFloat: the value after it
  uint64_t size = 0;     // Append, SetRange: the size of the value after it
  absl::Time expires_at = absl::InfiniteFuture();  // Increment: of the key
};

struct BatchResult {
  std::vector<OperationResult> results;  // in the order of the batch
  Receipt receipt;                       // if nothing changed: the log's end
};

// When a new expiry is set. A key without an expiry counts as one that expires last.
enum class ExpireIf {
  kAlways = 0,
  kNoExpiry = 1,   // the key has none so far (Redis' NX)
  kHasExpiry = 2,  // it has one (XX)
  kGreater = 3,    // the new one is later (GT)
  kLess = 4,       // the new one is earlier (LT)
};

struct ExpireOptions {
  ExpireIf when = ExpireIf::kAlways;
  // As in SetOptions. If the expiry changes, the index of the receipt is the new version.
  std::optional<uint64_t> if_version = {};
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
  int database = 0;
};

struct RenameOptions {
  bool only_if_absent = false;  // do nothing if the new name is taken
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
  int database = 0;
};

struct ScanOptions {
  uint64_t cursor = 0;      // 0: from the beginning
  std::string prefix = {};  // keys must begin with it
  // If not empty, keys must match it: a pattern as in Redis, with * ? [a-z] \.
  std::string pattern = {};
  std::optional<ValueType> type = {};  // only keys whose value is of this type
  // About how many keys to examine per call. Keys that do not match count, too.
  // (Keys are stored in groups of some hundred.)
  size_t count = 10;
  int database = 0;
};

struct ScanPage {
  std::vector<std::string> keys;
  uint64_t cursor = 0;  // for the next call; 0: the scan is complete
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_OPERATION_H_
