// What the Redis port and vigil-server need of a node beyond the API. This header is not installed,
// but a shared libvigil exports what it declares.
#ifndef VIGIL_INTERNAL_HOOKS_H_
#define VIGIL_INTERNAL_HOOKS_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/node.h"
#include "vigil/witness.h"

namespace vigil {
class CacheService;
struct ClientRuntime;   // Defined in client/client_runtime.h.
class ReplicationPort;  // Defined in write/replication_port.h.
}  // namespace vigil

#pragma GCC visibility push(default)
namespace vigil {

class CacheNode;
class Client;
struct ClientOptions;

// The result of HookedNode::Transact.
struct CommitResult {
  Receipt receipt;       // The end of the log if nothing changed. Empty if read_only was set.
  bool changed = false;  // True if the transaction wrote or published something.
  // True if the transaction has not reached its Ack yet or, with Fsync::kAlways, is not synced yet.
  // Wait for `receipt` and `ack` before reporting success. Waiting for the last of several receipts
  // of one epoch covers them all.
  bool pending = false;
  Ack ack = Ack::kMemory;  // The strongest Ack that the options or any write requested.
  bool popped = false;     // True if the transaction has popped elements from a collection.
};

// The values of these three Options fields that are in force in the group.
struct LimitsInForce {
  int databases = 0;
  size_t max_key_bytes = 0;
  size_t max_value_bytes = 0;
};

// The internal interface of a node. Every node that Node::Open returns is a HookedNode.
class HookedNode : public Node {
 public:
  // A non-blocking form of Update, for event loops. Applies the transaction on this node
  // immediately, or not at all. The transaction is never forwarded, and waits neither for
  // back-pressure nor for its Ack (CommitResult::pending). Returns the errors of Update. The outcome
  // is unknown only after a kDeadlineExceeded that did not come from the body. That error means that
  // this node lost and regained the master role during the call.
  //
  // If `manual_flush` is true, the caller promises to call PersistLog soon, perhaps once for many
  // transactions, so the node need not wake its own thread (like RocksDB's manual_wal_flush). If
  // nobody calls PersistLog, a write with Ack::kMemory reaches the operating system after about
  // 200 ms.
  virtual absl::StatusOr<CommitResult> Transact(Items<KeyName> keys, Transaction::Body body,
                                                const TransactOptions& options = {},
                                                bool manual_flush = false) = 0;

  // Hands all writes so far to the operating system, so that they survive if this process is
  // killed. The node also does that by itself, within about a millisecond. Like RocksDB's FlushWAL,
  // this makes one write() call on the caller's thread, and does not sync. Without a data_dir it
  // does nothing.
  //   kResourceExhausted  the volume is full; the node hands them over once there is space
  //   others              as NodeStatus::health
  [[nodiscard]] virtual absl::Status PersistLog() = 0;

  // Returns how many other members are known to hold `write`, like the reply of Redis' WAIT. Read
  // replicas do not count. Returns 0 unless this node is the master and has the write.
  virtual int CountReplicas(const LogPosition& write) const = 0;
  virtual const ReplicationPort& replication_port() const = 0;

  // Like Async::Wait, but bypasses the callback thread. `done` runs on any thread, possibly under
  // locks, so it must only signal and must not call a node. If WaitInline returns an error, `done`
  // is not called.
  virtual absl::Status WaitInline(const Receipt& receipt, Ack ack, Duration timeout,
                                  absl::AnyInvocable<void(absl::Status)> done) = 0;

  // Implements PopOptions::wait for an event loop. Calls `wake` whenever the caller should check
  // `keys` on this node: once immediately, and whenever one of the keys or the role may have
  // changed.
  //
  // Among the waiters that name the same wait `queue` for a key, only the oldest is woken, until it
  // ends its subscription. Handles use the queues "list", "zset", and "group NAME" for a consumer
  // group. An empty name means no queue. `wake` runs on any thread, under locks. It must only
  // signal, and must not throw, call a node or end a subscription.
  [[nodiscard]] virtual Subscription WakeOnChange(absl::Span<const KeyName> keys,
                                                  std::string_view queue,
                                                  std::function<void()> wake) = 0;

  // A synchronous form of Watch. `listener` is notified of each key that changes on this node,
  // before anybody can read the change. It runs on the thread that applies the change, with the
  // same restrictions as `wake` above.
  //   - `key` is nullopt if any key may have changed.
  //   - `by_command` is false if the change is an expiry, an eviction or a rewind.
  //   - `of_cache` is true if cache entries have changed. `key` is then the entry's key in
  //     kCacheDatabase, or engine::kAnyCacheEntry if a tag or a whole cache was invalidated.
  using KeyListener =
      std::function<void(std::optional<std::string_view> key, bool by_command, bool of_cache)>;
  [[nodiscard]] virtual Subscription ListenToKeys(KeyListener listener) = 0;

  // Applies writes that come from an external system which this store replicates, such as a Redis
  // (see ExternalReplicaState). Works like Update with all_keys, but is never forwarded. Unlike
  // other transactions, the body may write to such a store, may read while the store is loading,
  // and sees expired keys and fields.
  virtual absl::StatusOr<Receipt> UpdateFromSource(Transaction::Body body,
                                                   TransactOptions options) = 0;

  // Makes a master refuse all writes except UpdateFromSource, on every port (Reason::kNoReplicas).
  // `reason` becomes NodeStatus::unavailable_reason. An empty `reason` resumes writes.
  virtual void SuspendWrites(std::string reason) = 0;
  // Sets NodeStatus::alarm. The node keeps each distinct text in memory. Thread-compatible.
  virtual void SetAlarm(const std::string& alarm) = 0;

  // Returns a checksum over all keys with their values, versions and expiries, or 0 if there are no
  // keys. Nodes with the same data have the same digest. The call reads all data while writers
  // continue.
  virtual absl::StatusOr<uint64_t> Digest() const = 0;

  // Returns an error if the node has failed and can safely be restarted now, and OK otherwise. The
  // call is cheap and does not allocate.
  virtual absl::Status ReasonToRestart() const = 0;

  // Lets Call() run `procedure` while this node is master, until the subscription ends. It is for
  // the Redis port, which starts after its node. An application uses Options::procedures, which a
  // node has before it can become master.
  // kAlreadyExists: the name is taken. kInvalidArgument: `procedure` is empty.
  virtual absl::StatusOr<Subscription> RegisterProcedure(std::string_view name,
                                                         Procedure procedure) = 0;

  // Returns whether Options::fsync is currently kAlways. This is cheaper than GetOptions.
  virtual bool SyncsEachWrite() const = 0;

  // Returns the limits in force in the group, which may change at any time. GetOptions returns the
  // limits that this node was configured with.
  virtual LimitsInForce limits() const = 0;
  // Returns Options::eviction, or the default that applies in this group.
  virtual Eviction eviction() const = 0;

 protected:
  HookedNode(Ack default_ack, Duration default_timeout) : Node(default_ack, default_timeout) {}
};

inline HookedNode& Hooks(Node& node) { return static_cast<HookedNode&>(node); }
inline const HookedNode& Hooks(const Node& node) { return static_cast<const HookedNode&>(node); }

// Like HookedNode::ListenToKeys. When the node gains or loses its group, any key may have changed.
[[nodiscard]] Subscription ListenToKeys(CacheNode& node, HookedNode::KeyListener listener);
std::shared_ptr<CacheService> CachesOf(CacheNode& node);

// The internal interface of a witness. Every witness that Witness::Start returns is a HookedWitness.
class HookedWitness : public Witness {
 public:
  // Probes the nodes now, ahead of the next regular ping. Does not wait.
  virtual void Refresh() = 0;

  // Requests a failover regardless of what other witnesses see, as SENTINEL FAILOVER does. A master
  // that still answers its replicas hands over. The call does not wait, and the request is
  // abandoned after 15 seconds. If `epoch` is taken from a WitnessReport, the call does nothing
  // when the master of that epoch has already been replaced.
  virtual void ForceFailover(uint64_t epoch) = 0;
};

inline HookedWitness& Hooks(Witness& witness) { return static_cast<HookedWitness&>(witness); }

// Returns `options` with its limits replaced by `limits`.
inline Options WithLimits(Options options, const LimitsInForce& limits) {
  options.databases = limits.databases;
  options.max_key_bytes = limits.max_key_bytes;
  options.max_value_bytes = limits.max_value_bytes;
  return options;
}
inline Options OptionsInForce(Node& node) {
  Options options = WithLimits(node.admin().GetOptions(), Hooks(node).limits());
  options.eviction = Hooks(node).eviction();
  return options;
}

// Like Async::Call, for an argument that contains key versions which were read at the log position
// `read_at`. A version is a log index, so a failover that loses records, or a SwapDatabases, can
// give a key the same version with another value. Returns kAborted if that may have happened since
// `read_at`.
Deferred<CallResult> CallAt(Async& async, const LogPosition& read_at, std::string_view name,
                            Items<KeyName> keys, std::string_view argument,
                            const CallOptions& options);

// Returns the calling thread's index into per-thread arrays: ThisThreadSlot() of
// engine/concurrency/thread_slot.h. Other libraries must use this wrapper, because the indexes are
// assigned inside libvigil.
int OwnThreadSlot();

// Lets a long body of Transact commit its work so far, and continue as a new transaction under the
// same locks. Invalidates every ValueView that Get has returned. If the result's `changed` is
// false, the receipt is empty.
//
// Returns nullopt if an intermediate commit is not possible now, for example because another thread
// waits for a lock. The body must then return at once, and its work since the last commit is
// handled like any transaction. So the body may run again, and must then resume from the last
// commit.
std::optional<CommitResult> CommitAndContinue(Transaction& transaction);

// Invalidates every ValueView that Get has returned. When Get reads a value that the transaction
// itself has written, it copies the value, and the transaction keeps that copy for the view. Call
// this between the steps of a long body to free those copies.
// REQUIRES: `transaction` belongs to a node, not to a client.
void ReleaseViews(Transaction& transaction);

// Lets the transaction refer to values within `bytes` without copying them, until the next call of
// Borrow.
// REQUIRES: `bytes` outlives the call that runs the body.
// REQUIRES: `transaction` belongs to a node, not to a client.
void Borrow(Transaction& transaction, std::string_view bytes);

// Returns whether the transaction has popped elements from a collection.
// REQUIRES: `transaction` belongs to a node, not to a client.
bool HasPopped(Transaction& transaction);

// Whether this node is a master that holds more than Options::max_memory and may not evict, as
// after the limit was lowered. A transaction that adds data is then likely to fail with
// Reason::kOutOfMemory, so the body can spare itself the work.
// REQUIRES: `transaction` belongs to a node, not to a client.
bool OverMemoryLimit(Transaction& transaction);

// Sets whether later reads mark their keys as used for the eviction policy. By default they do.
// REQUIRES: `transaction` belongs to a node, not to a client.
void SetReadsTouch(Transaction& transaction, bool touch);

// What WatchKey saw of a key. Lifetime: may outlive the node.
struct WatchedKey {
  KeyName key() const { return {name, {database}}; }

  std::string name;
  int database = 0;
  std::shared_ptr<const void> seen;  // An engine::KeyWatch, or null if there is no such database.
};

// These implement Redis' WATCH. In a later transaction on the same node, HasChanged returns whether
// the key was written, deleted, flushed or evicted, or has expired, since WatchKey. A key that was
// created and deleted again counts as changed. A swap of its database and a full sync also count as
// changes. Both functions ignore the writes of the calling transaction.
// REQUIRES: `transaction` belongs to a node, not to a client, and has declared the key.
WatchedKey WatchKey(Transaction& transaction, const KeyName& key);
bool HasChanged(Transaction& transaction, const WatchedKey& watched);

// These work like IncrementFloat, but the numbers are text, so they may have more digits than a
// double (INCRBYFLOAT, HINCRBYFLOAT).
absl::StatusOr<WriteResult<std::string>> IncrementDecimal(const KeyHandle<WriteCommands>& key,
                                                          std::string_view delta);
absl::StatusOr<WriteResult<std::string>> IncrementDecimal(const HashHandle<WriteCommands>& hash,
                                                          std::string_view field,
                                                          std::string_view delta);

struct CommonSubsequence {
  // A run of bytes that is contiguous in both strings.
  struct Run {
    int64_t offset = 0;
    int64_t other_offset = 0;
    int64_t size = 0;
  };

  std::vector<Run> runs;  // Ordered by offset.
  std::string bytes;      // The concatenation of all runs.
};

// Returns the longest common subsequence of two strings (LCS). A missing key counts as an empty
// string. Time and memory grow with the product of the two sizes. A product above about 2^27 fails
// with Reason::kTooLarge.
absl::StatusOr<CommonSubsequence> LongestCommonSubsequence(const KeyHandle<WriteCommands>& key,
                                                           std::string_view other_key);

// One line of a section of InfoText. InfoFields returns all lines of a section.
struct InfoField {
  std::string name;
  std::string value;
};
std::vector<InfoField> InfoFields(const NodeStatus& status, std::string_view section);

// If `status` comes from a default pop or a procedure that popped elements and then missed its Ack,
// returns the pop's tuple or the procedure's result. Otherwise returns nullopt. A replica's Redis port
// forwards LPOP to the master as a procedure. The elements are removed even if the Ack is missed, so
// they would be lost unless the port replies with them.
std::optional<std::string> UnconfirmedResultOf(const absl::Status& status);

// A store can be the *external replica* of another system, such as a Redis that it follows. That
// system alone then decides which keys exist. An external replica does not delete expired keys
// (though readers do not see them), ignores max_memory, and refuses all writes except
// UpdateFromSource (Reason::kExternalReplica). This state is stored and replicated like a key.
struct ExternalReplicaState {
  enum class Phase {
    kOff,
    kLoading,  // the copy is incomplete, so reads get Reason::kLoading
    kFollowing,
  };
  Phase phase = Phase::kOff;
  // How far the other system's data have been copied, such as a replication offset. The caller
  // chooses the format. At most 1 KiB.
  std::string offset = {};
};

// These read and change the ExternalReplicaState. A new state goes into the same log record as the
// transaction's writes, so after any crash or failover its `offset` matches the data exactly.
// REQUIRES: `transaction` comes from UpdateFromSource.
ExternalReplicaState GetExternalReplica(Transaction& transaction);
absl::Status SetExternalReplica(Transaction& transaction, const ExternalReplicaState& state);

// Reads the files that `tls` names, and returns OK if a node would start with these certificates.
absl::Status CheckCertificates(const TlsOptions& tls);

// Starts threads that any number of clients and witnesses can share, as they do in a sentinel
// process. The threads end when all their users and all copies of the result are destroyed. A slow
// callback delays the callbacks of all users. Returns the errors of Witness::Start.
absl::StatusOr<std::shared_ptr<ClientRuntime>> StartClientRuntime();
// Like Client::Connect and Witness::Start, but on the threads of `runtime`. If `runtime` is null,
// the client or witness starts its own threads. `outage` is how long the caller has already tried
// in vain to reach any node of the group.
absl::StatusOr<std::unique_ptr<Client>> ConnectOn(std::shared_ptr<ClientRuntime> runtime,
                                                  const ClientOptions& options, Duration wait);
absl::StatusOr<std::unique_ptr<Witness>> StartWitnessOn(std::shared_ptr<ClientRuntime> runtime,
                                                        const WitnessOptions& options,
                                                        absl::Duration outage);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_HOOKS_H_
