// Async: the writes and reads of a Node or Client that wait, without a thread that waits for them.
//
//   const vigil::AsyncOperation set =
//       node->async().Set("cart:42", cart, {.ack = vigil::Ack::kQuorum},
//                         [](absl::StatusOr<vigil::SetResult> result) { ... });
//   if (!set.accepted()) return set.status();  // nothing was done
//
// On the master, a call applies the write as the Node method of that name does:
// on the caller's thread, before it returns. On a replica it sends the write to
// the master and returns. A call never blocks: if the log is full at the
// moment, or a max_unreplicated_ bound is reached, the result is
// kResourceExhausted and nothing was applied. Only the wait for the Ack goes on
// after the return, until the time-out.
//
// AsyncOperation::status says whether the call was accepted. If it was not,
// nothing was done, and `done` is destroyed without being called. If it was,
// `done` is called exactly once, with the result or with any error, on the
// node's callback thread. The node holds no lock then, and the caller may hold
// one that `done` takes. Results may arrive in another order than the calls,
// and even before the call has returned. `done` may be empty, or move-only.
//
// Arguments, options, results and errors are those of the method of the same
// name in write_commands.h or node.h, with one more error:
//   kCancelled  the write was applied here, or forwarded, before Cancel() was
//               called or the node was destroyed: the outcome is unknown,
//               unless the message says that nothing was applied.
//               ReceiptOf(status), if it was applied here
//
// When the node is destroyed, or at exit(), the writes that it has accepted are
// still sent to the master, for up to half of Options::close_timeout. Then the
// calls that still wait end with kCancelled, before the destructor returns.
//
// A client is like a replica, but its writes wait out the master's back-pressure. Its reads
// and Update take turns on up to eight threads, and go on after Cancel() once they have begun.
// It refuses GetOrLoad and Read (kUnimplemented). Its destructor gives writes a second to end.
//
// Thread-safety: all methods may be called from any thread, including from
// callbacks.
// Lifetime: that of the node or client.
#ifndef VIGIL_ASYNC_H_
#define VIGIL_ASYNC_H_

#include <concepts>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/batch.h"
#include "vigil/freshness.h"
#include "vigil/internal/requests.h"
#include "vigil/operation.h"
#include "vigil/procedure.h"
#include "vigil/transaction.h"
#include "vigil/types/collections.h"

namespace vigil {
class Cancellable;
}  // namespace vigil

#pragma GCC visibility push(default)
namespace vigil {

// A handle to an asynchronous call. Copies refer to the same call; destroying a
// handle does not end the call.
// Thread-safety: thread-compatible. Lifetime: may outlive the node.
class [[nodiscard]] AsyncOperation {
 public:
  AsyncOperation() = default;

  // OK if the call was accepted. Otherwise nothing was applied, and `done` is
  // not called:
  //   kResourceExhausted  Options::async_operations_max operations are
  //                       outstanding, or wait for their callback; wait for
  //                       some to end. Or no thread could be started.
  //   kCancelled          the node is being destroyed
  //   kFailedPrecondition the node was opened before fork(); or this is a
  //                       call from the body of a transaction
  const absl::Status& status() const { return status_; }
  bool accepted() const { return status_.ok(); }

  // Stops waiting: `done` soon gets kCancelled, or the result if the master has
  // already sent it. A write is not undone. Does nothing
  // if the call already has its answer. A pop still delivers what it has taken.
  void Cancel() const;

  // For the library: a call that is refused or cannot be cancelled, and one that can.
  explicit AsyncOperation(absl::Status status) : status_(std::move(status)) {}
  AsyncOperation(std::weak_ptr<Cancellable> waits, uint64_t number)
      : waits_(std::move(waits)), number_(number) {}

 private:
  absl::Status status_;
  std::weak_ptr<Cancellable> waits_;
  uint64_t number_ = 0;
};

class Async : public Collections<Async> {
 public:
  template <typename Result>
  using Done = absl::AnyInvocable<void(absl::StatusOr<Result>)>;
  using Body = absl::AnyInvocable<absl::Status(Transaction&)>;
  // Begins to fetch a value, and returns. Call `loaded` once, on any thread.
  using Loader = absl::AnyInvocable<void(Done<std::string> loaded)>;

  virtual ~Async() = default;
  Async(const Async&) = delete;
  Async& operator=(const Async&) = delete;

  virtual AsyncOperation Get(std::string_view key, const ReadOptions& options,
                             Done<Value> done) {
    return ExecuteAs(internal::Request({.kind = internal::Command::Kind::kRead,
                                        .rule = "string.get",
                                        .key = {key, options.database}}),
                     std::move(done));
  }
  virtual AsyncOperation Set(std::string_view key, std::string_view value,
                             const SetOptions& options, Done<SetResult> done) {
    return ExecuteAs(internal::SetRequest(key, value, options),
                     std::move(done));
  }
  virtual AsyncOperation Delete(std::string_view key,
                                const DeleteOptions& options,
                                Done<DeleteResult> done) {
    return ExecuteAs(internal::DeleteRequest(key, options), std::move(done));
  }
  template <std::same_as<Ack::Level> Level>  // as in WriteCommands
  void Delete(std::string_view, std::initializer_list<Level>,
              Done<DeleteResult>) = delete;
  virtual AsyncOperation DeleteMany(Items<std::string_view> keys,
                                    const WriteOptions& options,
                                    Done<DeleteManyResult> done) {
    return ExecuteAs(internal::DeleteManyRequest(keys, options),
                     std::move(done));
  }
  virtual AsyncOperation Increment(std::string_view key, int64_t delta,
                                   const IncrementOptions& options,
                                   Done<IncrementResult> done) {
    return ExecuteAs(internal::IncrementRequest(key, delta, options),
                     std::move(done));
  }
  virtual AsyncOperation IncrementFloat(std::string_view key, double delta,
                                        const WriteOptions& options,
                                        Done<IncrementFloatResult> done) {
    return ExecuteAs(internal::IncrementFloatRequest(key, delta, options),
                     std::move(done));
  }
  virtual AsyncOperation Append(std::string_view key, std::string_view value,
                                const WriteOptions& options,
                                Done<SizeResult> done) {
    return ExecuteAs(internal::AppendRequest(key, value, options),
                     std::move(done));
  }
  virtual AsyncOperation SetRange(std::string_view key, uint64_t offset,
                                  std::string_view value,
                                  const WriteOptions& options,
                                  Done<SizeResult> done) {
    return ExecuteAs(internal::SetRangeRequest(key, offset, value, options),
                     std::move(done));
  }
  virtual AsyncOperation Rename(std::string_view key, std::string_view new_key,
                                const RenameOptions& options,
                                Done<ChangeResult> done) {
    return ExecuteAs(internal::RenameRequest(key, new_key, options),
                     std::move(done));
  }
  virtual AsyncOperation Expire(std::string_view key, Duration ttl,
                                const ExpireOptions& options,
                                Done<ChangeResult> done) {
    return ExecuteAs(
        internal::ExpireRequest(key, ttl, absl::InfiniteFuture(), options),
        std::move(done));
  }
  virtual AsyncOperation ExpireAt(std::string_view key, absl::Time at,
                                  const ExpireOptions& options,
                                  Done<ChangeResult> done) {
    return ExecuteAs(
        internal::ExpireRequest(key, absl::InfiniteDuration(), at, options),
        std::move(done));
  }
  virtual AsyncOperation Persist(std::string_view key,
                                 const WriteOptions& options,
                                 Done<ChangeResult> done) {
    return ExecuteAs(internal::PersistRequest(key, options), std::move(done));
  }
  virtual AsyncOperation Publish(std::string_view channel,
                                 std::string_view message,
                                 const WriteOptions& options,
                                 Done<Receipt> done) {
    return ExecuteAs(internal::PublishRequest(channel, message, options),
                     std::move(done));
  }
  virtual AsyncOperation Write(const Batch& batch, const WriteOptions& options,
                               Done<BatchResult> done) {
    return ExecuteAs(batch.RequestWith(options), std::move(done));
  }
  // If it is forwarded, it waits out the master's back-pressure, as a blocking call does.
  AsyncOperation Call(std::string_view name, Items<KeyName> keys,
                      std::string_view argument, const CallOptions& options,
                      Done<CallResult> done) {
    return ExecuteAs(internal::CallRequest(name, keys, argument, options),
                     std::move(done));
  }
  virtual AsyncOperation FlushDatabase(const WriteOptions& options,
                                       Done<Receipt> done) {
    return ExecuteAs(internal::FlushRequest(/*all=*/false, options),
                     std::move(done));
  }
  virtual AsyncOperation FlushAll(const WriteOptions& options,
                                  Done<Receipt> done) {
    return ExecuteAs(internal::FlushRequest(/*all=*/true, options),
                     std::move(done));
  }
  virtual AsyncOperation SwapDatabases(int a, int b,
                                       const WriteOptions& options,
                                       Done<Receipt> done) {
    return ExecuteAs(internal::SwapRequest(a, b, options), std::move(done));
  }
  virtual AsyncOperation Wait(const Receipt& receipt, Ack ack, Duration timeout,
                              Done<Receipt> done) {
    return ExecuteAs(internal::WaitRequest(receipt, ack, timeout),
                     std::move(done));
  }

  // On the master `body` runs before the call returns; on a replica it runs on the
  // callback thread, so later writes may overtake it. kUnknown: `body` threw an exception.
  virtual AsyncOperation Update(Items<KeyName> keys, Body body,
                                const TransactOptions& options,
                                Done<Receipt> done) = 0;

  // `loader` is called on the callback thread. Asynchronous calls share their loads with
  // each other; with blocking ones only by once_per_group. Cancel() and the time-out, which
  // may be half a second late, also end the wait for the call's own loader. `loaded` may
  // outlive the node. kAborted: it was destroyed without being called.
  virtual AsyncOperation GetOrLoad(std::string_view key, Loader loader,
                                   const LoadOptions& options,
                                   Done<std::string> done) = 0;

  // As Node::Read, but `read` runs on the node's callback thread. A time-out
  // may be reported 100 ms late, or a second late while the disk of this
  // node hangs. kUnknown: `read` threw an exception.
  virtual AsyncOperation Read(const Freshness& freshness,
                              std::function<void()> read, Duration timeout,
                              Done<ReadPoint> done) = 0;

 protected:
  Async() = default;

 private:
  friend struct internal::Sender;

  // The entry point of all writes. Not pure, as in WriteCommands.
  virtual AsyncOperation ExecuteCommand(const internal::Command&,
                                        Done<internal::Outcome>) {
    return AsyncOperation(
        absl::UnimplementedError("this object executes no commands"));
  }

  template <typename Result>
  AsyncOperation ExecuteAs(internal::Request&& request, Done<Result> done) {
    if (!done) return ExecuteCommand(request.command(), nullptr);
    return ExecuteCommand(
        request.command(),
        [done = std::move(done)](
            const absl::StatusOr<internal::Outcome>& outcome) mutable {
          outcome.ok() ? done(outcome->As<Result>()) : done(outcome.status());
        });
  }
};

// A call that has not begun: what a handle or a recipe returns from its async() in place of
// absl::StatusOr<T>. It has a copy of the arguments. Then() begins it, as any call of Async.
// A coroutine can await it instead (coroutine.h).
template <typename T>
class [[nodiscard]] Deferred {
 public:
  // begin(done) makes a call of Async.
  template <std::invocable<Async::Done<T>> Begin>
  Deferred(Begin begin) : begin_(std::move(begin)) {}  // NOLINT

  AsyncOperation Then(Async::Done<T> done) const {
    return begin_(std::move(done));
  }

 private:
  std::function<AsyncOperation(Async::Done<T>)> begin_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_ASYNC_H_
