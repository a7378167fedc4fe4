// What the Redis port and vigil-server need of a node beyond the API. This header is not
// installed, but a shared libvigil exports what it declares.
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

namespace vigil {
struct ClientRuntime;  // client/client_runtime.h
}

#pragma GCC visibility push(default)
namespace vigil {

class Client;
struct ClientOptions;
class Witness;
struct WitnessOptions;

// A TransactResult, and whether the transaction took elements out of a collection, and returned them.
struct CommitResult {
  Receipt receipt;
  bool changed = false;
  bool pending = false;
  Ack ack = Ack::kMemory;
  bool popped = false;
};

// The group's values of the options with these names.
struct LimitsInForce {
  int databases = 0;
  size_t max_key_bytes = 0;
  size_t max_value_bytes = 0;
};

// Every node that Node::Open returns is one.
class HookedNode : public Node {
 public:
  // As Transact. `manual_flush`: the caller will soon call PersistLog, perhaps once for many
  // transactions, so the node need not wake a thread to do that (RocksDB's manual_wal_flush).
  // If nobody does, a write with Ack::kMemory reaches the operating system after some 200 ms.
  virtual absl::StatusOr<CommitResult> TransactInLoop(Items<KeyName> keys, Transaction::Body body,
                                                      const TransactOptions& options,
                                                      bool manual_flush) = 0;

  // As Async::Wait, without the detour through the callback thread: `done` runs on any
  // thread, perhaps under locks. It must only signal, and must not call a node. After an
  // error it is not called.
  virtual absl::Status WaitInline(const Receipt& receipt, Ack ack, Duration timeout,
                                  absl::AnyInvocable<void(absl::Status)> done) = 0;

  // PopOptions::wait for an event loop. Calls `wake` whenever the caller should look at `keys`
  // on this node: at once, and when one of them, or the role, may have changed. Of those who
  // name the same `queue` for a key, only the oldest is woken, until it ends its
  // subscription. Handles use "list", "zset", and "group NAME" for a consumer group; ""
  // is no queue. `wake` runs on any thread, under locks: it must only signal, and must not
  // throw, call a node or end a subscription.
  [[nodiscard]] virtual Subscription WakeOnChange(absl::Span<const KeyName> keys,
                                                  std::string_view queue,
                                                  std::function<void()> wake) = 0;

  // A Watch without delay: `listener` is told of each key that changes on this node, before
  // anybody can read the change. No `key`: any may have changed. `by_command`: it does not
  // expire, and is neither evicted nor rewound. It runs on the thread that applies the change,
  // and has the limits of `wake` above. `of_cache`: the key is the name of a CacheKey, or engine::kAnyCacheEntry.
  using KeyListener =
      std::function<void(std::optional<std::string_view> key, bool by_command, bool of_cache)>;
  [[nodiscard]] virtual Subscription ListenToKeys(KeyListener listener) = 0;

  // As Update with all_keys, but never forwarded. The body may write to an external replica, may read one
  // that is loading, and finds keys and fields that have expired.
  virtual absl::StatusOr<Receipt> UpdateFromSource(Transaction::Body body,
                                                   TransactOptions options) = 0;

  // Unless `reason` is empty, a master refuses all other writes, through whichever port they come
  // (Reason::kNoReplicas), and it is the node's NodeStatus::unavailable_reason.
  virtual void SuspendWrites(std::string reason) = 0;
  // Sets NodeStatus::alarm. The node keeps each distinct text in memory. Thread-compatible.
  virtual void SetAlarm(const std::string& alarm) = 0;

  // A sum over all keys, their values, versions and expiries; 0 without keys. Nodes with the same
  // data have the same. It reads all data, and writers go on meanwhile.
  virtual absl::StatusOr<uint64_t> Digest() const = 0;

  // Not OK: the node has failed, and it is safe to restart it now. It is cheap, and allocates nothing.
  virtual absl::Status ReasonToRestart() const = 0;

  // Lets Call() run `procedure` while this node is master, until the subscription ends. It is for
  // the Redis port, which starts after its node. An application uses Options::procedures, which a
  // node has before it can become master.
  // kAlreadyExists: the name is taken. kInvalidArgument: `procedure` is empty.
  virtual absl::StatusOr<Subscription> RegisterProcedure(std::string_view name,
                                                         Procedure procedure) = 0;

  // Whether Options::fsync is kAlways now. Unlike GetOptions, it is cheap.
  virtual bool SyncsEachWrite() const = 0;

  // They may change at any time. GetOptions has those that this node asks for.
  virtual LimitsInForce limits() const = 0;
  // Options::eviction, or the default that applies in this group.
  virtual Eviction eviction() const = 0;

 protected:
  explicit HookedNode(Ack default_ack) : Node(default_ack) {}
};

inline HookedNode& Hooks(Node& node) { return static_cast<HookedNode&>(node); }

// `options`, but with these limits.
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

// As Async::Call, for an argument that has versions of keys. They were read at `read_at`. The
// call is kAborted if a failover or SwapDatabases may have given them to other values.
Deferred<CallResult> CallAt(Async& async, const LogPosition& read_at, std::string_view name,
                            Items<KeyName> keys, std::string_view argument,
                            const CallOptions& options);

// ThisThreadSlot() of engine/concurrency/thread_slot.h, whose state only libvigil has.
int OwnThreadSlot();

// For a body of Transact that does many things: commits what it has done so far, and goes on
// as another transaction under the same locks. That ends all views. If nothing has `changed`,
// the receipt is empty. Nullopt: not now, for example because another thread waits for a lock.
// The body must then return at once, and what it has done since the last commit ends as usual:
// so it may run again, and must then go on from there.
std::optional<CommitResult> CommitAndContinue(Transaction& transaction);

// Ends all views that Get has returned. The view of a value that the transaction has written
// itself is a copy, so call this between the steps of a long body.
// REQUIRES: it is a node's transaction, not a client's.
void ReleaseViews(Transaction& transaction);

// From now on the transaction does not copy values that lie within `bytes`, until the next call.
// REQUIRES: they outlive the call that runs the body; it is a node's transaction, not a client's.
void Borrow(Transaction& transaction, std::string_view bytes);

// Whether it has taken elements out of a collection, and returned them.
// REQUIRES: it is a node's transaction, not a client's.
bool HasPopped(Transaction& transaction);

// Whether this node is a master that holds more than Options::max_memory and may not
// evict, as after the limit was lowered. A transaction that adds data is then likely
// to fail with Reason::kOutOfMemory, so the body can spare itself the work.
// REQUIRES: it is a node's transaction, not a client's.
bool OverMemoryLimit(Transaction& transaction);

// Whether the reads that follow count as uses of their keys, for eviction, as they do at first.
// REQUIRES: it is a node's transaction, not a client's.
void SetReadsTouch(Transaction& transaction, bool touch);

// What a procedure returned that has popped elements, and has then missed its Ack; nullopt for
// any other status. A replica's port forwards LPOP as a procedure, and must still reply.
std::optional<std::string> UnconfirmedResultOf(const absl::Status& status);

// A store can be the *external replica* of another system, such as a Redis that it follows. That
// system alone then decides what exists: an external replica deletes no expired keys (though readers do
// not see them), ignores max_memory, and refuses writes (Reason::kExternalReplica) except those of
// UpdateFromSource. The state is stored and replicated like a key.
struct ExternalReplicaState {
  enum class Phase {
    kOff,
    kLoading,  // the copy is incomplete, so reads get Reason::kLoading
    kFollowing,
  };
  Phase phase = Phase::kOff;
  // How far the source is copied, in any format. At most 1 KiB.
  std::string position = {};
};

// The new state is in the same record as the writes, so after any crash or failover the
// position tells exactly what the data contain. REQUIRES: a transaction of UpdateFromSource.
ExternalReplicaState GetExternalReplica(Transaction& transaction);
absl::Status SetExternalReplica(Transaction& transaction, const ExternalReplicaState& state);

// Whether a node would start with these certificates. Reads the files.
absl::Status CheckCertificates(const TlsOptions& tls);

// Threads that any number of clients and witnesses can share, as those of a sentinel do. The
// threads end with the last of these, and the last copy of the result. A callback that takes its
// time delays those of all. Errors as for Witness::Start.
absl::StatusOr<std::shared_ptr<ClientRuntime>> StartClientRuntime();
// As Client::Connect and Witness::Start, which are these with a null `runtime`: one of their own.
absl::StatusOr<std::unique_ptr<Client>> ConnectOn(std::shared_ptr<ClientRuntime> runtime,
                                                  const ClientOptions& options, Duration wait);
absl::StatusOr<std::unique_ptr<Witness>> StartWitnessOn(std::shared_ptr<ClientRuntime> runtime,
                                                        const WitnessOptions& options);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_HOOKS_H_
