// The arguments, options and results of operations on keys. Plain values.
#ifndef VIGIL_OPERATION_H_
#define VIGIL_OPERATION_H_

#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "vigil/ack.h"  // IWYU pragma: export
#include "vigil/duration.h"
#include "vigil/types/stream_values.h"

namespace vigil::internal {
struct Access;  // Gives the library access to the private members of the API's classes.
struct Command;
struct Outcome;
// The number of the hidden database that holds the entries of caches. See
// engine/record/databases.h.
inline constexpr int kCacheDatabase = 127;
}  // namespace vigil::internal

#pragma GCC visibility push(default)
namespace vigil {

// The protected database: for keys that must not vanish by accident, even in a cache.
//
//   store.Set("schema", "7", {.database = vigil::kProtectedDatabase});
//
// Every store has this database in addition to the Options::databases numbered ones. A key in it is
// removed only if the key expires, or if a write names the key:
//
//   - No policy evicts a protected key. Protected keys count towards max_memory, so they displace
//     other keys. Writes are refused when no evictable key is left.
//   - FlushAll skips this database. FlushDatabase, SwapDatabases and DeletePrefix refuse it with
//     kInvalidArgument.
//   - The Redis port, RDB files, NodeStatus::keyspaces and a Watch of all databases omit this
//     database. Replicas and backups include it.
//
// Keys that begin with "lock:", "queue:" or "rate:" belong to the recipes. The key
// "redis:functions" holds the libraries of FUNCTION LOAD, which RDB files do have.
inline constexpr int kProtectedDatabase = 126;

// A place in the log of a group: after the record `index`, which was written in the epoch `epoch`.
// {} is the place before the first record. A write, a read and a Watch each return one, and Wait,
// Freshness::AtLeast and WatchOptions::after take any of them.
//
// A position is valid on every node of the group, and after restarts. It loses its meaning if
// NodeStatus::lineage changes or the group is restored from a backup, because the group then uses
// the same positions for other writes.
struct LogPosition {
  LogPosition() = default;
  LogPosition(uint64_t in_epoch, uint64_t of_leader, uint64_t at_index)
      : epoch(in_epoch), leader(of_leader), index(at_index) {}

  uint64_t epoch = 0;
  // Identifies the leader that began the epoch. It distinguishes two epochs with the same number,
  // which a forced recovery or two takeovers can produce. It is 0 only in the position {}.
  uint64_t leader = 0;
  uint64_t index = 0;

  // Returns the position as text, such as "3-1207-5581093217745", for use in a URL, a header, a
  // cookie or a file.
  std::string ToString() const;
  // Parses the result of ToString(). Returns nullopt if `text` is malformed. Untrusted input is
  // safe, because a position grants no rights. At worst, a forged position makes a call wait for
  // its time-out, or read as if no position had been given.
  static std::optional<LogPosition> Parse(std::string_view text);

  friend bool operator==(const LogPosition&, const LogPosition&) = default;
};

// The position of a write, and how safe the write is.
struct Receipt : LogPosition {
  Receipt() = default;
  Receipt(const LogPosition& at, Ack has_reached) : LogPosition(at), reached(has_reached) {}

  // The Ack that the write is known to have reached. After a success this is the requested Ack, or
  // what the default stood for. Fsync::kAlways raises kMemory to kDisk. In the receipt of an error
  // it may be weaker.
  Ack reached = Ack::kMemory;
  friend bool operator==(const Receipt&, const Receipt&) = default;
};

// Identifies one value of a key, for a compare-and-set (SetOptions::if_version).
//
// A failover can lose a write, and give its log index to another write. So the version from a read
// names the index of the write and the epoch of the log that was read. It matches only while the
// group has that very write. Keep a version as it is, or as its text:
//
//   response.SetHeader("ETag", value->version.ToString());
//   std::optional<vigil::Version> seen = vigil::Version::Parse(request.GetHeader("If-Match"));
//   if (!seen) return BadRequest();
//
// A plain index, such as a receipt's, converts to a version that matches whichever write has it.
struct Version {
  constexpr Version(uint64_t of_write = 0, uint64_t read_in = 0)
      : index(of_write), epoch_id(read_in) {}

  // Returns both members as text, such as "1207-5581093217745", which is valid on every node.
  std::string ToString() const;
  // Parses the result of ToString(). Returns nullopt if `text` is malformed, or is a plain number.
  static std::optional<Version> Parse(std::string_view text);

  // Versions are ordered by their indexes. Two versions with the same index are unequal if they
  // were read in different epochs, because only the master can tell whether they name one write.
  friend constexpr std::partial_ordering operator<=>(const Version& a, const Version& b) {
    const bool may_be_two_writes = a.epoch_id != b.epoch_id && a.epoch_id != 0 && b.epoch_id != 0;
    if (a.index == b.index && may_be_two_writes) return std::partial_ordering::unordered;
    return a.index <=> b.index;
  }
  friend constexpr bool operator==(const Version& a, const Version& b) {
    return std::is_eq(a <=> b);
  }

  uint64_t index;
  uint64_t epoch_id;  // An opaque number, or 0 for a plain index.
};

// Every call selects its database in the same way, with the option `database`:
//
//   store.Get("stock", {.database = 3});
//   store.Hash("cart", {.database = 3}).Set("tea", "1");
//
// Databases are numbered from 0 to Options::databases - 1, as in Redis. With another number a write
// is kInvalidArgument, and a read finds nothing.
struct KeyOptions {
  int database = 0;
};

// The options of a read.
struct ReadOptions {
  int database = 0;
};

// A key with its database: `"stock"`, or `{"stock", {.database = 3}}`. It does not own its bytes.
struct KeyName {
  // These constructors are implicit, so that a plain string can be passed as a KeyName.
  constexpr KeyName(std::string_view key, KeyOptions options = {})
      : name(key), database(options.database) {}
  KeyName(const std::string& key, KeyOptions options = {})
      : name(key), database(options.database) {}
  constexpr KeyName(const char* key, KeyOptions options = {})
      : name(key), database(options.database) {}
  // These are deleted because the list {"stock", 0} would otherwise compile, with a null pointer as
  // its second key.
  template <std::integral Number>
  KeyName(Number) = delete;
  KeyName(std::nullptr_t) = delete;

  std::string_view name;
  int database;
};

struct DeleteOptions {
  std::optional<Version> if_version = {};  // See SetOptions::if_version.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
  int database = 0;
};

struct IncrementOptions {
  // The time to live if this call creates the key (see SetOptions::ttl). An existing key keeps its
  // expiry.
  Duration ttl = absl::InfiniteDuration();
  // The increment is applied only if the sum does not exceed this value.
  int64_t max = INT64_MAX;
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
  int database = 0;
};

struct WriteOptions {
  Ack ack = Ack::kDefault;
  // How long the call may wait: under back-pressure (a full log, or a max_unreplicated_ bound), and
  // for the Ack. If the Ack is not reached by then, the outcome is unknown. Zero or less: the call
  // does not wait, so it must name an Ack unless the default is kMemory.
  std::optional<Duration> timeout = {};
  int database = 0;

  operator DeleteOptions() const { return {.ack = ack, .timeout = timeout, .database = database}; }
  operator IncrementOptions() const {
    return {.ack = ack, .timeout = timeout, .database = database};
  }
};

// Whether the key must exist already for the write to be applied.
enum class When { kAlways = 0, kIfAbsent = 1, kIfPresent = 2 };

struct SetOptions {
  // The key expires this long after the master received the write; infinite:
  // never. Zero or less is kInvalidArgument, as in Redis. Rounded up to milliseconds.
  Duration ttl = absl::InfiniteDuration();
  // The key expires at this time. Each node goes by its own clock, for a ttl, too. A time in the
  // past is accepted; then nobody sees the value. Set at most one of ttl, expires_at and keep_ttl.
  absl::Time expires_at = absl::InfiniteFuture();
  // The key keeps its present expiry. If it does not exist yet, it never expires.
  bool keep_ttl = false;
  When when = When::kAlways;
  // Compare and set: apply the write only if the present value has this version, as Get returned
  // it; 0: only if the key does not exist. Both this and `when` must hold. A new expiry gives the
  // value a new version, too.
  std::optional<Version> if_version = {};
  // If true, the result includes the previous value, even if the condition does not hold.
  bool return_previous = false;
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
  int database = 0;
};

struct SetManyOptions {
  Duration ttl = absl::InfiniteDuration();  // Applies to each key. See SetOptions::ttl.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
  int database = 0;
};

struct Value {
  std::string data;
  Version version = {};
  absl::Time expires_at = absl::InfiniteFuture();
};

// Redis' value types. All except kString are collections (handle.h). The numbers are stored on disk
// in three bits, and must not change.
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
  Version version = {};
  absl::Time expires_at = absl::InfiniteFuture();
  size_t size = 0;          // The size of the value in bytes. For a collection, the size as stored.
  size_t memory_bytes = 0;  // The memory allocated for the key and the value on this node.
  // With an LRU eviction policy, `idle` is the time since the key was last used on this node. With
  // an LFU policy, `frequency` is Redis' logarithmic use counter (0 to 255).
  std::optional<absl::Duration> idle = {};
  std::optional<int> frequency = {};
};

// --- Results of writes. If a write changed nothing, its receipt is the end of
// the log.

// The result of a write through a handle, or of an Update whose body returns a value.
template <typename T>
struct WriteResult {
  T value = {};
  Receipt receipt = {};
};

struct SetResult {
  bool applied = true;            // False if the condition did not hold.
  std::optional<Value> previous;  // Set if return_previous was true and the key existed.
  Receipt receipt;
};

struct DeleteResult {
  // True if the key was deleted: it existed, and matched if_version if that was set.
  bool applied = false;
  Receipt receipt;
};

struct DeleteManyResult {
  uint64_t deleted = 0;  // How many of the keys existed.
  Receipt receipt;
};

struct IncrementResult {
  bool applied = true;  // False if the sum would have exceeded `max`.
  int64_t value = 0;    // The value after the call, whether or not the increment was applied.
  absl::Time expires_at = absl::InfiniteFuture();  // The key's expiry after the call.
  Receipt receipt;
};

struct IncrementFloatResult {
  // The new value, rounded to the nearest double, or an infinity if it is out of range. Get returns
  // the value with all its digits.
  double value = 0;
  Receipt receipt;
};

struct SizeResult {
  uint64_t size = 0;  // The new size of the value, in bytes.
  Receipt receipt;
};

// Result of Expire, Persist and Rename, which may have nothing to change.
struct ChangeResult {
  bool applied = false;
  Receipt receipt;
};

// The result of one operation of a batch. types/batch_handles.h says which fields the writes of
// collections set.
struct OperationResult {
  bool applied = false;  // False if there was nothing to delete, expire or persist.
  int64_t integer = 0;   // The value after an Increment.
  double real = 0;       // The value after an IncrementFloat.
  uint64_t size = 0;     // The size of the value after an Append or SetRange.
  absl::Time expires_at = absl::InfiniteFuture();  // The key's expiry after an Increment.
  uint64_t count = 0;
  StreamId id = {};
};

struct BatchResult {
  std::vector<OperationResult> results;  // In the order of the batch's operations.
  Receipt receipt;                       // The end of the log if the batch changed nothing.
};

// The condition under which a new expiry is set. A key without an expiry counts as expiring
// infinitely late.
enum class ExpireIf {
  kAlways = 0,
  kNoExpiry = 1,   // The key has no expiry (Redis' NX).
  kHasExpiry = 2,  // The key has an expiry (XX).
  kGreater = 3,    // The new expiry is later than the current expiry (GT).
  kLess = 4,       // The new expiry is earlier than the current expiry (LT).
};

struct ExpireOptions {
  ExpireIf when = ExpireIf::kAlways;
  // As in SetOptions. If the expiry changes, the index of the receipt is the new version.
  std::optional<Version> if_version = {};
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
  int database = 0;
};

struct RenameOptions {
  bool only_if_absent = false;  // If true, does nothing when the new key already exists.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
  int database = 0;
};

struct ScanOptions {
  uint64_t cursor = 0;      // The cursor of the previous page, or 0 to start a scan.
  std::string prefix = {};  // Only keys that begin with this prefix are returned.
  // If not empty, keys must match it: a pattern as in Redis, with * ? [a-z] \.
  std::string pattern = {};
  std::optional<ValueType> type = {};  // If set, only keys of this type are returned.
  // About how many keys to examine per call. Keys that do not match count, too.
  // (Keys are stored in groups of some hundred.)
  size_t count = 10;
  int database = 0;
};

struct ScanPage {
  std::vector<std::string> keys;
  uint64_t cursor = 0;  // The cursor for the next call, or 0 if the scan is complete.
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_OPERATION_H_
