// Async: non-blocking versions of the writes and reads of a Node or Client.
//
//   const vigil::AsyncOperation set =
//       node->async().Set("cart:42", cart)
//           .Then([](absl::StatusOr<vigil::SetResult> result) { ... });
//   if (!set.accepted()) return set.status();  // nothing was done
//
//   auto value = co_await node->async().Get("cart:42");  // coroutine.h
//
// Every asynchronous call returns a Deferred, including the calls of handles and recipes. The call
// begins when Then(done) is called on the Deferred, or when the Deferred is awaited.
//
// On the master, a call applies the write on the caller's thread before Then returns, like the Node
// method of the same name. On a replica, the call sends the write to the master and returns. A call
// never blocks: if the log is full or a max_unreplicated_ bound is reached, the result is
// kResourceExhausted and nothing was applied. Only the wait for the Ack continues after the return,
// until the time-out.
//
// AsyncOperation::status says whether the call was accepted. If it was not, nothing was done, and
// `done` is destroyed without being called. If it was, `done` is called exactly once, with the
// result or with any error, on the node's callback thread. The node holds no lock then, and the
// caller may hold one that `done` takes. Results may arrive in another order than the calls, and
// even before Then has returned. `done` may be empty, or move-only. There is one exception to
// "exactly once": if an allocation fails while the result is delivered, `done` may never be called.
//
// Arguments, options, results and errors are those of the method of the same name in
// write_commands.h or node.h, with one more error:
//   kCancelled  the write was applied here, or forwarded, before Cancel() was
//               called or the node was destroyed: the outcome is unknown,
//               unless the message says that nothing was applied.
//               If it was applied here, ReceiptOf(status) returns its receipt.
//
// When the node is destroyed, or at exit(), the writes that it has accepted are still sent to the
// master, for up to half of Options::close_timeout. Then the calls that still wait end with
// kCancelled, before the destructor returns.
//
// A Client behaves like a replica, except that its writes wait while the master applies
// back-pressure. A client runs its reads and Update calls on a pool of up to eight threads, and
// Cancel() does not stop them once they have begun. The wait for a thread counts towards the
// time-out, but a call ends only once it has a thread. A client does not support Read
// (kUnimplemented). The destructor of a client waits up to a second for outstanding writes.
//
// Thread-safety: all methods may be called from any thread, including from callbacks.
// Lifetime: valid as long as the node or client.
#ifndef VIGIL_ASYNC_H_
#define VIGIL_ASYNC_H_

#include <concepts>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/batch.h"
#include "vigil/freshness.h"
#include "vigil/items.h"
#include "vigil/operation.h"
#include "vigil/procedure.h"
#include "vigil/small_function.h"
#include "vigil/subscription.h"
#include "vigil/transaction.h"
#include "vigil/types/collections.h"

namespace vigil {
class Cancellable;
class HookedAsync;
}  // namespace vigil

#pragma GCC visibility push(default)
namespace vigil {

// A handle to an asynchronous call. Copies refer to the same call; destroying a handle does not end
// the call.
// Thread-safety: thread-compatible. Lifetime: may outlive the node.
class [[nodiscard]] AsyncOperation {
 public:
  AsyncOperation() = default;

  // OK if the call was accepted. Otherwise nothing was applied, and `done` is not called:
  //   kResourceExhausted  Options::max_async_operations operations are
  //                       outstanding, or wait for their callback; wait for
  //                       some to end. Or no thread could be started.
  //   kCancelled          the node is being destroyed
  //   kFailedPrecondition the node was opened before fork(); or this is a
  //                       call from the body of a transaction
  const absl::Status& status() const { return status_; }
  bool accepted() const { return status_.ok(); }

  // Stops waiting for the call. `done` soon receives kCancelled, or the result if the master has
  // already sent it. A write is not undone, and a pop that was applied ends as PopOptions
  // describes. Does nothing if the call has already completed.
  void Cancel() const;

 private:
  friend struct internal::Access;

  absl::Status status_;
  std::weak_ptr<Cancellable> waits_;
  uint64_t number_ = 0;
};

// A callback that receives the result of an asynchronous call.
template <typename T>
using Done = absl::AnyInvocable<void(absl::StatusOr<T>)>;

template <typename T>
class Awaiter;
template <typename T, typename Codec>
class AsyncCache;

namespace internal {

// The type in which a Deferred<T> holds its call. A hit on a shared object must not allocate, so the
// read of such an object is held inline, with a loader of up to 64 bytes whose move cannot throw.
// Other calls allocate anyway, and inline bytes would only enlarge the frames of coroutines.
template <typename T, typename Signature>
struct FunctionOf : std::type_identity<std::function<Signature>> {};
template <typename Object, typename Signature>
struct FunctionOf<std::shared_ptr<const Object>, Signature>
    : std::type_identity<SmallFunction<Signature, 288>> {};

}  // namespace internal

// A call that has not begun yet. The methods of async() return a Deferred<T> in place of an
// absl::StatusOr<T>. The Deferred holds a copy of the arguments.
// Lifetime: the call must not be begun after its store was destroyed.
template <typename T>
class [[nodiscard]] Deferred {
 public:
  // Then(done) will call begin(done), which starts the work, usually by beginning another Deferred.
  template <std::invocable<Done<T>> Begin>
  Deferred(Begin begin)
      : begin_([begin = std::move(begin)](Done<T> done, bool) mutable -> AsyncOperation {
          return begin(std::move(done));
        }) {}

  // Begins the call. Pass nullptr to ignore the result.
  AsyncOperation Then(Done<T> done) const { return begin_(std::move(done), /*at_once=*/false); }

 private:
  friend class Awaiter<T>;
  template <typename, typename>
  friend class AsyncCache;

  Deferred(std::in_place_t, auto begin) : begin_(std::move(begin)) {}

  // If `at_once` is true, a call that need not wait may call `done` on the caller's thread.
  typename internal::FunctionOf<T, AsyncOperation(Done<T> done, bool at_once)>::type begin_;
};

class Async : public Collections<Async> {
 public:
  using Body = absl::AnyInvocable<absl::Status(Transaction&)>;

  Async(const Async&) = delete;
  Async& operator=(const Async&) = delete;

  Deferred<Value> Get(OneString key, const ReadOptions& options = {});
  Deferred<SetResult> Set(OneString key, OneString value, const SetOptions& options = {});
  Deferred<Receipt> SetMany(Items<std::pair<std::string_view, std::string_view>> entries,
                            const SetManyOptions& options = {});
  Deferred<DeleteResult> Delete(OneString key, const DeleteOptions& options = {});
  Deferred<DeleteManyResult> DeleteMany(Items<std::string_view> keys,
                                        const WriteOptions& options = {});
  Deferred<IncrementResult> Increment(OneString key, int64_t delta = 1,
                                      const IncrementOptions& options = {});
  Deferred<IncrementFloatResult> IncrementFloat(OneString key, double delta,
                                                const WriteOptions& options = {});
  Deferred<SizeResult> Append(OneString key, OneString value, const WriteOptions& options = {});
  Deferred<SizeResult> SetRange(OneString key, uint64_t offset, OneString value,
                                const WriteOptions& options = {});
  Deferred<ChangeResult> Rename(OneString key, OneString new_key,
                                const RenameOptions& options = {});
  Deferred<ChangeResult> Expire(OneString key, Duration ttl, const ExpireOptions& options = {});
  Deferred<ChangeResult> ExpireAt(OneString key, absl::Time at, const ExpireOptions& options = {});
  Deferred<ChangeResult> Persist(OneString key, const WriteOptions& options = {});
  Deferred<Receipt> Publish(OneString channel, OneString message, const WriteOptions& options = {});
  Deferred<BatchResult> Write(const Batch& batch, const WriteOptions& options = {});
  // Unlike the other asynchronous writes, a Call that is forwarded to the master does not fail
  // under back-pressure. It waits on the master, as a blocking call does.
  Deferred<CallResult> Call(OneString name, Items<KeyName> keys, OneString argument,
                            const CallOptions& options = {});
  Deferred<Receipt> FlushDatabase(const WriteOptions& options = {});
  Deferred<Receipt> FlushAll(const WriteOptions& options = {});
  Deferred<Receipt> SwapDatabases(int a, int b, const WriteOptions& options = {});
  Deferred<Receipt> Wait(const LogPosition& write, Ack ack, std::optional<Duration> timeout = {});

  // Runs `body` as a transaction, like Store::Update. On the master `body` runs before Then
  // returns. On a replica it runs on the callback thread, so later writes may overtake it. The
  // result is kUnknown if `body` threw an exception.
  Deferred<Receipt> Update(Items<KeyName> keys, Body body, const TransactOptions& options = {});

  // Like Node::Read, but `read` runs on the node's callback thread. A time-out may be reported 100
  // ms late, or a second late while the disk of this node hangs. The result is kUnknown if `read`
  // threw an exception.
  Deferred<ReadPoint> Read(const Freshness& freshness, std::function<void()> read,
                           std::optional<Duration> timeout = {});

  // Like Store::Subscribe, which may block for a second while the master does not answer. `callback`
  // gets the messages that are published after the result has been delivered.
  Deferred<Subscription> Subscribe(OneString channel,
                                   std::function<void(std::string_view message)> callback,
                                   std::function<void()> on_gap = {});

 private:
  friend class HookedAsync;  // The only subclass.

  Async() = default;
  ~Async() = default;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_ASYNC_H_
