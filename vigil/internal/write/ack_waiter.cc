#include "vigil/internal/write/ack_waiter.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "engine/concurrency/fork.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {
namespace {

// Bounds the memory that stays allocated after a burst of answers.
constexpr size_t kKeptAnswersMax = 256;
// How long Deliver() spins for further answers. Sleeping and being woken takes about as long.
constexpr absl::Duration kRunPause = absl::Microseconds(10);

}  // namespace

AckWaiter::AckWaiter(Progress progress, Signal& disk, Executor* executor, const Clock& clock,
                     size_t permits)
    : progress_(std::move(progress)),
      disk_(disk),
      executor_(executor),
      clock_(clock),
      permits_(permits),
      worker_("vigil-acks", [this] { return Run(); }) {}

absl::StatusOr<AckWaiter::Permit> AckWaiter::AcquirePermit(AckDelivery delivery) {
  if (forked()) return OpenedBeforeFork();
  if (RunningTransaction::RefusesCall()) return RunningTransaction::CalledFromBody();
  MutexLock lock(mu_);
  if (stopped_) {
    return absl::CancelledError("the node is being destroyed; nothing was applied");
  }
  if (outstanding_ >= permits_ && delivery == AckDelivery::kPosted) {
    return absl::ResourceExhaustedError(absl::StrCat("max_async_operations operations (", permits_,
                                                     ") are outstanding; nothing was applied"));
  }
  // Keep the thread that runs the callbacks alive until this operation has been answered.
  if (absl::Status held = executor_ ? executor_->Hold() : worker_.Hold(); !held.ok()) {
    return held;
  }
  ++outstanding_;
  ++beginning_;
  return Permit(this);
}

void AckWaiter::ReleasePermit() {
  Answer(
      Permit(this), [](const auto&) {}, Receipt{}, AckDelivery::kInline);
}

void AckWaiter::Began(Permit& permit) {
  static_cast<void>(permit.release());
  if (--beginning_ == 0) settled_.NotifyAll();
}

void AckWaiter::Answer(Permit permit, Done done, absl::StatusOr<Receipt> result,
                       AckDelivery delivery) {
  Use(permit, AckQueue::Answer{std::move(done), std::move(result), delivery});
}

void AckWaiter::AnswerWith(Permit permit, vigil::Done<internal::Outcome> done,
                           absl::StatusOr<internal::Outcome> result, AckDelivery delivery) {
  if (!done) done = [](const auto&) {};
  Use(permit, Concluded{std::move(done), std::move(result), delivery});
}

template <typename T>
void AckWaiter::Use(Permit& permit, T answer) {
  {
    MutexLock lock(mu_);
    Queue(answer);
    const bool posts = BeginDelivering();
    Began(permit);
    if (!posts) return;
  }
  PostDeliver();  // After releasing mu_, as in Moved(). Stop() waits for `delivering_`.
}

uint64_t AckWaiter::Await(Permit permit, PendingAck ack, MonoTime deadline, Done done,
                          AckDelivery delivery) {
  if (ack.reached()) {
    Answer(std::move(permit), std::move(done), AnswerOf(ack), delivery);
    return 0;
  }
  uint64_t number = 0;
  bool wake = false;
  {
    MutexLock lock(mu_);
    if (stopped_) {
      AckQueue::Answer answer{std::move(done), Cancelled(ack), delivery};
      Add(answer);
      Began(permit);
      return 0;
    }
    number = queue_.Add(ack, deadline, std::move(done), delivery);
    Began(permit);
    waited_for_ = true;
    wake = deadline < sleeps_until_ || (ack.to_disk && !sleeps_on_disk_);
  }
  // Check the write once more, because the log may have been synced or committed before the write
  // was queued. This fence pairs with the fence in Moved(): either Moved() sees the write, or this
  // call sees the new progress.
  std::atomic_thread_fence(std::memory_order_seq_cst);
  if (wake || Evaluate(ack, progress_())) Wake();
  return number;
}

void AckWaiter::Cancel(uint64_t waiter) {
  MutexLock lock(mu_);
  if (stopped_) return;
  if (auto answer = queue_.Cancel(waiter)) Add(*answer);
}

void AckWaiter::OncePerBatch(std::function<void()> send) {
  if (!executor_ || !executor_->IsCurrentThread() || !after_batch_) return send();
  after_batch_ = std::move(send);
}

void AckWaiter::Moved() {
  std::atomic_thread_fence(std::memory_order_seq_cst);
  if (!waited_for_) return;
  {
    MutexLock lock(mu_);
    if (stopped_) return;
    Poll();
    if (!BeginDelivering()) return;
  }
  // Post after releasing mu_. The executor's thread needs mu_ at once, and may preempt this thread.
  PostDeliver();
}

void AckWaiter::Poll() {
  if (!queue_.empty()) {
    ++polls_;
    // The progress is read under the lock, and thus after every Add(), as Advance() requires.
    for (AckQueue::Answer& each : queue_.Advance(progress_(), clock_.Mono())) Queue(each);
  }
  waited_for_ = !queue_.empty();
}

void AckWaiter::Wake() {
  worker_.Wake();
  if (sleeps_on_disk_) disk_.Notify();
}

void AckWaiter::PostDeliver() {
  if (CatchBadAlloc([&] { executor_->Post([this] { Deliver(); }); })) return;
  post_failed_ = true;
  Wake();
}

void AckWaiter::Stop() {
  {
    MutexLock lock(mu_);
    for (AckQueue::Answer& answer : queue_.CancelAll()) Add(answer);
    // Return if Stop() was called before. `disk_` may be gone when the destructor calls Stop()
    // again.
    if (std::exchange(stopped_, true)) return;
    if (sleeps_on_disk_) disk_.Notify();
    while (beginning_ > 0 || delivering_) settled_.Wait(mu_);
  }
  worker_.Stop();
}

MonoTime AckWaiter::Run() {
  for (;;) {
    const uint64_t seen = disk_.Seen();
    MonoTime until;
    {
      MutexLock lock(mu_);
      Poll();
      if (post_failed_.exchange(false) || BeginDelivering()) PostDeliver();
      until = sleeps_until_ = queue_.next_deadline();
      sleeps_on_disk_ = queue_.awaits_disk();
    }
    // Run the step registered with AlsoRun() only after setting sleeps_on_disk_. A Wake() that the
    // step misses then sees the flag, and interrupts the sleep on disk_ below.
    if (also_) until = std::min(until, also_());
    if (!sleeps_on_disk_) return until;
    disk_.WaitPast(seen, until);
  }
}

template <typename T>
void AckWaiter::Queue(T& answer) {
  if constexpr (std::is_same_v<T, AckQueue::Answer>) {
    if (answer.has_missed_quorum) on_missed_quorum_();
  }
  if (answer.delivery == AckDelivery::kInline) return Call(answer);
  answers_.push_back(std::move(answer));
}

void AckWaiter::Add(AckQueue::Answer& answer) {
  Queue(answer);
  if (BeginDelivering()) PostDeliver();
}

bool AckWaiter::BeginDelivering() { return !answers_.empty() && !std::exchange(delivering_, true); }

template <typename T>
void AckWaiter::Call(T& answer) {
  // Release the permit before calling `done`, which may begin the next operation.
  --outstanding_;
  auto done = std::move(answer.done);
  const auto call = [&] { done(std::move(answer.result)); };
  if (executor_) {
    executor_->exceptions().Run("an asynchronous call", call);
    executor_->Release();
  } else {
    CatchBadAlloc(call);
    worker_.Release();
  }
}

// Runs one batch of callbacks. Later answers are posted as a new task, so that the executor's other
// tasks can run in between.
void AckWaiter::Deliver() {
  {
    MutexLock lock(mu_);
    batch_.swap(answers_);
  }
  after_batch_ = [] {};
  for (auto& each : batch_) std::visit([this](auto& answer) { Call(answer); }, each);
  CatchBadAlloc(*std::exchange(after_batch_, std::nullopt));
  const bool is_run = batch_.size() > 1;
  batch_.clear();
  if (batch_.capacity() > kKeptAnswersMax) batch_ = Answers();
  // Several answers at once suggest that more are coming. If this thread slept now, their caller
  // would wake it for every few answers, which costs more than the writes themselves.
  if (is_run) {
    const MonoTime until = SystemClock().Mono() + kRunPause;
    while (SystemClock().Mono() < until) continue;
  }
  MutexLock lock(mu_);
  if (!answers_.empty()) return PostDeliver();
  delivering_ = false;
  settled_.NotifyAll();
}

}  // namespace vigil
