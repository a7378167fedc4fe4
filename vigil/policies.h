// The policies that Options chooses from: for syncing, eviction, disk failures and automatic
// membership changes.
#ifndef VIGIL_POLICIES_H_
#define VIGIL_POLICIES_H_

#include <optional>

#include "absl/time/time.h"
#include "vigil/duration.h"

#pragma GCC visibility push(default)
namespace vigil {

// When a node syncs its log to disk, apart from the syncs that an Ack requests. The default Ack
// requests one for each write, except with kNever.
//
// The policy also affects recovery after a majority of the machines, including the master's, have
// lost power. With kAlways the group has a master again as soon as a majority is back. With the
// other policies it waits for all members (but see SentinelOptions::unclean_election_after).
enum class Fsync {
  kNever = 0,        // the operating system decides; a power cut may lose minutes
  kEverySecond = 1,  // a power cut may lose about a second, as in Redis
  kAlways = 2,       // every write waits for the disk, whatever its Ack
};

// What is evicted when max_memory is reached. All but the last two are policies of Redis. The
// volatile ones evict only keys that have an expiry. A key is used when it is read or written.
// Redis' policies and kS3Fifo treat an entry of a Cache (cache.h) like a key.
enum class Eviction {
  kNoEviction = 0,  // Evicts nothing. Writes that need memory get kResourceExhausted.
  kAllkeysLru = 1,  // Evicts the least recently used key of a sample.
  kAllkeysLfu = 2,  // Evicts the least frequently used key of a sample.
  kAllkeysRandom = 3,
  kVolatileLru = 4,
  kVolatileLfu = 5,
  kVolatileRandom = 6,
  kVolatileTtl = 7,  // Evicts the key of a sample that expires soonest.
  // Evicts a key that was not used again soon after it was added, or that has not been used for a
  // long time. This is the best choice if any key may be lost, because a scan over many keys does
  // not push out the frequently used keys.
  kS3Fifo = 8,
  // Evicts only entries of a Cache, in the order of kS3Fifo. Writes of ordinary keys also evict
  // entries, and get kResourceExhausted when no entry is left. This is the default
  // (Options::eviction).
  kCacheEntries = 9,
};

// What writes do after the disk has failed (an I/O error, a failed fsync). Reads go on. This holds
// until the node is opened again, even if the disk recovers:
// only a new start shows which of the last writes the disk has kept. The node notes the failure in
// its data_dir as soon as the disk works again. docs/recovery.md ("When a disk fails") says what to
// do if the node ends before that.
//
// A full disk, or a process without a free descriptor, is no failure: writes wait up to their
// time-out, get kResourceExhausted, and resume by themselves.
enum class OnStorageFailure {
  // All writes get kInternal.
  kRefuseWrites = 0,
  // Writes continue in this node's memory, and are lost when the process ends. Writes with
  // Ack::kDisk get kInternal. NodeStatus::health reports the failure. Writes do not wait for a full
  // disk either: a full disk counts as failed once the log in memory can hold no more writes.
  kContinueInMemory = 1,
};

// Options for a group that manages its own membership (docs/operations.md, "The autopilot"). The
// values of the current master apply.
struct AutopilotOptions {
  // A node that has joined gets a vote when it has kept up with the master for this long, in place
  // of a member that is down if there is one. Range: 0 to 1 h.
  Duration stabilization_time = absl::Seconds(1);

  // A member that has been down for this long loses its vote. If it returns, it gets one again.
  // Range: 100 ms to 30 days.
  Duration remove_after = absl::Minutes(1);

  // Members that are down are not removed if fewer than this would be left. Range: 2 to 7.
  int min_members = 3;

  // At most this many nodes vote, and further nodes follow as spares. Where zones and hosts make no
  // difference, the votes go to the first names: "shop-2" comes before "shop-3" and "shop-10". So a
  // StatefulSet can scale down to this size in one step. The master obeys the highest value among
  // its connected nodes. Requires a data_dir. Range: min_members to 7.
  // Default: seven nodes vote, whatever their names are.
  std::optional<int> max_voters = {};
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_POLICIES_H_
