// LockReaper: frees the locks of dead holders on the master, even if nobody waits for them.
//
// It does what a waiter does (vigil/internal/recipes/lease.h): it names a heartbeat that it has seen stand
// for a whole ttl. Its sighting may be of a record that a failover takes back, after which that
// heartbeat could come again. So a sighting counts only until the gate closes.
//
// Time: the monotonic time of `clock`, never its wall time. Thread-safety: one caller at a time.
// Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_LOCK_REAPER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_LOCK_REAPER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "engine/command/command.h"
#include "engine/concurrency/clock.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"

namespace vigil::engine {

class LockReaper {
 public:
  // Runs a write, with TransactionScope::gate. After an error the outcome is empty.
  using Execute = std::function<internal::Outcome(const internal::Command&, uint64_t gate)>;

  LockReaper(DataSet& data, Log& log, const Clock& clock, Execute execute)
      : data_(data), log_(log), clock_(clock), execute_(std::move(execute)) {}

  // Goes on where the last call stopped. False: `deadline` (SystemClock) has passed in the middle
  // of a pass over the locks.
  bool RunUntil(MonoTime deadline);

 private:
  struct Sighting {
    uint64_t gate = 0;
    uint64_t beat = 0;
    MonoTime free_at;
  };

  // Moves key_ to the next lock. False: there is none.
  bool Advance();
  Sighting Visit(Sighting last) const;

  DataSet& data_;
  Log& log_;
  const Clock& clock_;
  const Execute execute_;
  MonoTime pass_at_;
  size_t shard_id_ = 0;
  std::string key_;
  std::map<std::string, Sighting> last_pass_, this_pass_;  // by key
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_LOCK_REAPER_H_
