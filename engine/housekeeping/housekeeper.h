// Housekeeper is the thread for background work that no caller waits for. In each round it deletes
// expired keys and the locks of dead holders, repeats the caches' guarded invalidations, evicts data that exceeded max_memory when this node
// became the master, and releases the memory of flushed keys and sparse pages. Between rounds it
// frees large values, prepares memory for new keys, computes digests, and advances the clock of the
// eviction policy.
//
// Rounds use at most a quarter of one core: after each time slice the thread pauses three times as
// long, however much work is left. While the data exceed max_memory, rounds use three quarters of a
// core, because the machine may run out of memory. Freeing large values and preparing memory are
// not throttled.
//
// Time: the machine's monotonic clock. Thread-safety: thread-safe.
// Lifetime: the constructor's arguments must outlive this object.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_HOUSEKEEPER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_HOUSEKEEPER_H_

#include <atomic>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/thread.h"
#include "engine/housekeeping/big_key_scanner.h"
#include "engine/housekeeping/digester.h"
#include "engine/housekeeping/expirer.h"
#include "engine/housekeeping/flush_task.h"
#include "engine/housekeeping/intent_keeper.h"
#include "engine/housekeeping/lock_reaper.h"
#include "engine/housekeeping/log_shrinker.h"
#include "engine/housekeeping/sweeper.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/memory/page_pool.h"
#include "engine/memory/reclaimer.h"
#include "engine/stats/record_ages.h"
#include "engine/stats/task_registry.h"

namespace vigil::engine {

class Housekeeper {
 public:
  // Evicts data above max_memory until the given deadline. Returns false if more must be evicted.
  using Evict = std::function<bool(MonoTime)>;

  // `clock` decides when keys expire. `period` is the time between two rounds.
  Housekeeper(DataSet& data, Log& log, PagePool& pool, Reclaimer& reclaimer, TaskRegistry& tasks,
              const Clock& clock, absl::Duration period, Evict evict,
              Expirer::ExpireFields expire_fields, LockReaper::Execute execute)
      : data_(data),
        log_(log),
        pool_(pool),
        reclaimer_(reclaimer),
        period_(period),
        evict_(std::move(evict)),
        expirer_(data, log, clock, std::move(expire_fields)),
        reaper_(data, log, clock, execute),
        intents_(data, log, clock, std::move(execute)),
        sweeper_(data),
        big_key_scanner_(data),
        flush_task_(data, tasks),
        digester_(data, log, tasks, pool.wakeup()) {}

  ~Housekeeper() { Stop(); }

  // Starts the thread. It calls `on_tick` ten times a second, whatever the period.
  void Start(std::function<void()> on_tick);
  void Stop();

  // Runs a complete round on the caller's thread. Returns the number of keys that expired.
  size_t RunOnce();

  // Returns how long the thread pauses after it has worked for `worked`. If `done` is true, no work
  // is left, so the pause lasts at least `period`.
  static absl::Duration PauseAfter(absl::Duration worked, bool done, absl::Duration period);

  uint64_t expired() const { return expirer_.expired(); }
  const IntentKeeper& intents() const { return intents_; }
  BigKeys big_keys() const { return big_key_scanner_.big_keys(); }
  RecordAge AgeOf(uint64_t index) const { return ages_.AgeOf(index, stopwatch_.Mono()); }
  Digester& digester() { return digester_; }

 private:
  void Run(const std::function<void()>& on_tick);
  // Advances the eviction policy's clock, samples the log's end, and does one step of the scan for
  // big keys.
  void Tick();
  // Continues the current round until `deadline`. Returns true if the round is complete.
  bool Round(MonoTime deadline);
  // The jobs of a round take turns, so that a long one does not starve the others.
  enum Job { kExpire, kReap, kRepeat, kEvict, kSweep, kJobs };
  // Runs `job` until `deadline`. Returns true if the job has no work left.
  bool RunJob(Job job, MonoTime deadline) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  DataSet& data_;
  Log& log_;
  PagePool& pool_;
  Reclaimer& reclaimer_;
  const absl::Duration period_;
  const Evict evict_;
  const SystemClock stopwatch_;
  const MonoTime began_ = stopwatch_.Mono();
  std::atomic<bool> stopping_{false};
  std::atomic<bool> over_limit_{false};  // True while there is more to evict to reach max_memory.

  Mutex mu_;  // Held during a round, so that each component below has one caller at a time.
  Expirer expirer_;
  LockReaper reaper_ ABSL_GUARDED_BY(mu_);
  IntentKeeper intents_;
  Sweeper sweeper_ ABSL_GUARDED_BY(mu_);
  LogShrinker log_shrinker_ ABSL_GUARDED_BY(mu_);
  // The jobs that have finished in the current round. Tick() also clears this set.
  std::bitset<kJobs> done_ ABSL_GUARDED_BY(mu_);
  size_t turn_ ABSL_GUARDED_BY(mu_) = 0;
  BigKeyScanner big_key_scanner_;
  RecordAges ages_;
  // Only thread_ uses this member. It calls a listener, so no lock may be held.
  FlushTask flush_task_;
  Digester digester_;
  Thread thread_;  // Declared last, because the thread uses all members above.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_HOUSEKEEPER_H_
