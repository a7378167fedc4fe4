#include "tests/simulation/world/cache_clients.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "engine/command/cache_update.h"
#include "engine/command/requests.h"
#include "tests/engine/cache/cache_writes.h"
#include "tests/simulation/checks/convergence.h"
#include "tests/simulation/checks/shared_strings.h"
#include "vigil/internal/cache/bulk_invalidation.h"
#include "vigil/internal/cache/cache_call.h"
#include "vigil/internal/cache/hit_path.h"
#include "vigil/internal/cache/invalidating_write.h"
#include "vigil/internal/cache/load_stamp.h"
#include "vigil/internal/write/log_position.h"

namespace vigil::simulation {

// Its keys are its name and a digit.
struct CacheClients::CacheShape {
  static const std::vector<CacheShape>& All() {
    static const std::vector<CacheShape> all = {{"p", 9, false, kSharedStrings},
                                                {"o", 3, true, nullptr}};
    return all;
  }
  std::string Key(uint64_t nth) const { return absl::StrCat(name, nth); }
  std::vector<std::string> AllKeys() const {
    std::vector<std::string> all;
    for (uint64_t i = 0; i < keys; ++i) all.push_back(Key(i));
    return all;
  }

  std::string name;
  uint64_t keys;
  bool once_per_group;
  internal::ObjectDecoder decoder;
};

struct CacheClients::Call {
  Application& application;
  const CacheShape& cache;
  const std::vector<std::string> keys;
  const FreshValues::Call checked;
  const MonoTime began;
  std::vector<std::string> values;  // for each key; empty: none
  const uint32_t release = application.release;
};

namespace {

constexpr absl::Duration kCacheTimeout = absl::Milliseconds(400);
// With this time-out an invalidation may go on over a failover.
constexpr absl::Duration kFailoverTimeout = absl::Seconds(3);
// Lower than the API allows, so that most faults outlast it.
constexpr absl::Duration kCacheStaleness = absl::Milliseconds(1200);
// A value that a Set has stored ends with this.
constexpr char kSetSuffix[] = " set";
// An oversized value is padded with so many spaces. See FaultProfile::oversized_loads.
constexpr size_t kOversizedBytes = 200;

constexpr uint32_t kNewRelease = 2;
// A value of that release has this after its number.
constexpr char kNewField[] = " new";

std::string ValueOf(uint64_t version, uint32_t release) {
  return absl::StrCat(version, release == kNewRelease ? kNewField : "");
}

absl::Status SourceIsDown() { return absl::UnknownError("the source is down"); }

// The source lacks these keys in their odd versions. The message of the kNotFound is the version.
bool MayBeAbsent(const std::string& key) { return key.back() == '2'; }

// One key in three has no tag.
std::vector<std::string> TagsOf(const std::string& key) {
  const int tag = (key.back() - '0') % 3;
  if (tag == 0) return {};
  return {absl::StrCat("t", tag)};
}

// Checks that no bucket of marks was sealed while the group could still be rolled back.
void CheckSeals(World& world, const Branch& branch) {
  uint32_t protocol = 0;
  world.checks.tree.ForEach(branch, [&](const Position& at, const engine::RecordView& record) {
    if (record.type == engine::RecordType::kConfiguration)
      protocol = replication::DecodeConfiguration(record.value)->protocol;
    engine::ForEachEffect(record, [&](const engine::RecordView& effect) {
      if (effect.database != engine::kOwnDatabase || !IsOfCache(effect) ||
          engine::OverflowBucketsOf({.value = effect.value}) == 0)
        return;
      ++world.faults["cache_sealed_bucket"];
      if (protocol < engine::kProtocolWithOverflowBuckets)
        world.checks.Fail("cache: a bucket is sealed during an upgrade, at " + ToString(at));
    });
  });
}

void CheckSizesOfEntries(World& world, const Branch& branch) {
  world.checks.tree.ForEach(branch, [&](const Position& at, const engine::RecordView& record) {
    engine::ForEachEffect(record, [&](const engine::RecordView& effect) {
      if (effect.database == engine::kCacheDatabase && effect.value.size() > kOversizedBytes)
        world.checks.Fail("cache: an oversized value is stored at " + ToString(at));
    });
  });
}

}  // namespace

void CacheClients::Start() {
  for (const CacheShape& cache : CacheShape::All()) {
    for (const std::string& key : cache.AllKeys()) source_[key] = 0;
  }
  Next();
}

void CacheClients::Next() {
  const absl::Duration pause = world_.random.Between({}, absl::Milliseconds(20));
  world_.scheduler.After(pause, [this] {
    if (others_.stopped()) return;
    in_sync_.Check();
    ++steps_;
    Random& random = world_.random;
    const Process* const chosen = processes_[random.Uniform(processes_.size())].get();
    for (const auto& process : processes_) {
      if (!process->alive() || process->paused()) continue;
      Application& application = ApplicationIn(*process);
      if (world_.profile.releases) FollowRollOut(application, &process - processes_.data());
      // Fills and loads from before such a change are soon gone, so all keys are read at once.
      const std::pair state(process->member().log_end().epoch, process->engine().loading());
      if (std::exchange(application.state, state) != state) {
        for (const CacheShape& cache : CacheShape::All()) Read(application, cache, cache.AllKeys());
      }
      if (process.get() != chosen) continue;
      if (random.Uniform(6) == 0) ChangeSource(application);
      if (world_.profile.bulk_invalidations && random.Uniform(12) == 0)
        ChangeSourceInBulk(application);
      if (world_.profile.flush_all && random.Uniform(6) == 0) ChangeSourceAndFlush(application);
      if (world_.profile.stamped_loads) LoadSinceStamp(application);
      const CacheShape& cache = AnyCache();
      std::vector<std::string> keys = {AnyKey(cache)};
      while (random.Uniform(4) == 0) keys.push_back(AnyKey(cache));
      Read(application, cache, std::move(keys));
    }
    Next();
  });
}

CacheClients::Application& CacheClients::ApplicationIn(Process& process) {
  const FreshValues::ProcessId id(process.machine(), process.starts());
  if (const auto known = applications_.find(id); known != applications_.end()) return known->second;
  Application& application = applications_.emplace(id, Application{process, id}).first->second;
  OpenCaches(application);
  process.caches().on_begin = [this, &application](const Command& command) {
    return OnSent(application, command);
  };
  process.caches().on_warning = [this, &application](const std::string& text) {
    OnWarning(application, text);
  };
  return application;
}

void CacheClients::OpenCaches(Application& application) {
  const std::shared_ptr<CacheService>& service = application.process.caches().service();
  for (const CacheShape& cache : CacheShape::All()) {
    application.caches[cache.name] = std::make_shared<const CacheRef>(
        CacheRef{service,
                 *service->Register(cache.name),
                 {.ttl = absl::Minutes(1),
                  .stale_while_revalidate = absl::Milliseconds(300),
                  .stale_if_error = absl::Seconds(2),
                  .not_found_ttl = absl::Minutes(1),
                  .timeout = kCacheTimeout,
                  .abandon_load_after = 2 * kCacheTimeout,
                  .once_per_group = cache.once_per_group,
                  .max_staleness = kCacheStaleness,
                  .version = application.release},
                 cache.decoder});
  }
}

// One process after the other gets the new release, and then one after the other gets the old one.
// A process does not restart for that, so it also meets the other release's loads and pending fills.
void CacheClients::FollowRollOut(Application& application, size_t position) {
  constexpr uint64_t kStepsPerProcess = 40;
  const uint64_t stage = steps_ / kStepsPerProcess % (2 * processes_.size());
  const bool is_new = position < stage && stage <= position + processes_.size();
  const uint32_t release = is_new ? kNewRelease : 0;
  if (std::exchange(application.release, release) == release) return;
  ++world_.faults[is_new ? "cache_roll_out" : "cache_roll_back"];
  OpenCaches(application);
}

const CacheClients::CacheShape& CacheClients::AnyCache() {
  return CacheShape::All()[world_.random.Uniform(5) == 0];
}

// Callers meet on the first keys. The last ones keep their fills for long.
std::string CacheClients::AnyKey(const CacheShape& cache) {
  return cache.Key(world_.random.Uniform(1 + world_.random.Uniform(cache.keys)));
}

// --- Reads

// As UntypedCache::BeginGet.
void CacheClients::Read(Application& application, const CacheShape& cache,
                        std::vector<std::string> keys) {
  // A read of several keys would not return the message of a kNotFound.
  if (keys.size() > 1 && std::erase_if(keys, MayBeAbsent) > 0)
    Read(application, cache, {cache.Key(2)});
  if (keys.empty()) return;
  Process& process = application.process;
  const std::shared_ptr<const CacheRef>& ref = application.caches[cache.name];
  const auto call = std::make_shared<Call>(
      Call{application,
           cache,
           std::move(keys),
           {application.id, process.member().branch(), fresh_.Tick(), has_healed_},
           world_.scheduler.now()});
  call->values.resize(call->keys.size());
  last_calls_ += has_healed_;
  const auto parse = [call](size_t index, internal::FoundValue& value) {
    call->values[index] = TextOf(value);
    return true;
  };
  const auto misses = std::make_shared<CacheCall>(
      ref, CacheCall::Request{parse,
                              [this, call](const auto& missing, auto loaded) {
                                Load(*call, missing, std::move(loaded));
                              },
                              /*many=*/call->keys.size() > 1});
  const engine::CacheReader& data = *process.caches().data();
  for (size_t i = 0; i < call->keys.size(); ++i) {
    const std::string& key = call->keys[i];
    const uint64_t stale_hits = ref->service->StatusOf(*ref->cache).stale_hits;
    absl::Status not_found;
    if (!TryHit(*ref, ref->service->backend(), data, {key, parse, i}, not_found)) {
      misses->AddKey(i, key).IgnoreError();  // this is not inside a loader
      continue;
    }
    if (!not_found.ok()) call->values[i] = std::string(not_found.message());
    world_.faults["cache_not_found_hit"] += !not_found.ok();
    const std::string stored_key = ref->cache->entry_prefix + key;
    const WallTime now = process.clock().Wall();
    const bool is_stored = ref->service->WithCore([&](CacheCore& core) {
      return core.FindPending({stored_key, ref->id.version}, now).entry == nullptr;
    });
    world_.faults["cache_stored_hit"] += is_stored;
    world_.faults["cache_fast_stale_hit"] +=
        ref->service->StatusOf(*ref->cache).stale_hits - stale_hits;
    world_.faults["cache_pending_hit"] += !data.FindHeader(stored_key, now).id;
    world_.faults["cache_hit_beside_invalidation"] +=
        is_stored && ref->cache->local_invalidations.MayCover(stored_key);
  }
  misses->Begin([this, call, ref](const absl::Status& status) {
    if (ref->service->stopped()) return;
    if (!absl::IsNotFound(status)) return OnAnswer(*call, status);
    call->values[0] = std::string(status.message());
    OnAnswer(*call, absl::OkStatus());
  });
}

// The source is read at the beginning, which makes the value as old as it can be.
void CacheClients::Load(const Call& call, const std::vector<std::string>& keys,
                        Done<internal::LoadedEntries> loaded) {
  CheckInstant(call);
  Application& application = call.application;
  Random& random = world_.random;
  absl::StatusOr<internal::LoadedEntries> entries = internal::LoadedEntries();
  std::vector<uint64_t> versions;
  for (const std::string& key : keys) {
    ++application.loads_running[key];
    world_.trace.Say(application.process.name(), absl::StrCat("loads ", key, " = ", source_[key]));
    const uint64_t version = versions.emplace_back(source_[key]);
    entries->push_back({ValueOf(version, call.release), {.tags = TagsOf(key)}});
    if (world_.profile.oversized_loads && random.Uniform(2) == 0)
      entries->back().value->append(kOversizedBytes, ' ');
    if (MayBeAbsent(key) && version % 2 == 1)
      entries->back().value = absl::NotFoundError(ValueOf(version, call.release));
    if (random.Uniform(3) == 0) entries->back().options.ttl = absl::Milliseconds(100);
    // A value with too many tags is not cached, but its callers must get it.
    std::vector<std::string>& tags = entries->back().options.tags;
    if (version % 16 == 15) tags.resize(CacheEntryOptions::kMaxTags + 1, "surplus");
  }
  if (!has_healed_ && random.Uniform(8) == 0) entries = SourceIsDown();
  const absl::Duration longest =
      !has_healed_ && random.Uniform(5) == 0 ? 3 * kCacheTimeout : absl::Milliseconds(40);
  application.process.Post(random.Between(absl::Microseconds(1), longest),
                           [this, &application, keys, versions, entries, release = call.release,
                            loaded = std::make_shared<decltype(loaded)>(std::move(loaded))] {
                             const MonoTime now = world_.scheduler.now();
                             for (size_t i = 0; i < keys.size(); ++i) {
                               const std::string& key = keys[i];
                               --application.loads_running[key];
                               application.load_ended[key] = now;
                               MonoTime& fails_until = application.fails_until[{key, release}];
                               fails_until = entries.ok() ? std::min(fails_until, now)
                                                          : MonoTime::InfiniteFuture();
                               if (entries.ok())
                                 application.version_loaded[{key, versions[i]}] = now;
                             }
                             (*loaded)(entries);
                           });
}

// As CACHE.STAMP, and later CACHE.GET and CACHE.FILL with SINCE. Other calls check what it stores.
void CacheClients::LoadSinceStamp(Application& application) {
  const CacheShape& cache = CacheShape::All()[0];
  const std::shared_ptr<const CacheRef> ref = application.caches[cache.name];
  const std::string key = AnyKey(cache);
  const uint64_t version = source_[key];
  const auto loader = [=, this, &application, stamp = TakeStamp(*ref)](const auto&, auto loaded) {
    const MonoTime now = application.load_ended[key] = world_.scheduler.now();
    const bool is_current = IsCurrent(*ref, stamp, key, TagsOf(key));
    ++world_.faults[is_current ? "cache_stamped_load" : "cache_late_load"];
    if (!is_current) return;
    application.version_loaded[{key, version}] = now;
    loaded(internal::LoadedEntries{{ValueOf(version, ref->id.version), {.tags = TagsOf(key)}}});
  };
  application.process.Post(world_.random.Between({}, kCacheTimeout), [=] {
    const auto call = std::make_shared<CacheCall>(
        ref, CacheCall::Request{[](size_t, internal::FoundValue&) { return true; }, loader});
    call->AddKey(0, key).IgnoreError();  // this is not inside a loader
    call->Begin([](const absl::Status&) {});
  });
}

void CacheClients::OnAnswer(const Call& call, const absl::Status& status) {
  Application& application = call.application;
  // A node's clock runs up to 5 % fast.
  const bool has_timed_out = world_.scheduler.now() - call.began >= 0.9 * kCacheTimeout;
  last_calls_ -= call.checked.is_after_healing;
  const Branch data = application.process.member().branch();
  for (size_t i = 0; i < call.keys.size(); ++i) {
    const std::string& value = call.values[i];
    if (value.empty()) {
      if (status.ok()) Fail(application, "a call ends without a value");
    } else if (absl::StrContains(value, kNewField) != (call.release == kNewRelease)) {
      Fail(application, "a call gets the value of another release: " + value);
    } else if (std::stoull(value) != source_[call.keys[i]]) {
      Fail(application,
           fresh_.OnValue(call.checked, data, call.keys[i], std::stoull(value),
                          value.ends_with(kSetSuffix), OverdueFor(call, i, has_timed_out)));
    }
  }
  if (!status.ok() && status != SourceIsDown() &&
      !(absl::IsDeadlineExceeded(status) && has_timed_out))
    Fail(application, "a call fails: " + status.ToString());
  const bool awaits_a_load = std::ranges::any_of(
      call.keys, [&](const std::string& key) { return application.loads_running[key] > 0; });
  if (!has_timed_out || !awaits_a_load) CheckInstant(call);
}

// Returns the time before which an acknowledged invalidation binds the call's value at `index` on
// any node. Returns {} if one of the exceptions to max_staleness applies.
MonoTime CacheClients::OverdueFor(const Call& call, size_t index, bool has_timed_out) {
  Application& application = call.application;
  const std::string& key = call.keys[index];
  const MonoTime overdue = call.began + -kCacheStaleness / 0.95;  // The node's clock may be slow.
  const bool is_stale_if_error =
      has_timed_out || application.fails_until[{key, call.release}] >= call.began;
  const bool was_just_loaded =
      application.version_loaded[{key, std::stoull(call.values[index])}] >= overdue;
  // After a takeover or an unclean election, another quorum may have confirmed the node.
  const bool may_be_split =
      world_.checks.HasGivenUpAnEpoch() || application.process.member().view().leap;
  if (is_stale_if_error || was_just_loaded || may_be_split) return {};
  return overdue;
}

void CacheClients::CheckInstant(const Call& call) {
  const MonoTime now = world_.scheduler.now();
  Application& application = call.application;
  if (call.cache.once_per_group || now == call.began || now == application.process.resumed_at() ||
      std::ranges::any_of(
          call.keys, [&](const std::string& key) { return now == application.load_ended[key]; }))
    return;
  Fail(application, "a call has waited for something other than a load");
}

// --- Writes

// As CacheHandle::BeginWrite.
void CacheClients::ChangeSource(Application& application) {
  using engine::CacheScope;
  const CacheShape& cache = AnyCache();
  const CacheRef& ref = *application.caches[cache.name];
  const std::string key = AnyKey(cache);
  // An increment by 0 writes the present value again. It must bring no invalidated one back.
  const std::string updated = ref.cache->entry_prefix + key;
  internal::Request update({.rule = "cache.update",
                            .key = {updated, {engine::kCacheDatabase}},
                            .timeout = kCacheTimeout},
                           static_cast<int64_t>(engine::CacheUpdateKind::kIncrement), 0);
  update.AddKey({ref.cache->clear_key, {engine::kCacheDatabase}});
  if (world_.random.Uniform(4) == 0 && application.process.caches().CheckDeliverable().ok()) {
    ref.service->FlushFill(updated);
    application.process.caches().Send(update.command(), [](const auto&) {});
  }
  // With a small bound most writes are Sets, or else a Clear would soon replace the failed ones.
  const uint64_t kind = world_.random.Uniform(world_.profile.few_kept_invalidations ? 36 : 12);
  const std::string name = kind == 0 ? ref.cache->clear_key
                           : kind < 4
                               ? engine::CacheKeyOf(cache.name, CacheScope::kTag,
                                                    absl::StrCat("t", 1 + world_.random.Uniform(2)))
                               : ref.cache->entry_prefix + key;
  const bool sets = kind >= 10;
  const uint64_t version = fresh_.Tick();
  // Sometimes another cache fills the bucket of the mark, so that the bucket overflows.
  if (version % 16 == 0 && application.process.caches().CheckDeliverable().ok()) {
    const auto crowd = engine::CacheWrite::Invalidate(engine::NeighboursOf(name));
    Command crowding = crowd.command();
    crowding.timeout = kCacheTimeout;
    application.process.caches().Send(crowding, [](const auto&) {});
  }
  std::string changed;
  for (const auto& [each, before] : InvalidationOf(application, name).versions) {
    source_[each] = version;
    absl::StrAppend(&changed, " ", each);
  }
  world_.trace.Say(application.process.name(),
                   absl::StrCat(sets ? "sets" : "invalidates", changed, " for version ", version));
  FreshValues::Invalidation called = InvalidationOf(application, name);
  if (sets) called.set_version = version;
  fresh_.OnCalled(std::move(called));

  CachePath& backend = application.process.caches();
  // Half of the writes name a quorum Ack, which must keep the promise of the default.
  Ack ack = backend.invalidation_ack();
  if (IsQuorum(ack) && version % 2 == 1)
    ack = version % 8 == 1 && !world_.profile.memory_only ? Ack::kQuorumDurable : Ack::kQuorum;
  Command command{.rule = "cache.invalidate",
                  .key = {name, {engine::kCacheDatabase}},
                  .ack = AckOfCacheWrite(ack),
                  .timeout = world_.random.Uniform(2) == 0 ? kCacheTimeout : kFailoverTimeout};
  SharedCommand sent = CopyCommand(command);
  SharedEntry kept;
  if (sets) {
    engine::CacheEntry entry = *ref.service->MakeEntry(
        *ref.cache, ref.options,
        {ValueOf(version, application.release) + kSetSuffix, {.tags = TagsOf(key)}},
        backend.clock().Wall());
    entry.load_index = engine::kOwnIndex;
    const std::string value = entry.Encode();
    command.rule = "cache.set";
    command.value = value;
    sent = CopyCommand(internal::Request(command, entry.cell_expiry().ms).command());
    kept = std::make_shared<engine::CacheEntry>(std::move(entry));
  }
  const auto write = std::make_shared<InvalidatingWrite>(ref, name, kept);
  if (const absl::Status refused = backend.CheckDeliverable(); !refused.ok())
    return write->End(refused).IgnoreError();
  std::ignore = backend.Begin(*sent, [this, write, sets, version](const auto& outcome) {
    if (write->End(outcome).ok() && sets) fresh_.OnSetAcked(version);
  });
}

// As UntypedCache::DeferInvalidateMany. The list may name a key twice.
void CacheClients::ChangeSourceInBulk(Application& application) {
  const CacheShape& cache = AnyCache();
  std::vector<CacheKey> keys;
  for (uint64_t left = 1 + world_.random.Uniform(6); left > 0; --left) {
    keys.push_back(world_.random.Uniform(6) == 0 ? CacheKey::OfTag(cache.name, "t1")
                                                 : CacheKey::OfEntry(cache.name, AnyKey(cache)));
  }
  const uint64_t version = fresh_.Tick();
  for (const KeyName key : keys) {
    for (const auto& [each, before] : InvalidationOf(application, key.name).versions)
      source_[each] = version;
  }
  for (const KeyName key : keys) fresh_.OnCalled(InvalidationOf(application, key.name));
  world_.trace.Say(application.process.name(),
                   absl::StrCat("invalidates ", keys.size(), " items for version ", version));
  const Ack ack = AckOfCacheWrite(application.process.caches().invalidation_ack());
  std::make_shared<BulkInvalidation>(application.caches[cache.name], keys, ack)
      ->Begin([this](const absl::Status& status) {
        ++world_.faults[status.ok() ? "cache_bulk_invalidation" : "cache_failed_bulk_invalidation"];
      });
}

// A process does not keep a FlushAll that has failed, so only its acknowledgement binds anybody. It is
// not forwarded, or else it could arrive after the write that shows that the group has healed.
void CacheClients::ChangeSourceAndFlush(Application& application) {
  if (!application.process.member().commit_point().epoch) return;
  const uint64_t version = fresh_.Tick();
  for (auto& [key, each] : source_) each = version;
  world_.trace.Say(application.process.name(), absl::StrCat("flushes for version ", version));
  const FreshValues::Invalidation flush{
      .by = application.id, .name = "FlushAll", .versions = source_, .time = fresh_.Tick()};
  CachePath& backend = application.process.caches();
  const WriteOptions options{.ack = backend.invalidation_ack(), .timeout = kCacheTimeout};
  backend.Send(internal::FlushRequest(/*all=*/true, options).command(), [this, flush](
                                                                            const auto& outcome) {
    if (!outcome.ok()) return;
    ++world_.faults["cache_flush_all"];
    const Receipt& receipt = outcome->receipt;
    fresh_.OnAcked(flush, ToPosition(receipt), IsQuorum(receipt.reached), world_.scheduler.now());
  });
}

FreshValues::Invalidation CacheClients::InvalidationOf(const Application& application,
                                                       std::string_view name) {
  const std::string_view cache = engine::CacheNameIn(name);
  const std::string_view rest = name.substr(cache.size() + 1);
  const engine::CacheScope scope = engine::MarkId::Of(name).scope;
  FreshValues::Invalidation invalidation{
      .by = application.id, .name = std::string(name), .time = fresh_.Tick()};
  for (const auto& [key, version] : source_) {
    if (key.starts_with(cache) && (scope == engine::CacheScope::kCache || key == rest ||
                                   std::ranges::count(TagsOf(key), rest) > 0))
      invalidation.versions[key] = version;
  }
  return invalidation;
}

std::function<void(const Receipt&)> CacheClients::OnSent(const Application& application,
                                                         const Command& command) {
  std::vector<FreshValues::Invalidation> sent;
  ForEachKey(command,
             [&](const KeyName& key) { sent.push_back(InvalidationOf(application, key.name)); });
  // The service has a time-out of its own.
  const bool is_redelivery =
      command.timeout != kCacheTimeout && command.timeout != kFailoverTimeout;
  return [=, this, &application](const Receipt& receipt) {
    const Position record = ToPosition(receipt);
    world_.trace.Say(application.process.name(), "has invalidated at " + ToString(record));
    in_sync_.OnReturned(record);
    if (is_redelivery) world_.faults["cache_redelivery"] += sent.size();
    for (const FreshValues::Invalidation& each : sent)
      fresh_.OnAcked(each, record, IsQuorum(receipt.reached), world_.scheduler.now());
  };
}

void CacheClients::OnWarning(const Application& application, const std::string& text) {
  if (absl::StrContains(text, "are forgotten")) {
    ++world_.faults["cache_forgotten_sets"];
    std::set<std::string> kept;
    application.process.caches().service()->WithCore([&](CacheCore& core) {
      for (const Invalidation& each : core.invalidations().ListFailed()) kept.insert(each.key);
    });
    fresh_.OnSetsForgotten(application.id, kept);
  }
  for (const auto& [name, ref] : application.caches) {
    if (!absl::StrContains(text, "The cache '" + name + "' has the most")) continue;
    ++world_.faults["cache_collapse"];
    fresh_.OnCollapsed(application.id, ref->cache->clear_key);
  }
}

// --- The end

void CacheClients::CheckAtEnd() {
  const Convergence group(processes_, world_.profile);
  const auto has_delivered = [&](const std::unique_ptr<Process>& process) {
    const Application& application = ApplicationIn(*process);
    return fresh_.HasDeliveredAll(application.id) &&
           std::ranges::all_of(application.caches, [](const auto& each) {
             return each.second->cache->local_invalidations.size() == 0;
           });
  };
  if (!Await("cache: an invalidation is never delivered, or is kept for ever",
             [&] { return group.IsLevel() && std::ranges::all_of(processes_, has_delivered); }))
    return;
  has_healed_ = true;
  for (const auto& process : processes_) {
    for (const CacheShape& cache : CacheShape::All())
      Read(ApplicationIn(*process), cache, cache.AllKeys());
  }
  if (!Await("cache: a call never ends", [&] { return last_calls_ == 0 && group.IsLevel(); }))
    return;
  CheckSeals(world_, processes_[0]->member().branch());
  CheckSizesOfEntries(world_, processes_[0]->member().branch());
  for (const auto& [id, application] : applications_) {
    for (const auto& [name, ref] : application.caches) {
      const CacheStatus status = ref->service->StatusOf(*ref->cache);
      world_.faults["cache_unconfirmed_miss"] += status.misses_unconfirmed;
      world_.faults["cache_other_version_miss"] += status.misses_other_version;
      world_.faults["cache_stale_hit"] += status.stale_hits;
      world_.faults["cache_dropped_fill"] += status.dropped_fills;
      world_.faults["cache_oversized_fill"] += status.oversized_fills;
      world_.faults["cache_uncacheable_load"] += status.uncacheable_loads;
    }
  }
}

bool CacheClients::Await(const char* otherwise, absl::FunctionRef<bool()> done) {
  const auto is_violated = [&] { return !world_.checks.violation().empty(); };
  const MonoTime end = world_.scheduler.now() + absl::Seconds(30);
  while (!is_violated() && !done()) {
    if (world_.scheduler.now() >= end) world_.checks.Fail(otherwise);
    world_.scheduler.RunUntil(world_.scheduler.now() + absl::Milliseconds(50), is_violated);
  }
  return !is_violated();
}

void CacheClients::Fail(const Application& application, const std::string& what) {
  if (what.empty()) return;
  world_.checks.Fail(absl::StrCat("cache: on ", application.process.name(), " ", what));
}

}  // namespace vigil::simulation
