// TaskRegistry tracks the long-running tasks in progress ("load", "replay", "full_sync", "rewind",
// "flush", "backup", "verify", "restore"). Any thread can list the tasks, and one listener gets
// progress reports about ten times a second.
//
//   TaskRegistry::Task task(registry, "load", total_keys, total_bytes);
//   task.Add(1, entry_bytes);  // any thread
//
// Thread-safety: thread-safe. Lifetime: the registry must outlive its tasks.
#ifndef VIGIL_ENGINE_STATS_TASK_REGISTRY_H_
#define VIGIL_ENGINE_STATS_TASK_REGISTRY_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "vigil/status.h"

namespace vigil::engine {

class TaskRegistry {
 public:
  using Listener = std::function<void(const TaskStatus&)>;

  // `listener` may be empty. The threads that do the work call it without holding the registry's
  // lock. Calls may be concurrent, even for the same task.
  TaskRegistry(const Clock& clock, Listener listener)
      : clock_(clock), listener_(std::move(listener)) {}

  class Task {
   public:
    Task(TaskRegistry& registry, std::string what, uint64_t total_keys, uint64_t total_bytes);
    ~Task();  // Ends the task, and sends the listener a final report.
    Task(const Task&) = delete;
    Task& operator=(const Task&) = delete;

    void Add(uint64_t keys, uint64_t bytes);
    // Reports progress for a task that processes files and cannot count keys. The number of keys
    // done is estimated from the fraction of bytes done. REQUIRES: only one thread adds to the
    // task.
    void AddFileBytes(uint64_t bytes);
    // Raises the expected total by `keys`.
    void AddTotal(uint64_t keys) { total_keys_ += keys; }

   private:
    friend class TaskRegistry;
    TaskStatus status() const;

    TaskRegistry& registry_;
    const std::string what_;
    std::atomic<uint64_t> total_keys_;
    const uint64_t total_bytes_;
    const MonoTime began_;
    std::atomic<uint64_t> keys_{0};
    std::atomic<uint64_t> bytes_{0};
    std::atomic<int64_t> report_at_ns_;
  };

  std::vector<TaskStatus> list() const;

 private:
  const Clock& clock_;
  const Listener listener_;
  mutable Mutex mu_;
  std::set<const Task*> tasks_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_TASK_REGISTRY_H_
