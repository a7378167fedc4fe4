// Node: a private store, or one member of a group, in this process. Its everyday calls are
// those of Store (store.h); here is what only a node can do.
//
// Every node serves reads from its own memory. Writes go to the master; a
// replica forwards them to it (Options::forward_writes). The nodes also watch
// each other, and together they promote a replica when the master dies.
//
// Thread-safety: all methods may be called from any thread, including from
// callbacks. Plain reads and status() do not wait. Writes, and reads that ask
// for freshness, wait no longer than their time-out, with two exceptions: such
// a read may take half a second more, and a write that back-pressure holds up while
// this node loses its role may take its time-out twice.
//
// Callbacks: the node's callback thread runs them, one at a time. So a
// callback must never wait for something that another callback delivers, such
// as the result of a call of async(). Only Options::logger and on_progress run
// on other threads; they must not call the node. These threads end when they
// are idle, so thread_local objects may not last from one call to the next.
// If a callback throws on one of them, the exception is caught, logged, and counted
// in NodeStatus::callback_exceptions; the call counts as made, and a subscription
// goes on. What runs on the caller's thread, such as a loader, throws to the caller.
//
// Lifetime: stop your own threads before you destroy the node. The destructor
// first lets the writes that are being forwarded to the master end, for up to half
// of Options::close_timeout. It cancels the calls that still wait, and waits for
// the running callback to return; after that only logger and on_progress are still
// called, until it returns. Apart from that callback it takes at most
// close_timeout: a master spends up to
// half of it handing over (Admin::Failover), or, if the others are no quorum without
// it, waiting until a quorum holds the writes that it accepted. Then the log is
// synced. So a planned stop loses no write if the other members are
// up. If the disk hangs, the threads and the directory of the node, and perhaps
// its port, stay in use until the disk answers, and unsynced data are left as a
// crash would leave them. The rest of that time, or half a second, is for logger
// and on_progress; a call of theirs that has not returned by then is left
// behind. Never destroy a node in one of its own callbacks.
//
// exit(), or the return from main, closes a node that is still open in the same
// way, before the static objects that are older than the node are destroyed.
// From then on reads still work, and writes return kCancelled.
//
// fork(): the node belongs to the parent. In the child every call returns
// kFailedPrecondition ("opened before fork"), or does nothing if it returns no
// status. The child may destroy the node and its handles, exit, or exec.
#ifndef VIGIL_NODE_H_
#define VIGIL_NODE_H_

#include <functional>
#include <memory>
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
  // Open({}) makes a private store (options.h). It is master when Open returns,
  // and so is any node that is alone in its group.
  //
  // Loads the data and joins the group. Returns as soon as the node serves
  // reads and the other nodes can reach it. A master may not be known yet, and
  // the reads of a node without data are kUnavailable until it has caught up
  // with one. Blocks while the data are loaded.
  //   kInvalidArgument     an option is out of range, or the certificates and
  //                        keys cannot be read or do not fit together
  //   kUnavailable         the address cannot be listened on
  //   kFailedPrecondition  the directory is in use, or belongs to another group
  //                        or node, or to a group whose members have other
  //                        names or addresses; or this process is a fork of
  //                        one that used nodes (docs/guide.md)
  //   kResourceExhausted   the process lacks descriptors, threads or memory;
  //                        the message names the limit
  //   kPermissionDenied    the directory cannot be created or written
  //   kResourceExhausted   the disk is full; free some space and try again
  //   kDataLoss            the directory is damaged; no data were discarded
  //   kInternal            the disk failed
  //   kDeadlineExceeded    task.timeout has passed
  //   kCancelled           task.cancel was requested. After both, the directory
  //                        may stay in use until the disk answers
  static absl::StatusOr<std::unique_ptr<Node>> Open(const Options& options,
                                                    const TaskOptions& task = {});

  // --- Writes

  // Update for event loops: applies the transaction here and now, or not at all.
  // It is never forwarded, and waits neither for back-pressure nor for its Ack
  // (TransactResult::pending). Over one key it costs little more than Get or Set.
  // Errors, with nothing applied, whether or not the body has run; ReasonOf tells
  // more:
  //   kFailedPrecondition  this node is not the master, and not read_only; or
  //                        the body has called a node
  //   kUnavailable         also: the body ran for too long (busy_after); or, if
  //                        read_only, this node lacks its data
  //   kInvalidArgument     a key was not declared, a database does not exist,
  //                        the transaction is too large, or its Acks or
  //                        time-outs do not go together
  //   others               the body's, and those of all writes
  // Only kDeadlineExceeded, unless it is the body's, means that the outcome is
  // unknown: this node lost its role and regained it during the call.
  absl::StatusOr<TransactResult> Transact(Items<KeyName> keys, Transaction::Body body,
                                          const TransactOptions& options = {});

  // How many other members (no read replicas) are known to hold this write: the
  // answer of Redis' WAIT. Does not wait; Wait with Ack::Replicas does. 0 unless this node is the
  // master, and has the write.
  int CountReplicas(const LogPosition& write) const;

  // --- Reads, with the guarantees and errors of those of Store.

  using Store::Get;
  absl::StatusOr<FreshValue> Get(std::string_view key, const Freshness& freshness,
                                 const ReadOptions& options = {},
                                 Duration timeout = absl::Seconds(5)) const override;
  // Like Get, but does not copy long values. Worth it above a few KiB.
  absl::StatusOr<PinnedValue> GetPinned(std::string_view key,
                                        const ReadOptions& options = {}) const;
  // Marks the key as used, for eviction, and returns whether it exists. Exists,
  // Inspect and TimeToLive do not mark it, as in Redis. A replica tells the
  // master a moment later.
  absl::StatusOr<bool> Touch(std::string_view key, const ReadOptions& options = {}) const;

  absl::Status Scan(const ScanOptions& options, const PageVisitor& visit) const override;
  // One page of such a scan, and a cursor for the next call.
  // A cursor is valid on this node only, until the node is destroyed; elsewhere
  // it points to an arbitrary place.
  absl::StatusOr<ScanPage> Scan(const ScanOptions& options = {}) const;
  // Returns any key, each with about the same probability. kNotFound: the
  // database is empty. For a small database in a store with millions of keys it
  // takes up to milliseconds, and returns some keys far more often than others.
  absl::StatusOr<std::string> RandomKey(const ReadOptions& options = {}) const;

  // Calls `visit`, under no lock, for every key that exists during the whole
  // call, in no order. Keys written meanwhile may or may not be visited, also
  // those of one batch: like Scan, this is no snapshot.
  absl::Status ForEach(const std::function<void(std::string_view key, const Value&)>& visit,
                       const ReadOptions& options = {}) const;

  // Waits until this node's data are as fresh as `freshness` asks for, and
  // calls `read`, which may read anything on this node. Returns what `read`
  // saw, as a token for Freshness::AtLeast on any node. With Linearizable()
  // each read inside `read` is linearizable. If the master changes meanwhile,
  // or a sync replaces the data, `read` may run again; what it saw counts only
  // if this returns OK. It runs on the caller's thread, under no lock.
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
                                               Duration timeout = absl::Seconds(5)) const;

  // Hands all writes so far to the operating system, so that they survive if this
  // process is killed; the node does that by itself within about a millisecond. As
  // RocksDB's FlushWAL: one write call on this thread, and no sync. Without a
  // data_dir it does nothing.
  //   kResourceExhausted  the volume is full; the node hands them over once there is space
  //   others              as NodeStatus::health
  [[nodiscard]] absl::Status PersistLog();

  // --- The node and its group.

  // Waits until this node is the master, or is linked to the master and has all that the master
  // had when they connected. So its reads see every write that was acknowledged before Open.
  //   kDeadlineExceeded  the message says what is missing
  //   kCancelled         the node is closed
  absl::Status WaitUntilReady(Duration timeout = absl::Seconds(30));

  // Ends the node as the destructor does. OK: all that it holds is synced, if it has a
  // data_dir. Other threads may go on calling it: reads see its last data, and writes are
  // kCancelled. Memory and directory are freed by the destructor. Idempotent.
  //   kDeadlineExceeded    the disk did not answer within close_timeout
  //   kFailedPrecondition  called from a callback; the node stays open
  //   others               the disk failed, or is full
  absl::Status Close();

  // What an operator calls: members, handover, recovery, backups, options and
  // certificates (admin.h). Lifetime: the node's.
  NodeAdmin& admin();

  // Tells the group whether the application in this process works. While `health`
  // is not OK, this node hands over if it is master, and is not chosen as one. It
  // goes on replicating, voting, reading and forwarding. If no healthy member can
  // take over, it stays or becomes master all the same. Does not wait. The error
  // is logged. A node is opened healthy, and does not take the role back when it
  // is healthy again. No effect in a private store.
  void SetHealth(const absl::Status& health);

  // This node's role, and who the master is. Does not wait. OnRole reports each
  // change. Do not elect a leader with it: a master that is cut off still says master
  // after the others have replaced it. Use WhileLeader (vigil/recipes/leader.h).
  RoleView role() const;
  // Everything that the node reports about itself, each part true at this
  // moment. Made for people and monitoring, a few times a second: it looks at
  // every shard and every histogram.
  NodeStatus status() const;

  // Calls `listener` with the present view at once and with the latest view
  // after each change, one call at a time, on the node's callback thread, under
  // no lock. Level-triggered: a slow listener misses views in between, never
  // the last one.
  [[nodiscard]] Subscription OnRole(std::function<void(const RoleView&)> listener);

  // Calls `listener` with each event from now on, as Options::on_event is called.
  [[nodiscard]] Subscription OnEvent(std::function<void(const Event&)> listener);

 private:
  friend class HookedNode;  // every node is one (internal/hooks.h)
  explicit Node(Ack default_ack) : Store(default_ack) {}
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_NODE_H_
