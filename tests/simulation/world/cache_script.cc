// The script "caches_over_failovers": loads and invalidations begin in one epoch, and end in the
// next. The script "caches_beside_a_fault": a fault of one replica makes no other node reload.
// The script "reused_index": two masters store different values of a key at the same log index.
#include <algorithm>
#include <functional>
#include <memory>
#include <string>

#include "tests/engine/cache/cache_writes.h"
#include "tests/simulation/checks/shared_strings.h"
#include "tests/simulation/world/scripts.h"
#include "vigil/internal/cache/cache_call.h"
#include "vigil/internal/cache/hit_path.h"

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

constexpr absl::Duration kLeastStaleness = absl::Seconds(3);

// Returns a cache that nobody sets or invalidates.
std::shared_ptr<const CacheRef> QuietCacheOf(Process& process) {
  const std::shared_ptr<CacheService>& service = process.caches().service();
  return std::make_shared<const CacheRef>(
      CacheRef{service,
               *service->Register("quiet"),
               {.ttl = absl::Hours(1), .max_staleness = kLeastStaleness}});
}

// Reads one entry with a tag, and one without.
void ReadQuietCache(Process& process) {
  for (const bool has_tag : {false, true}) {
    const auto load = [has_tag](const auto&, Done<internal::LoadedEntries> loaded) {
      internal::LoadedEntries entries(1);
      entries[0].value = "value";
      if (has_tag) entries[0].options.tags.push_back("tag");
      loaded(std::move(entries));
    };
    const auto call = std::make_shared<CacheCall>(
        QuietCacheOf(process), CacheCall::Request{[](size_t, auto&) { return true; }, load});
    call->AddKey(0, has_tag ? "tagged" : "plain").IgnoreError();  // This is not inside a loader.
    call->Begin([](const absl::Status&) {});
  }
}

CacheStatus QuietStatusOf(Process& process) {
  return process.caches().service()->StatusOf(*QuietCacheOf(process)->cache);
}

// Returns the log index of the write.
uint64_t SetSharedEntry(Process& master, const std::string& value) {
  const auto set = engine::CacheWrite::Set("shared", {.fresh_until = engine::CacheEntry::kNever,
                                                      .expires_at = engine::CacheEntry::kNever,
                                                      .value = value});
  Command command = set.command();
  command.ack = Ack::kMemory;
  master.caches().Send(command, [](const auto&) {});
  return master.engine().last_index();
}

std::string ReadSharedEntry(Process& process) {
  const std::shared_ptr<CacheService>& service = process.caches().service();
  const CacheRef ref{service,
                     *service->Register(engine::kCacheName),
                     {.max_staleness = absl::InfiniteDuration()},
                     kSharedStrings};
  std::string text = "nothing";
  const auto parse = [&](size_t, internal::FoundValue& value) {
    text = TextOf(value);
    return true;
  };
  absl::Status unused;
  TryHit(ref, service->backend(), *process.caches().data(), {"shared", parse}, unused);
  return text;
}

}  // namespace

// The replica that will fail loads the entries. All nodes then read them during the fault, which
// outlasts max_staleness, and during the replica's return.
void Scripts::ReadCachesBesideAFault(Process& master) {
  Process& faulty = After(master, 1 + static_cast<int>(world_.random.Uniform(2)));
  ReadQuietCache(faulty);
  if (!Await("script: a fill is never stored", [&] {
        const CacheStatus status = QuietStatusOf(faulty);
        return status.loads == 2 && status.pending_fills == 0;
      }))
    return;
  const uint64_t filled = master.engine().last_index();
  const auto has_entries = [&](Process* each) { return each->member().core().commit() >= filled; };
  if (!Await("script: a fill is never committed",
             [&] { return std::ranges::all_of(All(), has_entries); }))
    return;

  const auto read_for = [&](absl::Duration time) {
    const MonoTime end = world_.scheduler.now() + time;
    const auto read = [&] {
      for (Process* each : All()) {
        if (each->alive() && !each->paused()) ReadQuietCache(*each);
        if (each != &faulty && QuietStatusOf(*each).loads > 0)
          world_.checks.Fail("cache: a fault of " + faulty.name() + " makes " + each->name() +
                             " reload a committed entry");
      }
      return world_.scheduler.now() >= end;
    };
    return Await("script: the reads do not end", read, absl::Milliseconds(50));
  };
  // A node's own writes confirm it, too. Without them, it depends on its probes alone.
  if (world_.random.Uniform(2) == 0) clients_.Stop();
  BreakReplica(faulty, master);
  if (!read_for(kLeastStaleness + absl::Seconds(1))) return;
  Isolate({});
  if (faulty.paused()) faulty.Resume();
  faulty.Start();
  read_for(absl::Seconds(2));
}

void Scripts::BreakReplica(Process& replica, Process& master) {
  const std::function<void()> faults[] = {
      [&] { Isolate({&replica}); },
      [&] { world_.network.Cut(master.machine(), replica.machine()); },
      [&] { world_.network.Cut(replica.machine(), master.machine()); },
      [&] { replica.Pause(); },
      [&] { replica.Kill("kill"); },
      [&] { replica.CutPower(); },
      [&] { replica.FailDisk(absl::InternalError("input/output error"), /*only_syncs=*/false); },
  };
  faults[world_.random.Uniform(std::size(faults))]();
}

// A master that is cut off runs ahead, sets an entry, and remembers its object. Its successor sets
// the key at the same index. The former master must then serve the successor's value.
void Scripts::ReuseIndexOfEntry(Process& master) {
  clients_.Stop();  // or their writes would take the index
  Isolate({&master});
  for (int i = 0; i < 200; ++i) clients_.Fill(master, 1);
  const uint64_t index = SetSharedEntry(master, "lost");
  const std::string lost = ReadSharedEntry(master);
  Process* const next = AwaitWrite({&After(master, 1), &After(master, 2)});
  if (next == nullptr) return;
  while (next->engine().last_index() + 1 < index && clients_.Fill(*next, 1)) continue;
  if (lost != "lost" || SetSharedEntry(*next, "kept") != index)
    return world_.checks.Fail("script: the index is not reused");
  if (Merge({}) == nullptr) return;
  if (const std::string served = ReadSharedEntry(master); served != "kept")
    world_.checks.Fail("cache: " + master.name() + " serves '" + served + "' after the failover");
}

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
