// Scheduler: runs any number of recurring steps on a few threads. A Job is to it what a Worker
// (worker.h) is to a thread of its own: its step runs when it is woken, or when its time has come.
//
// The job that has been due longest runs first. But jobs whose last step was slow get only half of
// the threads, so that however many of them wait for dead hosts, the others do not wait for them.
//
// Time: the machine's monotonic clock. To choose a job takes a look at each.
// Thread-safety: thread-safe. The steps of one job run one after the other, under no lock.
// Lifetime: it outlives its jobs. A thread begins with each job, up to `threads_max`, and stays.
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
  // Returns when it must run again even if it is not woken, or kIdle.
  using Step = std::function<MonoTime()>;
  static constexpr MonoTime kIdle = MonoTime::InfiniteFuture();
  // Longer than a few round trips between continents, and shorter than a time-out.
  static constexpr absl::Duration kSlowStep = absl::Milliseconds(500);

  class Job {
   public:
    Job(Scheduler& scheduler, Step step) : scheduler_(scheduler), step_(std::move(step)) {}
    ~Job() { Stop(); }
    Job(const Job&) = delete;
    Job& operator=(const Job&) = delete;

    // Has the first step run. Call it once. kResourceExhausted: there is no thread.
    absl::Status Start() { return scheduler_.Add(*this); }
    // A step begins after it, unless the job is stopped. Does not block.
    void Wake() { scheduler_.Wake(*this); }
    // Waits for the running step, unless that is the caller. No other one begins. Idempotent.
    void Stop() { scheduler_.Remove(*this); }

   private:
    friend class Scheduler;

    Scheduler& scheduler_;
    const Step step_;
    // The rest is under the scheduler's lock.
    MonoTime due_ = kIdle;
    std::thread::id runner_;  // none: it is in no step
    bool slow_ = false;
  };

  Scheduler(const char* thread, size_t threads_max) : name_(thread), threads_max_(threads_max) {}
  ~Scheduler();

 private:
  absl::Status Add(Job& job);
  void Wake(Job& job);
  void Remove(Job& job);
  void Run();
  // Null: the scheduler ends.
  Job* AwaitJob();
  // Of those that may begin a step, the one that is due first; or null.
  Job* Earliest() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const char* const name_;
  const size_t threads_max_;
  Mutex mu_;
  CondVar changed_;  // for the threads
  CondVar step_ended_;
  std::vector<Job*> jobs_ ABSL_GUARDED_BY(mu_);
  size_t slow_steps_ ABSL_GUARDED_BY(mu_) = 0;  // that are running
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Thread> threads_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_SCHEDULER_H_
