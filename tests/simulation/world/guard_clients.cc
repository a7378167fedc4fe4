#include "tests/simulation/world/guard_clients.h"

#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "vigil/internal/cache/cache_call.h"
#include "vigil/internal/write/log_position.h"

namespace vigil::simulation {
namespace {

// A node's clock runs up to 5 % fast, so the source keeps that margin below the limit and the lag.
constexpr absl::Duration kGuardLimit = absl::Seconds(4);
constexpr absl::Duration kSourceLag = absl::Seconds(1);
constexpr double kClockMargin = 0.94;
constexpr absl::Duration kGuardPromise = absl::Seconds(2);

}  // namespace

std::shared_ptr<const CacheRef> GuardClients::CacheOf(const std::shared_ptr<CacheService>& service,
                                                      bool lags) {
  const auto cache = lags ? service->Register("lagging", kSourceLag) : service->Register("guarded");
  return std::make_shared<const CacheRef>(CacheRef{
      service,
      *cache,
      {.ttl = absl::Hours(1), .timeout = absl::Seconds(1), .max_staleness = absl::Hours(1)}});
}

GuardClients::Services GuardClients::Running() const {
  Services services;
  for (const auto& process : *processes_) {
    if (process->alive() && !process->paused()) services.push_back(process->caches().service());
  }
  return services;
}

void GuardClients::RunFor(absl::Duration time) {
  world_.scheduler.RunUntil(world_.scheduler.now() + time, [] { return false; });
}

void GuardClients::Read(const Services& services, const Change& change, const char* must_be_new) {
  const auto parse = [this, &change, must_be_new](size_t, internal::FoundValue& value) {
    world_.faults["guarded_read"] += must_be_new != nullptr;
    if (must_be_new != nullptr && value.bytes != "new")
      fail_(absl::StrCat("guard: the old value of ", change.key, " is served ", must_be_new));
    return true;
  };
  const auto load = [this, &change](const auto&, Done<internal::LoadedEntries> loaded) {
    loaded(internal::LoadedEntries{{world_.scheduler.now() >= change.visible_at ? "new" : "old"}});
  };
  for (const auto& service : services) {
    const auto call =
        std::make_shared<CacheCall>(CacheOf(service, change.lags), CacheCall::Request{parse, load});
    call->AddKey(0, change.key).IgnoreError();  // This is not inside a loader.
    call->Begin([](const absl::Status&) {});
  }
}

// As UntypedCache::DeferGuardChanges.
void GuardClients::Guard(Change& change, absl::Duration limit, std::function<void()> then) {
  CacheBackend& backend = change.writer->backend();
  if (!backend.CheckDeliverable().ok()) return;
  const auto cache = CacheOf(change.writer, change.lags);
  change.guard = *GuardedChange::Make(cache, {CacheKey::OfEntry(cache->cache->name(), change.key)},
                                      limit, backend.invalidation_ack());
  std::ignore = backend.Begin(*change.guard->Open(), [this, &change, then](const auto& outcome) {
    if (!change.guard->OnOpened(outcome.status()).ok()) return;
    world_.trace.Say("*", "guards " + change.key);
    change.record = ToPosition(outcome->receipt);
    if (then) then();
  });
}

// --- Ordinary nodes

void GuardClients::Start(const std::vector<std::unique_ptr<Process>>& processes) {
  processes_ = &processes;
  Next();
}

void GuardClients::Next() {
  if (world_.calm) return;
  world_.scheduler.After(world_.random.Between({}, absl::Milliseconds(600)), [this] { Next(); });
  const Services running = Running();
  if (running.empty()) return;
  Change& change = changes_.emplace_back(Change{absl::StrCat("guarded", changes_.size()),
                                                world_.random.Uniform(2) == 0,
                                                running[world_.random.Uniform(running.size())]});
  const MonoTime commit_at =
      world_.scheduler.now() + world_.random.Between({}, kGuardLimit * kClockMargin);
  Guard(change, kGuardLimit, [this, &change, commit_at] {
    if (world_.scheduler.now() > commit_at) return;
    world_.scheduler.After(commit_at - world_.scheduler.now(), [this, &change] { Commit(change); });
  });
}

void GuardClients::Commit(Change& change) {
  Read(Running(), change);
  const absl::Duration lag = change.lags ? kSourceLag * kClockMargin : absl::Milliseconds(1);
  change.visible_at = world_.scheduler.now() + lag;
  world_.trace.Say("*", "changes " + change.key);
  world_.scheduler.After(lag * 0.9, [this, &change] { Read(Running(), change); });
  world_.scheduler.After(lag, [this, &change] { WatchMaster(change); });

  const uint64_t fate = world_.random.Uniform(3);
  ++world_.faults[fate == 0 ? "guard_forgotten" : fate == 1 ? "guard_dropped" : "guard_finished"];
  if (fate == 0) return;
  change.writer->WithBackend([&](CacheBackend& backend) {
    backend.Post(absl::Milliseconds(2), [&change, &backend, fate] {
      if (fate == 1) return change.guard.reset();
      const auto closing = change.guard->Finish();
      if (!backend.CheckDeliverable().ok()) return;
      std::ignore = backend.Begin(*closing->command, [closing](const auto& outcome) {
        closing->End(outcome).IgnoreError();
      });
    });
  });
}

void GuardClients::WatchMaster(Change& change) {
  for (const auto& process : *processes_) {
    const auto epoch_of_writes = [&master = *process, since = world_.scheduler.now()] {
      const bool works = master.alive() && !master.paused() && master.resumed_at() < since &&
                         !master.disk_failed();
      return works ? master.member().write_terms().epoch : Epoch{};
    };
    const Epoch epoch = epoch_of_writes();
    if (!epoch || !process->member().branch().Holds(*change.record)) continue;
    world_.scheduler.After(kGuardPromise, [=, this, &change, &master = *process] {
      if (epoch_of_writes() == epoch)
        Read({master.caches().service()}, change, "by the master after two seconds");
    });
  }
}

void GuardClients::CheckAtEnd() {
  // The last change may still come, and a new master begins each intent anew.
  RunFor(2 * (kGuardLimit + kSourceLag));
  for (const auto& process : *processes_) {
    if (!process->alive()) continue;
    const Branch branch = process->member().branch();
    for (const Change& change : changes_) {
      if (change.visible_at != MonoTime::InfiniteFuture() && branch.Holds(*change.record))
        Read({process->caches().service()}, change, "after the faults");
    }
    for (const StoredCache& cache : process->engine().status().stored_caches) {
      if (cache.open_intents > 0) fail_("guard: an intent never ends");
    }
  }
  RunFor(absl::Milliseconds(10));
}

// --- CacheNodes

void GuardClients::ChangeAndGuardAgain(const Services& services) {
  std::vector<Change*> open;
  for (Change& change : changes_) {
    if (change.record && change.visible_at == MonoTime::InfiniteFuture() &&
        !change.writer->stopped())
      open.push_back(&change);
  }
  for (const Change* change : open) Read(services, *change);
  RunFor(absl::Milliseconds(300));
  for (Change* change : open) change->visible_at = world_.scheduler.now();
  RunFor(kGuardPromise + absl::Milliseconds(300));  // The records must also reach the replicas.
  for (Change* change : open) Read(services, *change, "although its writer lives");
  for (const auto& service : services) {
    Guard(changes_.emplace_back(Change{absl::StrCat("guarded", changes_.size()), false, service}),
          absl::Hours(1), nullptr);
  }
  RunFor(absl::Milliseconds(300));
}

}  // namespace vigil::simulation
