// Options: the configuration of a node. Plain values with working defaults;
// the errors of Validate() name the option, the value and the allowed range.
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
  std::string name;  // the member's own Options::node_id
  // Where the other nodes reach it: "host:port", or "unix:/path" for a socket
  // on this machine. The path has up to 107 bytes; the permissions of its
  // folder decide who may connect. The group records the address, and only
  // Admin::MoveMember changes it. So use a host name if the IP address may change.
  std::string address;
};

// What the monitor in this process does when nodes fail. The names are Redis'.
struct SentinelOptions {
  // How many sentinels must see the master down before a failover may start. A
  // failover also needs the votes of a majority, so less than a majority only
  // makes suspicion quicker. If the group has fewer members than this, all of
  // them must agree. Range: 1 to the number of members; with `join`, to 7.
  // Default: a majority of the present members.
  std::optional<int> quorum = {};

  // How long a node may be silent before this sentinel considers it down. A
  // shorter time fails over sooner, but also suspects a busy machine sooner.
  // An idle group sends ten heartbeats in this time, and at least one a second.
  // Range: 50 ms to 1 h.
  Duration down_after = absl::Seconds(1);

  // How long each step of a failover may take before it is aborted, and the
  // upper bound of the pause between attempts. Range: down_after to 1 h.
  Duration failover_timeout = absl::Seconds(10);

  // Consider a node down as soon as it refuses two connections in a row (its
  // host answers, but the process is gone), instead of after down_after.
  bool fast_fail = true;

  // Prefer having a master to keeping every write. After power cuts or restarts
  // without a data_dir, a member that is down may be the only one with the last
  // writes; and if a majority has lost its directories, they may only be
  // unmounted. By default the group then waits (NodeStatus::unavailable_reason). With this
  // option it waits only so long, and then a majority goes on with the newest data
  // that it has (NodeStatus::possible_loss). kQuorumDurable writes stay as long as
  // a majority keeps its directories. Give all members the same. Range: 0 to 24 h.
  std::optional<Duration> unclean_election_after = {};

  // Asks for the available mode, in which the group has a master as long as one node lives, as
  // with Redis Sentinel. After so long without a quorum, witnesses let one node take over, and
  // unclean elections are allowed. That can lose any write, so such a group refuses Ack::kQuorum,
  // kQuorumDurable and locks. The mode is the group's: its first master sets it, and it changes
  // when all members ask for the other one (NodeStatus::failover_mode). Needs
  // Options::autopilot. Range: 0 to 24 h. Default: the strict mode.
  std::optional<Duration> takeover_after = {};
};

// What a node says about failures and failovers, with Redis' names.
struct Event {
  std::string name;  // "+sdown", "+switch-master", ...
  std::string text;  // "master a 127.0.0.1 7001 ..."
  absl::Time time;
  // How many events before this one were dropped, because on_event was so slow
  // that 10,000 were waiting.
  uint64_t missed = 0;
};

// Without `group`, `node_id` and `members`, a node is a *private store*: it has
// no network and no sentinel. Its data_dir can later be opened with these three,
// as the only member, and the group can then grow (`join`).
struct Options {
  // A private store that evicts keys at `max_memory`. Should it get a data_dir,
  // it does not sync its log. Add members to make it a shared cache: it has
  // unclean elections after 5 seconds.
  static Options ForCache(size_t max_memory);

  // The group's name. Nodes of different groups refuse each other. 1 to 64 of
  // A-Z a-z 0-9 . - _
  std::string group = {};

  // This node's name: one of those in `members`. Same alphabet.
  std::string node_id = {};

  // "host:port" to listen on, for example "127.0.0.1:7001", or "unix:/path".
  // Empty: this node's address in `members`. A socket file that a killed
  // process left there is replaced. Port 0: any free one, which
  // ServerStatus::port names.
  std::string listen = {};

  // The voting members of the group, this node included: 1 to 7, the same list
  // on all nodes. Use an odd number; an even one tolerates no more failures
  // than one fewer. The list forms the group at its first start: there is no
  // master until all of them are running. After that the members recorded in
  // the log count, which Admin::AddMember and the like change; a member's own
  // address must be the recorded one. With `join`: this node alone.
  //
  // A node that is alone in its group may be opened at another address. If this
  // list has only this node, its port may be 0: the one that it listens on
  // (ServerStatus::address). Once its group has other nodes, it gets the same
  // port at every start from its data_dir.
  std::vector<MemberAddress> members = {};

  // Addresses of nodes in an existing group that this node is to join. It
  // follows the master and serves reads as a newcomer, until Admin::AddMember or
  // AddReadReplica on the master names it. One address that answers is enough:
  // the other nodes are found through it, and from then on the recorded members
  // count, not this list. Same form as an address in `members`; up to 16. With
  // a secret, each must be spelt as in that node's own `members`. This node's own
  // address is skipped, so all nodes can have the same list.
  //
  // Without `join`, nodes without data form a new group as soon as all in their
  // `members` are running (one that is alone there: at once), even if they
  // belonged to a group that has grown since, unless its master finds them
  // first. So after the first change of members, open every node with `join`. If a
  // majority then restarts empty, the group waits for Admin::Recover, or for
  // SentinelOptions::unclean_election_after.
  std::vector<std::string> join = {};

  // This member's former address, if Admin::MoveMember has given it a new one
  // while it was down. Its data_dir does not know of that yet, and is otherwise
  // refused at the new address, because it might be a copy. With this option you
  // vouch that no node will run at the former address again. It does no harm
  // once the member has caught up.
  std::string moved_from = {};

  // With this on all members, nobody has to call AddMember, RemoveMember or MoveMember.
  // This node gets a vote when it has joined. It may be opened with its data_dir at
  // another address, and finds the others through `join`, where a host name stands for all
  // its addresses. The price: a copy of a data_dir is recognized only while the original
  // answers, and only follows until then. Leave it out on a read replica.
  std::optional<AutopilotOptions> autopilot = {};

  // What this node publishes about itself, such as its zone or its other
  // addresses. Every node sees them in NodeStatus::members; only `zone` has a
  // meaning: the autopilot spreads the votes over zones. Up to 16. A name is like that of a group; a value is up to 255
  // printable ASCII characters, without a comma.
  Labels labels = {};

  // Address of another replica from which this node gets the log, instead of
  // from the master. Used only while this node is a read replica
  // (Admin::AddReadReplica). Read replicas in a chain spare the master a stream
  // each, but have each write one step later. While the other replica is down,
  // or does not get the log itself, this node follows the master. Spelt as in
  // that replica's `members`. Empty: the master.
  std::string replicate_from = {};

  // The directory for this node's data, identity and promises. Each node needs
  // its own; it is created if its parent exists. Empty: memory only. A
  // memory-only node that restarts comes back as a newcomer: it votes and
  // counts again once it has copied the group's data and the group has
  // recorded it (NodeStatus::kind is kMember). Restart such nodes one at a
  // time, and wait for that after each: nodes that are down at the same time
  // lose the data that only they held.
  //
  // Never put back an older copy of a node's directory: the node would pretend
  // to have the writes that it has acknowledged since. Give it an empty one.
  // (If the master notices, the node follows without a vote until it is opened again.)
  std::string data_dir = {};

  // Certificates and a shared secret. Without them, anyone who reaches the port
  // can act as a member.
  SecurityOptions security = {};

  SentinelOptions sentinel = {};

  // Among nodes with equal data, a failover prefers the one with the lowest
  // priority. If that one takes part but lacks the last writes, the new master hands over to it
  // when it has caught up, within sentinel.failover_timeout. A member that returns later does not
  // get the role back. 0: this member votes and holds data, but never becomes the master
  // that takes writes, unless it is the only member. Range: 0 to 1000.
  int priority = 100;

  // A master that has not heard from a quorum of the members for this long
  // refuses writes with Ack::kQuorum and kQuorumDurable at once (kUnavailable),
  // instead of letting them time out. It may notice up to an eighth sooner.
  // Range: 20 ms to less than sentinel.down_after. Default: half of
  // sentinel.down_after.
  std::optional<Duration> isolation_timeout = {};

  // Whether such a master refuses all other writes, too. A cut then loses only
  // the writes of one isolation_timeout, but there are no writes while a
  // majority is down. Off: as in Redis, it accepts them for as long as it
  // believes that it is the master, and a failover loses them all.
  bool refuse_writes_when_isolated = false;

  // A master with fewer good replicas than this refuses every write
  // (kUnavailable), so that a master that is cut off soon stops accepting
  // writes that would be lost. A replica is good if it has finished its sync,
  // was heard from within min_replicas_max_lag, and has not closed its
  // connection. A higher number protects more writes, but fewer failed replicas
  // then stop all writes. A new master accepts writes until it has had this
  // many for the first time, but for min_replicas_max_lag at most. Zero: off.
  // Read replicas do not count. Range: 0 to one less than the number of
  // members; with `join`, to 6. SetOptions on a node that is alone takes any number.
  int min_replicas_to_write = 0;

  // A replica that was silent for longer than this is not good. With a shorter
  // time, a master that is cut off without a closed connection loses fewer
  // writes, but a busy machine stops writes sooner. Range: 200 ms to 1 h.
  // (Redis' min-replicas-max-lag, with its default.)
  Duration min_replicas_max_lag = absl::Seconds(10);

  // This option and the next one bound what a master may have accepted that its
  // group does not have yet: the writes of its epoch above the commit position.
  // A failover at that moment would lose them (and hand them back:
  // on_dropped_writes). While a bound is reached, a write waits for the group,
  // up to its time-out. An asynchronous write, or one with a time-out of zero,
  // is refused at once. A bound can be exceeded by one write for each that is
  // in progress at the same time, and by deletes of expired and evicted keys,
  // which count but do not wait. A smaller bound loses less, but makes writers
  // wait sooner for the slowest member of the quorum. NodeStatus::unreplicated
  // shows the present amounts. Zero: off.
  //
  // This one counts the bytes that these records take in the log. Range: any.
  uint64_t max_unreplicated_bytes = 0;
  // Age of the oldest of these records, to within 100 ms. Range: 0, or
  // 10 ms to 1 h.
  Duration max_unreplicated_time = absl::ZeroDuration();

  // Whether this node forwards its writes to the master while it is not the
  // master itself. Broken connections and failovers are retried until the
  // time-out of the write, which is applied only once; any other error is the
  // one that the master returned. Forwarding costs a round trip to the master,
  // and up to a second until this node has the write, too. Off: such a write
  // fails at once, and the error names the master and its address. A master
  // accepts forwarded writes whatever its own setting is. Default: on.
  bool forward_writes = true;

  // The Ack of the writes that are called on this node and name none. It does not apply to
  // the values that a Cache has loaded, or to a Redis port, which has its own. A write fails
  // if the master cannot give this Ack, as if the write had named it.
  Ack default_ack = Ack::kMemory;

  Fsync fsync = Fsync::kEverySecond;

  // Limit for the memory of keys, values and their bookkeeping. The log and all
  // buffers are not included, but follow it: the process grows by at most 1.25
  // times the limit + 24 MiB, and by 64 MiB more with a data_dir (see "Memory" in
  // docs/operations.md). A write may exceed the limit by a few KiB, and
  // writes in progress at the same time also by their own size. At the limit
  // the master evicts what `eviction` allows, and refuses a write for which that
  // is not enough. A replica holds what the master holds, even
  // above its own limit. Zero: no limit.
  //
  // The group remembers the limit of its master. A lower one is overruled, with a
  // MemoryStatus::warning, until all members have it or SetOptions gives it to the
  // master. A limit that SetOptions has raised also outlasts a restart of all nodes
  // with their old options ("Changing options" in docs/operations.md).
  //
  // A replica keeps its old data until a full sync is complete. With a data_dir it frees their
  // memory once both data sets exceed this limit, and reads then return kUnavailable until the
  // sync has ended. Without a data_dir it holds both, so the process needs room for twice the limit.
  size_t max_memory = 0;

  // What is evicted when max_memory is reached. A policy that evicts keys does so
  // whatever their Ack was. Only the master evicts, and replicas follow through the
  // log. Replicas tell it, in batches, which keys they have read; under load, a
  // sample of those. Set the same policy on all nodes. One that would
  // evict keys which the group's policy keeps is overruled like a lower
  // max_memory; meanwhile such a master refuses writes at the limit.
  //
  // Default: kCacheEntries, so no key is evicted; without a max_memory, kNoEviction. But a group
  // or a data_dir that remembers a policy that may evict any key, such as the default of version
  // 0.4, goes on evicting keys: a node that is opened with a max_memory then uses kS3Fifo.
  // MemoryStatus::policy names the policy in force.
  std::optional<Eviction> eviction = {};

  OnStorageFailure on_storage_failure = OnStorageFailure::kRefuseWrites;

  // The number of databases. This option and the next two are the group's: its first master
  // records them in the log, and every node obeys the log. A value changes when all members
  // have been opened with the same new one (see NodeStatus::limits_warning). But `databases`
  // falls only when a node is opened that is alone in its group, and never so far that keys
  // would be lost. Range: 1 to 126. There is one more: kProtectedDatabase.
  int databases = 16;

  // The longest key, and the longest value or element accepted. One write may change 32 such
  // values, but 512 MiB at most. If they are lowered, what is stored stays and is replicated;
  // but a longer key cannot be changed or deleted.
  // Range: 1 to 64 KiB; 1 to 64 MiB.
  size_t max_key_bytes = 64 << 10;
  size_t max_value_bytes = 16 << 20;

  // Size of the part of the log that is kept in memory; a record of more than
  // half of it comes on top. When so much of the log is not yet written to disk, writers wait.
  // Replicas that are further behind are served from disk; without a data_dir
  // they need a full sync. Range: 0, or 1 MiB to 64 GiB.
  //
  // Zero: it follows the data. It is twice their size, between 16 and 64 MiB (or two
  // of the longest values); with a max_memory at most a sixteenth of that, and half as much
  // with a data_dir, but 4 MiB at least.
  // And two seconds after most of the data are gone, as after FlushAll, the log
  // up to there leaves memory, too, if it is larger than what is left of them. With a data_dir, so
  // does all of it after five seconds without a write.
  size_t log_memory_bytes = 0;

  // Size of the part of the log that is kept on disk, so that a replica that
  // was away gets only what it missed, not all data. The log stays shorter if it
  // would take more of its volume than it leaves free, and up to a quarter of it is
  // left free for bursts of writes. The log since the last snapshot is kept in any case. A data_dir takes at most 3.5 times
  // the data, this, and 128 MiB (docs/operations.md). Range: at least 1 MiB.
  uint64_t log_disk_bytes = uint64_t{1} << 30;

  // Whether a master compresses what it sends to replicas. This takes CPU time
  // for every byte, and pays off only on slow links, such as those between
  // sites. Nodes may differ in it.
  bool compress_replication = false;

  // How often, at least, a snapshot of all keys is written to disk, if anything has changed. Until
  // then deleted values can stay on the disk. A node also writes one whenever its log has grown by
  // the size of its data. Each costs as much as writing all data. Range: 100 ms to 7 days.
  Duration checkpoint_period = absl::Hours(24);

  // How long a master waits between two comparisons of its group's copies (Admin::Check). They take
  // half a percent of a core on each node. Without writes, once a day is enough. Range: at least
  // 100 ms; infinite: only on demand.
  Duration check_period = absl::Minutes(10);

  // Whether this node replaces its data by its group's if a majority agrees against them, or if Open
  // finds its data_dir damaged (docs/guarantees.md, "Damage"). It keeps the
  // old files in the folder `damaged` of data_dir while there is room. Off: it only reports, or Open fails.
  bool auto_repair = true;

  // For how long after its first start with a new version of Vigil this node keeps its group at the
  // previous protocol, so that all nodes can still be rolled back (docs/operations.md, "Upgrading").
  // Admin::FinishUpgrade ends that sooner. Without a data_dir, each start counts as the first.
  // Not negative; infinite: until that call.
  Duration rollback_window = absl::Hours(24);

  // Operations that take at least this long are recorded in
  // NodeStatus::slow_log. Timed are batches, transactions, scans, reads of several keys,
  // and calls that go through many bytes or wait for another thread; of the others, one in
  // 128. With a threshold below 1 ms, all writes are timed. Neither the wait for an Ack nor
  // the copy that GetRange makes counts. Zero records all that are timed, infinite none.
  // Not negative.
  Duration slow_log_threshold = absl::Milliseconds(10);

  // How many slow operations are kept: the newest. Range: 0 to 100,000.
  size_t slow_log_length = 128;

  // The longest time that the node's destructor takes, apart from callbacks. A
  // replica may use half of it to forward the writes that it has accepted, and a
  // master to hand over, or get its writes to a quorum. The other half is for the
  // last sync. node.h says what is left behind
  // if the time runs out. A shorter time returns sooner from a disk that hangs,
  // but if it cuts the sync short the next start is slower. Range: 100 ms to
  // 1 h.
  Duration close_timeout = absl::Seconds(20);

  // How many operations of Node::async() may be in progress or waiting for
  // their callback. Further ones are refused. Each takes about 0.5 KiB, and
  // what its callback holds. Range: 1 to 10,000,000.
  size_t max_async_operations = 100'000;

  // The procedures that Call() can run while this node is master, by name (procedure.h). The node
  // has them before it can become master, and for as long as it is open. So one may run before Open
  // returns, and what it captures must outlive the node. None may be empty.
  std::map<std::string, Procedure> procedures = {};

  // Receives the lines of the node's log, one at a time and in order, on a thread
  // that does nothing else. It must not call the node. If it is so slow that 256
  // lines wait, the oldest are dropped, as is a line for which it throws; they
  // are counted in NodeStatus::dropped_log_lines, and in a warning when it has
  // caught up. Empty: warnings go to standard error, up to ten a minute.
  std::function<void(LogSeverity, std::string_view)> logger = {};

  // Receives the progress of long operations (load, full sync, backup), about
  // ten times a second and at their end. Runs on a thread of its own, like
  // `logger`, and must not call the node. The work does not wait for it: if it
  // is slow, it misses older reports.
  std::function<void(const TaskStatus&)> on_progress = {};

  // Sentinel events as they happen, in order, on the node's callback thread.
  // May call the node; must not destroy it.
  std::function<void(const Event&)> on_event = {};

  // Called with the writes of this node that its group does not have. They are
  // found when the node follows a new master (dropped_writes.h). Runs on the
  // node's callback thread. If the process ends before the call returns, if it
  // throws, or if the disk has failed, it is repeated after the next start, if there is a
  // data_dir. May call the node; must not destroy it. Empty: such writes are
  // only in the file, if there is a data_dir.
  std::function<void(const DroppedWrites&)> on_dropped_writes = {};

  bool is_private() const { return group.empty() && node_id.empty() && members.empty(); }

  // `eviction`, or its default in a new group or store.
  Eviction eviction_policy() const;

  // kInvalidArgument names an option that is out of range.
  absl::Status Validate() const;
};

// The options that can change while a node runs (Redis' CONFIG SET). An option that is not
// set keeps its value. Meanings and ranges are those above.
//
//   node->admin().SetOptions({.max_memory = 1 << 30, .down_after = absl::Seconds(3)});
struct OptionChanges {
  // A new limit never begins the eviction of keys: a node that was opened without a limit
  // and without a policy evicts only entries of caches, unless `eviction` is set, too. What
  // is above a lowered limit is evicted in the background. The log and the
  // buffers keep the sizes that they got from the limit at Open.
  std::optional<size_t> max_memory = {};
  // A new policy begins without knowing which keys were used. The call visits
  // every key, and meanwhile blocks a 64th of them at a time.
  std::optional<Eviction> eviction = {};

  std::optional<int> min_replicas_to_write = {};
  std::optional<Duration> min_replicas_max_lag = {};
  std::optional<uint64_t> max_unreplicated_bytes = {};
  std::optional<Duration> max_unreplicated_time = {};

  std::optional<Duration> slow_log_threshold = {};
  std::optional<size_t> slow_log_length = {};

  std::optional<int> priority = {};
  // Those of SentinelOptions. The heartbeat and the time-outs of replication
  // follow down_after.
  std::optional<Duration> down_after = {};
  std::optional<Duration> failover_timeout = {};
  std::optional<int> quorum = {};  // 0: a majority

  std::optional<Labels> labels = {};  // replaces all of them

  // For the writes that begin after the call. Two things stay as Fsync::kAlways at Open has
  // decided: a node that had it goes on syncing each record, though its writes no longer
  // wait for that; and only such a node votes at once after a power cut.
  std::optional<Fsync> fsync = {};
};

// Values by the names of the members of Options and SentinelOptions.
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

// All options but `security` and the callbacks.
OptionTexts FormatOptions(const Options& options);

// kInvalidArgument: a name is not that of a member of OptionChanges, or a text
// is not a value of its type. Ranges are checked by NodeAdmin::SetOptions.
absl::StatusOr<OptionChanges> ParseOptions(const OptionTexts& texts);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_OPTIONS_H_
