#include "vigil/internal/cache/cache_service.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/out_of_memory.h"
#include "engine/base/reason.h"
#include "engine/concurrency/unique_number.h"
#include "vigil/internal/write/log_position.h"
#include "vigil/store.h"

namespace vigil {
namespace {

// The size limit of one reply of ObserveForClient(). The client resends the unanswered queries.
constexpr size_t kObservedBytesMax = 4 << 20;
constexpr absl::Duration kSweepPeriod = absl::Milliseconds(100);
// The interval between batches of fills. The messages of a batch cost the group much more processor
// time than a fill in the batch does.
constexpr absl::Duration kFillPeriod = absl::Milliseconds(125);
// The timeout of background writes. Closing the store may wait this long for such a write.
constexpr absl::Duration kBackgroundTimeout = absl::Seconds(1);
// A claim (the exclusive right to load a key) lasts for four renewal periods, so that it survives
// lost renewals.
constexpr absl::Duration kClaimLength = absl::Seconds(2);
constexpr absl::Duration kRenewalPeriod = absl::Milliseconds(500);
// The pause before a failed allocation is repeated. Other threads may free memory meanwhile.
constexpr absl::Duration kAllocationPause = absl::Milliseconds(10);
constexpr absl::Duration kDrainPollPeriod = absl::Milliseconds(5);

bool IsPermanentRefusal(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status) ||
         absl::IsFailedPrecondition(status);
}

KeyName InCacheDatabase(std::string_view key) { return {key, {engine::kCacheDatabase}}; }

}  // namespace

// The timer resends the invalidations, as at any other time. A missing quorum does not end the
// wait, because the group may be back before this process has noticed.
absl::Status CacheService::Drain(absl::Duration timeout) {
  const MonoTime deadline = SystemClock().Mono() + timeout;
  uint64_t last = 0;
  {
    const MutexLock lock(mu_);
    last = core_.last_sequence();
    timer_.was_refused = false;
  }
  absl::Status drained;
  const auto drain = [&](CacheBackend& backend) {
    FlushFills();
    for (;; absl::SleepFor(kDrainPollPeriod)) {
      {
        const MutexLock lock(mu_);
        if (!core_.HasUnacknowledged(last)) return;
        if (timer_.was_refused) break;
      }
      if (SystemClock().Mono() >= deadline) break;
    }
    drained = absl::UnavailableError(
        "closing with invalidations of caches that the group has not confirmed. The old values may "
        "be served until they expire; to prevent that, clear the caches on another node");
    backend.Warn(std::string(drained.message()));
  };
  return CatchBadAlloc([&] { WithBackend(drain); }) ? drained : OutOfMemoryError();
}

void CacheService::Stop() {
  {
    const MutexLock lock(mu_);
    stopped_ = true;
  }
  // A call that is not woken never ends, and the store would wait for it for ever.
  for (uint64_t call = NextCallAfter(0); call != 0; call = NextCallAfter(call)) {
    while (!CatchBadAlloc([&] { Wake(call); })) absl::SleepFor(kAllocationPause);
  }
  gate_.Close();
}

// --- Names

absl::StatusOr<std::shared_ptr<NamedCache>> CacheService::Register(std::string_view name,
                                                                   absl::Duration source_lag) {
  if (absl::Status s = CheckCacheName(name); !s.ok()) return s;
  const auto with_lag = [&](const std::shared_ptr<NamedCache>& cache) {
    if (source_lag > cache->source_lag())
      cache->source_lag_ns = absl::ToInt64Nanoseconds(source_lag);
    return cache;
  };
  const MutexLock lock(mu_);
  if (const auto known = caches_.find(name); known != caches_.end()) return with_lag(known->second);
  if (caches_.size() == kCachesMax) {
    // Make room by dropping unused caches. A cache with pending fills (loaded values that are not
    // stored yet) or invalidations is kept, because those hold raw pointers to it. A running load
    // shows in use_count(), because its caller or loader holds a shared_ptr.
    std::erase_if(caches_, [](const auto& each) {
      const std::shared_ptr<NamedCache>& cache = each.second;
      return cache.use_count() == 1 && cache->status.pending_fills == 0 &&
             cache->status.pending_bytes == 0 && cache->local_invalidations.size() == 0;
    });
  }
  if (caches_.size() == kCachesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("this process uses ", kCachesMax,
                     " caches already; use fewer names, and tell entries apart by keys or tags"));
  }
  return with_lag(caches_.emplace(name, std::make_shared<NamedCache>(name)).first->second);
}

CacheStatus CacheService::StatusOf(const NamedCache& cache) const {
  const MutexLock lock(mu_);
  CacheStatus status = cache.status;
  status.hits = cache.answers.Sum(NamedCache::kHit);
  status.stale_hits = cache.answers.Sum(NamedCache::kStaleHit);
  status.misses = cache.answers.Sum(NamedCache::kMiss);
  const auto misses = [&](MissCause cause) {
    return cache.answers.Sum(NamedCache::CounterOf(cause));
  };
  status.misses_unconfirmed = misses(MissCause::kUnconfirmed);
  status.misses_cleared = misses(MissCause::kCleared);
  status.misses_other_tags = misses(MissCause::kOtherTags);
  status.misses_slow_load = misses(MissCause::kSlowLoad);
  status.misses_no_room = misses(MissCause::kNoRoom);
  status.misses_expired = misses(MissCause::kExpired);
  status.misses_other_version = misses(MissCause::kOtherVersion);
  status.misses_rejected = misses(MissCause::kRejected);
  status.decodes = cache.answers.Sum(NamedCache::kDecode);
  status.object_bytes = *cache.object_bytes;
  return status;
}

std::vector<CacheStatus> CacheService::status() const {
  std::vector<std::shared_ptr<const NamedCache>> caches;
  {
    const MutexLock lock(mu_);
    for (const auto& [name, cache] : caches_) caches.push_back(cache);
  }
  std::vector<CacheStatus> all;
  for (const auto& cache : caches) all.push_back(StatusOf(*cache));
  return all;
}

absl::Status CacheService::ObserveForClient(const Command& read, Outcome& outcome,
                                            uint64_t& age_ms) {
  const absl::StatusOr<std::vector<CacheQuery>> queries = DecodeQueries(read.value);
  if (!queries.ok()) return queries.status();
  absl::Status status = absl::CancelledError("the node is closing");
  WithBackend([&](CacheBackend& backend) {
    status = backend.CheckLease();
    if (!status.ok()) return;
    const MonoTime confirmed_at = backend.confirmed_at();
    age_ms = ToAgeMs(confirmed_at, backend.clock().Mono());
    const LogEnd end = backend.log_end().value();
    const WallTime now = backend.clock().Wall();
    // Handle one query at a time, so that a client cannot make this node hold many copies of a
    // large value.
    for (const CacheQuery& query : *queries) {
      const Observation seen = Observe(*backend.data(), end, confirmed_at, query, now);
      const size_t bytes = outcome.tuple.size();
      if (bytes > 0 && bytes + (seen.stored ? seen.stored->encoded_bytes() : 0) > kObservedBytesMax)
        break;
      EncodeObservation(seen, outcome.tuple);
    }
  });
  return status;
}

// --- Calls

bool CacheService::AddCall(uint64_t call, std::function<void()> wake) {
  const MutexLock lock(mu_);
  if (!stopped_) calls_.emplace(call, Call{std::move(wake)});
  return !stopped_;
}

void CacheService::RemoveCall(uint64_t call) {
  // `wake` may own the call, so it must be destroyed after the lock is released.
  std::function<void()> wake;
  const MutexLock lock(mu_);
  const auto found = calls_.find(call);
  if (found == calls_.end()) return;
  wake = std::move(found->second.wake);
  wake_times_.erase({found->second.wake_at, call});
  calls_.erase(found);
}

uint64_t CacheService::NextCallAfter(uint64_t call) const {
  const MutexLock lock(mu_);
  const auto next = calls_.upper_bound(call);
  return next == calls_.end() ? 0 : next->first;
}

void CacheService::Wake(uint64_t call) {
  std::function<void()> wake;
  {
    const MutexLock lock(mu_);
    if (const auto found = calls_.find(call); found != calls_.end()) wake = found->second.wake;
  }
  if (wake) wake();
}

void CacheService::WakeAt(uint64_t call, MonoTime time) {
  {
    const MutexLock lock(mu_);
    const auto found = calls_.find(call);
    if (found == calls_.end()) return;
    wake_times_.erase({std::exchange(found->second.wake_at, time), call});
    wake_times_.emplace(time, call);
  }
  WithBackend([&](CacheBackend&) { ScheduleTick(time); });
}

// --- Loads

absl::StatusOr<engine::CacheEntry> CacheService::MakeEntry(const NamedCache& cache,
                                                           const CacheOptions& options,
                                                           internal::LoadedEntry loaded,
                                                           WallTime now) {
  double random = 0;
  if (options.jitter > 0) {
    const MutexLock lock(mu_);
    random = static_cast<double>(random_.Uniform(1 << 30)) / (1 << 30);
  }
  absl::StatusOr<engine::CacheEntry> entry =
      vigil::MakeEntry(cache, options, std::move(loaded), now, random);
  if (entry.ok()) entry->id = {.generation = UniqueNumber()};
  return entry;
}

void CacheService::Finish(absl::Span<const std::shared_ptr<Load>> loads,
                          const CacheOptions& options,
                          absl::StatusOr<internal::LoadedEntries> loaded) {
  const auto end_all = [&](const CacheLimits& limits, const Clock& clock) {
    for (size_t i = 0; i < loads.size(); ++i) {
      FinishOne(*loads[i], options,
                loaded.ok() ? std::move((*loaded)[i]) : internal::LoadedEntry{loaded.status()},
                limits, clock);
    }
  };
  const auto finish = [&](CacheBackend& backend) {
    for (const auto& load : loads) NoteIfTooSlow(*load);
    end_all(backend.limits(), backend.clock());
    SendFills();
    ScheduleTick(backend.clock().Mono() + kSweepPeriod);
  };
  if (guard_.forked()) return;
  const bool finished = CatchBadAlloc([&] {
    // If the store has closed, finish the loads without it, so that a blocking caller still gets
    // the value that its own loader returned.
    if (!WithBackend(finish)) end_all({}, SystemClock());
  });
  for (size_t i = 0; !finished && i < loads.size(); ++i) Abandon(*loads[i]);
}

// Notes for the statistics if the marks of other keys have outdated `load`.
void CacheService::NoteIfTooSlow(const Load& load) {
  if (guard_.would_refuse()) return;  // The body of a transaction may hold the lock of the mark.
  const engine::MarkId mark = engine::MarkId::Of(load.key);
  if (load.stamp.end.epoch && backend_.IsMergedAfter(mark, load.stamp.end.index))
    WithCore([&](CacheCore& core) { core.NoteLostFill(mark.hash, MissCause::kSlowLoad); });
}

// The load has worked, so its callers get the value. The entry keeps its tags, because they decide
// which of those callers may take it.
void CacheService::SkipCachingIfInvalid(NamedCache& cache, internal::LoadedEntry& loaded,
                                        const CacheLimits& limits) {
  if (!loaded.value.ok() && !absl::IsNotFound(loaded.value.status())) return;
  const absl::Status valid = CheckEntryOptions(cache, loaded.options, limits.max_key_bytes);
  if (valid.ok()) return;
  loaded.options.ttl = absl::ZeroDuration();
  if (WithCore([&](CacheCore&) { return ++cache.status.uncacheable_loads; }) > 1) return;
  WithBackend([&](CacheBackend& backend) {
    backend.Warn(absl::StrCat("the cache '", std::string(cache.name()),
                              "' has returned a loaded value without caching it: ", valid.message(),
                              ". Further such values are only counted, in uncacheable_loads"));
  });
}

void CacheService::FinishOne(Load& load, const CacheOptions& options, internal::LoadedEntry loaded,
                             const CacheLimits& limits, const Clock& clock) {
  SkipCachingIfInvalid(load.cache, loaded, limits);
  const WallTime now = clock.Wall();
  const MonoTime mono = clock.Mono();
  absl::StatusOr<engine::CacheEntry> entry = MakeEntry(load.cache, options, std::move(loaded), now);
  // Only a failed load releases its claim here. After a successful load, the write that stores the
  // value (the "fill") releases the claim, so that no other process starts loading in between.
  uint64_t unused_claim = 0;
  {
    const MutexLock lock(mu_);
    if (!entry.ok()) unused_claim = std::exchange(load.claim, 0);
    core_.Finish(load, std::move(entry), limits, now, mono);
  }
  WakeCallersOf(load);
  if (unused_claim != 0) SendClaim(load, unused_claim, {}, false, nullptr);
}

void CacheService::Abandon(Load& load) {
  if (guard_.forked()) return;
  uint64_t unused_claim = 0;
  {
    const MutexLock lock(mu_);
    if (!load.ended) unused_claim = std::exchange(load.claim, 0);
    core_.Abandon(load);
  }
  // If memory runs out here, the callers wait until they time out.
  CatchBadAlloc([&] {
    WakeCallersOf(load);
    if (unused_claim != 0) SendClaim(load, unused_claim, {}, false, nullptr);
  });
}

void CacheService::WakeCallersOf(Load& load) {
  std::multiset<uint64_t> callers;
  {
    const MutexLock lock(mu_);
    callers.swap(load.callers);
  }
  for (const uint64_t call : callers) Wake(call);
}

// --- Claims

void CacheService::Claim(const std::shared_ptr<Load>& load, std::function<void(bool)> done) {
  if (!load->stamp.end.epoch || !backend_.reaches_master()) return done(true);
  uint64_t owner = 0;
  {
    const MutexLock lock(mu_);
    load->claim = owner = random_.Next() | 1;
  }
  SendClaim(*load, owner, kClaimLength, /*renews=*/false,
            [done = std::move(done)](const absl::StatusOr<Outcome>& outcome) {
              done(!outcome.ok() || outcome->As<bool>());
            });
  ScheduleTick(backend_.clock().Mono() + kSweepPeriod);
}

void CacheService::SendClaim(const Load& load, uint64_t owner, absl::Duration length, bool renews,
                             Done<Outcome> done) {
  const std::string claim = ClaimKeyOf(load.key);
  internal::Request request(
      {.rule = "cache.claim", .key = InCacheDatabase(claim), .timeout = kClaimTimeout}, owner,
      load.stamp.end.index, length, renews);
  request.AddKey(InCacheDatabase(load.key));
  if (!done) done = [](const auto&) {};
  if (guard_.would_refuse()) return done(guard_.Refusal());
  WithBackend([&](CacheBackend& backend) { backend.Send(request.command(), std::move(done)); });
}

// --- Fills

// Sends the next batch of fills to the master, if one is due. On the master itself, Send() answers
// synchronously, and the answer calls this function again. `is_sending` stops that recursion, and
// leaves further fills to the next load or timer tick.
void CacheService::SendFills() {
  static constinit thread_local bool is_sending = false;
  // Do not send from the body of a transaction, which may hold locks that a fill needs.
  if (is_sending || guard_.would_refuse() || !backend_.reaches_master()) return;
  const MonoTime mono = backend_.clock().Mono();
  if (const MonoTime due = WithCore(std::mem_fn(&CacheCore::FillsDueAt)); mono < due)
    return ScheduleTick(due);
  const std::optional<LogEnd> end = backend_.log_end();
  const absl::Duration period = backend_.fills_need_messages() ? kFillPeriod : absl::ZeroDuration();
  const size_t bytes_max = backend_.limits().batch_bytes_max;
  const std::optional<std::vector<Fill>> batch =
      WithCore([&](CacheCore& core) { return core.TakeFills(bytes_max, period, end, mono); });
  if (!batch) return;
  const std::vector<Fill>& fills = *batch;

  is_sending = true;
  const bool sent = CatchBadAlloc([&] {
    Send(fills,
         [self = shared_from_this(), count = fills.size()](const absl::StatusOr<Outcome>& outcome) {
           CatchBadAlloc([&] {
             self->WithBackend([&](CacheBackend&) { self->OnFillsAnswered(count, outcome); });
           });
         });
  });
  is_sending = false;
  const MonoTime due = WithCore([&](CacheCore& core) {
    if (!sent) core.OnFillsAnswered(std::nullopt, 0, /*is_in_doubt=*/false, mono);
    return core.FillsDueAt();
  });
  ScheduleTick(std::max(due, mono + absl::Milliseconds(1)));
}

void CacheService::Send(absl::Span<const Fill> fills, Done<Outcome> done) {
  const WallTime now = backend_.clock().Wall();
  std::string bytes;
  for (const Fill& fill : fills) {
    internal::TupleWriter(bytes).Add(EncodedFill{
        fill.key, fill.entry->Encode(), fill.entry->cell_expiry().ms, fill.ends_claim, now.ms});
  }
  internal::Request request = FillsRequest(fills.empty() ? LogEnd{} : fills[0].stamp.end, bytes);
  request.command().timeout = kBackgroundTimeout;
  backend_.Send(request.command(), std::move(done));
}

void CacheService::FlushFills() {
  WithCore(std::mem_fn(&CacheCore::ExpediteFills));
  WithBackend([&](CacheBackend&) { SendFills(); });
}

// The next batch may have to wait for an answer or a pause, and the caller's write would overtake it.
void CacheService::FlushFill(std::string_view key) {
  WithBackend([&](CacheBackend& backend) {
    const std::optional<LogEnd> end = backend.log_end();
    if (const auto fill = WithCore([&](CacheCore& core) { return core.CopyUnsentFill(key, end); }))
      Send({*fill}, [](const auto&) {});
  });
}

void CacheService::OnFillsAnswered(size_t count, const absl::StatusOr<Outcome>& outcome) {
  std::optional<FillsAnswer> answer;
  bool is_in_doubt = true;
  CatchBadAlloc([&] {
    if (outcome.ok()) answer = outcome->As<FillsAnswer>();
    // Give up on the fills after a permanent error. Resending them would only delay other fills.
    if (IsPermanentRefusal(outcome.status())) answer = {std::vector(count, FillResult::kRefused)};
    is_in_doubt = !outcome.ok() && MayHaveBeenApplied(outcome.status());
  });
  const std::optional<LogEnd> end = backend_.log_end();
  const MonoTime mono = backend_.clock().Mono();
  WithCore([&](CacheCore& core) {
    core.OnFillsAnswered(answer, outcome.ok() ? outcome->receipt.index : 0, is_in_doubt, mono);
    core.RemoveArrivedFills(end);
  });
  SendFills();
}

// --- Invalidations

Invalidation CacheService::BeginInvalidation(NamedCache& cache, std::string key, bool is_set) {
  // This comes first, because nobody would end the invalidation if an allocation failed after it.
  if (!is_set && cache.source_lag_ns != 0) NoteIntents(key, {{.length = cache.source_lag()}});
  Invalidation begun =
      WithCore([&](CacheCore& core) { return core.Invalidate(cache, std::move(key), is_set); });
  WithBackend([&](CacheBackend& backend) { backend.NoteLocalInvalidation(begun.key); });
  return begun;
}

void CacheService::EndInvalidation(const Invalidation& invalidation,
                                   const absl::StatusOr<Outcome>& outcome) {
  WithBackend([&](CacheBackend& backend) {
    std::optional<Position> record;
    if (outcome.ok()) record = ToPosition(outcome->receipt);
    const std::optional<LogEnd> end = backend.log_end();
    const size_t bytes_max = backend.limits().invalidation_bytes_max;
    std::optional<std::string> cleared;
    size_t forgotten = 0;
    const bool is_idle = WithCore([&](CacheCore& core) {
      core.OnInvalidationAnswered(invalidation, record, end);
      forgotten = core.ForgetOldestSets(bytes_max);
      cleared = core.ShrinkInvalidations(bytes_max);
      return core.idle();
    });
    if (!is_idle) ScheduleTick(backend.clock().Mono() + kSweepPeriod);
    if (forgotten > 0) {
      backend.Warn(
          absl::StrCat("too many sets of cache entries have failed, so the oldest ", forgotten,
                       " are forgotten. Their keys may keep older values until those expire"));
    }
    if (!cleared) return;
    backend.Warn(absl::StrCat("the invalidations that this process keeps for its group exceed ",
                              bytes_max, " bytes. The cache '", *cleared,
                              "' has the most, and will be cleared on all nodes instead"));
  });
}

void CacheService::NoteIntents(const std::string& key, const engine::IntentChange& change) {
  WithBackend([&](CacheBackend& backend) {
    if (!backend.may_start_over()) return;
    const Lineage lineage = backend.log_end().value_or(LogEnd{}).lineage;
    const MonoTime now = backend.clock().Mono();
    {
      const MutexLock lock(mu_);
      intents_.Change(key, change, lineage, now);
    }
    ScheduleTick(now + kSweepPeriod);
  });
}

uint64_t CacheService::NewIntentOwner() {
  const MutexLock lock(mu_);
  return random_.Next() | uint64_t{1} << 63;
}

// The write also invalidates, because the new group may already have loaded an old value.
void CacheService::ResendIntents(Lineage lineage, MonoTime now) {
  constexpr size_t kResentPerSweep = 256;
  if (!backend_.may_start_over()) return;
  if (!backend_.CheckDeliverable().ok()) lineage = {};
  std::vector<OpenIntents::Item> missing;
  {
    const MutexLock lock(mu_);
    missing = intents_.TakeMissing(lineage, kResentPerSweep, now);
  }
  for (const OpenIntents::Item& item : missing) {
    const absl::Status begun = CatchOutOfMemory([&] {
      const std::string value = engine::IntentChange{item.intent}.Encode();
      const Command command{.rule = "cache.invalidate",
                            .key = InCacheDatabase(item.key),
                            .value = value,
                            .ack = backend_.invalidation_ack(),
                            .timeout = kBackgroundTimeout};
      return backend_
          .Begin(command,
                 [self = shared_from_this(), item](const absl::StatusOr<Outcome>& outcome) {
                   if (!outcome.ok()) self->OnIntentNotSent(item);
                 })
          .status();
    });
    if (!begun.ok()) OnIntentNotSent(item);
  }
}

void CacheService::OnIntentNotSent(const OpenIntents::Item& item) {
  const MutexLock lock(mu_);
  intents_.OnSendFailed(item);
}

void CacheService::SetJournal(Journal journal) {
  const MutexLock lock(mu_);
  journal_ = std::move(journal);
}

absl::Status CacheService::AppendToJournal(const Invalidation& failed) {
  Journal journal;
  {
    const MutexLock lock(mu_);
    journal = journal_;
    // EndInvalidation() does nothing after Stop(), but the journal must find the write in the core.
    if (stopped_) core_.OnInvalidationAnswered(failed, std::nullopt, std::nullopt);
  }
  return journal ? journal(failed) : absl::OkStatus();
}

void CacheService::Redeliver() {
  if (!WithCore(std::mem_fn(&CacheCore::has_invalidations)) || !backend_.CheckDeliverable().ok())
    return;
  const auto batch = std::make_shared<std::vector<Invalidation>>();
  const size_t bytes_max = backend_.limits().batch_bytes_max;
  engine::Intent lag;
  {
    const MutexLock lock(mu_);
    if (timer_.is_redelivering) return;
    *batch = core_.TakeUndelivered(bytes_max);
    if (batch->empty()) return;
    timer_.is_redelivering = true;
    for (const Invalidation& each : *batch)
      lag.length =
          std::max(lag.length, caches_.find(engine::CacheNameIn(each.key))->second->source_lag());
  }
  const auto done = [self = shared_from_this(), batch](const absl::StatusOr<Outcome>& outcome) {
    {
      const MutexLock lock(self->mu_);
      self->timer_.is_redelivering = false;
      self->timer_.was_refused = IsPermanentRefusal(outcome.status());
    }
    for (const Invalidation& each : *batch) self->EndInvalidation(each, outcome);
    if (outcome.ok()) self->WithBackend([&](CacheBackend&) { self->Redeliver(); });
  };
  const absl::Status begun = CatchOutOfMemory([&] {
    const std::string value = engine::IntentChange{lag}.Encode();
    internal::Request request({.rule = "cache.invalidate",
                               .key = InCacheDatabase(batch->front().key),
                               .value = value,
                               .ack = backend_.invalidation_ack(),
                               .timeout = kBackgroundTimeout});
    for (size_t i = 1; i < batch->size(); ++i) request.AddKey(InCacheDatabase((*batch)[i].key));
    return backend_.Begin(request.command(), done).status();
  });
  if (!begun.ok()) done(begun);
}

// --- The timer

void CacheService::ScheduleTick(MonoTime time) {
  const MutexLock lock(mu_);
  if (stopped_ || time >= timer_.at) return;
  // Post under the lock and before updating timer_, so that a failed allocation cannot leave timer_
  // describing a timer that never fires.
  backend_.Post(time - backend_.clock().Mono(),
                [weak = weak_from_this(), timer = timer_.number + 1] {
                  if (const auto self = weak.lock())
                    self->WithBackend([&](CacheBackend&) { self->Tick(timer); });
                });
  ++timer_.number;
  timer_.at = time;
}

void CacheService::Tick(uint64_t timer) {
  const MonoTime now = backend_.clock().Mono();
  {
    const MutexLock lock(mu_);
    if (timer != timer_.number) return;
    timer_.at = MonoTime::InfiniteFuture();
  }
  // An asynchronous call would wait for ever if its wake-up or the next tick were lost. If memory
  // runs out, these two steps are therefore repeated until they succeed.
  const auto retry_until_done = [this](const auto& step) {
    while (!CatchBadAlloc(step) && !stopped_) absl::SleepFor(kAllocationPause);
  };
  while (const uint64_t call = TakeDueCall(now)) retry_until_done([&] { Wake(call); });
  // If memory runs out here, the next tick does the rest of this work.
  CatchBadAlloc([&] {
    Sweep(now);
    SendFills();
  });
  MonoTime next = MonoTime::InfiniteFuture();
  {
    const MutexLock lock(mu_);
    if (!core_.idle() || !intents_.empty()) next = now + kSweepPeriod;
    if (!wake_times_.empty()) next = std::min(next, wake_times_.begin()->first);
  }
  retry_until_done([&] { ScheduleTick(next); });
}

uint64_t CacheService::TakeDueCall(MonoTime now) {
  const MutexLock lock(mu_);
  if (wake_times_.empty() || wake_times_.begin()->first > now) return 0;
  return wake_times_.extract(wake_times_.begin()).value().second;
}

void CacheService::Sweep(MonoTime now) {
  const MonoTime confirmed_at = backend_.confirmed_at();
  const std::optional<LogEnd> end = backend_.log_end();
  const WallTime wall = backend_.clock().Wall();
  const CacheLimits limits = backend_.limits();
  std::vector<std::pair<std::shared_ptr<Load>, uint64_t>> claims;
  {
    const MutexLock lock(mu_);
    if (now < timer_.sweep_at) return;
    timer_.sweep_at = now + kSweepPeriod / 2;
    core_.Sweep(end, confirmed_at, limits, wall);
    if (now >= timer_.renew_at) {
      timer_.renew_at = now + kRenewalPeriod;
      for (const auto& load : core_.ClaimedLoads(now)) claims.emplace_back(load, load->claim);
    }
  }
  for (const auto& [load, owner] : claims)
    SendClaim(*load, owner, kClaimLength, /*renews=*/true, nullptr);
  Redeliver();
  ResendIntents(end.value_or(LogEnd{}).lineage, now);
}

}  // namespace vigil
