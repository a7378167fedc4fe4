// AckWaiter: waits for the Acks of all asynchronous writes, and answers them in
// groups, on the executor.
//
//   Await ─▶ AckQueue ─▶ Moved: the group has come further
//               │        vigil-acks: the disk has, or a deadline came
//               │                │ the writes that this ends
//   Cancel ─────┴────────────────┴─▶ answers ─▶ one task ─▶ Executor: done, done, ...
//
// Time: from `clock`.
// Thread-safety: thread-safe. `done` runs on the executor's thread, under no lock; but see AckDelivery.
// Lifetime: `disk`, `executor`, `clock` and what `progress` uses must live
// until Stop() has returned. Cancel() may be called even later.
// Invariant: an operation that got a permit is answered exactly once, even if
// Stop() is called meanwhile. One that got none is never answered.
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
  // May be called from any thread, and never blocks.
  using Progress = std::function<AckProgress()>;

  // `disk` is notified whenever the durable index moves. At most `permits`
  // operations are outstanding. `executor` may be null if all are AckDelivery::kInline.
  AckWaiter(Progress progress, Signal& disk, Executor* executor, const Clock& clock,
            size_t permits);
  ~AckWaiter() override { Stop(); }

  // Acquires a permit for an operation that is to begin; answering it releases
  // the permit. On an error the operation must not begin, and is never answered:
  //   kResourceExhausted  no permit is left, or no thread for the answer
  //   kCancelled          Stop() was called
  //   kFailedPrecondition in a forked child, or in the body of a transaction
  // There is always one for a kInline, which must not depend on slow callbacks.
  absl::Status AcquirePermit(AckDelivery delivery = AckDelivery::kPosted);
  // Call exactly one of these for each permit: Answer() with the result, or
  // Await() with the Ack that the operation waits for. Await() returns the
  // number for Cancel().
  void Answer(Done done, absl::StatusOr<Receipt> result,
              AckDelivery delivery = AckDelivery::kPosted);
  uint64_t Await(PendingAck ack, MonoTime deadline, Done done,
                 AckDelivery delivery = AckDelivery::kPosted);
  // In place of either, for an operation that is answered in another way, or has thrown.
  void GiveBack() {
    Answer([](const auto&) {}, Receipt{}, AckDelivery::kInline);
  }
  // As Answer(), for a result of any type. `done` may be empty.
  template <typename Callback, typename Result>
  void AnswerWith(Callback done, Result result, AckDelivery delivery = AckDelivery::kPosted) {
    Answer(
        [done = std::move(done),
         result = std::move(result)](const absl::StatusOr<Receipt>&) mutable {
          if (done) done(std::move(result));
        },
        Receipt{}, delivery);
  }
  // Returns a copyable function that is AnswerWith for `done`.
  template <typename Result>
  auto Answering(absl::AnyInvocable<void(Result)> done,
                 AckDelivery delivery = AckDelivery::kPosted) {
    return [this, delivery, shared = std::make_shared<decltype(done)>(std::move(done))](
               std::type_identity_t<Result> result) {
      AnswerWith(std::move(*shared), std::move(result), delivery);
    };
  }

  // Answers kCancelled if the operation still waits.
  void Cancel(uint64_t waiter) override;

  // Calls `send` at once; but from a `done`, when the last `done` of its group
  // has returned, and then only the latest `send`. So writes that these begin
  // share a message, instead of the first one travelling alone.
  void OncePerGroup(std::function<void()> send);

  // To be called when the committed index or the epoch has changed. The caller
  // ends the writes that this concerns, which takes less time than waking the
  // thread. Does not block, and takes no lock unless something waits, so every
  // write can afford it.
  void Moved();
  // To be called regularly. Does the thread's work while the system refuses it.
  void Retry() {
    if (!worker_.Retry()) Moved();
  }

  // Lends the thread: it also runs `step`, as a Worker would. The next three are as those
  // of Worker. REQUIRES: no operation has begun yet.
  void AlsoRun(Worker::Step step) { also_ = std::move(step); }
  void Wake();
  absl::Status Hold() { return worker_.Hold(); }
  void Release() { worker_.Release(); }

  // Lets no operation begin any more, answers kCancelled to those that wait,
  // and returns when every `done` has returned. Idempotent.
  // REQUIRES: the executor runs, and the caller is not on its thread.
  void Stop();

  // Operations that have a permit.
  size_t outstanding() const { return outstanding_; }
  // How often the watermarks were polled.
  uint64_t polls() const { return polls_; }

 private:
  MonoTime Run();
  void PostDeliver();
  // Moves the writes that have ended to answers_, or answers them inline.
  void Poll() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // True: the caller must call PostDeliver().
  bool BeginDelivering() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Began() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Add(AckQueue::Answer& answer) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Deliver();
  void Call(AckQueue::Answer& answer);

  const Progress progress_;
  Signal& disk_;
  Executor* const executor_;
  const Clock& clock_;
  const size_t permits_;
  Worker::Step also_;
  std::atomic<size_t> outstanding_{0};
  std::atomic<uint64_t> polls_{0};
  std::atomic<bool> post_failed_{false};  // for lack of memory; Run() tries again
  // Of the executor's thread: set while it delivers a group.
  std::optional<std::function<void()>> after_group_;

  Mutex mu_;
  CondVar settled_;  // beginning_ is 0, or delivering_ is false
  AckQueue queue_ ABSL_GUARDED_BY(mu_);
  std::vector<AckQueue::Answer> answers_ ABSL_GUARDED_BY(mu_);
  // Operations that have a permit, and no Answer() or Await() yet.
  size_t beginning_ ABSL_GUARDED_BY(mu_) = 0;
  bool delivering_ ABSL_GUARDED_BY(mu_) = false;  // or posted
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  // False only if the queue is empty.
  std::atomic<bool> waited_for_{false};
  // When the thread wakes up by itself.
  MonoTime sleeps_until_ ABSL_GUARDED_BY(mu_) = MonoTime::InfiniteFuture();
  // The thread sleeps on `disk_` while a write waits for the disk, and
  // otherwise in `worker_`: on a node without a disk, `disk_` is notified with
  // every write.
  std::atomic<bool> sleeps_on_disk_{false};
  Worker worker_;  // last: it uses the rest
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_ACK_WAITER_H_
