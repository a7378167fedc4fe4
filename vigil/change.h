// Change streams: Store::Watch reports every change, in the order of the log. They are a
// preview (docs/compatibility.md), because the kinds of changes follow the encoding of the log.
//
// A subscription is a position in the log. The node never waits for a subscriber, and keeps nothing
// else for it. A slow one falls behind in the log, first in memory, then on disk. When the log no
// longer holds the next changes, the subscriber gets a gap, and continues after it.
//
//   const auto on_changes = [](const ChangeBatch& batch) {
//     if (batch.gap) Reload();   // Scan, or drop what was derived
//     for (const Change& change : batch.changes) Apply(change);
//     Remember(batch.position);  // to continue after a restart
//   };
//   auto watch = node->Watch({.prefix = "user:"}, on_changes);
#ifndef VIGIL_CHANGE_H_
#define VIGIL_CHANGE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/operation.h"

#pragma GCC visibility push(default)
namespace vigil {

// Each kind is one bit, so that they can be joined by |.
enum class ChangeKind : uint32_t {
  kSet = 1,      // The key now has this value and expiry. See also kPatched.
  kDeleted = 2,  // A command deleted the key.
  // The key was deleted because it had expired, usually within a tenth of a second. Not reported if
  // a command wrote the key again before the deletion.
  kExpired = 4,
  kEvicted = 8,   // The key was deleted to free memory.
  kFlushed = 16,  // The whole database was emptied. `key` is empty.
  kSwapped = 32,  // The database was swapped with another database. `key` is empty.
  // A message was published (Publish). `key` is the channel and `value` is the message. A message
  // belongs to no database, and is delivered after the changes of the same log record.
  kPublished = 64,
  // Reported in place of kSet when Append, SetRange or a new expiry changes a value of more than 2
  // KiB. `value` was written at `offset`, and the key now has this expiry. If `offset` was beyond
  // the end of the old value, the gap was filled with zero bytes. `value` is empty if only the
  // expiry has changed. One write may produce several patches. A subscriber to kSet also receives
  // kPatched.
  kPatched = 128,
  // A collection has changed as Change::element describes. A subscriber to kSet also receives
  // kElement. These changes come first among the changes of their log record, in the order of the
  // writes.
  kElement = 256,
};
inline constexpr uint32_t kAllChanges = 447;  // Every kind except kPublished.
constexpr uint32_t operator|(ChangeKind a, ChangeKind b) {
  return static_cast<uint32_t>(a) | static_cast<uint32_t>(b);
}
constexpr uint32_t operator|(uint32_t a, ChangeKind b) { return a | static_cast<uint32_t>(b); }

// A set of kinds: one ChangeKind, or several that are joined by |.
struct ChangeKinds {
  constexpr ChangeKinds(ChangeKind kind) : bits(static_cast<uint32_t>(kind)) {}
  constexpr ChangeKinds(uint32_t joined) : bits(joined) {}
  constexpr operator uint32_t() const { return bits; }
  constexpr ChangeKinds& operator|=(ChangeKinds more) { return *this = bits | more.bits; }

  uint32_t bits;
};

// Describes a change within a collection. "The value" below is the `value` field of the enclosing
// Change or DroppedWrite.
struct ElementChange {
  // These numbers are stored on disk, and must not change.
  enum class Kind {
    kCreated = 0,  // The key is now an empty collection, whatever it was before.
    // The whole collection was replaced. The elements are not reported, so read them from the
    // store. This happens when a collection is stored, copied or renamed (from the key `name`), or
    // when one record changes megabytes of collections.
    kReplaced = 1,
    kKeyExpiry = 2,  // Only the expiry of the key has changed.
    // Hash: the field `name` has the value, and does not expire. Set: `name` is a member.
    // Sorted set: `name` has `score`. List: the element at `rank` has the value.
    // Stream: the entry with the id `name` has `fields`.
    kPut = 3,
    kInsert = 4,        // The value was inserted into a list at `rank`.
    kRemove = 5,        // The element `name` was removed.
    kRemoveRange = 6,   // `count` elements were removed, starting at `rank`.
    kFieldExpiry = 7,   // The field `name` now expires at `expires_at`.
    kFieldExpired = 8,  // The field `name` was removed because it had expired.
    // The consumer group `name` has changed. If `name` is empty, the stream's last id has changed.
    kGroup = 9,
  };
  Kind kind = Kind::kPut;
  ValueType type = ValueType::kString;  // The type of the collection.
  std::string name = {};
  uint64_t rank = 0;  // The zero-based index of the element in its collection.
  uint64_t count = 0;
  double score = 0;
  absl::Time expires_at = absl::InfiniteFuture();
  std::vector<std::pair<std::string, std::string>> fields = {};
};

struct Change {
  uint64_t index = 0;  // The index of the log record, which is also the key's new version.
  ChangeKind kind = ChangeKind::kSet;
  // The number that the database had at the time of the change. A swap of two databases is reported
  // as two kSwapped changes, one for each database.
  int database = 0;
  std::string key;
  std::string value;  // The new value, if the kind has one and WatchOptions::values is true.
  absl::Time expires_at = absl::InfiniteFuture();
  uint64_t offset = 0;         // Set only for kPatched.
  ElementChange element = {};  // Set only for kElement.

  // Applies a kPatched change: turns the key's old value into its new value.
  void Patch(std::string& old) const {
    if (old.size() < offset) old.resize(offset);
    old.replace(offset, value.size(), value);
  }
};

// A range of log indexes whose changes were not delivered. A gap has one of these causes:
//   - The log no longer holds the changes.
//   - A failover lost writes below Ack::kQuorum, so the log now differs from what was delivered.
//   - Databases were swapped while the subscriber was away.
//   - This node was catching up when the stream began (WatchOptions::after).
//
// After a gap, rebuild whatever you derived from the changes. A Scan that begins now reflects
// everything up to ChangeBatch::position. Every change after that position will be delivered, even
// if its index is not above last_missing, because the new log may be shorter than the old log.
struct ChangeGap {
  uint64_t first_missing = 0;
  uint64_t last_missing = 0;
  friend bool operator==(const ChangeGap&, const ChangeGap&) = default;
};

// What one call of the callback delivers: either a gap or changes. All changes of one atomic write
// arrive in the same call. Occasionally a call has neither a gap nor changes, and only advances the
// position.
struct ChangeBatch {
  std::vector<Change> changes;
  std::optional<ChangeGap> gap;
  LogPosition position;  // Every change up to this position has been delivered.
  // If true, `changes` lists all keys that exist at `position` (WatchOptions::initial), and
  // replaces whatever was delivered before.
  bool initial = false;
  // If not OK, the watch has ended and the other fields are unset. Only the watch of a Client can
  // fail: when its secret is no longer valid, or when a batch is too large for the network.
  absl::Status status = {};

  // Keeps `copy`, a map from std::string to std::string, equal to the watched strings.
  // Collections are left out. REQUIRES: WatchOptions::initial and values.
  template <typename Map>
  void ApplyTo(Map& copy) const {
    if (initial) copy.clear();
    for (const Change& change : changes) {
      if (change.kind == ChangeKind::kSet) {
        copy[change.key] = change.value;
      } else if (change.kind == ChangeKind::kPatched) {
        if (copy.contains(change.key)) change.Patch(copy[change.key]);
      } else if (change.kind == ChangeKind::kFlushed) {
        copy.clear();
      } else if (change.kind != ChangeKind::kPublished) {
        copy.erase(change.key);
      }
    }
  }
};

struct WatchOptions {
  // Report only keys and channels that begin with this. kFlushed and kSwapped are reported whatever
  // the prefix is.
  std::string prefix = {};

  // If true, the stream begins with a snapshot of the existing keys. The first batch lists all
  // keys, sorted, exactly as they were at the batch's position, and has ChangeBatch::initial set. A
  // string is reported as a kSet, and a collection as a kElement of kind kReplaced. Every later
  // change follows. A new snapshot is delivered in place of a gap or a kSwapped.
  //
  // A snapshot does not block writers, but it is a copy in memory, and building it examines all
  // keys. It covers one `database`, by default 0. An expired key is included until the master has
  // deleted it, which is reported as a kExpired. `after` must not be set, and `kinds` must be
  // kAllChanges.
  bool initial = false;

  // Report only these kinds of changes. Must not be empty.
  ChangeKinds kinds = kAllChanges;

  // Report only this database; default: all. Range: 0 to
  // Options::databases - 1.
  std::optional<int> database = {};

  // Begin with the first change after this position, for example the last ChangeBatch::position
  // received, or a Receipt. {} is the beginning of the log, which usually gives a gap. A position
  // that this node has not reached yet also gives a gap, as does a position from before the last
  // SwapDatabases.
  //
  // By default the stream begins at the current end of the group's log. Writes made before the call
  // are not reported, and all writes made after it has returned are reported. A replica asks the
  // master for the end of the log, and Watch waits until the replica has caught up. If the master
  // does not answer within `timeout`, Watch returns, and later calls do not wait. The stream then
  // begins when this node has caught up, with a gap if changes were missed.
  std::optional<LogPosition> after = {};

  // Whether changes carry their values. Turning this off saves copying, which suits a subscriber
  // that only invalidates a cache. Published messages always carry their text.
  bool values = true;

  // Report a change as soon as it is in the memory of this node. That is sooner, but a failover may
  // take the change back, which is reported as a gap. Default: report it when a quorum holds it, so
  // that it is never taken back.
  bool uncommitted = false;

  // An alternative to `after`. If true, the stream begins with the first change that this node has
  // not applied yet, however old that change is, and Watch never waits. Use this to maintain a copy
  // of what this node's reads return.
  bool from_local_data = false;

  // How long Watch may wait for the master (see `after`). The default is long enough to find the
  // master after a restart or a failover. With zero or less, Watch does not wait.
  Duration timeout = absl::Seconds(2);
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_CHANGE_H_
