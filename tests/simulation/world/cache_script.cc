// The script "caches_over_failovers": loads and invalidations begin in one epoch, and end in the
// next.
#include <functional>

#include "tests/simulation/world/scripts.h"

namespace vigil::simulation {
namespace {

// The master then loads each key again, and its fills stay pending while it is cut off. After a
// Clear by its own application, it would never send those fills.
void ClearStoredEntries(Process& master) {
  for (const CacheStatus& cache : master.caches().service()->status()) {
    const CacheKey all = CacheKey::OfCache(cache.name);
    master.caches().Send({.rule = "cache.invalidate", .key = all, .ack = Ack::kMemory},
                         [](const auto&) {});
  }
}

}  // namespace

// One master after the other is cut off, and runs ahead. So its loads have later positions than the
// first invalidations of its successor. At last a master commits an invalidation, and dies before
// the sender learns of that. The next master answers with a record of the earlier epoch.
void Scripts::FailOverUnderCaches(Process& first) {
  Process* master = &first;
  for (int round = 0; round < 3; ++round) {
    Isolate({master});
    for (int i = 0; i < 200; ++i) clients_.Fill(*master, 1);
    RunFor(world_.profile.down_after * 3 / 4);
    ClearStoredEntries(*master);
    Process* const next = AwaitWrite({&After(*master, 1), &After(*master, 2)});
    if (next == nullptr) return;
    RunFor(world_.profile.down_after);
    // A master refuses every fill whose position is beyond the end of its log.
    for (int i = 0; i < 300; ++i) clients_.Fill(*next, 1);
    master = Merge({});
    if (master == nullptr) return;
    RunFor(absl::Seconds(1));
  }

  Process& sender = After(*master, 1);
  const auto await_invalidations = [&](bool wanted) {
    return Await(
        "script: a replica has invalidations all the time, or never",
        [&] {
          return sender.caches().service()->WithCore(std::mem_fn(&CacheCore::has_invalidations)) ==
                 wanted;
        },
        absl::Microseconds(50));
  };
  if (!await_invalidations(false) || !await_invalidations(true)) return;
  clients_.Stop();  // or a later invalidation of the key would replace this one
  world_.Fault("one_way_cut", sender.name());
  world_.network.Cut(master->machine(), sender.machine());
  RunFor(world_.profile.down_after / 4);
  master->Kill("kill");
  AwaitWrite(All());
}

}  // namespace vigil::simulation
