// ReportQueue: takes reports (log lines, progress) to a function of the
// application that may be slow, or block for good. Whoever reports never
// waits for it.
//
//   Put ─▶ queue ─▶ a BlockingTask, while the queue is not empty ─▶ sink
//            └─ full: the oldest report is dropped, and counted
//
// Time: the machine's monotonic clock.
// Thread-safety: thread-safe. The sink is called under no lock, for one report
// at a time, in their order.
// Lifetime: owned by a shared_ptr, which the task shares: so it can be left
// behind in a sink that does not return.
#ifndef VIGIL_INTERNAL_TASKS_REPORT_QUEUE_H_
#define VIGIL_INTERNAL_TASKS_REPORT_QUEUE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/tasks/blocking_task.h"

namespace vigil {

template <typename Report>
class ReportQueue : public std::enable_shared_from_this<ReportQueue<Report>> {
 public:
  // If it returns false, the report counts as dropped. Must not throw.
  using Sink = std::function<bool(const Report&)>;
  // Makes the report which says that so many were dropped.
  using Notice = std::function<Report(uint64_t dropped)>;

  // The sink gets a `notice`, unless that is empty, when it has caught up.
  ReportQueue(const char* thread, size_t reports_max, Sink sink, Notice notice = nullptr)
      : thread_(thread),
        reports_max_(reports_max),
        sink_(std::move(sink)),
        notice_(std::move(notice)) {}

  void Put(Report report) {
    MutexLock lock(mu_);
    if (closed_) return;
    if (reports_.size() == reports_max_) {
      reports_.pop_front();
      ++dropped_;
    }
    reports_.push_back(std::move(report));
    Start();
  }

  // Starts the thread if the system has refused it before.
  void Retry() {
    MutexLock lock(mu_);
    Start();
  }

  // Waits until the sink has had all reports, but not beyond `deadline`.
  void Flush(MonoTime deadline) {
    std::shared_ptr<BlockingTask> delivery;
    {
      MutexLock lock(mu_);
      Start();
      delivery = delivery_;
    }
    if (delivery != nullptr) delivery->AwaitEnd(deadline);
  }

  // Delivers what waits for up to half of `timeout`, and then begins no more
  // calls. The other half is for the last call to return. Idempotent.
  void Close(absl::Duration timeout) {
    const MonoTime now = SystemClock().Mono();
    Flush(now + timeout / 2);
    {
      MutexLock lock(mu_);
      closed_ = true;
      reports_.clear();
    }
    Flush(now + timeout);
    // The application's objects in it should not be left to a thread that ends
    // later. They are destroyed under no lock.
    Sink sink;
    MutexLock lock(mu_);
    if (!running_) sink.swap(sink_);
  }

  uint64_t dropped() const { return dropped_; }

 private:
  void Start() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (running_ || reports_.empty()) return;
    delivery_ = BlockingTask::Begin(
        thread_, "the delivery", Limit{},
        [self = this->shared_from_this()](const Limit&) { return self->Run(); });
    // Without a thread it has ended already, and the reports wait for the next attempt.
    running_ = delivery_->running();
  }

  absl::Status Run() {
    while (const std::optional<Report> report = Take()) {
      if (!sink_(*report)) ++dropped_;
      const uint64_t dropped = dropped_;
      if (notice_ && dropped > noticed_ && CaughtUp() && sink_(notice_(dropped - noticed_))) {
        noticed_ = dropped;
      }
    }
    return absl::OkStatus();
  }

  // Empty: the thread must end.
  std::optional<Report> Take() {
    MutexLock lock(mu_);
    running_ = !reports_.empty();
    if (!running_) return std::nullopt;
    Report report = std::move(reports_.front());
    reports_.pop_front();
    return report;
  }

  bool CaughtUp() {
    MutexLock lock(mu_);
    return reports_.empty() && !closed_;
  }

  const char* const thread_;
  const size_t reports_max_;
  Sink sink_;  // the thread's own while running_
  const Notice notice_;
  std::atomic<uint64_t> dropped_{0};
  uint64_t noticed_ = 0;  // of these: the sink was told. The thread's own.

  Mutex mu_;
  std::shared_ptr<BlockingTask> delivery_ ABSL_GUARDED_BY(mu_);  // the last one
  std::deque<Report> reports_ ABSL_GUARDED_BY(mu_);
  bool running_ ABSL_GUARDED_BY(mu_) = false;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_REPORT_QUEUE_H_
