#include "engine/concurrency/scheduler.h"

#include <algorithm>

#include "engine/base/out_of_memory.h"

namespace vigil {
namespace {

constexpr absl::Duration kPauseWithoutMemory = absl::Milliseconds(10);

}  // namespace

Scheduler::~Scheduler() {
  std::vector<Thread> threads;  // Declared first, so the threads are joined after unlocking.
  MutexLock lock(mu_);
  stopped_ = true;
  threads.swap(threads_);
  changed_.NotifyAll();
}

absl::Status Scheduler::Add(Job& job) {
  MutexLock lock(mu_);
  if (threads_.size() < threads_max_ && threads_.size() <= jobs_.size()) {
    // Reserve before starting the thread. If push_back() threw later, the new thread's destructor
    // would join the thread while mu_ is held, and deadlock.
    threads_.reserve(threads_max_);
    auto thread = Thread::Start(name_, [this] { Run(); });
    if (!thread.ok() && threads_.empty()) return thread.status();
    if (thread.ok()) threads_.push_back(*std::move(thread));
  }
  jobs_.push_back(&job);
  job.due_ = SystemClock().Mono();
  changed_.NotifyOne();
  return absl::OkStatus();
}

void Scheduler::Wake(Job& job) {
  const MonoTime now = SystemClock().Mono();
  MutexLock lock(mu_);
  job.due_ = std::min(job.due_, now);
  changed_.NotifyOne();
}

void Scheduler::Remove(Job& job) {
  MutexLock lock(mu_);
  std::erase(jobs_, &job);
  while (job.runner_ != std::thread::id() && job.runner_ != std::this_thread::get_id())
    step_ended_.Wait(mu_);
}

void Scheduler::Run() {
  const SystemClock clock;
  while (Job* const job = AwaitJob()) {
    const MonoTime begun = clock.Mono();
    MonoTime next;
    if (!CatchBadAlloc([&] { next = job->step_(); })) next = clock.Mono() + kPauseWithoutMemory;
    MutexLock lock(mu_);
    if (job->slow_) --slow_steps_;
    job->slow_ = clock.Mono() - begun >= kSlowStep;
    job->due_ = std::min(job->due_, next);
    job->runner_ = {};
    step_ended_.NotifyAll();
  }
}

Scheduler::Job* Scheduler::AwaitJob() {
  MutexLock lock(mu_);
  while (!stopped_) {
    Job* const job = Earliest();
    if (job == nullptr || job->due_ > SystemClock().Mono()) {
      changed_.WaitUntil(mu_, job == nullptr ? kIdle : job->due_);
      continue;
    }
    job->due_ = kIdle;
    job->runner_ = std::this_thread::get_id();
    if (job->slow_) ++slow_steps_;
    changed_.NotifyOne();  // Wake another thread to take over the wait for the next job.
    return job;
  }
  return nullptr;
}

Scheduler::Job* Scheduler::Earliest() const {
  const bool slow_may_run = 2 * slow_steps_ < threads_max_;
  Job* earliest = nullptr;
  for (Job* const job : jobs_) {
    if (job->runner_ != std::thread::id() || (job->slow_ && !slow_may_run)) continue;
    if (earliest == nullptr || job->due_ < earliest->due_) earliest = job;
  }
  return earliest;
}

}  // namespace vigil
