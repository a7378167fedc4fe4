#include "vigil/internal/cache/cache_core.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "absl/strings/str_cat.h"
#include "vigil/internal/config/object_memory.h"

namespace vigil {
namespace {

using engine::CacheEntry;

// A read repeats its lookup if the key changed during that lookup. After this many repeats in a
// row, the read treats the key as missing.
constexpr int kRepeatsMax = 8;
// The range of the delay after a failed load, as documented at CacheOptions::stale_if_error.
constexpr absl::Duration kBackoffMin = absl::Milliseconds(100);
constexpr absl::Duration kBackoffMax = absl::Seconds(10);
// Limits the back-offs to about 1 MB. Dropping a back-off only makes the next load start sooner.
constexpr size_t kBackoffsMax = 16384;
// A failover can outdate millions of fills. Removing them in one sweep would stall all misses.
constexpr int kSweptFillsMax = 16384;
constexpr size_t kEncodedFillOverheadBytes = 32;
// The range of the pause between two batches of fills, while the sender backs off. A fill is the
// write that stores a loaded value.
constexpr absl::Duration kFillPauseMin = absl::Milliseconds(20);
constexpr absl::Duration kFillPauseMax = absl::Seconds(2);
// The size of the urgent fills that may leave during one pause.
constexpr size_t kUrgentBytesMax = 64 << 10;
// The pause before a fill that somebody waits for is sent again.
constexpr absl::Duration kUrgentFillPause = absl::Milliseconds(100);
// The master's limit on the size of a fill changes with the number of its replicas. A sender relies
// on the limit for this long, which outlasts kFillPauseMax.
constexpr absl::Duration kSizeLimitLifetime = absl::Seconds(3);

uint64_t HashOfCacheKey(std::string_view key) { return engine::MarkId::Of(key).hash; }

CacheCore::Marks MarksOf(const Fill& fill) {
  return {HashOfCacheKey(fill.key), fill.cache->hash, fill.entry->tags};
}

// Returns an entry that is never served, to be stored in place of `entry`.
SharedEntry TombstoneFor(const CacheEntry& entry, WallTime expires_at) {
  return std::make_shared<const CacheEntry>(CacheEntry{.kind = CacheEntry::Kind::kTombstone,
                                                       .load_index = entry.load_index,
                                                       .expires_at = expires_at,
                                                       .version = entry.version});
}

// Returns true if `read` has already failed to parse the value of `entry`. After kRepeatsMax
// failures, returns true for every entry, so that the read terminates even if another process keeps
// storing new unparsable values.
bool IsUnparsable(const KeyRead& read, const CacheEntry& entry) {
  return std::ssize(read.unparsable) >= kRepeatsMax ||
         std::ranges::any_of(read.unparsable, [&](const SharedEntry& failed) {
           return failed->kind == entry.kind && failed->value == entry.value;
         });
}

}  // namespace

CacheLimits CacheLimits::OfNode(const engine::WriteLimits& limits, size_t max_memory,
                                size_t free_memory, size_t max_object_memory) {
  const size_t share =
      max_memory == 0 ? size_t{64} << 20 : std::max<size_t>(max_memory / 16, 1 << 20);
  // malloc keeps the memory of dropped fills, and the data cannot reuse it. So even in an empty store,
  // the fills must leave room for the two data sets of a later full sync (WarningOfSmallContainer).
  return {.pending_bytes_max = share + std::min(free_memory, max_memory / 16),
          .invalidation_bytes_max = share,
          .batch_bytes_max = std::min(kBatchBytesMax, limits.record_bytes_max / 2),
          .object_bytes_max = ObjectBytesMax(max_object_memory, max_memory),
          .max_key_bytes = limits.max_key_bytes,
          .max_value_bytes = limits.max_value_bytes};
}

absl::Status CacheLimits::CheckKey(std::string_view key) const {
  if (key.size() <= max_key_bytes) return absl::OkStatus();
  return engine::TooLargeError(absl::StrCat("the key and the cache's name have ", key.size(),
                                            " bytes; max_key_bytes is ", max_key_bytes));
}

bool CacheCore::Marks::AnyOf(absl::FunctionRef<bool(uint64_t)> test) const {
  return test(key) || test(cache) || std::ranges::any_of(tags, test);
}

// --- Reads

bool PendingValue::IsCurrentIn(const Observation& seen) const {
  return seen.Allows(began, std::max(seen.last_mark, entry->tags.empty() ? 0 : seen.last_tag_mark));
}

MonoTime PendingValue::TrustedUntil(const Observation& seen, absl::Duration max_staleness) const {
  return vigil::TrustedUntil(std::max(seen.confirmed_at, loaded_at), max_staleness);
}

WallTime StaleValue::UsableUntil(const CacheOptions& options) const {
  if (is_trusted) return StaleUntil(version.fresh_until, options);
  if (options.stale_if_error == absl::ZeroDuration()) return {};
  return After(version.fresh_until, options.stale_if_error);
}

bool StaleValue::Revalidates(const CacheOptions& options, WallTime now) const {
  return is_trusted && now < After(version.fresh_until, options.stale_while_revalidate);
}

bool CacheCore::HidesEntry(const Marks& marks, const LogEnd& end) const {
  return marks.AnyOf([&](uint64_t hash) { return invalidations_.IsMissingAt(hash, end); });
}

PendingValue CacheCore::FindPending(VersionedKey key, WallTime now) {
  const Fill* const fill = pending_.Find(key);
  if (fill == nullptr || fill->entry->expires_at <= now ||
      (!invalidations_.empty() && HasInvalidatedSince(MarksOf(*fill), fill->stamp.sequence)))
    return {};
  pending_.Touch(key);
  return {fill->entry, fill->stamp.end, fill->loaded_at, fill->is_contested};
}

bool CacheCore::ServesStale(std::string_view key, const CacheOptions& options,
                            const StaleValue& value, const Observation& seen, WallTime now,
                            MonoTime mono) const {
  const auto running = loads_.find({key, options.version});
  const bool may_join = running != loads_.end() && mono < running->second->hung_at &&
                        IsCurrent(*running->second, seen);
  const uint64_t hash = backoffs_.empty() ? 0 : HashOfCacheKey(key);
  return now < value.UsableUntil(options) &&
         SkipsLoad(hash, value, value.Revalidates(options, now), may_join, mono);
}

void CacheCore::Prepare(KeyRead& read) {
  if (read.began == 0) read.began = sequence_;
  read.prepared = sequence_;
  const Fill* const fill = pending_.Find(read.name());
  read.query.tags = fill ? fill->entry->tags : std::vector<uint64_t>();
}

CacheDecision CacheCore::Decide(KeyRead& read, Observation seen, WallTime now, MonoTime mono) {
  assert(0 < read.began && read.began <= read.prepared && read.prepared <= sequence_);
  const uint64_t hash = HashOfCacheKey(read.query.key);
  const uint64_t cache = read.cache.hash;
  const bool is_outdated =
      HasChangedSince({hash, cache, read.query.tags}, read.prepared) ||
      (seen.stored && HasChangedSince({hash, cache, seen.stored->tags}, read.prepared));
  if (is_outdated && read.repeats++ < kRepeatsMax) return {CacheDecision::kObserveAgain};
  read.repeats = 0;

  // A tombstone shows that the key's last value was not shared. Processes that claimed such a key
  // would only load one after the other.
  const bool is_unshared = seen.stored && seen.stored->kind == CacheEntry::Kind::kTombstone &&
                           seen.stored->version == read.options.version;
  CacheDecision decision;
  if (!is_outdated) decision = FindEntry(read, hash, seen, now, mono);
  if (decision.kind == CacheDecision::kFresh) return decision;
  const bool is_stopgap = decision.cause == MissCause::kUnconfirmed;
  const bool is_contested =
      decision.cause == MissCause::kOtherVersion || decision.cause == MissCause::kRejected;
  if (decision.cause == MissCause::kOrdinary) decision.cause = seen.cause;
  if (const MissCause lost = pending_.lost().Find(hash); lost != MissCause::kOrdinary)
    decision.cause = lost;
  if (!read.may_load) return decision;
  pending_.lost().Forget(hash);

  // Join a running load of the key unless that load is considered hung. A load that began before
  // this read is joined only if the key has not been invalidated since the load began.
  const auto running = loads_.find(read.name());
  const Load* const load = running == loads_.end() ? nullptr : running->second.get();
  assert(load == nullptr || !load->ended);
  const bool may_join =
      load != nullptr && mono < load->hung_at &&
      (load->stamp.sequence > read.began || (!is_outdated && IsCurrent(*load, seen)));

  const EntryVersion version = decision.entry ? EntryVersion::Of(*decision.entry) : EntryVersion{};
  if (decision.entry != nullptr) {
    const StaleValue stale{version, mono < decision.trusted_until};
    decision.revalidates = stale.Revalidates(read.options, now);
    if (SkipsLoad(hash, stale, decision.revalidates, may_join, mono)) {
      decision.kind = CacheDecision::kStale;
      return decision;
    }
  }
  decision.kind = may_join ? CacheDecision::kWait : CacheDecision::kLoad;
  decision.claims = read.options.once_per_group && !is_stopgap && !is_unshared;
  // A new load records the end of the log before the loader runs. Any invalidation at a later index
  // then makes the loaded value invalid (rule 2 in README.md).
  decision.load = may_join
                      ? running->second
                      : std::make_shared<Load>(Load{
                            .cache = read.cache,
                            .key = read.query.key,
                            .version = read.options.version,
                            .owner = read.caller,
                            .stamp = {seen.end, ++sequence_},
                            .began_at = mono,
                            .hung_at = mono + read.options.abandon_load_after,
                            .stale_until = decision.entry ? decision.entry->expires_at : WallTime{},
                            .stale_version = version,
                            .is_stopgap = is_stopgap,
                            .is_contested = is_contested});
  decision.load->callers.insert(read.caller);
  if (may_join) return decision;
  if (load != nullptr) loads_.erase(running);
  loads_.emplace(decision.load->name(), decision.load);
  return decision;
}

// Returns kFresh with the entry, or kMiss. A kMiss includes a stale entry if this caller may serve
// one.
CacheDecision CacheCore::FindEntry(const KeyRead& read, uint64_t hash, Observation& seen,
                                   WallTime now, MonoTime mono) {
  const CacheOptions& options = read.options;
  CacheDecision found{.trusted_until = TrustedUntil(seen.confirmed_at, options.max_staleness)};
  const auto is_within_ttl = [&] { return found.entry && now < found.entry->fresh_until; };
  const auto is_trusted = [&] { return mono < found.trusted_until; };
  if (seen.stored && !HidesEntry({hash, read.cache.hash, seen.stored->tags}, seen.end)) {
    if (seen.stored->version != options.version) {
      found.cause = MissCause::kOtherVersion;
    } else if (IsUnparsable(read, *seen.stored)) {
      found.cause = MissCause::kRejected;
    } else {
      found.entry = std::make_shared<CacheEntry>(*std::move(seen.stored));
    }
  }

  const bool is_stored = is_within_ttl();
  const PendingValue pending =
      is_stored && is_trusted() ? PendingValue{} : FindPending(read.name(), now);
  if (pending.entry != nullptr && !IsUnparsable(read, *pending.entry) &&
      pending.IsCurrentIn(seen) && !(found.entry && pending.YieldsTo(found.entry->load_index))) {
    found.entry = pending.entry;
    found.is_pending = true;
    found.trusted_until = pending.TrustedUntil(seen, options.max_staleness);
  }

  if (found.entry == nullptr) return found;
  if (is_within_ttl() && is_trusted()) {
    found.kind = CacheDecision::kFresh;
    return found;
  }
  if (is_stored || is_within_ttl()) {
    found.cause = MissCause::kUnconfirmed;
  } else if (found.cause == MissCause::kOrdinary &&
             found.entry->kind != CacheEntry::Kind::kTombstone) {
    found.cause = MissCause::kExpired;
  }
  found.stale_until = StaleValue{EntryVersion::Of(*found.entry), is_trusted()}.UsableUntil(options);
  if (found.entry->kind != CacheEntry::Kind::kValue || now >= found.stale_until)
    found.entry = nullptr;
  return found;
}

// Returns true if neither the key of `load` nor its cache has been invalidated since the load began.
bool CacheCore::IsCurrent(const Load& load, const Observation& seen) const {
  return seen.Allows(load.stamp.end, seen.last_mark) &&
         !HasInvalidatedSince({HashOfCacheKey(load.key), load.cache.hash}, load.stamp.sequence);
}

// Returns true if a read takes `value` at once, and neither starts a load nor waits for one.
// `may_join` is true if a load of the key is running whose result the read could take.
bool CacheCore::SkipsLoad(uint64_t hash, const StaleValue& value, bool revalidates, bool may_join,
                          MonoTime mono) const {
  const auto found = backoffs_.find(hash);
  const bool has_backoff = found != backoffs_.end() && found->second.stale_version == value.version;
  const Backoff backoff = has_backoff ? found->second : Backoff{};
  const bool backs_off = mono < backoff.until && (value.is_trusted || backoff.failures > 0);
  return backs_off || (may_join && (revalidates || backoff.failures > 0));
}

bool CacheCore::HasChangedSince(const Marks& marks, uint64_t sequence) const {
  return marks.AnyOf(
      [&](uint64_t hash) { return changed_at_[hash % changed_at_.size()] > sequence; });
}

bool CacheCore::HasInvalidatedSince(const Marks& marks, uint64_t sequence) const {
  return marks.AnyOf([&](uint64_t hash) { return invalidations_.IsLaterThan(hash, sequence); });
}

// A read may share a load that began before the read did, provided that the value was not
// invalidated in between. Decide() has checked that for the key and for the whole cache. It could
// not check the value's tags, which are known only when the loader returns. Such a read therefore
// must not use a value that has tags.
bool CacheCore::MayTake(const KeyRead& read, const Load& load) {
  assert(load.ended);
  if (!load.result) return false;
  return !load.result->ok() || (**load.result)->tags.empty() || load.stamp.sequence > read.began;
}

// --- Loads

void CacheCore::Finish(Load& load, absl::StatusOr<CacheEntry> loaded, const CacheLimits& limits,
                       WallTime now, MonoTime mono) {
  if (load.ended) return;
  assert(!load.result);
  Abandon(load);
  CacheStatus& status = load.cache.status;
  ++status.loads;
  status.load_time += mono - load.began_at;
  const uint64_t hash = HashOfCacheKey(load.key);
  if (!loaded.ok()) {
    ++status.load_errors;
    load.result = loaded.status();
    if (load.stale_until == WallTime{}) return;
    Backoff& backoff = BackoffOf(load);
    const int doublings = std::min(backoff.failures++, 16);
    backoff.until = mono + std::min(kBackoffMin * (1 << doublings), kBackoffMax);
    return;
  }
  backoffs_.erase(hash);
  loaded->load_index = load.stamp.end.index;
  load.result = std::make_shared<const CacheEntry>(*std::move(loaded));
  NoteChange(hash);
  AddFill(load, **load.result, limits, now, mono);
}

void CacheCore::AddFill(const Load& load, SharedEntry entry, const CacheLimits& limits,
                        WallTime now, MonoTime mono) {
  const bool is_too_large = entry->encoded_bytes() > limits.max_value_bytes;
  load.cache.status.dropped_fills += is_too_large;
  if (is_too_large || entry->expires_at <= now) {
    // The loaded value cannot be cached, because it is too large or has already expired. Store a
    // tombstone (an entry that is never served) in its place in two cases: to replace a stale value
    // that would otherwise still be served, or to release the load's exclusive right to load the
    // key (its claim).
    if (load.stale_until <= now && load.claim == 0) return;
    entry = TombstoneFor(*entry, std::max(load.stale_until, After(now, absl::Seconds(1))));
  }
  next_batch_.bytes += kEncodedFillOverheadBytes + load.key.size() + entry->encoded_bytes();
  if (next_batch_.bytes >= limits.batch_bytes_max) next_batch_.due_at = {};
  pending_.Add({&load.cache, load.key, load.stamp, std::move(entry), load.claim != 0, mono,
                load.is_stopgap, load.is_contested},
               /*is_local=*/load.is_stopgap || !load.stamp.end.epoch, limits.pending_bytes_max);
}

void CacheCore::Abandon(Load& load) {
  load.ended = true;
  const auto newest = loads_.find(load.name());
  if (newest != loads_.end() && newest->second.get() == &load) loads_.erase(newest);
}

bool CacheCore::IsInLoaderOf(VersionedKey key, std::thread::id thread) const {
  const auto newest = loads_.find(key);
  return newest != loads_.end() && newest->second->loader_thread == thread;
}

void CacheCore::PostponeReload(const Load& load, MonoTime mono) {
  BackoffOf(load).until = mono + kBackoffMin;
}

CacheCore::Backoff& CacheCore::BackoffOf(const Load& load) {
  const uint64_t hash = HashOfCacheKey(load.key);
  if (backoffs_.size() == kBackoffsMax && !backoffs_.contains(hash))
    backoffs_.erase(backoffs_.begin());
  assert(backoffs_.size() <= kBackoffsMax);
  Backoff& backoff = backoffs_[hash];
  if (backoff.stale_version != load.stale_version) backoff = {.stale_version = load.stale_version};
  return backoff;
}

std::vector<std::shared_ptr<Load>> CacheCore::ClaimedLoads(MonoTime mono) const {
  std::vector<std::shared_ptr<Load>> claimed;
  for (const auto& [key, load] : loads_) {
    if (load->claim != 0 && mono < load->hung_at) claimed.push_back(load);
  }
  return claimed;
}

// --- Fills

MonoTime CacheCore::FillsDueAt() const {
  if (!pending_.has_unsent() || pending_.in_flight() > 0 || size_limit_.is_asked)
    return MonoTime::InfiniteFuture();
  if (!pending_.has_urgent()) return std::max(pause_.until, next_batch_.due_at);
  // All fills of a cache may end claims, and would flood the link without this bound.
  if (pause_.urgent_bytes >= kUrgentBytesMax) return pause_.until;
  return std::min(pause_.until, pause_.urgent_at);
}

std::optional<std::vector<Fill>> CacheCore::TakeFills(size_t bytes_max, absl::Duration period,
                                                      const std::optional<LogEnd>& end,
                                                      MonoTime mono) {
  using Visit = PendingFills::Visit;
  std::vector<Fill> batch;
  if (mono < FillsDueAt()) return std::nullopt;
  const bool backs_off = pause_.length > absl::ZeroDuration();
  bytes_max = std::min(bytes_max, batch_size_.limit);
  // The master may cut a batch short, so urgent fills do not travel behind others. The others are
  // passed over only once, unless the sender backs off.
  const bool only_urgent = pending_.has_urgent() && (backs_off || !next_batch_.is_overdue);
  next_batch_.is_overdue = mono >= next_batch_.due_at;
  size_t bytes = 0;
  bool has_more = false;
  const bool knows_limit = mono < size_limit_.known_until;
  pending_.VisitUnsent(only_urgent, [&](const Fill& fill) {
    // Do not send a fill that an outstanding invalidation covers. The invalidation would remove the
    // stored entry again, and would hide the entry from this node in the meantime.
    if (!invalidations_.empty() && HidesEntry(MarksOf(fill), end.value_or(LogEnd{})))
      return Visit::kKeepLocal;
    // The master would refuse an oversized value, but even the uploads of all replicas can block its
    // link. So a large value waits until the limit is known.
    const size_t entry_bytes = fill.entry->encoded_bytes();
    if (!knows_limit && entry_bytes > CacheLimits::kBatchBytesMax &&
        period > absl::ZeroDuration()) {
      size_limit_.is_asked = batch.empty();
      has_more = true;
      return Visit::kStop;
    }
    const bool is_oversized = knows_limit && size_limit_.answer.IsOversized(entry_bytes);
    if (is_oversized && !fill.ends_claim) {
      ++fill.cache->status.oversized_fills;
      return Visit::kKeepLocal;
    }
    const SharedEntry sent =
        is_oversized ? TombstoneFor(*fill.entry, fill.entry->expires_at) : fill.entry;
    const size_t size = kEncodedFillOverheadBytes + fill.key.size() + sent->encoded_bytes();
    has_more = !batch.empty() &&
               (bytes + size > bytes_max || !fill.stamp.end.SameEpochAs(batch[0].stamp.end));
    if (has_more) return Visit::kStop;
    assert(fill.stamp.end.epoch && fill.entry->load_index == fill.stamp.end.index);
    batch.emplace_back(fill).entry = sent;
    bytes += size;
    return Visit::kNext;
  });
  pending_.BeginBatch(batch);
  batch_size_.last = bytes;
  pause_.is_bypassed = mono < pause_.until;
  if (pause_.is_bypassed) pause_.urgent_bytes += bytes;
  if (!only_urgent)
    next_batch_ = {.due_at = batch.empty() || has_more ? MonoTime{} : mono + period};
  if (batch.empty() && !size_limit_.is_asked) return std::nullopt;
  return batch;
}

std::optional<Fill> CacheCore::CopyUnsentFill(std::string_view key,
                                              const std::optional<LogEnd>& end) {
  const Fill* const fill = pending_.Find({key});
  if (fill == nullptr || size_limit_.answer.IsOversized(fill->entry->encoded_bytes()) ||
      HidesEntry(MarksOf(*fill), end.value_or(LogEnd{})) || !pending_.BeginCopy({key}))
    return std::nullopt;
  return *fill;
}

void CacheCore::OnFillsAnswered(const std::optional<FillsAnswer>& answer, uint64_t record,
                                bool is_in_doubt, MonoTime mono) {
  size_limit_.is_asked = false;
  if (answer)
    size_limit_ = {{.entry_bytes_max = answer->entry_bytes_max}, mono + kSizeLimitLifetime};
  const bool has_failed = !answer || answer->results.size() < pending_.in_flight();
  PauseFills(has_failed, /*was_cut_short=*/has_failed && answer && !answer->results.empty(), mono);
  size_t& limit = batch_size_.limit;
  limit = has_failed ? kFirstBatchBytesMax : std::max(limit, 2 * batch_size_.last);
  const FillsAnswer none;
  pending_.EndBatch(answer ? *answer : none, record, is_in_doubt);
}

// The pause also follows a success, so that the senders together stay below the group's capacity.
void CacheCore::PauseFills(bool has_failed, bool was_cut_short, MonoTime mono) {
  pause_.urgent_at = has_failed ? mono + kUrgentFillPause : mono;
  // The success of a few urgent fills does not show that there is room for the others.
  if (pause_.is_bypassed) return;
  absl::Duration& length = pause_.length;
  // The master cuts short any batch that exceeds its window, even on an idle link. So only a batch of
  // which the master has taken nothing shows that the senders are too fast.
  const absl::Duration after_failure = was_cut_short ? length * 3 / 4 : length * 2;
  length = has_failed ? std::clamp(after_failure, kFillPauseMin, kFillPauseMax) : length / 2;
  if (length < kFillPauseMin) length = absl::ZeroDuration();
  pause_.until = mono + length;
  pause_.urgent_bytes = 0;
}

// Drops the in-memory fills that the master has answered, once this node's log has reached the
// index in the master's answer. Epochs are not compared. After a failover the index may denote a
// different record, but a fill from an earlier epoch must not be served anyway.
void CacheCore::RemoveArrivedFills(const std::optional<LogEnd>& end) {
  if (end && !end->epoch) return;
  pending_.RemoveUpTo(end ? end->index : UINT64_MAX,
                      [this](const Fill& fill) { NoteChange(HashOfCacheKey(fill.key)); });
}

// --- Invalidations

Invalidation CacheCore::Invalidate(NamedCache& cache, std::string key, bool is_set) {
  Invalidation invalidation{std::move(key), ++sequence_, is_set};
  invalidations_.Add(cache, invalidation);
  return invalidation;
}

void CacheCore::KeepValueOfSet(Fill value, const CacheLimits& limits) {
  if (value.entry->encoded_bytes() > limits.max_value_bytes) return;
  NoteChange(HashOfCacheKey(value.key));
  value.is_stopgap = true;
  pending_.Add(std::move(value), /*is_local=*/true, limits.pending_bytes_max);
}

void CacheCore::OnInvalidationAnswered(const Invalidation& invalidation,
                                       std::optional<Position> record,
                                       const std::optional<LogEnd>& end) {
  assert(0 < invalidation.sequence && invalidation.sequence <= sequence_);
  // The answer may come from the group of an earlier inner node, whose epochs cannot be ordered
  // with that of `end`. The next sweep then resends the invalidation.
  const std::optional<LogEnd> known = invalidation.sequence <= replaced_at_ ? LogEnd{} : end;
  invalidations_.OnAnswer(invalidation, record, known, [this](uint64_t hash) { NoteChange(hash); });
}

void CacheCore::Sweep(const std::optional<LogEnd>& end, MonoTime confirmed_at,
                      const CacheLimits& limits, WallTime now) {
  RemoveArrivedFills(end);
  if (end) invalidations_.OnLogEnd(*end, [this](uint64_t hash) { NoteChange(hash); });
  // Remove expired fills, and fills from an earlier epoch, which can never become valid again. Keep
  // fills from a later epoch than `end`, because `end` may have been read before they were added.
  int visited = 0;
  pending_.RemoveWhile([&](const Fill& fill) {
    if (++visited > kSweptFillsMax) return false;
    if (fill.stamp.sequence <= replaced_at_) return true;
    // The stored data count again. If they lack the key, the next load is shared with the group.
    if (fill.is_stopgap && fill.loaded_at < confirmed_at) return true;
    return fill.entry->expires_at <= now || (end && fill.stamp.end.epoch < end->epoch);
  });
  pending_.EvictDownTo(limits.pending_bytes_max);
}

}  // namespace vigil
