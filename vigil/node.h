// Node: a private store, or one member of a group, in this process. Store (store.h) declares the
// everyday calls. This header adds the calls that only a node offers.
//
// Every node serves reads from its own memory. Writes go to the master; a replica forwards them to
// it (Options::forward_writes). The nodes also watch each other, and together they promote a
// replica when the master dies.
//
// Thread-safety: all methods may be called from any thread, including from callbacks. Plain reads
// and status() do not wait. Writes, and reads that ask for freshness, wait no longer than their
// time-out, with two exceptions: such a read may take half a second more, and a write that
// back-pressure holds up while this node loses its role may take its time-out twice.
//
// Callbacks: the node's callback thread runs them, one at a time. So a callback must never wait for
// something that another callback delivers, such as the result of a call of async(). Only
// Options::logger and on_progress run on other threads; they must not call the node. These threads
// end when they are idle, so thread_local objects may not last from one call to the next.
// If a callback throws on one of these threads, the exception is caught, logged, and counted in
// NodeStatus::callback_exceptions. The call counts as delivered, and a subscription continues. A
// function that runs on the caller's thread, such as the body of a transaction, throws to the
// caller.
//
// Lifetime: stop your own threads before you destroy the node, and never destroy a node in one of
// its own callbacks. Apart from waiting for a running callback, the destructor takes at most
// Options::close_timeout:
//   1. It waits for forwarded writes and for default pops, for up to half of close_timeout.
//   2. It cancels the calls that are still waiting, and waits for the running callback to return.
//      After that only logger and on_progress are called, until the destructor returns.
//   3. A master spends up to half of close_timeout handing over (Admin::Failover). If the other
//      members are no quorum by themselves, the master instead waits until a quorum holds the
//      writes that it has accepted.
//   4. The log is synced. So a planned stop loses no write if the other members are up.
//   5. logger and on_progress get the rest of close_timeout, or half a second. A call of theirs
//      that has not returned by then is abandoned.
//
// If the disk hangs, the node's threads, its directory and perhaps its port stay in use until the
// disk responds. Unsynced data are then left as a crash would leave them.
//
// exit(), or the return from main, closes a node that is still open in the same way, before the
// static objects that are older than the node are destroyed.
// From then on reads still work, and writes return kCancelled.
//
// fork(): the node belongs to the parent. In the child every call returns kFailedPrecondition
// ("opened before fork"), or does nothing if it returns no status. The child may destroy the node
// and its handles, exit, or exec.
#ifndef VIGIL_NODE_H_
#define VIGIL_NODE_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/admin.h"
#include "vigil/async.h"
#include "vigil/freshness.h"
#include "vigil/operation.h"
#include "vigil/options.h"
#include "vigil/status.h"
#include "vigil/store.h"
#include "vigil/task.h"
#include "vigil/transaction.h"
#include "vigil/values.h"

#pragma GCC visibility push(default)
namespace vigil {

class Node : public Store {
 public:
  // Loads the data and joins the group. Blocks while the data are loaded, and returns as soon as
  // the other nodes can reach this one. A master may not be known yet. Plain reads are kUnavailable
  // until the node has caught up with a master; WaitUntilReady waits for that.
  //
  // Open({}) makes a private store (options.h). A private store is master when Open returns, and so
  // is any node that is alone in its group.
  //   kInvalidArgument     an option is out of range, or the certificates and
  //                        keys cannot be read or do not fit together
  //   kUnavailable         the address cannot be listened on
  //   kFailedPrecondition  the directory is in use, or belongs to another group
  //                        or node, or to a group whose members have other
  //                        names or addresses; or this process is a fork of
  //                        one that used nodes (docs/in_your_server.md); or
  //                        OpenSSL does not work, which a group needs
  //   kResourceExhausted   the process lacks descriptors, threads or memory;
  //                        the message names the limit
  //   kPermissionDenied    the directory cannot be created or written
  //   kResourceExhausted   the disk is full; free some space and try again
  //   kDataLoss            the directory is damaged; no data were discarded
  //   kInternal            the disk failed
  //   kDeadlineExceeded    task.timeout has passed
  //   kCancelled           task.cancel was requested
  // After kDeadlineExceeded or kCancelled the directory may stay in use until the disk answers.
  static absl::StatusOr<std::unique_ptr<Node>> Open(const Options& options,
                                                    const TaskOptions& task = {});

  // --- Reads. They have the same guarantees and errors as the reads of Store.

  using Store::Get;
  absl::StatusOr<FreshValue> Get(OneString key, const Freshness& freshness,
                                 const ReadOptions& options = {},
                                 std::optional<Duration> timeout = {}) const override;
  // Like Get, but does not copy long values. Worth it above a few KiB.
  absl::StatusOr<PinnedValue> GetPinned(OneString key, const ReadOptions& options = {}) const;

  absl::Status Scan(const ScanOptions& options, const PageVisitor& visit) const override;
  // Returns one page of a scan, and a cursor for the next call. A cursor is valid only on this
  // node, until the node is destroyed. On another node it points to an arbitrary place.
  absl::StatusOr<ScanPage> Scan(const ScanOptions& options = {}) const;
  // Returns a random key, or kNotFound if the database is empty. Normally each key has about the
  // same probability. For a small database in a store with millions of keys, the call may take
  // milliseconds, and returns some keys far more often than others.
  absl::StatusOr<std::string> RandomKey(const ReadOptions& options = {}) const;

  // Calls `visit`, under no lock and in no particular order, for every key that exists during the
  // whole call. Like Scan, this is not a snapshot. A key that is written meanwhile may or may not
  // be visited, so the call may see only some of the keys of a batch.
  absl::Status ForEach(const std::function<void(std::string_view key, const Value&)>& visit,
                       const ReadOptions& options = {}) const;

  // Waits until this node's data are as fresh as `freshness` asks for, and calls `read`, which may
  // read anything on this node. For those reads, `freshness` replaces Options::max_staleness.
  // Returns what `read` saw, as a token for Freshness::AtLeast on any
  // node. With Linearizable() each read inside `read` is linearizable. If the master changes
  // meanwhile, or a sync replaces the data, `read` may run again; what it saw counts only if this
  // returns OK. It runs on the caller's thread, under no lock.
  //   kUnavailable        no master is in reach, or it cannot reach a quorum,
  //                       or this node has freed its data for a full sync
  //   kDeadlineExceeded   the data were not as fresh within `timeout`
  //   kAborted            kAtLeast: a failover has lost that write
  //   kInvalidArgument    kAtLeast: the position has an epoch, but no leader
  //   kResourceExhausted  thousands of such reads are waiting already, because
  //                       a disk hangs
  //   kCancelled          the node is being destroyed
  [[nodiscard]] absl::StatusOr<ReadPoint> Read(const Freshness& freshness,
                                               const std::function<void()>& read,
                                               std::optional<Duration> timeout = {}) const;

  // --- The node and its group.

  // Waits until this node is the master, or is linked to the master and has all that the master had
  // when they connected, and until plain reads work (Options::max_staleness). So its reads see
  // every write that was acknowledged before Open.
  //   kDeadlineExceeded  the message says what is missing
  //   kCancelled         the node is closed
  absl::Status WaitUntilReady(Duration timeout = absl::Seconds(30));

  // Shuts the node down as the destructor does. OK means that all its data are synced, if it has a
  // data_dir. Other threads may continue to call the node: reads see its last data within
  // max_staleness, and writes
  // return kCancelled. Only the destructor releases the memory and the directory. Idempotent.
  //   kDeadlineExceeded    the disk did not answer within close_timeout
  //   kFailedPrecondition  called from a callback; the node stays open
  //   kUnavailable         the data are synced, but invalidations of a Cache could not be delivered
  //   others               the disk failed, or is full
  absl::Status Close();

  // Returns the administrative interface: members, handover, recovery, backups, options and
  // certificates (admin.h). The result is valid as long as the node.
  NodeAdmin& admin();

  // Reports to the group whether the application in this process is healthy. While `health` is not
  // OK, this node hands the master role over, and is not chosen as master. The node continues to
  // replicate, vote, serve reads and forward writes. If no healthy member can be master, this node
  // stays or becomes master anyway.
  //
  // Does not wait. The error is logged. A node starts out healthy, and does not reclaim the master
  // role when it becomes healthy again. Has no effect in a private store.
  void SetHealth(const absl::Status& health);

  // Returns this node's role and the current master, without waiting. OnRole reports each change.
  // Do not use the role for leader election: a master that is cut off still reports kMaster after
  // the other members have replaced it. Use WhileLeader (vigil/recipes/leader.h) instead.
  RoleView role() const;
  // Returns everything that the node reports about itself. Each part is current at the time of the
  // call. The call reads every shard and every histogram, so make it at most a few times a second.
  NodeStatus status() const;

  // Calls `listener` with the present view at once and with the latest view after each change, one
  // call at a time, on the node's callback thread, under no lock. Level-triggered: a slow listener
  // misses views in between, never the last one.
  [[nodiscard]] Subscription OnRole(std::function<void(const RoleView&)> listener);

  // Calls `listener` with each event from now on, as Options::on_event is called.
  [[nodiscard]] Subscription OnEvent(std::function<void(const Event&)> listener);

 private:
  friend class HookedNode;  // The base of every actual node (internal/hooks.h).
  Node(Ack default_ack, Duration default_timeout) : Store(default_ack, default_timeout) {}
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_NODE_H_
