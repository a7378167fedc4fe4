// LockReaper runs on the master, and releases the locks of dead holders even if nobody is waiting
// for those locks.
//
// The reaper acts like a waiter (vigil/internal/recipes/lease.h). It observes a lock's heartbeat,
// and releases the lock if the heartbeat is unchanged a whole ttl later. A failover may roll back
// the observed heartbeat, and the same heartbeat value could then occur again. So all observations
// are discarded when this node stops accepting writes.
//
// Time: the monotonic time of `clock`, never its wall time. Thread-safety: one caller at a time.
// Lifetime: the constructor's arguments must outlive this object.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_LOCK_REAPER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_LOCK_REAPER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "engine/command/command.h"
#include "engine/concurrency/clock.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"

namespace vigil::engine {

class LockReaper {
 public:
  // Executes a write, unless this node has stopped accepting writes since Log::gate() returned
  // `gate`.
  using Execute =
      std::function<absl::StatusOr<internal::Outcome>(const internal::Command&, uint64_t gate)>;

  LockReaper(DataSet& data, Log& log, const Clock& clock, Execute execute)
      : data_(data), log_(log), clock_(clock), execute_(std::move(execute)) {}

  // Continues where the last call stopped. Returns false if `deadline` (on SystemClock) passed
  // before all locks were visited.
  bool RunUntil(MonoTime deadline);

 private:
  struct HeartbeatObservation {
    uint64_t gate = 0;
    uint64_t beat = 0;
    MonoTime free_at;
  };

  // Advances key_ to the next lock. Returns false if there are no more locks.
  bool Advance();
  HeartbeatObservation Visit(HeartbeatObservation last) const;

  DataSet& data_;
  Log& log_;
  const Clock& clock_;
  const Execute execute_;
  MonoTime pass_at_;
  size_t shard_id_ = 0;
  std::string key_;
  std::map<std::string, HeartbeatObservation> last_pass_, this_pass_;  // Indexed by the lock's key.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_LOCK_REAPER_H_
