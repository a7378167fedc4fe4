// Housekeeper: the thread for work that no caller waits for. In rounds, it
// deletes expired keys and the locks of dead holders, evicts what was above max_memory when
// this node became the master, and gives back the memory of flushed keys and sparse pages.
// Besides, it frees large values, prepares memory for new keys, takes digests, and sets the
// clock of the eviction policy.
//
// Rounds take at most a quarter of one core: after each piece of work the
// thread rests three times as long, however much is left to do. Only above
// max_memory, which the machine may not have, it takes three quarters. Large values
// are freed and memory is prepared as fast as writers need it.
//
// Time: the machine's monotonic clock. Thread-safety: thread-safe.
// Lifetime: what the constructor gets outlives it.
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
#include "engine/housekeeping/lock_reaper.h"
#include "engine/housekeeping/log_shrinker.h"
#include "engine/housekeeping/sweeper.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/memory/page_pool.h"
#include "engine/memory/reclaimer.h"
#include "engine/stats/task_registry.h"

namespace vigil::engine {

class Housekeeper {
 public:
  // Evicts what exceeds max_memory, until the given time. False: there is more.
  using Evict = std::function<bool(MonoTime)>;

  // `clock`: keys expire by it. `period`: the time between two rounds.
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
        reaper_(data, log, clock, std::move(execute)),
        sweeper_(data),
        big_key_scanner_(data),
        flush_task_(data, tasks),
        digester_(data, log, tasks, pool.wakeup()) {}

  ~Housekeeper() { Stop(); }

  // Starts the thread. It calls `on_tick` ten times a second, whatever the period.
  void Start(std::function<void()> on_tick);
  void Stop();

  // One round without a limit, on the caller's thread. Returns how many keys
  // expired.
  size_t RunOnce();

  // How long the thread rests after it has worked for `worked`. `done`: nothing
  // is left to do, so it need not look again before the next `period`.
  static absl::Duration RestAfter(absl::Duration worked, bool done, absl::Duration period);

  uint64_t expired() const { return expirer_.expired(); }
  BigKeys big_keys() const { return big_key_scanner_.big_keys(); }
  Digester& digester() { return digester_; }

 private:
  void Run(const std::function<void()>& on_tick);
  // The work of each tick of the eviction policy's clock.
  void Tick();
  // Returns whether everything is done.
  bool Round(MonoTime deadline);
  // The jobs of a round take turns, so that a long one does not starve the others.
  enum Job { kExpire, kReap, kEvict, kSweep, kJobs };
  // Returns whether it is done.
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
  std::atomic<bool> over_limit_{false};  // and there is more to evict

  Mutex mu_;  // held during a round, so each of these has one caller
  Expirer expirer_;
  LockReaper reaper_ ABSL_GUARDED_BY(mu_);
  Sweeper sweeper_ ABSL_GUARDED_BY(mu_);
  LogShrinker log_shrinker_ ABSL_GUARDED_BY(mu_);
  std::bitset<kJobs> done_ ABSL_GUARDED_BY(mu_);  // in this round and tick
  size_t turn_ ABSL_GUARDED_BY(mu_) = 0;
  BigKeyScanner big_key_scanner_;
  FlushTask flush_task_;  // thread_ only: it calls a listener, under no lock
  Digester digester_;
  Thread thread_;  // last: it uses all of the above
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_HOUSEKEEPER_H_
