// ReportQueue: delivers reports (log lines, progress) to a *sink*, a function of the application
// that may be slow or may block for ever. The reporting thread never waits for the sink.
//
//   Put ─▶ queue ─▶ a BlockingTask, while the queue is not empty ─▶ sink
//            └─ full: the oldest report is dropped, and counted
//
// Time: the machine's monotonic clock.
// Thread-safety: thread-safe. The sink is called under no lock, for one report at a time, in their
// order.
// Lifetime: must be owned by a shared_ptr. The delivering task shares ownership, so the task can be
// abandoned if the sink never returns.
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
  // Receives one report. If the sink returns false, the report counts as dropped. Must not throw.
  using Sink = std::function<bool(const Report&)>;
  // Builds the report that says how many reports were dropped.
  using Notice = std::function<Report(uint64_t dropped)>;

  // After reports were dropped, the sink gets a report built by `notice` once it has caught up.
  // `notice` may be empty.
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

  // Starts the delivery thread, if an earlier attempt to start it has failed.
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

  // Delivers queued reports for up to half of `timeout`, and then discards the rest. Uses the other
  // half to wait for the last call of the sink to return. Idempotent.
  void Close(absl::Duration timeout) {
    const MonoTime now = SystemClock().Mono();
    Flush(now + timeout / 2);
    {
      MutexLock lock(mu_);
      closed_ = true;
      reports_.clear();
    }
    Flush(now + timeout);
    // Destroy the sink here, so that the application's objects that it captures are not destroyed
    // later on another thread. `sink` is declared first, so it is destroyed after the lock is
    // released.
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
    // If no thread could be started, the task has already ended. The reports then stay queued until
    // the next attempt.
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

  // Returns the next report, or nullopt if the queue is empty and the thread must end.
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
  Sink sink_;  // While running_ is true, only the delivery thread may use the sink.
  const Notice notice_;
  std::atomic<uint64_t> dropped_{0};
  // The number of dropped reports that the sink was notified of. Used only by the delivery thread.
  uint64_t noticed_ = 0;

  Mutex mu_;
  std::shared_ptr<BlockingTask> delivery_ ABSL_GUARDED_BY(mu_);  // The most recent delivery task.
  std::deque<Report> reports_ ABSL_GUARDED_BY(mu_);
  bool running_ ABSL_GUARDED_BY(mu_) = false;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_REPORT_QUEUE_H_
