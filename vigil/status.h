// The structs in which a node reports about itself. Each is a plain snapshot, taken at the time of
// the call.
//
// The members that this header declares are stable (docs/compatibility.md). A later version may add
// members and enumerators, and may reword the texts that are meant for people. NodeStatus and
// CacheStatus inherit many more members from diagnostics.h, which any minor version may change.
#ifndef VIGIL_STATUS_H_
#define VIGIL_STATUS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "vigil/ack.h"
#include "vigil/diagnostics.h"  // IWYU pragma: export

#pragma GCC visibility push(default)
namespace vigil {

// The severity of a line passed to Options::logger. These are Redis' levels, without "verbose".
enum class LogSeverity { kDebug, kNotice, kWarning };

enum class NodeRole {
  kReplica = 0,  // The node follows RoleView::master, or waits for a master if none is known.
  kMaster = 1,   // The node has caught up and accepts writes.
};

// A node's role in its group, as Node::role and Node::OnRole report it.
struct RoleView {
  NodeRole role = NodeRole::kReplica;
  uint64_t epoch = 0;  // The epoch that this view belongs to.
  // The name of the master, or empty if no master is known. A private store reports "(private)".
  std::string master;
  std::string master_address;
  std::string reason;  // A human-readable reason for the last change of role.
  friend bool operator==(const RoleView&, const RoleView&) = default;
};

// The kind of a node's membership in its group.
enum class MemberKind {
  // Votes, and counts for quorums.
  kMember = 0,
  // Like kMember, but the change that adds the node is still in progress.
  kJoining = 1,
  // Like kMember, but a change that removes the node is in progress.
  kLeaving = 2,
  // Follows the master, but does not vote or count for quorums.
  kReadReplica = 3,
  // Like kReadReplica, but the group has not recorded the node. Either the group has not had its
  // first master yet, or the node has just joined, was removed, or has lost its identity.
  kNewcomer = 4,
};
// Returns "member", "joining", "leaving", "read_replica" or "newcomer".
std::string_view ToString(MemberKind kind);

// Whether a group that has lost its majority prefers its acknowledged writes or having a master.
enum class FailoverMode {
  // No node takes over alone, so a failover keeps every write that has reached Ack::kQuorum.
  kStrict = 0,
  // The group has a master as long as one node is alive, as with Redis Sentinel: witnesses
  // (witness.h) let that node take over alone. A takeover can lose any write, so the group refuses
  // every Ack that needs a quorum, and its default is Ack::kMemory. So it has no locks, and a Queue or RateLimiter must name
  // another Ack. Requires Options::autopilot. This mode is a preview (docs/compatibility.md).
  kAvailable = 1,
};
// Returns "strict" or "available".
std::string_view ToString(FailoverMode mode);

// What a node publishes about itself, by name: see Options::labels.
using Labels = std::map<std::string, std::string>;

// A member or read replica of the group, as recorded in the log.
struct MemberStatus {
  std::string name;
  std::string address;
  MemberKind kind = MemberKind::kMember;
  // `labels` and `version` are not in the log. They are what the member last reported to this node,
  // and are empty if the member has not answered since this node was opened.
  Labels labels = {};
  std::string version = {};  // The version of the member's Vigil library.
};

// A Queue that has jobs (vigil/recipes/queue.h).
struct QueueStatus {
  uint64_t ready = 0;
  uint64_t running = 0;
  uint64_t delayed = 0;
  uint64_t dead = 0;
  absl::Duration oldest_age = {};  // How long the oldest ready job has been ready.
  std::string name = {};
};

// A Lock or LeaderElection that has a holder or waiters (vigil/recipes/lock.h).
struct LockStatus {
  std::string holder = {};  // The holder's LockOptions::holder. Empty if the lock is free.
  uint64_t token = 0;
  uint64_t waiters = 0;
  // The time since the holder last renewed its lease. If it exceeds `ttl`, the holder is dead or
  // cut off.
  absl::Duration heartbeat_age = {};
  absl::Duration ttl = {};
  std::string name = {};
};

// The statistics of one Cache (vigil/cache.h) on one node or client, since the node or client
// started. Each key that a call asks for counts once: as a hit, a stale hit or a miss.
// The inherited members are diagnostics.
struct CacheStatus : CacheDiagnostics {
  std::string name = {};
  uint64_t hits = 0;
  uint64_t stale_hits = 0;  // Values served under stale_while_revalidate or stale_if_error.
  uint64_t misses = 0;
  uint64_t loads = 0;             // The keys for which a loader has finished.
  uint64_t load_errors = 0;       // The loads that failed with an error other than kNotFound.
  absl::Duration load_time = {};  // The total duration of all `loads`.
  // Invalidations that the group has not accepted yet. They are retried until they succeed.
  uint64_t undelivered_invalidations = 0;
};

// The status of a node. Only the members that are named here are stable.
struct NodeStatus : NodeDiagnostics {
  RoleView role;
  // Why no master accepts this node's writes, or why the master cannot replicate them to a quorum.
  // Empty if the group is available.
  std::string unavailable_reason;
  // True if this node is the master and accepts writes that need no quorum, even if
  // `unavailable_reason` is set.
  bool accepts_writes = false;
  // What a write on this node waits for if it names no Ack. A replica goes by its own options and
  // by what it has heard from the voters, but the master's view decides for a write.
  Ack default_ack = Ack::kMemory;
  // An absl::Status with the health of the storage. kInternal means that the storage has failed, and
  // the message says why. kResourceExhausted means that disk space or file descriptors have run out.
  // Writes resume when that shortage ends.
  using NodeDiagnostics::health;

  bool linked = false;  // True on a replica whose stream from the master is up.
  // On a replica, how many records it is known to be behind the master. A large record counts as
  // soon as it begins to arrive.
  uint64_t lag = 0;
  // True on a replica that default writes wait for, as its master has last reported, and on a master
  // that reaches a quorum. False on a replica whose master's messages are late. The report takes
  // time to arrive, so only a Freshness rules out an old read.
  bool in_sync = false;
  // True if a quorum has confirmed this node's data within the default CacheOptions::max_staleness.
  // Otherwise caches with that default do not serve their stored entries.
  bool confirmed = false;

  // Describes which acknowledged writes may be missing, and why, after the last promotion that
  // could not rule out a loss. The causes are power cuts, lost directories, an unclean election and
  // Admin::Recover. Empty if this node has seen no such promotion since it started.
  std::string possible_loss;
  // A uint64_t that counts this node's writes which a failover has lost (dropped_writes.h).
  using NodeDiagnostics::dropped_writes;

  // The members and read replicas, as recorded in this node's log. Until the log has such a record,
  // the list is Options::members (empty with `join`).
  std::vector<MemberStatus> members;
  using NodeDiagnostics::keys;  // A uint64_t that counts the keys in all databases.
  // The caches that this process has used, by name.
  std::vector<CacheStatus> caches = {};
  // `queues` and `locks` each list at most kMaxRecipes entries, the first by name. Their ages are
  // measured by this node's wall clock.
  static constexpr size_t kMaxRecipes = 100;
  std::vector<QueueStatus> queues = {};
  std::vector<LockStatus> locks = {};
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_STATUS_H_
