// Change streams: Store::Watch reports every change, in the order of the log.
//
// A subscription is a position in the log. The node never waits for a
// subscriber, and keeps nothing else for it. A slow one falls behind in the
// log, first in memory, then on disk. When the log no longer holds the next
// changes, the subscriber gets a gap, and continues after it.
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
  kSet = 1,       // now has this value and expiry; see also kPatched
  kDeleted = 2,   // deleted by a command
  kExpired = 4,   // deleted because its time was over; not reported if a command
                  // wrote the key again before it was deleted, usually within a
                  // tenth of a second
  kEvicted = 8,   // deleted because memory was needed
  kFlushed = 16,  // the whole database was emptied; no key is named
  kSwapped = 32,  // the database now has all keys of another; none is named
  // No change, but a message (Publish): `key` is its channel, `value` its text.
  // It belongs to no database, and follows the changes of its record.
  kPublished = 64,
  // In place of kSet, when Append, SetRange or a new expiry changes a value of more
  // than 2 KiB: `value` was written at `offset`, after zero bytes if that is beyond
  // the end, and the key now has this expiry. `value` is empty if only the expiry has
  // changed. One write may give several. Whoever asks for kSet gets these, too.
  kPatched = 128,
  // A collection has changed: see Change::element. Whoever asks for kSet gets these, too.
  // They come first among the changes of their record, in the order of the writes.
  kElement = 256,
};
inline constexpr uint32_t kAllChanges = 447;  // all but kPublished
constexpr uint32_t operator|(ChangeKind a, ChangeKind b) {
  return static_cast<uint32_t>(a) | static_cast<uint32_t>(b);
}
constexpr uint32_t operator|(uint32_t a, ChangeKind b) { return a | static_cast<uint32_t>(b); }

// What has happened in a collection. The value is that of its Change or DroppedWrite.
struct ElementChange {
  // The numbers are stored.
  enum class Kind {
    kCreated = 0,  // the key is an empty collection now, whatever it was before
    // Its elements are not told: read them. It was stored, copied or renamed (from the key
    // `name`), or one record has changed megabytes of collections.
    kReplaced = 1,
    kKeyExpiry = 2,  // only the expiry of the key has changed
    // Hash: the field `name` has the value, and does not expire. Set: `name` is a member.
    // Sorted set: `name` has `score`. List: the element at `position` has the value.
    // Stream: the entry with the id `name` has `fields`.
    kPut = 3,
    kInsert = 4,        // the value came into a list, at `position`
    kRemove = 5,        // `name` is gone
    kRemoveRange = 6,   // `count` elements from `position` on are gone
    kFieldExpiry = 7,   // the field `name` expires at `expires_at`
    kFieldExpired = 8,  // the field `name` is gone, because its time was over
    // the consumer group `name` has changed; no name: the stream's last id
    kGroup = 9,
  };
  Kind kind = Kind::kPut;
  ValueType type = ValueType::kString;  // of the collection
  std::string name = {};
  uint64_t position = 0;  // from 0: in a list, or by rank in a sorted set or stream
  uint64_t count = 0;
  double score = 0;
  absl::Time expires_at = absl::InfiniteFuture();
  std::vector<std::pair<std::string, std::string>> fields = {};
};

struct Change {
  uint64_t index = 0;  // of its record; the version that Get then returns
  ChangeKind kind = ChangeKind::kSet;
  // The number that the database had at the time of the change. A swap of two
  // databases is one kSwapped for each.
  int database = 0;
  std::string key;
  std::string value;  // if it has one, unless WatchOptions::values is off
  absl::Time expires_at = absl::InfiniteFuture();
  uint64_t offset = 0;         // of kPatched
  ElementChange element = {};  // of kElement

  // Of kPatched: turns the key's old value into its new one.
  void Patch(std::string& old) const {
    if (old.size() < offset) old.resize(offset);
    old.replace(offset, value.size(), value);
  }
};

// The changes with these indexes were not delivered. The log no longer holds
// them; or, after a failover that lost writes below Ack::kQuorum, it holds
// others than those that were delivered; or databases were swapped while the
// subscriber was away; or this node was catching up when the stream began
// (WatchOptions::after). Rebuild what you derived from changes: a Scan that
// begins now reflects everything up to ChangeBatch::position. Every change
// after that position will be delivered, even one whose index is not above
// last_missing: the new log may be shorter than the old one.
struct ChangeGap {
  uint64_t first_missing = 0;
  uint64_t last_missing = 0;
  friend bool operator==(const ChangeGap&, const ChangeGap&) = default;
};

// What one call of the callback delivers: a gap, or changes. All changes of a
// batch are in one call. Now and then there is neither: then only the position
// has moved.
struct ChangeBatch {
  std::vector<Change> changes;
  std::optional<ChangeGap> gap;
  LogPosition position;  // everything up to here was delivered
  // `changes` are all keys that exist at `position` (WatchOptions::initial). They replace
  // whatever was delivered before.
  bool initial = false;
  // Not OK: the watch has ended, and this call has nothing else. Only that of a Client
  // can: its secret is no longer valid, or a batch is too large for the network.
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
  // Report only keys and channels that begin with this. kFlushed and kSwapped are
  // reported whatever the prefix is.
  std::string prefix = {};

  // Begin with the keys that exist: the first batch has all of them, sorted, exactly as
  // they were at its position, and ChangeBatch::initial is set. A string is a kSet, and a
  // collection a kElement of kind kReplaced. Every later change follows. In place of a gap
  // or a kSwapped there is another such batch. Writers are not held up, but the batch is a
  // copy in memory, and all keys are examined for it. It is for one `database`, by
  // default 0. `after` must not be set, and `kinds` must be kAllChanges. A key whose
  // time is over is among them until the master has deleted it, which gives a kExpired.
  bool initial = false;

  // Report only these kinds: ChangeKinds joined by |. Not empty.
  uint32_t kinds = kAllChanges;

  // Report only this database; default: all. Range: 0 to
  // Options::databases - 1.
  std::optional<int> database = {};

  // Begin with the first change after this position, for example the last
  // ChangeBatch::position received, or a Receipt. {} is the beginning of the log, which
  // usually gives a gap; so does a position from another node, if this one is
  // still behind it, and a position from before the last SwapDatabases.
  // Default: now, for the whole group. Nothing that was written before the call
  // is reported, and everything that is written after it has returned. To know
  // when now is, a replica asks the master, and Watch waits until it has caught up.
  // After `timeout` without an answer Watch returns, and later calls do not wait;
  // the stream then begins when this node has caught up, with a gap if it has
  // missed anything.
  std::optional<LogPosition> after = {};

  // Whether changes carry the value. Without it there is less to copy, which
  // suits a subscriber that only invalidates a cache. Messages always do.
  bool values = true;

  // Report a change as soon as it is in the memory of this node. That is
  // sooner, but a failover may take the change back, which is reported as a
  // gap. Default: report it when a quorum holds it, so that it is never taken
  // back.
  bool uncommitted = false;

  // Instead of `after`: begin with the first change that this node's data do not
  // have yet, however old it is. Watch then never waits. For a copy of what this
  // node's reads return.
  bool from_local_data = false;

  // How long Watch may wait for the master; see `after`. The default is enough to
  // find one after a restart, or for a failover. Zero or less: it does not wait.
  Duration timeout = absl::Seconds(2);
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_CHANGE_H_
