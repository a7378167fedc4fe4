// AckWaiter: waits for the Acks of all asynchronous writes, and runs their `done` callbacks in
// batches on the executor. It also limits the number of outstanding operations: each operation must
// acquire a *permit* first.
//
// Await() puts a write into an AckQueue. The write leaves the queue in one of three ways:
//
//   - Moved() completes the write when the commit point has advanced.
//   - The thread "vigil-acks" completes the write when the disk has synced, or at its deadline.
//   - Cancel() ends the wait.
//
// A single task on the executor then runs the `done` callbacks of all writes that have left. While
// answers keep coming, that thread stays awake, so a run of writes shares one wake-up.
//
// Time: from `clock`.
// Thread-safety: thread-safe. `done` runs on the executor's thread with no lock held, unless the
// operation uses AckDelivery::kInline.
// Lifetime: `disk`, `executor`, `clock` and what `progress` uses must live until Stop() has
// returned. Cancel() may be called even later.
// Invariant: an operation that uses its permit is answered exactly once, even if Stop() is called
// meanwhile. An operation that was refused a permit is never answered.
#ifndef VIGIL_INTERNAL_WRITE_ACK_WAITER_H_
#define VIGIL_INTERNAL_WRITE_ACK_WAITER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/signal.h"
#include "engine/concurrency/worker.h"
#include "vigil/internal/steps.h"
#include "vigil/internal/write/ack_queue.h"

namespace vigil {

class AckWaiter final : public Cancellable {
 public:
  using Done = AckQueue::Done;

  // The right to one answer. Destroying a permit that was not used releases it. So an operation that
  // ends in an exception, such as std::bad_alloc, does not make Stop() wait for ever.
  struct PermitReleaser {
    void operator()(AckWaiter* waiter) const { waiter->ReleasePermit(); }
  };
  using Permit = std::unique_ptr<AckWaiter, PermitReleaser>;
  // Returns how far the log has been synced and replicated. May be called from any thread, and must
  // not block.
  using Progress = std::function<AckProgress()>;

  // `disk` must be notified whenever the durable index advances. At most `permits` operations may
  // be outstanding. `executor` may be null if all operations use AckDelivery::kInline.
  AckWaiter(Progress progress, Signal& disk, Executor* executor, const Clock& clock,
            size_t permits);
  ~AckWaiter() override { Stop(); }

  // Acquires a permit for a new operation. Answering the operation releases the permit. After an
  // error the operation must not begin, and is never answered:
  //   kResourceExhausted  no permit is left, or the thread for the answer cannot be started
  //   kCancelled          Stop() was called
  //   kFailedPrecondition in a forked child, or in the body of a transaction
  // A kInline operation is exempt from the limit, so that slow callbacks cannot block it.
  absl::StatusOr<Permit> AcquirePermit(AckDelivery delivery = AckDelivery::kPosted);
  // Each of these uses up a permit. Answer() takes the operation's result, and Await() takes the Ack
  // that the operation waits for. Await() returns the number for Cancel().
  void Answer(Permit permit, Done done, absl::StatusOr<Receipt> result,
              AckDelivery delivery = AckDelivery::kPosted);
  uint64_t Await(Permit permit, PendingAck ack, MonoTime deadline, Done done,
                 AckDelivery delivery = AckDelivery::kPosted);
  // Like Answer(), but for a result of any type. `done` may be empty.
  template <typename Callback, typename Result>
  void AnswerWith(Permit permit, Callback done, Result result,
                  AckDelivery delivery = AckDelivery::kPosted) {
    Answer(
        std::move(permit),
        [done = std::move(done),
         result = std::move(result)](const absl::StatusOr<Receipt>&) mutable {
          if (done) done(std::move(result));
        },
        Receipt{}, delivery);
  }
  // The same for the outcome of a command. It allocates no closure.
  void AnswerWith(Permit permit, vigil::Done<internal::Outcome> done,
                  absl::StatusOr<internal::Outcome> result,
                  AckDelivery delivery = AckDelivery::kPosted);
  // Returns a copyable function that takes a result and calls AnswerWith(permit, done, result). Only
  // one of the copies may be called, and only once.
  template <typename Result>
  auto Answering(Permit permit, absl::AnyInvocable<void(Result)> done,
                 AckDelivery delivery = AckDelivery::kPosted) {
    const auto shared =
        std::make_shared<std::pair<Permit, decltype(done)>>(std::move(permit), std::move(done));
    return [this, delivery, shared](std::type_identity_t<Result> result) {
      AnswerWith(std::move(shared->first), std::move(shared->second), std::move(result), delivery);
    };
  }

  // Answers kCancelled if the operation still waits.
  void Cancel(uint64_t waiter) override;

  // Normally calls `send` at once. Inside a `done` callback, defers `send` until the whole batch of
  // callbacks has run, and then calls only the most recent `send`. The writes that those callbacks
  // begin thus share one message to the replicas.
  void OncePerBatch(std::function<void()> send);

  // Call this when the commit index or the epoch has changed. The calling thread completes the
  // affected writes, which is faster than waking the waiter's thread. Does not block, and takes no
  // lock unless a write is waiting, so it is cheap enough to call for every write.
  void Moved();
  // Call this regularly. If the waiter's thread cannot be started, the caller does its work.
  void Retry() {
    if (!worker_.Retry()) Moved();
  }

  // `listener` is called before each answer with AckQueue::Answer::has_missed_quorum is delivered. It
  // runs on any thread, under a lock, and must not block.
  // REQUIRES: no operation has begun.
  void OnMissedQuorum(std::function<void()> listener) { on_missed_quorum_ = std::move(listener); }

  // AlsoRun() makes the waiter's thread also run `step`, as a Worker would. Wake(), Hold() and
  // Release() behave like the Worker methods of the same names.
  // REQUIRES: AlsoRun() is called before any operation has begun.
  void AlsoRun(Worker::Step step) { also_ = std::move(step); }
  void Wake();
  absl::Status Hold() { return worker_.Hold(); }
  void Release() { worker_.Release(); }

  // Refuses new operations, answers the waiting operations with kCancelled, and returns when every
  // `done` has returned. Idempotent.
  // REQUIRES: the executor runs, and the caller is not on its thread.
  void Stop();

  // Returns the number of operations that hold a permit.
  size_t outstanding() const { return outstanding_; }
  // Returns how many times the waiting writes were checked against the log's progress.
  uint64_t polls() const { return polls_; }

 private:
  struct Concluded {
    vigil::Done<internal::Outcome> done;
    absl::StatusOr<internal::Outcome> result;
    AckDelivery delivery;
  };
  using Answers = std::vector<std::variant<AckQueue::Answer, Concluded>>;

  void ReleasePermit();
  // `T` is one of the types in Answers, here and below.
  template <typename T>
  void Use(Permit& permit, T answer);
  MonoTime Run();
  void PostDeliver();
  // Moves the writes that have ended to answers_, or answers them inline.
  void Poll() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Returns true if the caller must call PostDeliver().
  bool BeginDelivering() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Began(Permit& permit) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Queue() calls an inline answer, and keeps any other for Deliver(). Add() also posts Deliver().
  template <typename T>
  void Queue(T& answer) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Add(AckQueue::Answer& answer) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Deliver();
  template <typename T>
  void Call(T& answer);

  const Progress progress_;
  Signal& disk_;
  Executor* const executor_;
  const Clock& clock_;
  const size_t permits_;
  Worker::Step also_;
  std::function<void()> on_missed_quorum_ = [] {};
  std::atomic<size_t> outstanding_{0};
  std::atomic<uint64_t> polls_{0};
  // True if PostDeliver() ran out of memory. Run() then tries again.
  std::atomic<bool> post_failed_{false};
  // The call that OncePerBatch() has deferred. Has a value while Deliver() runs a batch of
  // callbacks. Used only on the executor's thread.
  std::optional<std::function<void()>> after_batch_;
  // The batch that Deliver() runs. It trades its memory with answers_. Used only on that thread.
  Answers batch_;

  Mutex mu_;
  CondVar settled_;  // Notified when beginning_ becomes 0 or delivering_ becomes false.
  AckQueue queue_ ABSL_GUARDED_BY(mu_);
  Answers answers_ ABSL_GUARDED_BY(mu_);
  // The number of operations that hold a permit but have not called Answer() or Await() yet.
  size_t beginning_ ABSL_GUARDED_BY(mu_) = 0;
  bool delivering_ ABSL_GUARDED_BY(mu_) = false;  // True while Deliver() is posted or running.
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  // True if queue_ may contain writes. While it is false, Moved() need not take the lock.
  std::atomic<bool> waited_for_{false};
  // The time at which the thread wakes up if nothing wakes it earlier.
  MonoTime sleeps_until_ ABSL_GUARDED_BY(mu_) = MonoTime::InfiniteFuture();
  // True while the thread sleeps on `disk_`, which it does only while a write waits for the disk.
  // Otherwise the thread sleeps in `worker_`, because on a node without a disk every write notifies
  // `disk_`.
  std::atomic<bool> sleeps_on_disk_{false};
  Worker worker_;  // Declared last, because its thread uses the other members.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_ACK_WAITER_H_
