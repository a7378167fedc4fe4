// Scheduler runs any number of recurring jobs on a few threads. A Job is like a Worker (worker.h)
// without a thread of its own: its step function runs when the job is woken or becomes due.
//
// The job that has been due longest runs first. Jobs whose last step was slow may use only half of
// the threads, so jobs that wait for dead hosts cannot delay the other jobs.
//
// Time: the machine's monotonic clock. Choosing the next job takes time linear in the number of
// jobs.
// Thread-safety: thread-safe. The steps of one job never overlap, and run without a lock held.
// Lifetime: the scheduler must outlive its jobs. Each new job starts a thread, up to `threads_max`.
// The threads run until the scheduler is destroyed.
#ifndef VIGIL_ENGINE_CONCURRENCY_SCHEDULER_H_
#define VIGIL_ENGINE_CONCURRENCY_SCHEDULER_H_

#include <cstddef>
#include <functional>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/thread.h"

namespace vigil {

class Scheduler {
 public:
  // A step returns the time at which it must run again even without a Wake(), or kIdle.
  using Step = std::function<MonoTime()>;
  static constexpr MonoTime kIdle = MonoTime::InfiniteFuture();
  // A step that takes this long counts as slow. The value is longer than a few round trips between
  // continents, and shorter than a time-out.
  static constexpr absl::Duration kSlowStep = absl::Milliseconds(500);

  class Job {
   public:
    Job(Scheduler& scheduler, Step step) : scheduler_(scheduler), step_(std::move(step)) {}
    ~Job() { Stop(); }
    Job(const Job&) = delete;
    Job& operator=(const Job&) = delete;

    // Schedules the first step. Call it once. Returns kResourceExhausted if the scheduler has no
    // thread and cannot start one.
    absl::Status Start() { return scheduler_.Add(*this); }
    // Ensures that a step begins after this call, unless the job is stopped. Does not block.
    void Wake() { scheduler_.Wake(*this); }
    // Prevents further steps, and waits for a running step unless called from that step.
    // Idempotent.
    void Stop() { scheduler_.Remove(*this); }

   private:
    friend class Scheduler;

    Scheduler& scheduler_;
    const Step step_;
    // The scheduler's mutex guards the remaining fields.
    MonoTime due_ = kIdle;
    std::thread::id runner_;  // The thread that is running the step, if any.
    bool slow_ = false;
  };

  Scheduler(const char* thread, size_t threads_max) : name_(thread), threads_max_(threads_max) {}
  ~Scheduler();

 private:
  absl::Status Add(Job& job);
  void Wake(Job& job);
  void Remove(Job& job);
  void Run();
  // Waits until a job is due, and returns it. Returns null if the scheduler is being destroyed.
  Job* AwaitJob();
  // Returns the job that is due first among the jobs that may begin a step, or null if none may.
  Job* Earliest() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const char* const name_;
  const size_t threads_max_;
  Mutex mu_;
  CondVar changed_;  // Wakes the scheduler's threads when the schedule changes.
  CondVar step_ended_;
  std::vector<Job*> jobs_ ABSL_GUARDED_BY(mu_);
  size_t slow_steps_ ABSL_GUARDED_BY(mu_) = 0;  // The number of slow jobs now running.
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Thread> threads_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_SCHEDULER_H_
