// What a node reports about itself: plain snapshots, true at the time of the
// call. The layers count in these structs themselves, so this is a leaf header.
//
// Not frozen: unlike the rest of the API, any release may add, rename or remove members of
// these structs. A program that uses them must be compiled again for each release. The names
// in InfoText and Metrics (metrics.h) are the stable way to monitor a node.
#ifndef VIGIL_STATUS_H_
#define VIGIL_STATUS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/reason.h"

#pragma GCC visibility push(default)
namespace vigil {

// Of a line for Options::logger. Redis' levels, without "verbose".
enum class LogSeverity { kDebug, kNotice, kWarning };

enum class NodeRole {
  kReplica = 0,  // follows `master`, or waits for one if that is empty
  kMaster = 1,   // has caught up and accepts writes
};

// A node's place in its group. What OnRole delivers.
struct RoleView {
  NodeRole role = NodeRole::kReplica;
  uint64_t epoch = 0;  // number of the epoch in which this is so
  // Name of the master; empty: none known. "(private)" if it has no name.
  std::string master;
  std::string master_address;
  std::string reason;  // why the role changed, in words
  friend bool operator==(const RoleView&, const RoleView&) = default;
};

// What a node is in its group.
enum class MemberKind {
  // Votes, and counts for quorums.
  kMember = 0,
  // Like kMember, while the change that adds it is under way.
  kJoining = 1,
  // Like kMember, while the change that removes it is under way.
  kLeaving = 2,
  // Follows the master, but does not vote or count for quorums.
  kReadReplica = 3,
  // Like kReadReplica, but the group has not recorded it: the group is not
  // formed yet, or the node has just joined, was removed, or lost its identity.
  kNewcomer = 4,
};
// "member", "joining", "leaving", "read_replica", "newcomer"
std::string_view ToString(MemberKind kind);

// What a node publishes about itself, by name: see Options::labels.
using Labels = std::map<std::string, std::string>;

// A member or read replica of the group, as recorded in the log.
struct MemberStatus {
  std::string name;
  std::string address;
  MemberKind kind = MemberKind::kMember;
  // These two are not in the log. They are what the node last told this one, and
  // empty if it has not answered since this one was opened.
  Labels labels = {};
  std::string version = {};  // of its library
};

// A group as a witness sees it (witness.h).
struct WitnessReport {
  struct Node {
    std::string name;
    std::string address;
    MemberKind kind = MemberKind::kMember;
    bool down = false;        // also if a node of another group answers there
    bool promotable = false;  // it has recent data, and a priority above 0

    friend bool operator==(const Node&, const Node&) = default;
  };

  // Its name; empty: none that takes writes is in reach.
  std::string master = {};
  uint64_t epoch = 0;  // of the last master
  // The recorded ones and those that answer, by name.
  std::vector<Node> nodes = {};

  friend bool operator==(const WitnessReport&, const WitnessReport&) = default;
};

// A member or read replica, judged as the next master.
struct Candidate {
  std::string name;
  // Its last record. The greatest position wins (the epoch counts first), then
  // the lowest priority.
  uint64_t epoch = 0;
  uint64_t index = 0;
  int priority = 0;
  // Why it cannot be promoted: "is down (...)", "has a failed disk", ... Empty:
  // it can.
  std::string ineligible_reason = {};
};
// "b at position 2/120, priority 100: can be promoted"
std::string ToString(const Candidate& candidate);

// A failover, as the sentinel that led it explains it. The election of a group's
// first master is one, too.
struct FailoverReport {
  uint64_t epoch = 0;           // that it began
  std::string leader = {};      // the node whose sentinel led it
  std::string old_master = {};  // empty: there was none, or it is not known
  std::string new_master = {};  // empty: the attempt was aborted
  absl::Time ended = {};        // by this node's clock
  absl::Duration took = {};     // from the election of the leader
  // Why it began: who saw the master down, and who voted.
  std::string cause = {};
  std::vector<Candidate> candidates = {};  // as the leader saw them then
  // What the leader decided, and why, in order.
  std::vector<std::string> steps = {};
};
// Several lines for people, each ending with '\n'.
std::string ToString(const FailoverReport& report);

// One node's copy of the data in a CheckReport.
struct CopyReport {
  std::string name;
  // False: it was down, in a sync, or too slow. Then `differs` is what the check
  // before has found.
  bool compared = false;
  // From the majority's copy. Without a majority: from any other.
  bool differs = false;
  uint64_t keys = 0;
  uint64_t digest = 0;
};

struct DifferingKey {
  int database = 0;
  std::string key = {};  // its first 128 bytes
  friend bool operator==(const DifferingKey&, const DifferingKey&) = default;
};

// A comparison of all copies of a group's data (Admin::Check).
struct CheckReport {
  static constexpr size_t kMaxKeys = 10;

  // The record of the log at which they were compared; 0: there has been no check.
  uint64_t index = 0;
  std::vector<CopyReport> copies = {};  // of the members and read replicas
  // The digest of a majority (docs/guarantees.md, "Damage").
  std::optional<uint64_t> majority = {};
  std::vector<DifferingKey> keys = {};  // some of those that differ
};
// The names of the copies that differ.
std::vector<std::string> DifferingCopies(const CheckReport& report);
// One line for people: "c differs from the majority at index 2010, in 'k1', 'k7'"
std::string ToString(const CheckReport& report);

// Another node that follows this one, or should do so.
struct ReplicaStatus {
  std::string name;
  std::string address;
  MemberKind kind = MemberKind::kMember;
  bool linked = false;           // its stream from this node is up
  bool syncing = false;          // linked, but not caught up: in a full sync, say
  uint64_t match_index = 0;      // it holds the log up to this record
  uint64_t lag = 0;              // records that it does not hold yet
  absl::Duration heartbeat_age;  // time since it was last heard from
  uint64_t durable_index = 0;    // it has synced the log up to this record
};

// The writes that a failover at this moment could lose: those of this epoch
// above commit_index.
struct UnreplicatedStatus {
  uint64_t operations = 0;  // records; a batch is one record
  uint64_t bytes = 0;       // their size in the log
  absl::Duration age;       // of the oldest record, to within 100 ms
};

// Counts of forwarded writes (Options::forward_writes) since the node started.
struct ForwardingStatus {
  // Writes that this node has forwarded to the master.
  uint64_t sent = 0;
  uint64_t retried = 0;       // copies sent again, after a lost answer, say
  uint64_t deduplicated = 0;  // the master had already decided an earlier copy
  uint64_t refused = 0;       // ended with an error; nothing was applied
  uint64_t unknown = 0;       // ended with an unknown outcome, but not cancelled
  uint64_t in_flight = 0;     // at the master at this moment
  uint64_t waiting = 0;       // for a master, or for their turn
  // As master: writes that other nodes have forwarded to this one.
  uint64_t received = 0;    // with the copies that were sent again
  uint64_t duplicates = 0;  // copies of writes that had already been decided
};

// The sentinel of another member or read replica, as the one in this process
// sees it.
struct PeerStatus {
  std::string name;
  std::string address;
  bool sdown = false;        // subjectively down
  absl::Duration last_seen;  // time since its last valid answer, or the start
  // Why one of the two nodes refuses the other (certificate, secret, group,
  // options, identity, lineage), and which one does. Empty: neither does.
  std::string refusal;
  // While sdown: why. It refuses connections, is silent, has no address in DNS, ...
  std::string down_reason = {};
  Reason refusal_reason = Reason::kNone;  // or kWrongSecret
};

// The node and its process.
struct ServerStatus {
  std::string version;  // of the library
  std::string group;    // empty in a private store, like the next two
  std::string node_id;
  std::string address;  // where the other nodes reach it
  int port = 0;         // the TCP port that it listens on; 0: none
  int64_t process_id = 0;
  absl::Duration uptime;  // since the node was opened
};

// How many writes this node has refused since it started, by reason. Nothing
// was applied. Writes that are invalid themselves (kInvalidArgument) or whose
// condition did not hold are not counted.
struct RefusedWrites {
  uint64_t memory = 0;        // max_memory, or deleted values not yet freed
  uint64_t log_full = 0;      // the disk was behind until the time-out
  uint64_t unreplicated = 0;  // so was the group: a max_unreplicated_ bound
  uint64_t replicas = 0;      // fewer good ones than min_replicas_to_write
  uint64_t quorum = 0;        // too few members in reach for the Ack
  uint64_t not_master = 0;
  uint64_t storage = 0;  // the disk has failed
};

// How far writes are slowed down, to bound the use of memory and the writes
// that a failover could lose.
struct BackPressureStatus {
  // The part of the log that is not yet handed to the operating system. When it
  // reaches Options::log_memory_bytes, writes wait.
  uint64_t backlog_bytes = 0;
  uint64_t waiting_writes = 0;  // at this moment
  uint64_t delayed_writes = 0;  // that have waited since the node started
  absl::Duration delayed;       // total time that they waited
  RefusedWrites refused;
};

struct MemoryStatus {
  // These two are what is in force: see `warning`.
  std::string policy;           // of eviction, such as "allkeys-lru"
  uint64_t limit_bytes = 0;     // max_memory; 0: no limit
  uint64_t used_bytes = 0;      // what the limit counts: the sum of the next 3
  uint64_t entries_bytes = 0;   // keys, values and their headers
  uint64_t table_bytes = 0;     // hash tables
  uint64_t overhead_bytes = 0;  // bookkeeping of the eviction policy
  // The limit does not count the following.
  uint64_t log_bytes = 0;         // the part of the log that is kept in memory
  uint64_t free_bytes = 0;        // unused parts of the pages for entries and log
  uint64_t storage_bytes = 0;     // RocksDB's memory, mostly unflushed writes
  uint64_t staging_bytes = 0;     // for a running full sync or rewind
  uint64_t forwarding_bytes = 0;  // writes that this node is forwarding
  // All of the above and unfreed_bytes: about what the node adds to its
  // process. Not included: messages on their way to other nodes, outstanding
  // asynchronous operations, the slow log and the histograms, thread stacks,
  // free memory that malloc keeps, and what the application holds.
  uint64_t total_bytes = 0;
  // Deleted large values, whose memory is returned to the system in the
  // background: not yet returned, and returned since the node started.
  // unfreed_bytes includes copies of large values.
  uint64_t unfreed_values = 0;
  uint64_t unfreed_bytes = 0;
  uint64_t freed_values = 0;
  // Memory that the allocator took for entries, divided by what they need; 0:
  // unknown.
  double fragmentation = 0;
  // This node's max_memory or eviction would evict keys that its group has kept so
  // far, and is overruled. Says which, and what to do. Empty: neither is.
  std::string warning = {};
};

// Counts the timed operations that took less than `below`, but not less than
// the bucket before. A bucket is 1/16 of a power of two wide; empty ones are
// left out.
struct LatencyBucket {
  absl::Duration below;
  uint64_t count = 0;
};

// One kind of operation, by its name in Redis: "get", "set", "mget", "exec" ...
struct OperationStatus {
  std::string name;
  uint64_t calls = 0;
  // How many of the calls were timed: all, but of calls for one key only a sample.
  // The durations are of these. Percentiles are at most 3.2 % off.
  uint64_t timed = 0;
  absl::Duration mean;
  absl::Duration p50;
  absl::Duration p99;
  absl::Duration p999;
  absl::Duration max;
  std::vector<LatencyBucket> buckets;  // shortest first
  absl::Duration total = {};           // the sum of the durations
};

// One numbered database that is not empty.
struct KeyspaceStatus {
  int database = 0;
  uint64_t keys = 0;     // expired keys count until they are deleted
  uint64_t expires = 0;  // keys that have an expiry
};

// A long-running task. `what` is one of
//   "load", "full_sync", "rewind", "backup", "verify"
//   "replay"   of the log; its records count as keys
//   "check"    a round of Admin::Check; has no keys
//   "flush"    erasing the keys of flushed databases; has no bytes
//   "restore"  of a backup; its keys are estimated from the bytes
// While a node opens, and for a task that runs without a node, only
// Options::on_progress and similar callbacks report it.
struct TaskStatus {
  std::string what;
  uint64_t keys = 0;         // done
  uint64_t total = 0;        // estimated number of keys; 0: unknown
  uint64_t bytes = 0;        // done
  uint64_t total_bytes = 0;  // estimated; 0: unknown
  // Averages since the task began.
  double keys_per_second = 0;
  double bytes_per_second = 0;
  absl::Duration eta = absl::InfiniteDuration();  // infinite: unknown
};

// A subscription to changes (Node::Watch). All of Node::Subscribe share one.
struct WatcherStatus {
  uint64_t index = 0;   // changes up to this record were delivered
  uint64_t behind = 0;  // later records, committed or not
  uint64_t gaps = 0;    // how many ChangeGaps it got
};

// An operation that took at least Options::slow_log_threshold.
struct SlowOperation {
  uint64_t id = 0;
  absl::Time ended;
  absl::Duration took;
  std::string operation;
  std::string key;  // its first 128 bytes
  uint64_t key_bytes = 0;
  uint64_t value_bytes = 0;
};

// A key that takes a large share of the calls, found by sampling.
struct HotKey {
  int database = 0;
  std::string key;       // its first 128 bytes
  double share = 0;      // of the recent calls: at least this,
  double max_share = 0;  // and at most this
};

// A Queue that has jobs (vigil/recipes/queue.h).
struct QueueStatus {
  uint64_t ready = 0;
  uint64_t running = 0;
  uint64_t delayed = 0;
  uint64_t dead = 0;
  absl::Duration oldest_age = {};  // the longest that one of the ready jobs has been ready
  std::string name = {};
};

// A Lock or LeaderElection that has a holder or waiters (vigil/recipes/lock.h).
struct LockStatus {
  std::string holder = {};  // LockOptions::holder; empty: it is free
  uint64_t token = 0;
  uint64_t waiters = 0;
  // Since the holder's last renewal. Beyond the `ttl`, the holder is dead or cut off.
  absl::Duration heartbeat_age = {};
  absl::Duration ttl = {};
  std::string name = {};
};

// What one Cache (vigil/cache.h) has done on one node or client, since that has started. Each key
// that a call asks for counts once: as a hit, a stale hit or a miss.
struct CacheStatus {
  std::string name = {};
  uint64_t hits = 0;
  uint64_t stale_hits = 0;  // by stale_while_revalidate or stale_if_error
  uint64_t misses = 0;
  uint64_t loads = 0;             // keys for which a loader has ended
  uint64_t load_errors = 0;       // those of them that failed; kNotFound is no failure
  absl::Duration load_time = {};  // the sum over `loads`
  // Loaded values that the group has not stored, because an invalidation or a failover came
  // first, or because there was no room.
  uint64_t dropped_fills = 0;
  // Loaded values that only this process has at the moment, and their memory.
  uint64_t pending_fills = 0;
  uint64_t pending_bytes = 0;
  // Invalidations that the group could not take. They are sent again until it does.
  uint64_t undelivered_invalidations = 0;
};

// One of the largest entries found by the last walk over the keys.
struct BigKey {
  int database = 0;
  std::string key;     // its first 128 bytes
  uint64_t bytes = 0;  // of key and value
};

// A node that keeps its group at an older protocol (docs/operations.md, "Upgrading").
struct UpgradeHold {
  enum class Cause {
    kOldVersion = 0,      // it does not know the newer protocol
    kNotConnected = 1,    // it might return with any version
    kRollbackWindow = 2,  // its Options::rollback_window has not ended
  };
  std::string name;
  Cause cause = Cause::kOldVersion;
  absl::Duration remaining = {};  // of the window
};
// "'c' runs an older version", "'a' allows a roll-back for another 23h59m"
std::string ToString(const UpgradeHold& hold);

// A node's copy of the data: its log, keys, memory and disk.
struct StoreStatus {
  // How far the log is in memory, handed to the operating system, and synced to
  // disk.
  uint64_t last_index = 0;
  uint64_t persisted_index = 0;
  uint64_t durable_index = 0;
  uint64_t checkpoint_index = 0;  // the snapshot on disk includes the log to here
  uint64_t log_first_index = 0;   // oldest record still in memory
  uint64_t keys = 0;
  uint64_t expired_keys = 0;              // deleted by this node after they had expired
  uint64_t evicted_keys = 0;              // deleted by this node to free memory
  std::vector<KeyspaceStatus> keyspaces;  // ordered by database
  MemoryStatus memory;
  BackPressureStatus back_pressure;
  bool persistent = false;        // the node has a data_dir
  uint64_t state_disk_bytes = 0;  // size of the snapshot on disk
  uint64_t log_disk_bytes = 0;    // size of the log records kept on disk
  // kInternal: the storage failed, and why. kResourceExhausted: it lacks space or
  // descriptors, and takes writes again when that is over.
  absl::Status health;
};

// What a node has counted as a replica since it started. A full sync takes all
// data from a master, a rewind only what differs.
struct ReplicaCounters {
  uint64_t full_syncs = 0;
  uint64_t resumed_full_syncs = 0;  // continued after the stream broke
  uint64_t rewinds = 0;
  uint64_t repairs = 0;  // of its damaged data or data_dir (Options::auto_repair)
};

// Writes of a node that turned out to be missing in its group, since the node
// started (dropped_writes.h).
struct DroppedCounters {
  uint64_t dropped_writes = 0;  // by key: a batch counts as several
  uint64_t dropped_bytes = 0;   // of their keys and values
  // Log records that were dropped, too, but that this node's log no longer
  // held. What they changed is not known. A limit on what the group may lack
  // prevents this (max_unreplicated_bytes), if it is lower than the log's size.
  uint64_t dropped_records_unread = 0;
  std::string dropped_file;  // the latest file of them; empty: none
};

// Everything, the members of the three structs above included: status.keys,
// status.full_syncs.
struct NodeStatus : StoreStatus, ReplicaCounters, DroppedCounters {
  RoleView role;
  bool linked = false;   // replica: the stream from the master is up
  bool syncing = false;  // replica: in a full sync or a rewind
  // Reads return kUnavailable: this node was opened without data and has not caught
  // up yet, or has unloaded them for a full sync (Options::max_memory).
  bool loading = false;
  bool chained = false;  // the stream comes from Options::replicate_from
  // How far the log is held by a commit quorum, as far as this node knows.
  uint64_t commit_index = 0;
  uint64_t lag = 0;  // replica: records behind the master, as far as known
  // Why the master refuses this node: it lost its identity, for example. While
  // there is no master: why a member does. Empty: nobody refuses it.
  std::string refusal;
  // Master: records that the previous master had announced, but that no member
  // in reach had when this node was promoted. They are what the failover cost
  // the writers that did not wait for a quorum. The previous master hands them
  // back if it returns. Records that it wrote after its last message are not
  // counted.
  uint64_t missing_records = 0;
  // Which acknowledged writes may be missing, and why, after the last promotion
  // that could not rule it out: power cuts, lost directories, an unclean election,
  // Admin::Recover. Empty: this node has seen none since it started.
  std::string possible_loss;
  int good_replicas = 0;            // master: see min_replicas_to_write
  UnreplicatedStatus unreplicated;  // master
  ForwardingStatus forwarding;
  std::vector<ReplicaStatus> replicas;    // the nodes that follow this one
  MemberKind kind = MemberKind::kMember;  // of this node
  // The members and read replicas, as recorded in this node's log. Until it has
  // such a record: Options::members (empty with `join`), and version 0. Each
  // change increases the version.
  std::vector<MemberStatus> members;
  uint64_t members_version = 0;
  // Why a requested change of members has not begun yet, or "committing" while
  // one is being committed. Empty: no change is under way.
  std::string members_change;
  std::vector<PeerStatus> peers;
  // State of the failover that this node's sentinel runs: "none", "wait_start",
  // "wait_drain" (in a handover), "select_replica", ...
  std::string failover;
  // Enough sentinels see the master down for a failover to begin.
  bool odown = false;
  // This process has stood still, so its sentinel suspects nobody until it has
  // heard from its peers again.
  bool tilt = false;
  // The newest failover or attempt, whichever node led it. The nodes pass it on
  // within a second, and keep it in memory only.
  std::optional<FailoverReport> last_failover = {};
  // Who could be promoted now, and why the others could not, as of their last
  // answers to this node. Empty in a private store.
  std::vector<Candidate> candidates = {};
  // Why there is no master that takes this node's writes, or none that can bring
  // them to a quorum. Empty: there is one.
  std::string unavailable_reason;

  ServerStatus server;
  std::string lineage;                      // identity of the data set; empty: not formed yet
  uint64_t hits = 0;                        // keys that reads have found
  uint64_t misses = 0;                      // and not found
  uint64_t dropped_log_lines = 0;           // see Options::logger
  std::vector<OperationStatus> operations;  // those called since the start
  std::vector<TaskStatus> tasks;            // running
  std::vector<WatcherStatus> watchers;
  uint64_t callback_exceptions = 0;     // caught; the log says which
  std::vector<SlowOperation> slow_log;  // newest first
  std::vector<HotKey> hot_keys;         // hottest first
  std::vector<BigKey> big_keys;         // largest first
  // The protocol that the group uses; 0: not known yet. It rises at the end of an upgrade.
  uint64_t protocol = 0;
  // The newest protocol that this node knows.
  uint64_t newest_protocol = 0;
  // Master: who keeps `protocol` below `newest_protocol`.
  std::vector<UpgradeHold> upgrade_holds = {};
  // The group's: "strict", or "available", which refuses quorum writes
  // (SentinelOptions::takeover_after). The warning says that this node asks for the other one.
  std::string failover_mode = {};
  std::string failover_mode_warning = {};
  // Says which of Options::databases, max_key_bytes and max_value_bytes the group overrules.
  std::string limits_warning = {};
  // It has all that it has acknowledged, and its identity is not in doubt. After a power cut a
  // member counts for a failover only when this is true again.
  bool formed = false;
  // Its identity counts no more: its data_dir is an old copy, or its group was recovered without
  // it. `unavailable_reason` says what to do.
  bool retired = false;
  // It is master, and takes the writes that need no quorum, whatever `unavailable_reason` says.
  bool accepts_writes = false;
  // The first kMaxRecipes of each, by name. Ages go by this node's wall clock.
  static constexpr size_t kMaxRecipes = 100;
  std::vector<QueueStatus> queues = {};
  std::vector<LockStatus> locks = {};
  // The newest comparison of the group's copies that this node has seen since it started.
  CheckReport last_check = {};
  // When this node's certificate ends, or one that it depends on. nullopt: it does not use TLS.
  std::optional<absl::Time> certificate_expiry = {};
  // When this node last completed an Admin::Backup. nullopt: never.
  std::optional<absl::Time> last_backup = {};
  // A state that needs an operator although this node takes writes, and what to do about it. Only
  // vigil-server raises one. Empty: there is none.
  std::string alarm = {};
  // The caches that this process has used, by name.
  std::vector<CacheStatus> caches = {};
  // The stored entries of all caches. They do not count as `keys`.
  uint64_t cache_entries = 0;
  // Tells apart groups that have the same name. A failover does not change the identity. Empty:
  // the node has not joined a group yet, or runs release 0.4.
  std::string group_id = {};
  // How many witnesses (witness.h) this node hears now. A vigil-server's sentinels are witnesses.
  int witnesses = 0;
  // How many witnesses must agree on a failover; 1 while no witness is there to name its quorum.
  // 0: the group does not rely on witnesses, or the node runs release 0.4.
  int witnesses_needed = 0;
  // How many callers this node's own port has refused for a wrong or missing credential. A Redis
  // port counts its own, as acl_access_denied_auth in INFO.
  uint64_t failed_logins = 0;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_STATUS_H_
