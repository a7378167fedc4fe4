#include "vigil/internal/recipes/lease_keeper.h"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <functional>
#include <memory>
#include <utility>

namespace vigil::recipes {

LeaseKeeper& LeaseKeeper::OfThisProcess() {
  static constinit std::atomic<LeaseKeeper*> instance = nullptr;
  LeaseKeeper* present = instance;
  if (present != nullptr && !present->fork_.forked()) return *present;
  auto fresh = std::make_unique<LeaseKeeper>();
  if (!instance.compare_exchange_strong(present, fresh.get())) return *present;
  // Stop renewing at exit, because exit() destroys static stores without running OnClose callbacks.
  std::atexit([] { instance.load()->RemoveAll(); });
  return *fresh.release();
}

absl::StatusOr<LeaseKeeper::Id> LeaseKeeper::Add(Entry entry) {
  if (absl::Status s = timer_.Hold(); !s.ok()) return s;
  MutexLock lock(mu_);
  // Wake the timer thread only if this lease is due before the thread would run anyway. While there
  // are leases, the thread runs at least every 250 ms (Worker::kLinger). So most locks and jobs
  // cost no wake-up.
  if (std::min(entry.lease.renew_at(), entry.limit) <
      std::min(timer_at_, SystemClock().Mono() + Worker::kLinger))
    timer_.Wake();
  entries_.emplace(++last_id_, std::move(entry));
  return last_id_;
}

bool LeaseKeeper::IsValid(Id id) {
  if (fork_.forked()) return false;
  MutexLock lock(mu_);
  return entries_.contains(id) && entries_.at(id).lease.ValidAt(SystemClock().Mono());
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
  while (entries_.contains(id) && sending_.contains(entries_.at(id).store)) sent_.Wait(mu_);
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
    const MonoTime now = SystemClock().Mono();
    for (auto& [id, entry] : entries_) {
      if (now >= entry.limit) entry.lease.End();
      if (!entry.lease.ValidAt(now)) {
        if (!entry.lost.stop_requested()) lost.push_back(entry.lost);
        continue;
      }
      const bool waits = !entry.in_flight && entry.lease.renew_at() > now;
      next = std::min(
          {next, entry.limit, entry.lease.ends_at(), waits ? entry.lease.renew_at() : next});
      if (waits || entry.in_flight || sending_.contains(entry.store)) continue;
      // If no sending thread can be started, the renewal stays due, and the timer's next run
      // retries it.
      if (senders_.TryPost(std::bind_front(&LeaseKeeper::Renew, this, entry.store)).ok())
        sending_.insert(entry.store);
    }
    timer_at_ = next;
  }
  for (std::stop_source& each : lost) each.request_stop();
  return next;
}

void LeaseKeeper::Renew(HookedAsync* store) {
  const MonoTime sent = SystemClock().Mono();
  for (const Renewals& each : TakeDue(store, sent)) {
    const auto done = std::bind_front(&LeaseKeeper::OnRenewed, this, each.ids, sent);
    const AsyncOperation begun = store->Execute({.rule = internal::kBatchRule,
                                                 .value = each.commands,
                                                 .ack = each.ack,
                                                 .timeout = each.timeout},
                                                done, AckDelivery::kInline);
    if (!begun.accepted()) done(begun.status());
  }
  MutexLock lock(mu_);
  sending_.erase(store);
  sent_.NotifyAll();
  timer_.Wake();
}

auto LeaseKeeper::TakeDue(HookedAsync* store, MonoTime now) -> std::vector<Renewals> {
  // Keep the batches small, because a batch locks most of the store's shards while it is applied
  // (for about 0.1 ms at this size).
  constexpr size_t kLeasesPerBatch = 64, kBatchBytes = 16 << 10;
  std::vector<Renewals> batches;
  MutexLock lock(mu_);
  for (auto& [id, entry] : entries_) {
    if (entry.store != store || entry.in_flight || entry.lease.early_at() > now ||
        !entry.lease.ValidAt(now))
      continue;
    const internal::Command& renewal = *entry.renewal;
    if (batches.empty() || batches.back().ack != renewal.ack ||
        batches.back().ids.size() == kLeasesPerBatch ||
        batches.back().commands.size() > kBatchBytes)
      batches.push_back({{}, {}, renewal.ack, renewal.timeout});
    Renewals& batch = batches.back();
    batch.ids.push_back(id);
    internal::TupleWriter(batch.commands).Add(renewal);
    // Cap the timeout at two thirds of the remaining lease, to leave time for a retry.
    batch.timeout = std::min(batch.timeout, (entry.lease.ends_at() - now) * 2 / 3);
    entry.in_flight = true;
  }
  return batches;
}

void LeaseKeeper::OnRenewed(const std::vector<Id>& ids, MonoTime sent,
                            const absl::StatusOr<internal::Outcome>& outcome) {
  internal::TupleReader results(outcome.ok() ? outcome->tuple.view() : "");
  MutexLock lock(mu_);
  for (const Id id : ids) {
    const bool holds = internal::TupleReader(results.String()).Bool();
    if (!entries_.contains(id)) continue;
    Entry& entry = entries_.at(id);
    entry.in_flight = false;
    if (!outcome.ok()) {
      entry.lease.OnFailed(sent);
    } else if (holds) {
      entry.lease.OnRenewed(sent, SystemClock().Mono());
    } else {
      entry.lease.End();
    }
  }
  timer_.Wake();
}

}  // namespace vigil::recipes
