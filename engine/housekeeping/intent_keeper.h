// IntentKeeper runs on the master, and finishes what the writers of caches may have left undone. It
// repeats the invalidation of each open intent (record/cache_intents.h) within every two seconds. When
// the intent's length has passed, the keeper invalidates once more, and deletes the intent.
//
// The length counts from the keeper's first sight of the intent. So a new master begins it anew, and
// an intent can end late, but never early. A new master also repeats each invalidation at once.
//
// Time: the monotonic time of `clock`, never its wall time. Thread-safety: one caller at a time,
// except for unfinished(). Lifetime: the constructor's arguments must outlive this object.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_INTENT_KEEPER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_INTENT_KEEPER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/housekeeping/lock_reaper.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"

namespace vigil::engine {

class IntentKeeper {
 public:
  IntentKeeper(DataSet& data, Log& log, const Clock& clock, LockReaper::Execute execute)
      : data_(data), log_(log), clock_(clock), execute_(std::move(execute)) {}

  // Continues where the last call stopped. Returns false if `deadline` (on SystemClock) passed
  // before all intents were visited.
  bool RunUntil(MonoTime deadline);
  // Returns how many intents of guards this node has ended in the place of a Finish, by cache.
  std::map<std::string, uint64_t> unfinished() const;

 private:
  struct Timers {
    uint64_t version = 0;
    MonoTime repeat_at;
    MonoTime ends_at;
  };
  using Watched = std::map<std::string, Timers>;  // By the intent's key.

  void Watch(Watched& watched);
  void Visit(const std::string& key, Timers& timers);
  void End(const std::string& key, uint64_t version);

  DataSet& data_;
  Log& log_;
  const Clock& clock_;
  const LockReaper::Execute execute_;
  uint64_t gate_ = 0;
  std::vector<Watched> watched_;  // One for each shard.
  struct {
    MonoTime began;
    bool is_first = false;  // True in the first pass of a new master.
    size_t shard_id = 0;
    std::set<std::string> invalidated;  // Several intents may have one target.
  } pass_;

  mutable Mutex mu_;
  std::map<std::string, uint64_t> unfinished_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_INTENT_KEEPER_H_
