// Options: the configuration of a node. Plain values with working defaults; the errors of
// Validate() name the option, the value and the allowed range.
#ifndef VIGIL_OPTIONS_H_
#define VIGIL_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/dropped_writes.h"
#include "vigil/duration.h"
#include "vigil/operation.h"
#include "vigil/policies.h"  // IWYU pragma: export
#include "vigil/procedure.h"
#include "vigil/security.h"
#include "vigil/status.h"

#pragma GCC visibility push(default)
namespace vigil {

// One voting member of the group.
struct MemberAddress {
  std::string name;  // The member's Options::node_id.
  // Where the other nodes reach it: "host:port", or "unix:/path" for a socket on this machine. The
  // path has up to 107 bytes; the permissions of its folder decide who may connect. The group
  // records the address, and only Admin::MoveMember changes it. So use a host name if the IP
  // address may change.
  std::string address;
};

// Options for failure detection and failover. The names follow Redis Sentinel.
struct SentinelOptions {
  // How many sentinels must see the master down before a failover may start. A failover always
  // needs the votes of a majority as well, so a value below a majority only lets the master be
  // declared down sooner. If the group has fewer members than this, all of them must agree. Range:
  // 1 to the number of members, or to 7 with `join`.
  // Default: a majority of the present members.
  std::optional<int> quorum = {};

  // How long a node may be silent before this sentinel considers it down. A shorter time fails over
  // sooner, but also suspects a busy machine sooner.
  // An idle group sends six heartbeats in this time, and at least one a second.
  // Range: 50 ms to 1 h.
  Duration down_after = absl::Seconds(1);

  // How long each step of a failover may take before it is aborted, and the upper bound of the
  // pause between attempts. Range: down_after to 1 h.
  Duration failover_timeout = absl::Seconds(10);

  // Consider a node down as soon as it refuses two connections in a row (its host answers, but the
  // process is gone), instead of after down_after.
  bool fast_fail = true;

  // Set this to prefer having a master over keeping every write. After power cuts, or restarts
  // without a data_dir, a member that is down may be the only member with the last writes.
  // Likewise, if a majority starts with empty directories, their data may still exist on volumes
  // that were not mounted. By default the group waits indefinitely for such data to return
  // (NodeStatus::unavailable_reason).
  //
  // With this option the group waits only this long. Then a majority continues with the newest data
  // that it has (NodeStatus::possible_loss). kQuorumDurable writes survive as long as a majority
  // keeps its directories. Use the same value on all members. Range: 0 to 24 h.
  std::optional<Duration> unclean_election_after = {};

  // The mode that this node requests for the whole group. The first master sets the mode, and it
  // changes when all members request the other one (NodeStatus::failover_mode).
  FailoverMode failover_mode = FailoverMode::kStrict;

  // How long a group in the available mode stays without a quorum before one node may take over,
  // and before unclean elections are allowed. Refused with FailoverMode::kStrict.
  // Range: 0 to 24 h. Default: 5 s.
  std::optional<Duration> takeover_after = {};
};

// An event about a failure or failover. Events have the same names as in Redis Sentinel.
struct Event {
  std::string name;  // "+sdown", "+switch-master", ...
  std::string text;  // "master a 127.0.0.1 7001 ..."
  absl::Time time;
  // How many events before this one were dropped, because on_event was so slow that 10,000 were
  // waiting.
  uint64_t missed = 0;
};

// Without `group`, `node_id` and `members`, a node is a *private store*: it has no network and no
// sentinel. Its data_dir can later be opened with these three, as the only member. With `join` as
// well, the group can then grow.
struct Options {
  // The group's name. Nodes of different groups refuse each other. Range: 1 to 64 characters from
  // A-Z a-z 0-9 . - _
  std::string group = {};

  // This node's name, which must appear in `members`. The same characters are allowed as in
  // `group`.
  std::string node_id = {};

  // The address to listen on: "host:port", for example "127.0.0.1:7001", or "unix:/path". If empty,
  // the node listens on its address in `members`. A socket file left behind by a killed process is
  // replaced. Port 0 picks a free port, which the diagnostic ServerStatus::port reports.
  std::string listen = {};

  // The 1 to 7 voting members of the group, including this node. Use the same list on all nodes.
  // Prefer an odd number: four members tolerate no more failures than three. The list forms the
  // group at its first start, and there is no master until all listed members are running. After
  // that the group uses the members recorded in the log, which Admin::AddMember and similar calls
  // change. A member's own address must match its recorded address. With `join`, list only this
  // node.
  //
  // A node that is alone in its group may be opened at another address. If the list has only this
  // node, the port may be 0, which stands for the port that the node listens on
  // (ServerStatus::address). Once the group has other nodes, the node reuses the port stored in its
  // data_dir at every start.
  std::vector<MemberAddress> members = {};

  // Addresses of up to 16 nodes of an existing group that this node is to join, in the same format
  // as in `members`. The joining node follows the master and serves reads, but the group records it
  // only when Admin::AddMember or AddReadReplica is called on the master. One address that answers
  // is enough to find the other nodes. From then on the node uses the recorded members, not this
  // list. With a secret, each address must be spelt as in that node's own `members`. This node's
  // own address is skipped, so all nodes can have the same list.
  //
  // Without `join`, nodes that have no data form a new group as soon as all their `members` are
  // running. This happens even if the nodes belonged to a group that has grown since, unless that
  // group finds them first. So after the first membership change, open every node with `join`. If a
  // majority then restarts empty, the group waits for Admin::Recover, or for
  // SentinelOptions::unclean_election_after.
  //
  // A sole member without `join` gives no other node a vote: reopen it with its data_dir and `join`
  // first. If it has no data and a fixed port, Open waits for five times sentinel.down_after (1.5
  // to 10 s) before it forms a group. If a group that has this member calls meanwhile, the node joins it.
  std::vector<std::string> join = {};

  // This member's former address, if Admin::MoveMember has given it a new address while it was
  // down. The data_dir still records the former address. Without this option the directory is
  // refused at the new address, because it might be a copy. By setting the option you promise that
  // no node will run at the former address again. The option may stay set after the member has
  // caught up.
  std::string moved_from = {};

  // If set on all members, the group manages its own membership, and nobody has to call AddMember,
  // RemoveMember or MoveMember. This node gets a vote after it has joined. It may be opened with
  // its data_dir at another address, and then finds the other nodes through `join`, where a host
  // name stands for all its addresses.
  //
  // The drawback is that a copy of a data_dir is recognized only while the original node answers. A
  // recognized copy follows the master without a vote. Leave this option unset on a read replica.
  //
  // Node::Open refuses a sole member that has this option, but neither `join` nor `data_dir`,
  // because that node would found a second group when it restarts. List three members instead.
  std::optional<AutopilotOptions> autopilot = {};

  // Labels that this node publishes about itself, such as its zone or its other addresses. Every
  // node sees them in NodeStatus::members. Vigil interprets only `zone`: the autopilot spreads the
  // votes over zones. Range: up to 16 labels. Names follow the rules for `group`. A value has up to
  // 255 printable ASCII characters, and no comma.
  Labels labels = {};

  // The address of another replica from which this node gets the log, spelt as in that replica's
  // `members`. If empty, the log comes from the master. Used only while this node is a read replica
  // (Admin::AddReadReplica). Each chained replica saves the master one stream, but receives writes
  // one hop later. While the other replica is down, or is not receiving the log itself, this node
  // follows the master.
  std::string replicate_from = {};

  // The directory for this node's data, identity and election state. Each node needs its own
  // directory, which is created if its parent exists.
  //
  // If empty, the node keeps everything in memory, and restarts as a joining node. It votes and
  // counts again once it has copied the group's data and the group has recorded it
  // (NodeStatus::kind is kMember). Restart such nodes one at a time, and wait for kMember after
  // each: nodes that are down at the same time lose the data that only they held.
  //
  // Never put back an older copy of a node's directory: the node would pretend to have the writes
  // that it has acknowledged since. Give it an empty one.
  // (If the master notices, the node follows without a vote until it is opened again.)
  //
  // A build with VIGIL_WITH_ROCKSDB=OFF refuses a data_dir, and backups, with kUnimplemented.
  std::string data_dir = {};

  // Certificates and a shared secret. Without them, anyone who reaches the port can act as a
  // member.
  SecurityOptions security = {};

  SentinelOptions sentinel = {};

  // Among nodes with equal data, a failover prefers the node with the lowest priority. If the
  // preferred node takes part in the failover but lacks the last writes, the new master hands over
  // to it once it has caught up, within sentinel.failover_timeout. A member that returns later does
  // not get the role back. A member with priority 0 votes and holds data, but never becomes a
  // master that accepts writes, unless it is the only member. Range: 0 to 1000.
  int priority = 100;

  // A master that has not heard from a quorum of the members for this long refuses writes that
  // wait for a quorum at once (kUnavailable), instead of letting them time out. It may notice up to
  // a sixth sooner, or that much later if it was idle.
  // Range: 20 ms to less than sentinel.down_after. Default: half of sentinel.down_after.
  std::optional<Duration> isolation_timeout = {};

  // If true, an isolated master (see isolation_timeout) refuses all other writes, too. A network
  // partition then loses only the writes of one isolation_timeout, but no writes are possible while
  // a majority is down. If false, the node accepts writes with a weaker Ack than kQuorum for as long
  // as it believes that it is the master, as in Redis, and a failover loses all of those writes.
  bool refuse_writes_when_isolated = false;

  // A master with fewer good replicas than this refuses every write (kUnavailable), so that a
  // master that is cut off soon stops accepting writes that would be lost. A replica is good if it
  // has finished its sync, was heard from within min_replicas_max_lag, and has not closed its
  // connection. A higher number protects more writes, but fewer failed replicas then stop all
  // writes. As in Redis, a new master refuses writes until enough replicas have connected. Read
  // replicas do not count. Range: 0 (off) to one less than the number of members, or to 6 with
  // `join`. SetOptions accepts any number on a node that is alone.
  int min_replicas_to_write = 0;

  // A replica that was silent for longer than this is not good. With a shorter time, a master that
  // is cut off without a closed connection loses fewer writes, but a busy machine stops writes
  // sooner. Range: 200 ms to 1 h.
  // (Redis' min-replicas-max-lag, with its default.)
  Duration min_replicas_max_lag = absl::Seconds(10);

  // This option and the next one bound the writes that a master has accepted but that no quorum
  // holds yet. A failover would lose those writes, and report them to on_dropped_writes. While a
  // bound is reached, a write waits for the replicas, up to its time-out. An asynchronous write, or
  // one with a time-out of zero, is refused at once.
  //
  // Concurrent writers may each exceed a bound by one write. Deletions of expired and evicted keys
  // count, but never wait, so they may exceed it too. A smaller bound loses less, but makes writers
  // wait sooner for the slowest member of the quorum. NodeStatus::unreplicated shows the present
  // amounts.
  //
  // This option counts the bytes that the writes take in the log. Range: 0 (off) or more.
  uint64_t max_unreplicated_bytes = 0;
  // Bounds the age of the oldest unreplicated record, to within 100 ms. See max_unreplicated_bytes.
  // Range: 0 (off), or 10 ms to 1 h.
  Duration max_unreplicated_time = absl::ZeroDuration();

  // Whether this node forwards its writes to the master while it is not the master itself. After a
  // broken connection or a failover, the write is retried until its time-out, and is still applied
  // only once. Other errors of the master are passed on to the caller. A forwarded write takes a
  // round trip to the master, and then waits until the write has been replicated to this
  // node. If false, a write on a replica fails at once, and the error names the master and its
  // address. A master accepts forwarded writes whatever its own setting is. Default: true.
  bool forward_writes = true;

  // The Ack for writes on this node that do not specify one. kDefault means all that the store
  // offers (ack.h). kMemory is the fastest, but a crash or a failover then loses writes that have
  // returned OK. A write fails if the master cannot provide a named Ack, just as if the write had
  // specified it. The option does not apply to values that a Cache has loaded.
  Ack default_ack = Ack::kDefault;

  // A plain read fails with kUnavailable if no quorum has confirmed this node's data for this long,
  // or since the node started. So a node that lags or is cut off serves outdated data for at most
  // this time. A longer time keeps reads working through longer outages, and an infinite time never
  // refuses a read. Freshness::Local() reads whatever the node has.
  //
  // A node that is cut off refuses plain reads sooner if one of its writes has waited for a quorum in
  // vain, because a failover is about to undo that write.
  //
  // There is no limit in a private store, or with FailoverMode::kAvailable. Caches have their own
  // limit.
  // Range: at least 3 s. Default: 10 s, or three times sentinel.down_after if that is longer.
  std::optional<Duration> max_staleness = {};

  // The time-out of the writes, transactions, fresh reads, caches and recipes on this node that do
  // not specify one. A Redis port uses RedisServerOptions::write_timeout instead.
  // Range: positive.
  Duration default_timeout = absl::Seconds(5);

  // When the log is synced without an Ack that asks for it. kNever also weakens the default Ack, which
  // then waits for no disk.
  Fsync fsync = Fsync::kEverySecond;

  // The memory limit for keys, values and their bookkeeping, or zero for no limit. The log and the
  // buffers are not included, but their sizes are derived from the limit. "Memory" in docs/operations.md
  // says how much the process needs. A write may exceed the limit by a few KiB, and concurrent writes also by
  // their own size. At the limit the master evicts what `eviction` allows, and refuses a write if
  // eviction does not free enough. A replica holds what the master holds, even above its own limit.
  //
  // The group remembers the limit of its master. A node's lower limit is overruled, with a
  // MemoryStatus::warning, until all members have the lower limit or SetOptions sets it on the
  // master. A limit that SetOptions has raised also survives a restart of all nodes with their old
  // options ("Changing options" in docs/operations.md).
  //
  // A replica keeps its old data until a full sync is complete. With a data_dir it frees their
  // memory once both data sets exceed this limit, and reads then return kUnavailable until the sync
  // has ended. Without a data_dir it holds both, and so needs room for twice the limit.
  size_t max_memory = 0;

  // Selects what is evicted when max_memory is reached. A policy that evicts keys does so
  // regardless of the Ack they were written with. Only the master evicts, and replicas follow
  // through the log. Replicas report the keys they have read to the master in batches, or a sample
  // of those keys under load.
  //
  // Set the same policy on all nodes. A node's policy is overruled, like a lower max_memory, if it
  // would evict keys that the group's policy keeps. A master whose policy is overruled refuses
  // writes at the limit.
  //
  // The default is kCacheEntries, which evicts no keys, or kNoEviction if there is no max_memory.
  // However, a group or data_dir may remember a policy that can evict any key. In that case a
  // node that is opened with a max_memory defaults to kS3Fifo.
  // MemoryStatus::policy names the policy in force.
  std::optional<Eviction> eviction = {};

  // The memory limit for the decoded objects of all caches of shared objects (cache.h), on top of
  // max_memory. At the limit, the least useful objects are evicted, and a hit on such a value
  // decodes it again. 0 means a quarter of max_memory, or 64 MiB if there is no max_memory.
  size_t max_object_memory = 0;

  OnStorageFailure on_storage_failure = OnStorageFailure::kRefuseWrites;

  // The number of databases, not counting kProtectedDatabase. Range: 1 to 126.
  //
  // This option, max_key_bytes and max_value_bytes apply to the whole group. The first master
  // records them in the log, and every node obeys the log. A value changes when all members have
  // been opened with the same new value (see NodeStatus::limits_warning). However, `databases`
  // decreases only when a node that is alone in its group is opened, and never so far that keys
  // would be lost.
  int databases = 16;

  // The longest key, and the longest value or element, that a write may store. One write may change
  // 32 times max_value_bytes, but at most 512 MiB. If the limits are lowered, existing data are
  // kept and replicated, but a key above the new limit cannot be changed or deleted. Range: 1 byte
  // to 64 KiB for keys, and 1 byte to 64 MiB for values.
  size_t max_key_bytes = 64 << 10;
  size_t max_value_bytes = 16 << 20;

  // The size of the part of the log that is kept in memory. A record larger than half of this size
  // is kept in addition. Writers wait when this much of the log is not yet written to disk.
  // Replicas that are further behind are served from disk, or need a full sync if there is no
  // data_dir. Range: 0, or 1 MiB to 64 GiB.
  //
  // Zero selects the size automatically:
  //   - The size is twice the size of the data, between 16 and 64 MiB (or twice max_value_bytes).
  //   - With a max_memory, the size is at most 1/16 of max_memory, or 1/32 with a data_dir, but at
  //     least 4 MiB.
  //   - Two seconds after most of the data were deleted, as by FlushAll, the log up to that point
  //     is released from memory if it is larger than the remaining data.
  //   - With a data_dir, the whole log is released from memory after five seconds without a write.
  size_t log_memory_bytes = 0;

  // The size of the part of the log that is kept on disk, so that a returning replica needs only
  // the records that it missed, not a full sync. The log is kept shorter if it would use more of
  // the volume than it leaves free. Up to a quarter of this size is reserved for bursts of writes.
  // The log since the last snapshot is always kept. "Disk space" in docs/operations.md gives the size
  // of a data_dir. Range: at least 1 MiB.
  uint64_t log_disk_bytes = uint64_t{1} << 30;

  // Whether a master compresses what it sends to replicas. This takes CPU time for every byte, and
  // pays off only on slow links, such as those between sites. Nodes may differ in it.
  bool compress_replication = false;

  // How often, at least, a snapshot of all keys is written to disk, if anything has changed. Until
  // then deleted values can stay on the disk. A node also writes one whenever its log has grown by
  // the size of its data. Each costs as much as writing all data. Range: 100 ms to 7 days.
  Duration checkpoint_period = absl::Hours(24);

  // How long a master waits between two comparisons of the nodes' data (Admin::Check). The
  // comparisons use half a percent of a core on each node. While there are no writes, they run only
  // once a day. Range: at least 100 ms. If infinite, comparisons run only on demand.
  Duration check_period = absl::Minutes(10);

  // If true, this node replaces its data with the group's when its copy differs from the
  // majority's, or when Open finds its data_dir damaged (docs/guarantees.md, "Damage"). The old
  // files are kept in the folder `damaged` of the data_dir while there is room. If false, a
  // differing copy is only reported, and a damaged data_dir makes Open fail.
  bool auto_repair = true;

  // How long after its first start with a new version of Vigil this node keeps its group at the
  // previous protocol, so that all nodes can still be rolled back (docs/operations.md,
  // "Upgrading"). Admin::FinishUpgrade ends the window early. Without a data_dir, each start counts
  // as the first. Range: 0 or more. An infinite window lasts until FinishUpgrade is called.
  Duration rollback_window = absl::Hours(24);

  // Operations that take at least this long are recorded in NodeStatus::slow_log. The node times
  // all batches, transactions, scans, reads of several keys, and calls that process many bytes or
  // wait for another thread. It times one in 128 of the other calls. With a threshold below 1 ms,
  // all writes are timed. The time excludes the wait for an Ack, and the copy that GetRange makes.
  // Range: zero (records every timed operation) to infinite (records none).
  Duration slow_log_threshold = absl::Milliseconds(10);

  // How many of the most recent slow operations are kept. Range: 0 to 100,000.
  size_t slow_log_length = 128;

  // The longest time that the node's destructor takes, apart from callbacks. A replica may use half
  // of this time to forward the writes that it has accepted. A master may use half to hand over, or
  // to replicate its writes to a quorum. The other half is for the final sync of the log. node.h
  // says what is left behind if the time runs out. With a shorter time the destructor returns
  // sooner when the disk hangs, but an interrupted sync makes the next start slower. Range: 100 ms
  // to 1 h.
  Duration close_timeout = absl::Seconds(20);

  // How many operations of Node::async() may be in progress or waiting for their callback. Further
  // ones are refused. Each takes about 0.5 KiB, and what its callback holds. Range: 1 to
  // 10,000,000.
  size_t max_async_operations = 100'000;

  // The procedures that Call() can run while this node is master, by name (procedure.h). They are
  // registered before the node can become master, and stay registered while it is open. So a
  // procedure may run before Open returns, and whatever it captures must outlive the node. No
  // function may be empty.
  std::map<std::string, Procedure> procedures = {};

  // Receives the lines of the node's log, one at a time and in order, on a thread that does nothing
  // else. It must not call the node. If it is so slow that 256 lines wait, the oldest are dropped,
  // as is a line for which it throws; they are counted in NodeStatus::dropped_log_lines, and in a
  // warning when it has caught up. Empty: warnings go to standard error, up to ten a minute.
  std::function<void(LogSeverity, std::string_view)> logger = {};

  // Receives the progress of long operations (load, full sync, backup), about ten times a second
  // and at their end. Runs on a thread of its own, like `logger`, and must not call the node. The
  // work does not wait for it: if it is slow, it misses older reports.
  std::function<void(const TaskStatus&)> on_progress = {};

  // Sentinel events as they happen, in order, on the node's callback thread.
  // May call the node; must not destroy it.
  std::function<void(const Event&)> on_event = {};

  // Called with the writes that this node holds but that its group has lost in a failover. The node
  // finds them when it follows a new master, and with a data_dir also saves them in a file
  // (dropped_writes.h). Runs on the node's callback thread. With a data_dir, the call is repeated
  // after the next start if the process ends before the callback returns, if the callback throws,
  // or if the disk has failed. The callback may call the node, but must not destroy it. If no
  // callback is set, the file is the only record of the lost writes.
  std::function<void(const DroppedWrites&)> on_dropped_writes = {};

  bool is_private() const { return group.empty() && node_id.empty() && members.empty(); }

  // Returns `eviction` if it is set, and otherwise the default policy of a new group or store.
  Eviction eviction_policy() const;

  // Returns kInvalidArgument, naming an option that is out of range, or OK.
  absl::Status Validate() const;
};

// The options that can change while a node runs (Redis' CONFIG SET). An option that is not set
// keeps its value. Meanings and ranges are those above.
//
//   node->admin().SetOptions({.max_memory = 1 << 30, .down_after = absl::Seconds(3)});
struct OptionChanges {
  // Setting a limit does not by itself enable the eviction of keys. A node that was opened without
  // a limit and without a policy evicts only cache entries, unless `eviction` is set, too. After
  // the limit is lowered, the excess is evicted in the background. The log and the buffers keep the
  // sizes that were derived from the limit at Open.
  std::optional<size_t> max_memory = {};
  // A new eviction policy starts without knowing which keys were used. To change the policy,
  // SetOptions visits every key, and blocks access to 1/64 of the keys at a time.
  std::optional<Eviction> eviction = {};

  std::optional<int> min_replicas_to_write = {};
  std::optional<Duration> min_replicas_max_lag = {};
  std::optional<uint64_t> max_unreplicated_bytes = {};
  std::optional<Duration> max_unreplicated_time = {};

  std::optional<Duration> slow_log_threshold = {};
  std::optional<size_t> slow_log_length = {};

  std::optional<int> priority = {};
  // The next three fields change SentinelOptions. The heartbeat period and the replication
  // time-outs are derived from down_after.
  std::optional<Duration> down_after = {};
  std::optional<Duration> failover_timeout = {};
  std::optional<int> quorum = {};  // 0 means a majority.

  std::optional<Labels> labels = {};  // Replaces all labels.

  // Applies to writes that begin after the call. However, a node that was opened with
  // Fsync::kAlways keeps syncing each record, even if its writes no longer wait for the sync. Only
  // such a node knows that a power cut has lost nothing that it acknowledged, and so may vote at
  // once afterwards. Switching to kAlways at run time does not have that effect.
  std::optional<Fsync> fsync = {};
};

// Option values as text, keyed by the field names of Options and SentinelOptions.
//
//   auto changes = vigil::ParseOptions({{"max_memory", "1gb"}});
//   if (changes.ok()) status = node->admin().SetOptions(*changes);
//   std::cout << vigil::FormatOptions(node->admin().GetOptions()).at("max_memory");
//
//   numbers    "1048576"; also read: "1mb" and "1MiB" (2^20), "1m" (10^6), and
//              likewise with k and g
//   durations  "300ms", "1.5s", "1h", "0", "inf"
//   bool       "yes", "no"
//   enums      in lower case with hyphens: "allkeys-lru", "s3-fifo"
//   labels     "http=10.0.0.1:80,zone=west"
using OptionTexts = std::map<std::string, std::string>;

// Returns all options as text, except `security` and the callbacks.
OptionTexts FormatOptions(const Options& options);

// Parses options for NodeAdmin::SetOptions, which checks their ranges. Returns kInvalidArgument if
// a name is not a field of OptionChanges, or if a text is not a value of the field's type.
absl::StatusOr<OptionChanges> ParseOptions(const OptionTexts& texts);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_OPTIONS_H_
