// LockWatchdog: notices a transaction that does not end. Its node goes on answering
// pings and sending heartbeats, but no longer serves the keys that are locked.
//
//   first seen ── its busy_after ──▶ busy ── patience ──▶ hangs
//
// That is Redis' rule: a server answers BUSY after busy-reply-threshold, and is down
// when it has done so for down-after-milliseconds. Each run of a body has its own
// time, so a node that is locked all the time by transactions that end is not down.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_REPLICATION_LOCK_WATCHDOG_H_
#define VIGIL_REPLICATION_LOCK_WATCHDOG_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/lock_holder.h"

namespace vigil::replication {

class LockWatchdog {
 public:
  // Call this at intervals of at most half of `patience`. A longer one counts as
  // no more than that: the whole process has stood still, and the holders with it.
  // Returns the ids of those that hang, each once.
  std::vector<uint64_t> Look(MonoTime now,
                             const std::vector<LockHolder>& holders,
                             absl::Duration patience) {
    const absl::Duration passed = std::min(now - looked_at_, patience / 2);
    looked_at_ = now;
    const std::map<uint64_t, Seen> before = std::exchange(seen_, {});
    std::vector<uint64_t> found;
    for (const LockHolder& holder : holders) {
      Seen& seen = seen_[holder.id];
      const auto earlier = before.find(holder.id);
      if (earlier == before.end()) continue;
      seen = {earlier->second.time + passed, earlier->second.hangs};
      if (seen.time > holder.busy_after + patience &&
          !std::exchange(seen.hangs, true)) {
        found.push_back(holder.id);
      }
    }
    return found;
  }

  // Whether one that hangs was still there at the last look.
  bool hangs() const {
    return std::ranges::any_of(
        seen_, [](const auto& each) { return each.second.hangs; });
  }
  MonoTime looked_at() const { return looked_at_; }

 private:
  struct Seen {
    absl::Duration time;
    bool hangs = false;
  };

  std::map<uint64_t, Seen> seen_;  // by id
  MonoTime looked_at_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_LOCK_WATCHDOG_H_
