// Store: the interface to a group's data, which both Node and Client implement. Code that takes a
// Store& runs on a master, on a replica, on a private store, and in a program without a node.
//
//   absl::Status LogOut(vigil::Store& store, const std::string& user) {
//     return store.DeletePrefix("session:" + user + ":").status();
//   }
//
// Writes, collections and Call are inherited from WriteCommands (write_commands.h).
//
// Calls report missing data as follows:
//   - A call that returns one item returns kNotFound if there is none: Get, Hash().Get,
//     List().PopFront, SortedSet().Score, Queue::Pop.
//   - A call that returns several items returns OK. Its list is empty, or has nullopt for each
//     missing item: GetMany, List().Range, List().PopMany.
//   - A call whose result already says whether anything was there returns OK: Exists, Size, Delete.
// The reads of a Transaction that return no status give nullopt in place of kNotFound.
//
// Thread-safety: all methods may be called from any thread, including from callbacks.
// Callbacks and lifetime: see node.h and client.h.
#ifndef VIGIL_STORE_H_
#define VIGIL_STORE_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/async.h"
#include "vigil/change.h"
#include "vigil/freshness.h"
#include "vigil/items.h"
#include "vigil/operation.h"
#include "vigil/reason.h"
#include "vigil/subscription.h"
#include "vigil/transaction.h"
#include "vigil/values.h"
#include "vigil/write_commands.h"

namespace vigil {
class ReplaceableStore;
}

#pragma GCC visibility push(default)
namespace vigil {

class Store : public WriteCommands {
 public:
  // --- Reads. A client asks the master. A node answers from its own memory, without waiting. A
  // node that is in sync has every default write that has returned (ack.h). Another node may miss
  // the writes of the last Options::max_staleness. For a moment any node may return a value that a
  // failover then takes back, because a write can be read before it has reached its Ack. A Freshness
  // gives other guarantees. Expired keys are not found.
  //
  // Errors of all reads:
  //   kNotFound     no such key
  //   kUnavailable  this node cannot tell, because it does not have the data of
  //                 its group (Reason::kLoading). It was opened without data,
  //                 and has neither caught up with a master nor formed a new
  //                 group yet. Or it has unloaded its data for a full sync
  //                 (Options::max_memory). Or no quorum has confirmed its data
  //                 within Options::max_staleness, or it is cut off and holds a
  //                 write that has missed its quorum (Reason::kStale)

  // Returns a copy of the value, with its version and expiry. Like all string reads, Get fails if
  // the key is a collection (kInvalidArgument, Reason::kWrongType). Only GetMany and ForEach skip
  // collections instead, as Redis' MGET does.
  virtual absl::StatusOr<Value> Get(OneString key, const ReadOptions& options = {}) const = 0;
  // Like Get, but the result is at least as fresh as `freshness` requires, even if it is kNotFound.
  // Also returns the log position that the read saw. While the master is unreachable, a client asks
  // another node. May also return the errors of Node::Read.
  virtual absl::StatusOr<FreshValue> Get(OneString key, const Freshness& freshness,
                                         const ReadOptions& options = {},
                                         std::optional<Duration> timeout = {}) const = 0;
  // One answer for each key, in the order of `keys`, all from the same moment:
  // a batch is seen whole or not at all. Keys may repeat, and there may be none. Faster than one
  // Get for each key, because the cache misses overlap and the values are stored together.
  virtual absl::StatusOr<Values> GetMany(Items<std::string_view> keys,
                                         const ReadOptions& options = {}) const = 0;
  // Returns up to `length` bytes of the value, from byte `offset` on: fewer at the end of the
  // value, none beyond it.
  virtual absl::StatusOr<std::string> GetRange(OneString key, uint64_t offset, uint64_t length,
                                               const ReadOptions& options = {}) const = 0;
  // Returns whether the key exists.
  virtual absl::StatusOr<bool> Exists(OneString key, const ReadOptions& options = {}) const = 0;
  // Returns the type, size, version and expiry.
  virtual absl::StatusOr<KeyInfo> Inspect(OneString key, const ReadOptions& options = {}) const = 0;
  // Returns the time until the key expires; infinite if it never does.
  virtual absl::StatusOr<absl::Duration> TimeToLive(OneString key,
                                                    const ReadOptions& options = {}) const = 0;
  // Returns the number of keys at one moment. Expired keys count until the master has deleted them.
  // The call blocks all other calls for some microseconds, so do not make it in a tight loop.
  virtual absl::StatusOr<uint64_t> KeyCount(const ReadOptions& options = {}) const = 0;

  // Returns the non-blocking writes and reads (async.h). The result is valid as long as the store.
  virtual Async& async() = 0;

  // --- Keys by prefix. A prefix is plain text, not a pattern. Keys are not stored in
  // order, so each of these calls examines all keys.

  // Calls `visit` with page after page, on this thread, until it returns false. A key that exists
  // during the whole scan is visited, however the store changes or grows meanwhile; it may be
  // visited twice. (After SwapDatabases, begin a new scan.) A page may be empty. A scan is no
  // snapshot: a batch may be applied between two of its keys.
  //   kInvalidArgument  `type` is not a value of ValueType
  //   kAborted          the master changed or restarted during a client's scan; begin again
  using PageVisitor = std::function<bool(const std::vector<std::string>& keys)>;
  virtual absl::Status Scan(const ScanOptions& options, const PageVisitor& visit) const = 0;
  // Scans for the keys with this prefix, and returns them sorted and without duplicates.
  absl::StatusOr<std::vector<std::string>> Keys(OneString prefix,
                                                const ReadOptions& options = {}) const;
  // Deletes the keys with this prefix that existed when the call began. The call is not atomic: it
  // scans the keys and makes one DeleteMany for each page, each with its own time-out. After an
  // error some keys may be left, so call it again. Returns kInvalidArgument if `prefix` is empty.
  absl::StatusOr<DeleteManyResult> DeletePrefix(OneString prefix, const WriteOptions& options = {});

  // --- Transactions

  // Runs `body` as one transaction over `keys` (transaction.h), and waits for its Ack like any
  // other write.
  //
  // On a replica or a client the transaction is optimistic. The master applies the body's writes
  // only if nothing that the body has read has changed, even across a failover. Otherwise the body
  // runs again. If the body returns an error, its reads are validated in the same way. After two
  // conflicts, Update pauses between attempts. It never blocks other writers, so on a hot key every
  // attempt may conflict. Use a procedure for such keys. If the outcome is unknown, elements that
  // the body has popped may be gone.
  //
  // On a client, each command of the body takes a round trip. For many writes, a Batch or a
  // procedure is far faster.
  //   kAborted             every attempt until the time-out conflicted with another
  //                        writer; nothing was applied
  //   kFailedPrecondition  also: the body has called a node or a client; or it used a
  //                        whole database, which is allowed only on the master
  //   kUnavailable         also: the body ran for too long (busy_after, or a client's
  //                        time-out); or, if read_only, this node lacks its data
  //   kInvalidArgument     also: a key was not declared, a database does not exist,
  //                        the transaction is too large, or its Acks or time-outs
  //                        do not go together
  //   others               the body's error, with nothing applied; and the errors
  //                        common to all writes
  virtual absl::StatusOr<Receipt> Update(Items<KeyName> keys, Transaction::Body body,
                                         const TransactOptions& options = {}) = 0;
  // The overload for a body that returns an absl::StatusOr<T>. The result's `value` comes from the
  // last run of the body.
  template <typename Body,
            typename T = typename std::invoke_result_t<Body&, Transaction&>::value_type>
  absl::StatusOr<WriteResult<T>> Update(Items<KeyName> keys, Body&& body,
                                        const TransactOptions& options = {}) {
    std::optional<absl::StatusOr<T>> last;
    const auto run = [&](Transaction& transaction) -> absl::Status {
      return last.emplace(body(transaction)).status();
    };
    const absl::StatusOr<Receipt> receipt = Update(keys, run, options);
    if (!receipt.ok()) return receipt.status();
    return WriteResult<T>{**std::move(last), *receipt};
  }

  // --- Changes and messages

  // Calls `callback` with the changes of keys, in the order of the log and in groups of bounded
  // size: one call at a time, on the callback thread, under no lock. It goes on across failovers. A
  // slow callback falls behind, but misses nothing while the log (in memory, then on disk) holds
  // the changes that come next. Once it does not, the callback is told which changes are missing,
  // and continues after them. By default only changes that a quorum holds are delivered, so none of
  // them is ever taken back. During a full sync or a rewind nothing is delivered. On a replica the
  // call may wait for the master (WatchOptions::after). Watch is a preview (change.h).
  //   kInvalidArgument  an option is out of range
  //   others            of a client: see client.h
  virtual absl::StatusOr<Subscription> Watch(const WatchOptions& options,
                                             std::function<void(const ChangeBatch&)> callback) = 0;

  // Calls `callback` with each message that is published on `channel` from now on, on any node of
  // the group, in log order. Reads then see the writes that came before the message.
  //
  // Messages can be missed, for example if a node is away for so long that it takes a full sync. The
  // store then calls `on_gap` in their place, or logs a warning if `on_gap` is empty. Reload whatever
  // the messages keep up to date. The subscription goes on.
  //
  // The subscription starts and delivers like a Watch for ChangeKind::kPublished. So the call may wait
  // a second for the master; an event loop uses async().Subscribe. Use Watch to
  // receive all channels with a prefix, or to continue after a restart. Subscriptions to other
  // channels add nothing to the cost of a message, whereas each Watch reads the log separately.
  virtual absl::StatusOr<Subscription> Subscribe(
      OneString channel, std::function<void(std::string_view message)> callback,
      std::function<void()> on_gap = {}) = 0;

  // Calls `listener` at the start of Node::Close() or of the destructor, on that thread; not at
  // exit(). If the store is closed already, it is called at once.
  virtual Subscription OnClose(std::function<void()> listener) = 0;

 private:
  // Only Client and Node may derive from Store. In a test, use a private store (node.h) or a
  // testing::Group in place of a mock.
  friend class Client;
  friend class Node;
  friend class ReplaceableStore;  // What the recipes use on a CacheNode.

  Store(Ack default_ack, Duration default_timeout) : WriteCommands(default_ack, default_timeout) {}
};

// MasterOf returns the name and address of the master from a "not the master" error. It returns
// nullopt for any other status, or if no master is known.
struct MasterHint {
  std::string name;
  std::string address;
};
std::optional<MasterHint> MasterOf(const absl::Status& status);

// Returns whether the write that has returned `status` may have changed the data. If it returns
// false, nothing was applied, and the write is safe to repeat. It is true for OK, for
// kDeadlineExceeded, for an error with a receipt, for a write that was cancelled after it was sent,
// and for a call of several writes (such as DeletePrefix) that has done some of them.
//
// For the error of a Wait, the result says nothing about the earlier write that was waited for. A
// Lock::Acquire or Queue::Pop that fails undoes its own writes, or leaves them to expire.
bool MayHaveBeenApplied(const absl::Status& status);

// Returns the receipt attached to the error of a write whose outcome is unknown, or nullopt if
// `status` has no receipt.
std::optional<Receipt> ReceiptOf(const absl::Status& status);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_STORE_H_
