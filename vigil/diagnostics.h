// Diagnostics: what a node reports about its inner workings, for finding faults and for tuning.
//
// Nothing in this header is stable. Any minor version may rename, change or remove these structs
// and their members, and the metrics that are made of them (docs/compatibility.md). Print them or
// chart them, but let your program decide only by what status.h declares.
//
// The lower layers keep their counters in these structs, so this header must not depend on those
// layers.
#ifndef VIGIL_DIAGNOSTICS_H_
#define VIGIL_DIAGNOSTICS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/reason.h"

#pragma GCC visibility push(default)
namespace vigil {

// These are defined in status.h. Their values {} are kMember and kStrict.
enum class MemberKind;
enum class FailoverMode;

// A group as a witness sees it (witness.h).
struct WitnessReport {
  struct Node {
    std::string name;
    std::string address;
    MemberKind kind = {};
    bool down = false;        // Also true if a node of another group answers at the address.
    bool promotable = false;  // True if the node has recent data and a priority above 0.

    friend bool operator==(const Node&, const Node&) = default;
  };

  // The name of the master. Empty if no master that accepts writes is reachable.
  std::string master = {};
  uint64_t epoch = 0;  // The epoch of the last known master.
  // The recorded nodes and any other nodes that answer, ordered by name.
  std::vector<Node> nodes = {};

  friend bool operator==(const WitnessReport&, const WitnessReport&) = default;
};

// A member or read replica, evaluated as a candidate for the next master.
struct Candidate {
  std::string name;
  // The epoch and index of the node's last record. Candidates are ranked by the highest epoch, then
  // the highest index, then the lowest priority.
  uint64_t epoch = 0;
  uint64_t index = 0;
  int priority = 0;
  // Why the node cannot be promoted, such as "is down (...)" or "has a failed disk". Empty if the
  // node can be promoted.
  std::string ineligible_reason = {};
};
// Returns a text such as "b at position 2/120, priority 100: can be promoted".
std::string ToString(const Candidate& candidate);

// The account of a failover by the sentinel that led it. The election of a group's first master
// also counts as a failover.
struct FailoverReport {
  uint64_t epoch = 0;           // The epoch that the failover began.
  std::string leader = {};      // The node whose sentinel led the failover.
  std::string old_master = {};  // Empty if there was no master, or if it is not known.
  std::string new_master = {};  // Empty if the attempt was aborted.
  absl::Time ended = {};        // When the failover ended, by this node's clock.
  absl::Duration took = {};     // The time from the leader's election to the end.
  // Why the failover began: which nodes saw the master down, and which voted.
  std::string cause = {};
  std::vector<Candidate> candidates = {};  // The candidates as the leader saw them.
  // What the leader decided, and why, in order.
  std::vector<std::string> steps = {};
};
// Returns several human-readable lines, each ending with '\n'.
std::string ToString(const FailoverReport& report);

// The result for one node in a CheckReport. A *copy* is the data set as one node holds it.
struct CopyReport {
  std::string name;
  // False if the node was down, in a sync, or too slow. In that case `differs` is the result of the
  // previous check.
  bool compared = false;
  // True if this copy differs from the majority's copy or, when no majority agrees, from any other
  // copy.
  bool differs = false;
  uint64_t keys = 0;
  uint64_t digest = 0;
};

struct DifferingKey {
  int database = 0;
  std::string key = {};  // The first 128 bytes of the key.
  friend bool operator==(const DifferingKey&, const DifferingKey&) = default;
};

// A comparison of all copies of a group's data (Admin::Check).
struct CheckReport {
  static constexpr size_t kMaxKeys = 10;

  // The log index at which the copies were compared, or 0 if there has been no check.
  uint64_t index = 0;
  std::vector<CopyReport> copies = {};  // One for each member and read replica.
  // The digest that a majority agrees on, if any (docs/guarantees.md, "Damage").
  std::optional<uint64_t> majority = {};
  std::vector<DifferingKey> keys = {};  // Up to kMaxKeys of the keys that differ.
};
// Returns the names of the nodes whose copies differ.
std::vector<std::string> DifferingCopies(const CheckReport& report);
// Returns one line, such as "c differs from the majority at index 2010, in 'k1', 'k7'".
std::string ToString(const CheckReport& report);

// Another node that follows this one, or should do so.
struct ReplicaStatus {
  std::string name;
  std::string address;
  MemberKind kind = {};
  bool linked = false;       // True if the replication stream from this node is up.
  bool syncing = false;      // True if linked but not caught up, for example during a full sync.
  uint64_t match_index = 0;  // The replica holds the log up to this index.
  uint64_t lag = 0;          // The number of records that the replica does not hold yet.
  absl::Duration heartbeat_age;  // The time since the replica was last heard from.
  uint64_t durable_index = 0;    // The replica has synced the log up to this index.
  // True if the replica has applied every acknowledged write with Ack::kInSync or the default Ack,
  // and such writes wait for it. Only a master reports true.
  bool in_sync = false;
};

// The writes that a failover at this moment could lose: those of this epoch above commit_index.
struct UnreplicatedStatus {
  uint64_t operations = 0;  // The number of records. A batch is one record.
  uint64_t bytes = 0;       // The size of the records in the log.
  absl::Duration age;       // The age of the oldest record, to within 100 ms.
};

// Counts of forwarded writes (Options::forward_writes) since the node started.
struct ForwardingStatus {
  // Writes that this node has forwarded to the master.
  uint64_t sent = 0;
  uint64_t retried = 0;       // Retransmissions, for example after a lost answer.
  uint64_t deduplicated = 0;  // Retries of writes that the master had already executed.
  uint64_t refused = 0;       // Writes that failed with nothing applied.
  uint64_t unknown = 0;       // Writes with an unknown outcome, other than cancelled writes.
  uint64_t in_flight = 0;     // Writes that now await the master's answer.
  uint64_t waiting = 0;       // Writes that now wait for a master, or for their turn to be sent.
  // The next two count writes that other nodes have forwarded to this node as master.
  uint64_t received = 0;    // All received writes, including retries.
  uint64_t duplicates = 0;  // Retries of writes that had already been executed.
};

// Another member or read replica, as this node's sentinel sees it.
struct PeerStatus {
  std::string name;
  std::string address;
  bool sdown = false;        // True if this sentinel considers the peer down (subjectively down).
  absl::Duration last_seen;  // The time since the peer's last valid answer, or since the start.
  // Says which of the two nodes refuses the other, and why (certificate, secret, group, options,
  // identity or lineage). Empty if there is no refusal.
  std::string refusal;
  // Why the peer is considered down, if `sdown` is true. For example, it refuses connections, does
  // not answer, or has no address in DNS.
  std::string down_reason = {};
  // kWrongSecret if the refusal is due to the secret, otherwise kNone.
  Reason refusal_reason = Reason::kNone;
};

// The node and its process.
struct ServerStatus {
  std::string version;  // The version of the Vigil library.
  std::string group;    // `group`, `node_id` and `address` are empty in a private store.
  std::string node_id;
  std::string address;  // The address at which other nodes reach this node.
  int port = 0;         // The TCP port that the node listens on, or 0 if there is none.
  int64_t process_id = 0;
  absl::Duration uptime;  // The time since the node was opened.
};

// How many writes this node has refused since it started, by reason. Nothing was applied. Writes
// that are invalid themselves (kInvalidArgument) or whose condition did not hold are not counted.
struct RefusedWrites {
  uint64_t memory = 0;        // max_memory was reached, or deleted values were not yet freed.
  uint64_t log_full = 0;      // The disk stayed behind until the time-out.
  uint64_t unreplicated = 0;  // A max_unreplicated_ bound was exceeded until the time-out.
  uint64_t replicas = 0;      // There were fewer good replicas than min_replicas_to_write.
  uint64_t quorum = 0;        // Too few members were reachable for the Ack.
  uint64_t not_master = 0;
  uint64_t storage = 0;  // The disk had failed.
};

// Statistics of back-pressure. A node delays writes to bound its use of memory, and to bound the
// writes that a failover could lose.
struct BackPressureStatus {
  // The part of the log that is not yet handed to the operating system. When it reaches
  // Options::log_memory_bytes, writes wait.
  uint64_t backlog_bytes = 0;
  uint64_t waiting_writes = 0;  // The writes that are waiting now.
  uint64_t delayed_writes = 0;  // The writes that have had to wait since the node started.
  absl::Duration delayed;       // The total time that writes have waited.
  RefusedWrites refused;
  // How often this node, as master, has deferred a batch of values that caches have loaded, because
  // the group had no spare capacity. The sender serves the values itself, and offers them again.
  uint64_t deferred_fill_batches = 0;
};

struct MemoryStatus {
  // `policy` and `limit_bytes` are the values in force. They differ from this node's options if the
  // group overrules those options (see `warning`).
  std::string policy;           // The eviction policy, such as "allkeys-lru".
  uint64_t limit_bytes = 0;     // max_memory, or 0 if there is no limit.
  uint64_t used_bytes = 0;      // What counts towards the limit: the sum of the next three fields.
  uint64_t entries_bytes = 0;   // Keys, values and their headers.
  uint64_t table_bytes = 0;     // The hash tables.
  uint64_t overhead_bytes = 0;  // The bookkeeping of the eviction policy.
  // The remaining sizes do not count towards the limit.
  uint64_t log_bytes = 0;         // The part of the log that is kept in memory.
  uint64_t free_bytes = 0;        // The unused parts of the pages for entries and the log.
  uint64_t storage_bytes = 0;     // RocksDB's memory, mostly unflushed writes
  uint64_t staging_bytes = 0;     // What a full sync or rewind has fetched but not installed.
  uint64_t forwarding_bytes = 0;  // The writes that this node is forwarding.
  // About what the node adds to its process: the sum of used_bytes, log_bytes, free_bytes,
  // storage_bytes, staging_bytes, forwarding_bytes and unfreed_bytes. Not included are messages on
  // their way to other nodes, outstanding asynchronous operations, the slow log and the histograms,
  // thread stacks, free memory that malloc keeps, and what the application holds.
  uint64_t total_bytes = 0;
  // A background thread returns the memory of deleted or overwritten large values (64 KiB or more)
  // to the operating system. unfreed_values and unfreed_bytes count what still waits for that
  // thread. freed_values counts the values that the thread has handled since the node started.
  uint64_t unfreed_values = 0;
  uint64_t unfreed_bytes = 0;
  uint64_t freed_values = 0;
  // The memory that the allocator took for entries, divided by what they need, or 0 if unknown.
  double fragmentation = 0;
  // Set if the group overrules this node's max_memory or eviction, because the option would evict
  // keys that the group has kept so far. The text names the option and says what to do. Otherwise
  // empty.
  std::string warning = {};
};

// One bucket of a latency histogram. It counts the timed operations that took less than `below` and
// belong to no earlier bucket. There are 16 buckets between two powers of two. Empty buckets are
// omitted.
struct LatencyBucket {
  absl::Duration below;
  uint64_t count = 0;
};

// One kind of operation, by its name in Redis: "get", "set", "mget", "exec" ...
struct OperationStatus {
  std::string name;
  uint64_t calls = 0;
  // How many of the calls were timed. Single-key calls are sampled, and all other calls are timed.
  // The durations below cover only the timed calls. Percentiles are accurate to 3.2 %.
  uint64_t timed = 0;
  absl::Duration mean;
  absl::Duration p50;
  absl::Duration p99;
  absl::Duration p999;
  absl::Duration max;
  std::vector<LatencyBucket> buckets;  // Ordered by duration, shortest first.
  absl::Duration total = {};           // The sum of the durations.
};

// One numbered database that is not empty.
struct KeyspaceStatus {
  int database = 0;
  uint64_t keys = 0;     // Includes expired keys that have not been deleted yet.
  uint64_t expires = 0;  // The number of keys that have an expiry.
};

// A long-running task. `what` is one of
//   "load", "full_sync", "rewind", "backup", "verify"
//   "replay"   replaying the log; `keys` counts records
//   "check"    a round of Admin::Check; `keys` is not counted
//   "flush"    erasing the keys of flushed databases; `bytes` is not counted
//   "restore"  restoring a backup; `keys` is estimated from `bytes`
// While a node opens, and for a task that runs without a node, only Options::on_progress and
// similar callbacks report it.
struct TaskStatus {
  std::string what;
  uint64_t keys = 0;         // The keys processed so far.
  uint64_t total = 0;        // The estimated total number of keys, or 0 if unknown.
  uint64_t bytes = 0;        // The bytes processed so far.
  uint64_t total_bytes = 0;  // The estimated total number of bytes, or 0 if unknown.
  // Averages since the task began.
  double keys_per_second = 0;
  double bytes_per_second = 0;
  absl::Duration eta = absl::InfiniteDuration();  // The time left, or infinite if unknown.
};

// A subscription to changes (Node::Watch). All Node::Subscribe calls share one such subscription.
struct WatcherStatus {
  uint64_t index = 0;   // The changes up to this log index have been delivered.
  uint64_t behind = 0;  // The number of records after `index`, committed or not.
  uint64_t gaps = 0;    // The number of ChangeGaps delivered.
};

// An operation that took at least Options::slow_log_threshold.
struct SlowOperation {
  uint64_t id = 0;
  absl::Time ended;
  absl::Duration took;
  std::string operation;
  std::string key;  // The first 128 bytes of the key.
  uint64_t key_bytes = 0;
  uint64_t value_bytes = 0;
};

// A key that takes a large share of the calls, found by sampling.
struct HotKey {
  int database = 0;
  std::string key;       // The first 128 bytes of the key.
  double share = 0;      // A lower bound on the key's share of recent calls.
  double max_share = 0;  // An upper bound on the key's share of recent calls.
};

// The diagnostics of one cache. CacheStatus inherits them.
struct CacheDiagnostics {
  // Loaded values that the group has not stored, because an invalidation or a failover came first,
  // or because there was no room. A value does not count if it is unknown whether it was stored.
  uint64_t dropped_fills = 0;
  // Loaded values that only this process has at the moment, and their memory. The bytes include the
  // copies that this process keeps of values which have replaced another version.
  uint64_t pending_fills = 0;
  uint64_t pending_bytes = 0;

  // The `misses` that have one of the following causes (docs/caching.md, "Watching a cache"). In
  // the other misses, the key was new, or its entry was evicted or invalidated.
  uint64_t misses_unconfirmed = 0;  // The value exceeded CacheOptions::max_staleness.
  uint64_t misses_cleared = 0;      // The whole cache was cleared.
  uint64_t misses_other_tags = 0;   // Too many other tags were invalidated since the load.
  uint64_t misses_slow_load = 0;    // Too many other keys were changed during the previous load.
  uint64_t misses_no_room = 0;      // The value was pending, and was dropped for lack of memory.

  // In a cache of shared objects: how often a read has had to decode its value, and the memory of the
  // objects that the node remembers (Options::max_object_memory).
  uint64_t decodes = 0;
  uint64_t object_bytes = 0;

  // Loaded values that have stayed in this process, because their copies for all replicas would
  // exceed 16 MiB.
  uint64_t oversized_fills = 0;
  // Loaded values that were returned but not cached, because their CacheEntryOptions were out of range.
  uint64_t uncacheable_loads = 0;

  // Further causes of `misses`.
  uint64_t misses_expired = 0;        // The entry had outlived its ttl.
  uint64_t misses_other_version = 0;  // The entry had another CacheOptions::version.
  uint64_t misses_rejected = 0;       // The codec could not parse the entry.
};

// What a node stores of one cache. Every node has all entries of its group, so do not add up the
// figures of several nodes. Entries count until their memory is freed, even if they are invalid.
struct StoredCache {
  std::string name;
  uint64_t entries = 0;
  uint64_t bytes = 0;      // The part of MemoryStatus::entries_bytes that these entries take.
  uint64_t evictions = 0;  // Since this node has loaded or copied its data.
  // The keys and tags whose invalidation the master repeats, for a guard or for source_lag.
  uint64_t open_intents = 0;
  // The intents of guards that have reached their limit without a Finish, while this node was master.
  uint64_t unfinished_intents = 0;
};

// One of the largest entries found by the last background scan of all keys.
struct BigKey {
  int database = 0;
  std::string key;     // The first 128 bytes of the key.
  uint64_t bytes = 0;  // The size of the key plus the value.
};

// A node that keeps its group at an older protocol (docs/operations.md, "Upgrading").
struct UpgradeHold {
  enum class Cause {
    kOldVersion = 0,      // The node does not know the newer protocol.
    kNotConnected = 1,    // The node is not connected, and might return with any version.
    kRollbackWindow = 2,  // The node's Options::rollback_window has not ended.
  };
  std::string name;
  Cause cause = Cause::kOldVersion;
  absl::Duration remaining = {};  // The time left in the rollback window.
};
// Returns a text such as "'c' runs an older version" or "'a' allows a roll-back for another
// 23h59m".
std::string ToString(const UpgradeHold& hold);

// A node's copy of the data: its log, keys, memory and disk.
struct StoreStatus {
  // The index of the last record that is in memory, that was handed to the operating system, and
  // that was synced to disk, respectively.
  uint64_t last_index = 0;
  uint64_t persisted_index = 0;
  uint64_t durable_index = 0;
  uint64_t checkpoint_index = 0;  // The snapshot on disk includes the log up to this index.
  uint64_t log_first_index = 0;   // The oldest record that is still in memory.
  uint64_t keys = 0;
  uint64_t expired_keys = 0;              // The expired keys that this node has deleted.
  uint64_t evicted_keys = 0;              // The keys that this node has deleted to free memory.
  std::vector<KeyspaceStatus> keyspaces;  // Ordered by database.
  MemoryStatus memory;
  BackPressureStatus back_pressure;
  bool persistent = false;        // True if the node has a data_dir.
  uint64_t state_disk_bytes = 0;  // The size of the snapshot on disk.
  uint64_t log_disk_bytes = 0;    // The size of the log records on disk.
  absl::Status health;            // See NodeStatus.
};

// Counts how often a node has resynchronized as a replica since it started. A full sync copies all
// data from the master. A *rewind* undoes log records that the master does not have: the node
// fetches the master's values of just the keys that those records changed.
struct ReplicaCounters {
  uint64_t full_syncs = 0;
  uint64_t resumed_full_syncs = 0;  // Full syncs that continued after the stream broke.
  uint64_t rewinds = 0;
  uint64_t repairs = 0;  // Repairs of damaged data or a damaged data_dir (Options::auto_repair).
};

// Writes of a node that turned out to be missing in its group, since the node started
// (dropped_writes.h).
struct DroppedCounters {
  uint64_t dropped_writes = 0;  // Counted per key, so a batch counts as several writes.
  uint64_t dropped_bytes = 0;   // The total size of the dropped keys and values.
  // Dropped records that this node's log no longer held, so their contents are unknown. To prevent
  // this, set max_unreplicated_bytes below the size of the log.
  uint64_t dropped_records_unread = 0;
  std::string dropped_file;  // The latest file of dropped writes, or empty if there is none.
};

// How often a CacheNode has changed its group since it was opened. The log has the reasons.
struct FormationCounters {
  uint64_t foundings = 0;  // The node has founded a group.
  uint64_t restarts = 0;   // The node has started over, because it had no quorum.
  uint64_t merges = 0;     // The node has left one of two groups for the other.
  // The node has arrived in another group than its last one, and so has lost the sessions, rate
  // limits and locks. See CacheNode::OnStartOver.
  uint64_t new_groups = 0;
};

// The diagnostics of a node, including those of the four structs above. NodeStatus inherits them,
// so they are read as status().full_syncs.
struct NodeDiagnostics : StoreStatus, ReplicaCounters, DroppedCounters, FormationCounters {
  bool syncing = false;  // True on a replica during a full sync or a rewind.
  // True while reads return kUnavailable. Either this node was opened without data and has not
  // caught up yet, or it has unloaded its data for a full sync (Options::max_memory).
  bool loading = false;
  // True while plain reads fail, because of `loading` or Options::max_staleness.
  bool refuses_reads = false;
  bool chained = false;  // True if the log comes from Options::replicate_from.
  // The index up to which a quorum has the log, as far as this node knows.
  uint64_t commit_index = 0;
  // Why the master refuses this node, for example because the node has lost its identity. While
  // there is no master, why another member refuses this node. Empty if there is no refusal.
  std::string refusal;
  // On the master, the number of records that the previous master had announced, but that no
  // reachable member had when this node was promoted. The failover lost these writes, which had not
  // waited for a quorum. If the previous master returns, it reports them as dropped writes. Records
  // that it wrote after its last message are not counted.
  uint64_t missing_records = 0;
  int good_replicas = 0;            // Set only on the master. See Options::min_replicas_to_write.
  UnreplicatedStatus unreplicated;  // Set only on the master.
  ForwardingStatus forwarding;
  std::vector<ReplicaStatus> replicas;  // The nodes that follow this node.
  MemberKind kind = {};                 // This node's kind of membership.
  // Each change of NodeStatus::members increases this number. It is 0 until the log has recorded
  // the members.
  uint64_t members_version = 0;
  // Why a requested membership change has not begun yet, or "committing" while a change is being
  // committed. Empty if no change is in progress.
  std::string members_change;
  std::vector<PeerStatus> peers;
  // State of the failover that this node's sentinel runs: "none", "wait_start", "wait_drain" (in a
  // handover), "select_replica", ...
  std::string failover;
  // True if enough sentinels see the master down for a failover to begin (objectively down).
  bool odown = false;
  // True after this process has stalled. Its sentinel then suspects no node until it has heard from
  // its peers again.
  bool tilt = false;
  // The newest failover or attempt, whichever node led it. The report reaches the other nodes
  // within a second, and is kept in memory only.
  std::optional<FailoverReport> last_failover = {};
  // The nodes that could be promoted now, and the reasons why the other nodes could not, based on
  // their last answers to this node. Empty in a private store.
  std::vector<Candidate> candidates = {};

  ServerStatus server;
  std::string lineage;  // The identity of the data set. Empty until the group has been created.
  uint64_t hits = 0;    // The number of keys that reads have found.
  uint64_t misses = 0;  // The number of keys that reads have not found.
  uint64_t dropped_log_lines = 0;           // See Options::logger.
  std::vector<OperationStatus> operations;  // The operations called since the node started.
  std::vector<TaskStatus> tasks;            // The tasks that are running now.
  std::vector<WatcherStatus> watchers;
  uint64_t callback_exceptions = 0;     // Exceptions caught from callbacks. The log has details.
  std::vector<SlowOperation> slow_log;  // Newest first.
  std::vector<HotKey> hot_keys;         // Hottest first.
  std::vector<BigKey> big_keys;         // Largest first.
  // The protocol version that the group uses, or 0 if not known yet. It rises at the end of an
  // upgrade.
  uint64_t protocol = 0;
  // The newest protocol that this node knows.
  uint64_t newest_protocol = 0;
  // On the master, the nodes that keep `protocol` below `newest_protocol`.
  std::vector<UpgradeHold> upgrade_holds = {};
  // The group's mode. The warning is set if this node's options request the other mode.
  FailoverMode failover_mode = {};
  std::string failover_mode_warning = {};
  // Says which of Options::databases, max_key_bytes and max_value_bytes the group overrules.
  std::string limits_warning = {};
  // True if a failover may rely on this node: the node is known to still have every write that it
  // has acknowledged, and is not suspected of running on an old copy of its data_dir. A power cut
  // can lose unsynced writes, so afterwards a member counts towards a failover only when this is
  // true again.
  bool formed = false;
  // True if the group no longer accepts this node's identity, because its data_dir is an old copy
  // or the group was recovered without it. `unavailable_reason` says what to do.
  bool retired = false;
  // The newest comparison of the group's copies that this node has seen since it started.
  CheckReport last_check = {};
  // The earliest expiry of this node's certificate and the certificates that it depends on. nullopt
  // if the node does not use TLS.
  std::optional<absl::Time> certificate_expiry = {};
  // When this node last completed an Admin::Backup, or nullopt if it never has.
  std::optional<absl::Time> last_backup = {};
  // Describes a problem that needs an operator although this node accepts writes, and what to do
  // about it. Only vigil-server raises alarms. Empty if there is no alarm.
  std::string alarm = {};
  // The stored entries of all caches. They do not count as `keys`.
  uint64_t cache_entries = 0;
  std::vector<StoredCache> stored_caches = {};  // By name, whichever process has used them.
  // Distinguishes groups that have the same name. A failover does not change the id. Empty if the
  // node has not joined a group yet.
  std::string group_id = {};
  // How many witnesses (witness.h) this node currently hears from. A vigil-server's sentinels are
  // witnesses.
  int witnesses = 0;
  // How many witnesses must agree on a failover. The node learns this number from the witnesses,
  // and assumes 1 until it has heard from a witness. The value is 0 if the group does not rely on
  // witnesses.
  int witnesses_needed = 0;
  // How many callers this node's own port has refused for a wrong or missing credential.
  // Refusals on a Redis port are counted separately, as acl_access_denied_auth in INFO.
  uint64_t failed_logins = 0;
  bool cache_node = false;  // True if this is the status of a CacheNode (cache_node.h).
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_DIAGNOSTICS_H_
