#include "vigil/recipes/lease_keeper.h"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <utility>

namespace vigil::recipes {

LeaseKeeper& LeaseKeeper::OfThisProcess() {
  static constinit std::atomic<LeaseKeeper*> instance = nullptr;
  LeaseKeeper* present = instance;
  if (present != nullptr && !present->fork_.forked()) return *present;
  auto fresh = std::make_unique<LeaseKeeper>();
  if (!instance.compare_exchange_strong(present, fresh.get())) return *present;
  // exit() destroys static stores without a call of OnClose.
  std::atexit([] { instance.load()->RemoveAll(); });
  return *fresh.release();
}

MonoTime LeaseKeeper::Now() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return MonoTime{} + absl::DurationFromTimespec(now);
}

absl::StatusOr<LeaseKeeper::Id> LeaseKeeper::Add(Entry entry) {
  if (absl::Status s = timer_.Hold(); !s.ok()) return s;
  MutexLock lock(mu_);
  entries_.emplace(++last_id_, std::move(entry));
  timer_.Wake();
  return last_id_;
}

bool LeaseKeeper::IsValid(Id id) {
  if (fork_.forked()) return false;
  MutexLock lock(mu_);
  return entries_.contains(id) && entries_.at(id).lease.ValidAt(Now());
}

bool LeaseKeeper::Remove(Id id) {
  if (fork_.forked()) return false;
  std::stop_source lost(std::nostopstate);
  {
    MutexLock lock(mu_);
    if (!entries_.contains(id)) return false;
    entries_.at(id).lease.End();
    lost = entries_.at(id).lost;
  }
  lost.request_stop();
  MutexLock lock(mu_);
  while (entries_.contains(id) && entries_.at(id).renewing) renewed_.Wait(mu_);
  if (entries_.erase(id) == 0) return false;
  timer_.Release();
  return true;
}

void LeaseKeeper::RemoveAll() {
  if (fork_.forked()) return;
  std::vector<Id> ids;
  {
    MutexLock lock(mu_);
    for (const auto& [id, entry] : entries_) ids.push_back(id);
  }
  for (const Id id : ids) Remove(id);
}

MonoTime LeaseKeeper::OnTimer() {
  MonoTime next = Worker::kIdle;
  std::vector<std::stop_source> lost;
  {
    MutexLock lock(mu_);
    const MonoTime now = Now();
    std::map<const void*, std::vector<Id>> due;
    for (const auto& [id, entry] : entries_) {
      if (!entry.lease.ValidAt(now)) {
        lost.push_back(entry.lost);
        continue;
      }
      next = std::min(next, entry.lease.ends_at());
      if (entry.lease.renew_at() > now) {
        next = std::min(next, entry.lease.renew_at());
      } else if (!busy_stores_.contains(entry.store)) {
        due[entry.store].push_back(id);
      }
    }
    for (const auto& [store, ids] : due) StartRenewals(store, ids);
  }
  for (std::stop_source& each : lost) each.request_stop();
  return next == Worker::kIdle ? next : SystemClock().Mono() + (next - Now());
}

void LeaseKeeper::StartRenewals(const void* store, const std::vector<Id>& ids) {
  const absl::Status started = renewals_.TryPost([this, store, ids] {
    for (const Id id : ids) Renew(id);
    MutexLock lock(mu_);
    busy_stores_.erase(store);
    timer_.Wake();
  });
  // Otherwise the timer tries again within Worker::kLinger.
  if (started.ok()) busy_stores_.insert(store);
}

void LeaseKeeper::Renew(Id id) {
  const MonoTime sent = Now();
  Entry* entry = nullptr;
  {
    MutexLock lock(mu_);
    if (!entries_.contains(id)) return;
    entry = &entries_.at(id);
    if (!entry->lease.ValidAt(sent)) return;
    entry->renewing = true;
  }
  const absl::Status status = entry->renew();
  MutexLock lock(mu_);
  if (status.ok()) {
    entry->lease.OnRenewed(sent, Now());
  } else if (absl::IsAborted(status)) {
    entry->lease.End();
  } else {
    entry->lease.OnFailed(sent);
  }
  entry->renewing = false;
  renewed_.NotifyAll();
}

}  // namespace vigil::recipes
