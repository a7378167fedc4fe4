#include "vigil/untyped_cache.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "engine/command/cache_update.h"
#include "engine/command/duration_check.h"
#include "vigil/cache.h"
#include "vigil/internal/cache/bulk_invalidation.h"
#include "vigil/internal/cache/cache_handle.h"
#include "vigil/internal/cache/invalidating_write.h"
#include "vigil/internal/cache/load_stamp.h"

namespace vigil {

namespace {

// An UntypedCache::Read stores a time-out of NaN as this value, which is 292 years.
constexpr std::chrono::nanoseconds kNaNInRead =
    std::chrono::nanoseconds::max() - std::chrono::nanoseconds(1);

absl::Status InvalidateIn(Transaction& transaction, std::string_view name, const CacheKey& key,
                          Ack ack, absl::Duration source_lag) {
  if (absl::Status s = CheckCacheName(name); !s.ok()) return s;
  if (absl::Status s = CheckSourceLag(source_lag); !s.ok()) return s;
  const std::string value = ValueOfInvalidation(source_lag);
  ack = AckOfCacheWrite(internal::Resolve(ack, Ack::kQuorum));
  Outcome outcome;
  return internal::Access::Execute(
      transaction,
      {.rule = "cache.invalidate",
       .key = key,
       .value = value,
       .ack = ack,
       .timeout = internal::Access::Resolve(transaction, std::nullopt)},
      outcome);
}

// Returns true if an awaited hit must let other callbacks run first. A coroutine that loops over hits
// would otherwise keep the callback thread for ever. Tokio's cooperative budget works in this way.
bool MustYield(const CacheBackend& backend) {
  constexpr uint64_t kHitsPerTurn = 256;
  static thread_local uint64_t hits = 0;
  if (++hits < kHitsPerTurn || !backend.IsCallbackThread()) return false;
  hits = 0;
  return true;
}

}  // namespace

// --- Reads

[[gnu::flatten]] bool CacheHandle::TryHit(const HitRequest& read, absl::Status& result) const {
  if (store == nullptr) return vigil::TryHit(*ref, cache_node(), read, result);
  return data != nullptr && vigil::TryHit(*ref, ref->service->backend(), *data, read, result);
}

CacheDecision CacheHandle::LookUp(std::string key, WallTime now, MonoTime mono) const {
  CacheService& service = *ref->service;
  KeyRead read{
      .cache = *ref->cache, .options = ref->options, .query = {std::move(key)}, .may_load = false};
  CacheDecision found{CacheDecision::kObserveAgain};
  while (found.kind == CacheDecision::kObserveAgain) {
    service.WithCore([&](CacheCore& core) { core.Prepare(read); });
    Observation seen = service.backend().ObserveNow(read.query);
    seen.confirmed_at = std::min(seen.confirmed_at, mono);
    found = service.WithCore(
        [&](CacheCore& core) { return core.Decide(read, std::move(seen), now, mono); });
  }
  return found;
}

[[gnu::noinline]] absl::Status CacheHandle::Miss(std::string_view key,
                                                 CacheCall::Request request) const {
  CacheCall call(ref, std::move(request));
  if (absl::Status s = call.AddKey(0, key); !s.ok()) return s;
  return call.Run();
}

// --- Writes

Ack CacheHandle::ResolveAck() const {
  const Ack minimum = ref->service->backend().invalidation_ack();
  return AckOfCacheWrite(store ? internal::Access::Resolve(*store, ref->options.ack, minimum)
                               : internal::Resolve(ref->options.ack, Ack::kDefault, minimum));
}

absl::StatusOr<Outcome> CacheHandle::Execute(const Command& command) const {
  if (store == nullptr) return cache_node().Execute(command);
  Outcome outcome;
  if (absl::Status s = internal::Access::Execute(*store, command, outcome); !s.ok()) return s;
  return outcome;
}

absl::StatusOr<Outcome> CacheHandle::Send(const absl::StatusOr<SharedCommand>& command) const {
  const absl::Status may_send =
      command.ok() ? ref->service->backend().CheckDeliverable() : command.status();
  return may_send.ok() ? Execute(**command) : may_send;
}

AsyncOperation CacheHandle::BeginSend(const absl::StatusOr<SharedCommand>& command,
                                      Done<Outcome> done) const {
  CacheBackend& backend = ref->service->backend();
  const absl::Status may_send = command.ok() ? backend.CheckDeliverable() : command.status();
  if (may_send.ok()) return backend.Begin(**command, std::move(done));
  const absl::StatusOr<HookedAsync::Answer> answer = Accept(std::move(done));
  if (answer.ok()) (*answer)(may_send);
  return OperationOf(answer.status());
}

absl::StatusOr<HookedAsync::Answer> CacheHandle::Accept(
    absl::AnyInvocable<void(absl::Status)> done) const {
  return store ? Hooks(store->async()).Accept(std::move(done))
               : cache_node().Accept(std::move(done));
}

CacheHandle::WriteCommand CacheHandle::InvalidateCommand(const KeyName& key) const {
  const std::string value = ValueOfInvalidation(ref->cache->source_lag());
  return {CopyCommand({.rule = "cache.invalidate",
                       .key = key,
                       .value = value,
                       .ack = ResolveAck(),
                       .timeout = ref->timeout})};
}

CacheHandle::WriteCommand CacheHandle::SetCommand(const KeyName& key,
                                                  internal::LoadedEntry loaded) const {
  if (!loaded.value.ok()) return {loaded.value.status()};
  const size_t max_key_bytes = ref->service->backend().limits().max_key_bytes;
  if (absl::Status s = CheckEntryOptions(*ref->cache, loaded.options, max_key_bytes); !s.ok())
    return {s};
  const WallTime now = ref->service->backend().clock().Wall();
  absl::StatusOr<engine::CacheEntry> entry =
      ref->service->MakeEntry(*ref->cache, ref->options, std::move(loaded), now);
  if (!entry.ok()) return {entry.status()};
  if (entry->expires_at <= now) return InvalidateCommand(key);
  entry->load_index = engine::kOwnIndex;
  const std::string value = entry->Encode();
  internal::Request request({.rule = "cache.set",
                             .key = key,
                             .value = value,
                             .ack = ResolveAck(),
                             .timeout = ref->timeout},
                            entry->cell_expiry().ms, now.ms);
  return {CopyCommand(request.command()), std::make_shared<engine::CacheEntry>(*std::move(entry))};
}

absl::StatusOr<Receipt> CacheHandle::Write(const KeyName& key, const WriteCommand& what) const {
  const auto& [command, value] = what;
  CacheService& service = *ref->service;
  if (absl::Status s = service.backend().limits().CheckKey(key.name); !s.ok()) return s;
  InvalidatingWrite write(*ref, key.name, value);
  return write.End(Send(command));
}

AsyncOperation CacheHandle::BeginWrite(const KeyName& key, const WriteCommand& what,
                                       Done<Receipt> done) const {
  CacheService& service = *ref->service;
  if (absl::Status s = service.backend().limits().CheckKey(key.name); !s.ok())
    return OperationOf(s);
  auto end = [write = std::make_shared<InvalidatingWrite>(*ref, key.name, what.value),
              done = std::move(done)](const absl::StatusOr<Outcome>& outcome) mutable {
    absl::StatusOr<Receipt> result = write->End(outcome);
    if (done) done(std::move(result));
  };
  return BeginSend(what.command, std::move(end));
}

// --- The API

CacheKey CacheKey::OfEntry(OneString cache, OneString key) {
  return CacheKey(engine::CacheKeyOf(cache, engine::CacheScope::kEntry, key));
}
CacheKey CacheKey::OfTag(OneString cache, OneString tag) {
  return CacheKey(engine::CacheKeyOf(cache, engine::CacheScope::kTag, tag));
}
CacheKey CacheKey::OfCache(OneString cache) {
  return CacheKey(engine::CacheKeyOf(cache, engine::CacheScope::kCache));
}

absl::Status CacheInTransaction::Invalidate(OneString key) const {
  return InvalidateIn(transaction_, name_, CacheKey::OfEntry(name_, key), ack_, source_lag_);
}
absl::Status CacheInTransaction::InvalidateTag(OneString tag) const {
  return InvalidateIn(transaction_, name_, CacheKey::OfTag(name_, tag), ack_, source_lag_);
}
absl::Status CacheInTransaction::Clear() const {
  return InvalidateIn(transaction_, name_, CacheKey::OfCache(name_), ack_, source_lag_);
}

namespace internal {

UntypedCache::UntypedCache(Store& store, std::string_view name, const CacheOptions& options,
                           ObjectDecoder decoder)
    : UntypedCache(&store, Hooks(store.async()).caches(), name, options, decoder) {}

UntypedCache::UntypedCache(Store* store, const std::shared_ptr<CacheService>& service,
                           std::string_view name, const CacheOptions& options,
                           ObjectDecoder decoder) {
  const auto handle =
      std::make_shared<CacheHandle>(CacheHandle{store, std::string(name), service->guard()});
  handle_ = handle;
  // A forked child must not call the service, whose lock may stay held forever there.
  handle->valid = handle->guard.forked() ? handle->guard.Refusal() : CheckCacheOptions(options);
  if (!handle->valid.ok()) return;
  const absl::StatusOr<std::shared_ptr<NamedCache>> cache =
      service->Register(name, options.source_lag);
  handle->valid = cache.status();
  if (!cache.ok()) return;
  CacheRef ref{service, *cache, options, decoder};
  // A CacheNode has no store, and no default_timeout of its own.
  if (store != nullptr) ref.timeout = Access::Resolve(*store, options.timeout);
  handle->ref = std::make_shared<const CacheRef>(std::move(ref));
  handle->data = service->backend().data();
}

[[gnu::flatten]] absl::Status UntypedCache::Get(
    std::string_view key, absl::FunctionRef<Parse> parse,
    absl::FunctionRef<absl::StatusOr<std::string>(CacheEntryOptions&)> loader,
    const std::optional<Duration>& timeout) const {
  absl::Status status;
  if (handle_->guard.refuses() || !handle_->valid.ok()) {
    status = handle_->Check();
  } else if (timeout == internal::kNotADuration) {
    status = internal::NotADurationError("timeout");
  } else if (!handle_->TryHit({key, parse}, status)) {
    const auto load = [loader](const auto&, Done<LoadedEntries> loaded) {
      LoadedEntries entries(1);
      entries[0].value = loader(entries[0].options);
      loaded(std::move(entries));
    };
    status = handle_->Miss(key, {.parse = parse, .loader = load, .timeout = timeout});
  }
  return status;
}

absl::Status UntypedCache::GetIfPresent(std::string_view key,
                                        absl::FunctionRef<Parse> parse) const {
  absl::Status status = handle_->Check();
  if (status.ok() && !handle_->TryHit({.key = key, .parse = parse, .may_load = false}, status))
    status = handle_->Miss(key, {parse});
  return status;
}

absl::Status UntypedCache::GetMany(Items<std::string_view> keys, absl::FunctionRef<Parse> parse,
                                   CacheLoader loader,
                                   const std::optional<Duration>& timeout) const {
  if (absl::Status s = handle_->Check(); !s.ok()) return s;
  if (timeout == internal::kNotADuration) return internal::NotADurationError("timeout");
  std::vector<size_t> missed;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (absl::Status not_found; !handle_->TryHit({keys[i], parse, i}, not_found))
      missed.push_back(i);
  }
  if (missed.empty()) return absl::OkStatus();
  CacheCall call(handle_->ref, {parse, std::move(loader), /*many=*/true, timeout});
  for (const size_t i : missed) {
    if (absl::Status s = call.AddKey(i, keys[i]); !s.ok()) return s;
  }
  return call.Run();
}

UntypedCache::Read::Read(absl::Span<const std::string_view> keys, ReadKind kind,
                         const std::optional<Duration>& timeout)
    : size_(static_cast<uint32_t>(keys.size())), kind_(kind) {
  if (timeout) timeout_ = absl::ToChronoNanoseconds(std::max<absl::Duration>(*timeout, {}));
  if (timeout == internal::kNotADuration) timeout_ = kNaNInRead;
  if (keys.empty()) return;
  size_t bytes = first_end_ = keys[0].size();
  later_ends_.reserve(keys.size() - 1);
  for (const std::string_view key : keys.subspan(1)) later_ends_.push_back(bytes += key.size());
  if (bytes > short_bytes_.size()) long_bytes_.resize(bytes);
  char* end = long_bytes_.empty() ? short_bytes_.data() : long_bytes_.data();
  for (const std::string_view key : keys) end = CopyBytes(key, end);
}

std::string_view UntypedCache::Read::key(size_t index) const {
  const auto end_of = [this](size_t i) { return i == 0 ? first_end_ : later_ends_[i - 1]; };
  const char* const bytes = long_bytes_.empty() ? short_bytes_.data() : long_bytes_.data();
  return {bytes + (index == 0 ? 0 : end_of(index - 1)), bytes + end_of(index)};
}

UntypedCache::Hits UntypedCache::TryHits(const Read& read, bool at_once,
                                         absl::FunctionRef<Parse> parse) const {
  Hits hits{handle_->Check()};
  if (!hits.status.ok()) return hits;
  if (read.timeout() == Duration(kNaNInRead)) return {internal::NotADurationError("timeout")};
  // A closing store must refuse the call, or a coroutine that loops over hits would never end.
  const bool is_open = !handle_->ref->service->stopped();
  for (size_t i = 0; i < read.size(); ++i) {
    const bool may_load = read.kind() != ReadKind::kGetIfPresent;
    bool is_hit = false;
    try {
      is_hit = handle_->TryHit({read.key(i), parse, i, may_load}, hits.status);
    } catch (...) {
      // The CacheCall calls the codec again, and passes its exception to the callback as an error.
    }
    if (!is_hit) hits.missed.push_back(i);
  }
  if (read.kind() == ReadKind::kGetMany)
    hits.status = absl::OkStatus();  // kNotFound is no error there.
  hits.is_complete =
      at_once && is_open && hits.missed.empty() && !MustYield(handle_->ref->service->backend());
  return hits;
}

AsyncOperation UntypedCache::BeginGet(const Read& read, const Hits& hits,
                                      std::function<Parse> parse, CacheLoader loader,
                                      absl::AnyInvocable<void(absl::Status)> done) const {
  if (absl::Status s = handle_->Check(); !s.ok()) return OperationOf(s);
  absl::Status status = hits.status;
  std::shared_ptr<CacheCall> call;
  if (!hits.missed.empty()) {
    call = std::make_shared<CacheCall>(
        handle_->ref, CacheCall::Request{std::move(parse), std::move(loader),
                                         read.kind() == ReadKind::kGetMany, read.timeout()});
    for (const size_t i : hits.missed) status.Update(call->AddKey(i, read.key(i)));
  }
  absl::StatusOr<HookedAsync::Answer> answer = handle_->Accept(std::move(done));
  if (!answer.ok()) return OperationOf(answer.status());
  if (call == nullptr || !status.ok()) {
    (*answer)(status);
    return {};
  }
  call->Begin(*std::move(answer));
  return OperationOf(call, 0);
}

absl::StatusOr<Receipt> UntypedCache::Set(std::string_view key, LoadedEntry entry) const {
  if (absl::Status s = handle_->Check(); !s.ok()) return s;
  const CacheKey name = CacheKey::OfEntry(handle_->name, key);
  return handle_->Write(name, handle_->SetCommand(name, std::move(entry)));
}

absl::StatusOr<Receipt> UntypedCache::Invalidate(const CacheKey& key) const {
  if (absl::Status s = handle_->Check(); !s.ok()) return s;
  return handle_->Write(key, handle_->InvalidateCommand(key));
}

Deferred<Receipt> UntypedCache::DeferSet(std::string_view key, LoadedEntry entry) const {
  return [handle = handle_, name = CacheKey::OfEntry(handle_->name, key),
          entry = std::move(entry)](Done<Receipt> done) {
    if (absl::Status s = handle->Check(); !s.ok()) return OperationOf(s);
    return handle->BeginWrite(name, handle->SetCommand(name, entry), std::move(done));
  };
}

Deferred<Receipt> UntypedCache::DeferInvalidate(const CacheKey& key) const {
  return [handle = handle_, key](Done<Receipt> done) {
    if (absl::Status s = handle->Check(); !s.ok()) return OperationOf(s);
    return handle->BeginWrite(key, handle->InvalidateCommand(key), std::move(done));
  };
}

absl::StatusOr<Receipt> UntypedCache::InvalidateMany(const std::vector<CacheKey>& keys) const {
  if (absl::Status s = handle_->Check(); !s.ok()) return s;
  BulkInvalidation bulk(handle_->ref, keys, handle_->ResolveAck());
  const auto execute = [this](const Command& batch) { return handle_->Execute(batch); };
  if (absl::Status s = bulk.Run(execute); !s.ok()) return s;
  return bulk.receipt();
}

Deferred<Receipt> UntypedCache::DeferInvalidateMany(std::vector<CacheKey> keys) const {
  return [handle = handle_, keys = std::move(keys)](Done<Receipt> done) {
    if (absl::Status s = handle->Check(); !s.ok()) return OperationOf(s);
    const auto bulk = std::make_shared<BulkInvalidation>(handle->ref, keys, handle->ResolveAck());
    absl::StatusOr<HookedAsync::Answer> answer =
        handle->Accept([bulk, done = std::move(done)](const absl::Status& status) mutable {
          if (done) done(status.ok() ? absl::StatusOr<Receipt>(bulk->receipt()) : status);
        });
    if (!answer.ok()) return OperationOf(answer.status());
    bulk->Begin(*std::move(answer));
    return OperationOf(bulk, 0);
  };
}

absl::StatusOr<UntypedCache::Peeked> UntypedCache::Peek(std::string_view key) const {
  if (absl::Status s = handle_->Check(); !s.ok()) return s;
  const CacheRef& ref = *handle_->ref;
  CacheBackend& backend = ref.service->backend();
  const WallTime now = backend.clock().Wall();
  const MonoTime mono = backend.clock().Mono();
  const std::string stored_key = std::string(ref.cache->entry_prefix).append(key);
  const CacheDecision found = handle_->LookUp(stored_key, now, mono);
  if (found.kind != CacheDecision::kFresh || found.entry->kind != engine::CacheEntry::Kind::kValue)
    return absl::NotFoundError("");
  backend.NoteHit(stored_key);
  // Report a TTL of zero for a value that this process has loaded but the group has not stored yet,
  // so that the caller does not keep the value. Such a value can become invalid without any change
  // to a stored entry, which the caller would not notice.
  const absl::Duration valid_for = std::min(
      absl::Milliseconds(found.entry->fresh_until.ms - now.ms), found.trusted_until - mono);
  return Peeked{found.entry->value, found.is_pending ? absl::ZeroDuration() : valid_for,
                found.entry->tags.size()};
}

absl::StatusOr<std::string> UntypedCache::Stamp() const {
  if (absl::Status s = handle_->Check(); !s.ok()) return s;
  const auto [end, sequence] = TakeStamp(*handle_->ref);
  return absl::StrJoin(
      {end.lineage.value, end.epoch.number, end.epoch.leader.value, end.index, sequence}, ".");
}

bool UntypedCache::IsUnchangedSince(std::string_view stamp, std::string_view key,
                                    absl::Span<const std::string> tags) const {
  std::vector<uint64_t> fields;
  for (const auto field : absl::StrSplit(std::string(stamp), '.')) {
    if (!absl::SimpleAtoi(field, &fields.emplace_back())) return false;
  }
  if (fields.size() != 5 || !handle_->Check().ok()) return false;
  const LogEnd end{{fields[0]}, {fields[1], {fields[2]}}, fields[3]};
  return IsCurrent(*handle_->ref, {end, fields[4]}, key, tags);
}

void UntypedCache::CountAnswers(uint64_t hits, uint64_t misses) const {
  if (!handle_->Check().ok()) return;
  handle_->ref->cache->answers.Add(NamedCache::kHit, hits);
  handle_->ref->cache->answers.Add(NamedCache::kMiss, misses);
}

namespace {

// What this node's data say about the tags of an entry.
struct TagsOfEntry {
  std::vector<uint64_t> hashes = {};
  // The entry's load index, if nothing but the invalidation of a tag keeps it from being present.
  std::optional<uint64_t> outdated = {};
};

TagsOfEntry LookUpTags(const CacheHandle& handle, std::string_view key) {
  const auto look_up = [&](const CacheBackend& backend) -> TagsOfEntry {
    const engine::CacheReader* const data = backend.data();
    if (data == nullptr) return {};
    const WallTime now = backend.clock().Wall();
    const engine::CacheReader::Header entry = data->FindHeader(key, now);
    TagsOfEntry tags{{entry.tags.data(), entry.tags.data() + entry.tags.size()}};
    if (data->MarkOfTags(tags.hashes) > entry.load_index && now < entry.fresh_until &&
        data->Mark({engine::CacheScope::kCache, handle.ref->cache->hash}) <= entry.load_index)
      tags.outdated = entry.load_index;
    return tags;
  };
  if (handle.store != nullptr) return look_up(handle.ref->service->backend());
  const auto inner = handle.cache_node().inner();
  return inner ? look_up(*inner) : TagsOfEntry{};
}

}  // namespace

Deferred<UntypedCache::Updated> UntypedCache::DeferUpdate(std::string_view key, int64_t kind,
                                                          int64_t number,
                                                          std::string_view value) const {
  return [cache = *this, entry = CacheKey::OfEntry(name(), key), kind, number,
          bytes = std::string(value)](Done<Updated> done) {
    const CacheHandle& handle = *cache.handle_;
    if (absl::Status s = handle.Check(); !s.ok()) return OperationOf(s);
    CacheBackend& backend = handle.ref->service->backend();
    const KeyName name = entry;
    if (absl::Status s = backend.limits().CheckKey(name.name); !s.ok()) return OperationOf(s);
    std::shared_ptr<InvalidatingWrite> deletion;
    if (kind == static_cast<int64_t>(engine::CacheUpdateKind::kDelete))
      deletion = std::make_shared<InvalidatingWrite>(*handle.ref, name.name);
    if (absl::Status s = backend.CheckDeliverable(); !s.ok())
      return OperationOf(deletion ? deletion->End(s).status() : s);
    // A CacheNode that is still copying its group's entries would not read the update's result.
    if (!deletion && handle.store == nullptr && !handle.cache_node().inner()) {
      return OperationOf(engine::WithReason(
          Reason::kNoQuorum,
          absl::UnavailableError("this node has yet to copy its group's entries")));
    }
    // Refuse the update while the master has not received an invalidation of the entry. The master
    // might otherwise base the update on an invalidated value.
    const TagsOfEntry tags = LookUpTags(handle, name.name);
    const auto is_invalidated = [&](CacheCore& core) {
      const auto has_failed = [&](uint64_t hash) { return core.invalidations().HasFailed(hash); };
      return has_failed(engine::MarkId::Of(name.name).hash) ||
             has_failed(handle.ref->cache->hash) || std::ranges::any_of(tags.hashes, has_failed);
    };
    if (!deletion && handle.ref->service->WithCore(is_invalidated))
      return OperationOf(
          absl::UnavailableError("this node has yet to deliver an invalidation of the entry"));
    // The update may concern a value that this process has just loaded.
    handle.ref->service->FlushFill(name.name);
    Request request({.rule = "cache.update",
                     .key = entry,
                     .value = bytes,
                     .ack = handle.ResolveAck(),
                     .timeout = handle.ref->timeout},
                    kind, number);
    // A master of version 0.8 refuses this argument, as it refuses every update of such an entry.
    if (tags.outdated) request.AddArguments(tags.outdated);
    request.AddKey(CacheKey::OfCache(handle.name));
    return backend.Begin(request.command(), [deletion, done = std::move(done)](
                                                const absl::StatusOr<Outcome>& outcome) mutable {
      const absl::Status status = deletion ? deletion->End(outcome).status() : outcome.status();
      if (!status.ok()) return done(status);
      TupleReader result(outcome->tuple.view());
      done(Updated{outcome->receipt, result.Bool(), result.Integer()});
    });
  };
}

const std::string& UntypedCache::name() const { return handle_->name; }

// Returns kQuorum if the cache's configured Ack is not available, because its name or options are
// invalid or the process is a forked child. A transaction that invalidates entries of the cache
// uses this Ack, and should not silently get a weak one.
Ack UntypedCache::ack() const {
  return handle_->valid.ok() && !handle_->guard.forked() ? handle_->ResolveAck() : Ack::kQuorum;
}

Duration UntypedCache::source_lag() const {
  return handle_->valid.ok() ? handle_->ref->cache->source_lag() : absl::ZeroDuration();
}

CacheStatus UntypedCache::status() const {
  if (!handle_->valid.ok() || handle_->guard.forked()) return {.name = handle_->name};
  return handle_->ref->service->StatusOf(*handle_->ref->cache);
}

}  // namespace internal
}  // namespace vigil
