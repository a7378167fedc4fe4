#include "engine/engine.h"

#include <functional>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "engine/base/random.h"
#include "engine/housekeeping/housekeeper.h"
#include "engine/keyspace/data_set.h"
#include "engine/keyspace/key_waiters.h"
#include "engine/log/log.h"
#include "engine/memory/page_pool.h"
#include "engine/memory/reclaimer.h"
#include "engine/replica/applier.h"
#include "engine/replica/resyncer.h"
#include "engine/snapshot/disk_budget.h"
#include "engine/snapshot/persistence.h"
#include "engine/snapshot/recovery.h"
#include "engine/snapshot/snapshot_cache.h"
#include "engine/storage/backup_manifest.h"
#include "engine/storage/meta_table.h"
#include "engine/storage/shortage.h"
#include "engine/transaction/memory_limit.h"
#include "engine/transaction/running_bodies.h"

namespace vigil::engine {

namespace {

void AddCaches(const Shard& shard, std::map<std::string, StoredCache>& sums) {
  for (const auto& [name, totals] : shard.caches().totals()) {
    StoredCache& sum = sums[name];
    sum.entries += totals.entries;
    sum.bytes += totals.bytes;
    sum.evictions += totals.evictions;
  }
  for (const std::string& key : shard.recipe_keys().intents)
    ++sums[std::string(CacheNameIn(Intent::TargetOf(key)))].open_intents;
}

// Sets the keys, keyspaces, caches and bytes of `status`.
void SumShards(DataSet& data, const IntentKeeper& intents, int databases, EngineStatus& status) {
  const std::string map = data.MapBytes();
  std::map<std::string, StoredCache> caches;
  for (int i = 0; i < databases; ++i) status.keyspaces.push_back({.database = i});
  for (size_t shard_id = 0; shard_id < data.shards(); ++shard_id) {
    data.Read(shard_id, [&](const Shard& shard) {
      status.bytes += shard.bytes();
      status.keys += shard.keys(kProtectedDatabase);
      status.cache_entries += shard.keys(kCacheDatabase);
      AddCaches(shard, caches);
      for (KeyspaceStatus& sum : status.keyspaces) {
        const auto physical = static_cast<uint8_t>(map[sum.database]);
        if (physical >= shard.databases().size()) continue;
        const Shard::Database& part = shard.databases()[physical];
        sum.keys += part.keys;
        sum.expires += part.expiring;
        status.keys += part.keys;
      }
    });
  }
  std::erase_if(status.keyspaces, [](const KeyspaceStatus& sum) { return sum.keys == 0; });
  for (const auto& [name, count] : intents.unfinished()) caches[name].unfinished_intents = count;
  for (auto& [name, cache] : caches)
    status.stored_caches.emplace_back(std::move(cache)).name = name;
}

// Fills in the fields of `memory` that describe the shards, and computes the total.
void AddShardMemory(const ShardBytes& bytes, size_t idle_page_bytes, MemoryStatus& memory) {
  memory.entries_bytes = bytes.cells;
  memory.table_bytes = bytes.table + bytes.directory;
  memory.overhead_bytes = bytes.policy;
  memory.free_bytes = bytes.empty_pages() + idle_page_bytes;
  memory.total_bytes = memory.used_bytes + memory.log_bytes + memory.free_bytes +
                       memory.storage_bytes + memory.staging_bytes + memory.unfreed_bytes;
  if (bytes.cells == 0) return;
  // The free bytes include the holes between large cells, so the divisor must include those cells.
  memory.fragmentation =
      1 + static_cast<double>(memory.free_bytes) / static_cast<double>(bytes.cells + bytes.table);
}

}  // namespace

// The components of an engine. Each component uses only the components declared before it.
struct Engine::Parts {
  const EngineOptions options;
  const Clock& clock;
  const Logger logger;
  const std::unique_ptr<Storage> storage;  // Null if the data are in memory only.
  const std::unique_ptr<TaskRegistry> tasks;
  const std::unique_ptr<PagePool> pool;
  // Shared, because large values may outlive the engine.
  const std::shared_ptr<Reclaimer> reclaimer;
  const std::shared_ptr<KeyWaiters> waiters;
  MetaTable meta;
  DataSet data;
  Log log;
  Stats stats{options.slow_log_threshold, options.slow_log_length};
  SnapshotCache snapshots{};
  Mutex limits_mu{};  // Serializes the changes of the WriteLimits.
  RunningBodies bodies{data.shards()};
  MemoryLimit memory{options.max_memory, options.eviction, data, log, *reclaimer, clock};
  Persistence persistence{options, data, log, storage.get(), logger};
  WritePath writes{{.max_key_bytes = options.max_key_bytes,
                    .max_value_bytes = options.max_value_bytes,
                    .patch_above_bytes = options.patch_above_bytes,
                    .page_bytes_max = options.page_bytes_max,
                    .databases = options.databases,
                    .of_cache_node = options.of_cache_node},
                   data,
                   log,
                   memory,
                   bodies,
                   stats,
                   clock};
  Housekeeper housekeeper{
      data,
      log,
      *pool,
      *reclaimer,
      *tasks,
      clock,
      options.housekeeping_period,
      std::bind_front(&MemoryLimit::EvictSurplus, &memory),
      std::bind_front(&WritePath::ExpireFields, &writes),
      [this](const internal::Command& command, uint64_t gate) -> absl::StatusOr<internal::Outcome> {
        internal::Outcome outcome;
        const absl::Status status = writes.Execute(command, outcome, {.gate = gate}).status();
        if (!status.ok()) return status;
        return outcome;
      }};
  Applier applier{data, log, persistence, *reclaimer, housekeeper.digester(), clock};
  Resyncer resyncer{options, data, log, persistence, *pool, snapshots, *tasks, memory};
};

absl::StatusOr<std::unique_ptr<Engine>> Engine::Open(const EngineOptions& options,
                                                     std::unique_ptr<Storage> storage,
                                                     const Clock& clock, const Logger& logger,
                                                     TaskRegistry::Listener on_progress,
                                                     const Limit& limit) {
  OutOfMemoryError().IgnoreError();
  auto tasks = std::make_unique<TaskRegistry>(clock, std::move(on_progress));
  const auto shards = static_cast<size_t>(options.shards);
  auto pool = std::make_unique<PagePool>(options.max_memory);
  auto reclaimer = std::make_shared<Reclaimer>(pool->wakeup(), options.max_memory);
  auto waiters = std::make_shared<KeyWaiters>();
  const uint64_t hash_seed = storage != nullptr       ? storage->snapshot().hash_seed
                             : options.hash_seed != 0 ? options.hash_seed
                                                      : RandomFromSystem();
  const ShardOptions shard_options = {.hash_seed = hash_seed,
                                      .eviction = options.eviction,
                                      .large_memory = reclaimer,
                                      .observer = waiters.get()};
  Recovered recovered{ShardSet(shard_options, shards, *pool), LogRing(0)};
  MetaMap values;
  if (storage != nullptr) {
    absl::StatusOr<MetaMap> stored = storage->ReadMeta();
    if (!stored.ok()) return stored.status();
    values = *std::move(stored);
    pool->BeginLoading();
    absl::StatusOr<Recovered> loaded =
        Recover(*storage, std::move(recovered.shard_set), options.log_memory_bytes, *tasks, limit);
    pool->EndLoading();
    if (!loaded.ok()) return loaded.status();
    recovered = *std::move(loaded);
    vigil::LogMessage(logger, LogSeverity::kNotice,
                      absl::StrCat("data loaded: log ends at ", recovered.ring.last_index(),
                                   ", checkpoint at ", storage->checkpoint()));
  }
  recovered.ring.CopyTrimmedTo(options.trimmed_log);
  Storage* const disk = storage.get();
  return std::unique_ptr<Engine>(new Engine(std::unique_ptr<Parts>(new Parts{
      .options = options,
      .clock = clock,
      .logger = logger,
      .storage = std::move(storage),
      .tasks = std::move(tasks),
      .pool = std::move(pool),
      .reclaimer = reclaimer,
      .waiters = waiters,
      .meta = MetaTable(disk, std::move(values)),
      .data = DataSet(std::move(recovered.shard_set),
                      /*metered=*/options.max_memory > 0),
      .log = Log(std::move(recovered.ring), options.log_memory_bytes,
                 /*memory_only=*/disk == nullptr,
                 options.on_storage_failure == OnStorageFailure::kContinueInMemory, reclaimer,
                 options.log_shrinks, disk == nullptr ? nullptr : disk->shortage())})));
}

Engine::Engine(std::unique_ptr<Parts> parts)
    : parts_(std::move(parts)),
      reads_(parts_->data, parts_->stats, parts_->clock),
      caches_(parts_->data),
      scanner_(parts_->data, parts_->stats, parts_->clock),
      writes_(parts_->writes) {
  parts_->data.OnTear([this] { parts_->log.FailForLackOfMemory(); });
  if (!parts_->options.background) return;
  parts_->persistence.Start();
  parts_->housekeeper.Start([this] { parts_->persistence.Tick(); });
}

Engine::~Engine() { StopThreads(); }

void Engine::Halt() {
  StopThreads();
  if (parts_->storage != nullptr) parts_->storage->Halt();
}

void Engine::SetOptions(const EngineOptions& options) {
  parts_->memory.Set(options.max_memory, options.eviction);
  parts_->pool->SetMaxMemory(options.max_memory);
  parts_->persistence.SetFsync(options.fsync);
  parts_->stats.SetSlowLog(options.slow_log_threshold, options.slow_log_length);
}

void Engine::RelaxMemoryLimit(size_t max_memory, bool evicts) {
  parts_->memory.Relax(max_memory, evicts);
}

bool Engine::evicts() const { return parts_->memory.evicts(); }
size_t Engine::max_memory() const { return parts_->memory.max_memory(); }

size_t Engine::free_memory() const {
  const size_t limit = max_memory();
  return limit - std::min(limit, parts_->data.used_bytes() + parts_->resyncer.bytes());
}

Eviction Engine::eviction() const { return parts_->memory.policy(); }

void Engine::SetLimits(int databases, size_t max_key_bytes, size_t max_value_bytes,
                       FormatGate formats) {
  const MutexLock lock(parts_->limits_mu);
  writes_.limits().Set({.max_key_bytes = max_key_bytes,
                        .max_value_bytes = max_value_bytes,
                        .patch_above_bytes = parts_->options.patch_above_bytes,
                        .page_bytes_max = parts_->options.page_bytes_max,
                        .databases = databases,
                        .formats = formats,
                        .of_cache_node = parts_->options.of_cache_node,
                        .token_base = limits().token_base});
}

void Engine::SetTokenBase(uint64_t base) {
  const MutexLock lock(parts_->limits_mu);
  WriteLimits changed = limits();
  changed.token_base = base;
  writes_.limits().Set(changed);
}

int Engine::DatabasesInUse() const {
  EngineStatus all;
  SumShards(parts_->data, parts_->housekeeper.intents(), kProtectedDatabase, all);
  return all.keyspaces.empty() ? 0 : all.keyspaces.back().database + 1;
}

void Engine::StopThreads() {
  // 1. Stop whatever appends records or fills shards.
  parts_->log.CloseGate();
  parts_->log.EndWaits();
  if (parts_->storage != nullptr && parts_->storage->shortage() != nullptr)
    parts_->storage->shortage()->EndWaits();
  parts_->housekeeper.Stop();
  parts_->resyncer.CancelLoad();
  // 2. From now on, the thread that drops the last reference to a large value frees it. Readers may
  //    keep values pinned after the engine is destroyed.
  parts_->reclaimer->Close();
  // 3. Make the log durable.
  parts_->persistence.Stop();
}

// --- Writes

RunningBodies& Engine::running_bodies() const { return parts_->bodies; }
const std::shared_ptr<KeyWaiters>& Engine::waiters() const { return parts_->waiters; }

void Engine::EndWrites() { parts_->log.EndWaits(); }

void Engine::FailForLackOfMemory() { parts_->data.Tear(); }

// --- The write gate, which admits writes only while it is open

uint64_t Engine::OpenGate(const std::vector<Marker>& markers) {
  std::vector<RecordView> records;
  for (const Marker& marker : markers) {
    records.push_back({.type = marker.type, .value = marker.value});
  }
  parts_->memory.AcceptSurplus();
  return parts_->log.OpenGate(records);
}

uint64_t Engine::AppendMarker(const Marker& marker) {
  const uint64_t index = parts_->log.Append({.type = marker.type, .value = marker.value});
  parts_->log.Announce();
  return index;
}

uint64_t Engine::CloseGate() { return parts_->log.CloseGate(); }
uint64_t Engine::gate() const { return parts_->log.gate(); }

// --- The replica's side

absl::Status Engine::Apply(std::string_view records) { return parts_->applier.Apply(records); }

absl::Status Engine::BeginStaging(uint64_t begin_index, uint64_t keys_estimate,
                                  uint64_t hash_seed) {
  return parts_->resyncer.BeginFullSync(begin_index, keys_estimate, hash_seed);
}

absl::Status Engine::QuarantineDamagedData() { return parts_->resyncer.QuarantineDamagedData(); }

absl::StatusOr<std::vector<std::string>> Engine::BeginRewind(uint64_t common, size_t bytes_max) {
  return parts_->resyncer.BeginRewind(common, bytes_max);
}

absl::Status Engine::StageEntries(std::string records, uint64_t floor) {
  return parts_->resyncer.AddEntries(std::move(records), floor);
}

absl::Status Engine::StageLog(std::string_view records) { return parts_->resyncer.AddLog(records); }

absl::Status Engine::CommitStaging(const MetaMap& meta) {
  parts_->housekeeper.digester().Reset();
  return parts_->resyncer.Commit(meta, parts_->meta);
}

void Engine::DropStaging() { parts_->resyncer.Drop(); }
bool Engine::loading() const { return parts_->data.unloaded(); }
const std::atomic<int>& Engine::absent() const { return parts_->data.absent(); }
const std::atomic<ExternalReplicaPhase>& Engine::external_replica_phase() const {
  return parts_->data.external_replica_phase();
}

// --- Digests

void Engine::RequestDigest(DigestRequest request) {
  parts_->housekeeper.digester().Ask(std::move(request));
}

std::optional<TakenDigest> Engine::TakeDigest() {
  return parts_->housekeeper.digester().TakeDigest();
}

void Engine::AppendCheckResult(std::string_view check_result) {
  const std::string key = static_cast<char>(NoteKind::kCheckResult) + std::string(check_result);
  parts_->log.Append({.type = RecordType::kBatch, .key = key});
  parts_->log.Announce();
}

std::optional<std::string> Engine::TakeCheckResult() {
  return parts_->housekeeper.digester().TakeCheckResult();
}

Digest::Bucket Engine::DigestNow() const { return parts_->housekeeper.digester().DigestNow(); }

void Engine::RunDigests() { parts_->housekeeper.digester().RunOnce(); }

// --- Snapshots

std::unique_ptr<SnapshotIterator> Engine::NewSnapshotIterator(
    const std::optional<SnapshotResume>& resume) const {
  return std::make_unique<SnapshotIterator>(parts_->data, parts_->log, parts_->snapshots, resume);
}

uint64_t Engine::shared_snapshot_chunks() const { return parts_->snapshots.taken(); }

// --- The log

uint64_t Engine::visible_index() const { return parts_->log.visible_index(); }
uint64_t Engine::last_index() const { return parts_->log.last_index(); }
uint64_t Engine::persisted_index() const { return parts_->log.persisted_index(); }
uint64_t Engine::durable_index() const { return parts_->log.durable_index(); }
uint64_t Engine::appended_bytes() const { return parts_->log.appended_bytes(); }

void Engine::PersistNow() { parts_->log.PersistNow(); }
void Engine::ArmFollower() { parts_->log.ArmFollower(); }
void Engine::WakeFollower() { parts_->log.WakeFollower(); }
void Engine::OnSync(std::function<bool()> listener) { parts_->log.OnSync(std::move(listener)); }
void Engine::WakeOnPersisted(uint64_t index) { parts_->log.WakeOnPersisted(index); }

std::optional<LogSlice> Engine::ReadRecentLog(uint64_t from, size_t bytes_max) const {
  return parts_->log.ReadRecent(from, bytes_max);
}

Signal& Engine::appended() const { return parts_->log.appended(); }
Signal& Engine::persisted() const { return parts_->log.persisted(); }
Signal& Engine::progress() const { return parts_->log.progress(); }
Signal& Engine::durable() const { return parts_->log.durable(); }
SyncWaiters& Engine::sync_waiters() const { return parts_->log.sync_waiters(); }

// --- The storage

absl::Status Engine::Persist() { return parts_->persistence.PersistHere(); }
absl::Status Engine::Sync() { return parts_->persistence.Sync(); }
absl::Status Engine::Checkpoint() { return parts_->persistence.Checkpoint(); }

void Engine::RequestSync(uint64_t index) { parts_->persistence.RequestSync(index); }

absl::StatusOr<LogSlice> Engine::ReadLog(uint64_t from, size_t bytes_max) const {
  return parts_->persistence.ReadLog(from, bytes_max);
}

uint64_t Engine::FirstReadable(uint64_t after, uint64_t end) const {
  while (after + 1 < end) {
    const uint64_t middle = after + (end - after) / 2;
    (ReadLog(middle, 1).ok() ? end : after) = middle;
  }
  return end;
}

absl::Status Engine::Backup(const std::string& dir, const MetaMap& labels, const Limit& limit) {
  if (memory_only()) {
    return absl::FailedPreconditionError("a node without data_dir has no files to back up");
  }
  if (absl::Status s = parts_->persistence.PersistUnlessFull(limit); !s.ok()) return s;
  MetaMap all_labels = labels;
  // While the data set is unloaded, take the approximate key count from the stored snapshot.
  const uint64_t keys = loading() ? parts_->storage->snapshot().sums.entries : status().keys;
  all_labels[std::string(kKeysLabel)] = absl::StrCat(keys);
  return parts_->storage->Backup(dir, all_labels, *parts_->tasks, limit);
}

absl::Status Engine::CheckRoomForBackup(const std::string& dir, const Limit& limit) {
  if (memory_only()) return absl::OkStatus();
  if (absl::Status s = parts_->persistence.PersistUnlessFull(limit); !s.ok()) return s;
  return CheckBackupFits(parts_->data, *parts_->storage, dir);
}

absl::Status Engine::WriteMeta(std::string_view name, std::string_view value) {
  const Log::Mark mark = parts_->log.persisted_mark();
  if (absl::Status s = parts_->meta.Write(name, value); !s.ok()) return parts_->log.FailWith(s);
  parts_->log.MarkDurable(mark);
  return absl::OkStatus();
}

std::string Engine::ReadMeta(std::string_view name) const { return parts_->meta.Read(name); }

// --- Status

std::set<std::string> Engine::RecipeNames(std::string_view prefix, size_t count) const {
  std::set<std::string> first;
  for (size_t shard_id = 0; shard_id < parts_->data.shards(); ++shard_id) {
    parts_->data.Read(shard_id, [&](const Shard& shard) {
      const std::set<std::string>& keys = shard.recipe_keys().names;
      for (auto key = keys.lower_bound(std::string(prefix));
           key != keys.end() && key->starts_with(prefix); ++key) {
        const auto added = first.insert(key->substr(prefix.size())).first;
        if (first.size() <= count) continue;
        const bool was_last = std::next(added) == first.end();
        first.erase(std::prev(first.end()));
        if (was_last) break;
      }
    });
  }
  return first;
}

EngineStatus Engine::status() const {
  EngineStatus status;
  SumShards(parts_->data, parts_->housekeeper.intents(), limits().databases, status);
  // Read the indexes from the lowest to the highest (checkpoint, durable, persisted, last).
  // Concurrent writes then cannot make a lower index appear to be ahead of a higher index.
  const StoredSnapshot snapshot = memory_only() ? StoredSnapshot{} : parts_->storage->snapshot();
  status.checkpoint_index = snapshot.begin_index;
  status.durable_index = durable_index();
  status.persisted_index = persisted_index();
  status.last_index = last_index();
  status.log_first_index = parts_->log.first_index();
  status.expired_keys = parts_->housekeeper.expired();
  status.evicted_keys = parts_->memory.evicted_keys();

  const StorageSize disk = memory_only() ? StorageSize{} : parts_->storage->size();
  status.persistent = !memory_only();
  status.state_disk_bytes = snapshot.sums.bytes;
  status.log_disk_bytes = disk.log_bytes;
  status.health = parts_->log.health();
  status.health.Update(shortage());

  const Reclaimer::Counts freeing = parts_->reclaimer->counts();
  status.back_pressure = parts_->log.back_pressure();
  freeing.delays.AddTo(status.back_pressure);
  status.back_pressure.refused.memory = parts_->memory.refused_writes() + freeing.refused;

  const size_t limit = parts_->memory.max_memory();
  status.idle_page_bytes =
      parts_->pool->idle_bytes() + parts_->pool->ready_bytes() + freeing.free_bytes;
  status.memory = {.limit_bytes = limit,
                   // If there is a limit, report the same number that writers check against it.
                   .used_bytes = limit != 0 ? parts_->data.used_bytes() : status.bytes.used(),
                   .log_bytes = parts_->log.bytes(),
                   .storage_bytes = disk.memory_bytes,
                   .staging_bytes = parts_->resyncer.bytes(),
                   .unfreed_values = freeing.waiting + parts_->data.orphans(),
                   .unfreed_bytes = freeing.waiting_bytes,
                   .freed_values = freeing.freed};
  AddShardMemory(status.bytes, status.idle_page_bytes, status.memory);
  return status;
}

absl::StatusOr<CacheReport> Engine::InspectCacheEntry(const internal::Command& read) const {
  CacheReport report = caches_.Inspect(read.key.name, parts_->clock.Wall(), [this](uint64_t index) {
    return parts_->housekeeper.AgeOf(index);
  });
  if (absl::Status s = parts_->data.CheckLoaded(); !s.ok()) return s;
  read.ForEachOfMoreKeys(
      [&](const KeyName& tag) { report.named_tags.push_back(MarkId::Of(tag.name).hash); });
  return report;
}

const Stats& Engine::stats() const { return parts_->stats; }

std::vector<BigKey> Engine::big_keys() const {
  const DatabaseNumbers numbers(parts_->data.MapBytes());
  std::vector<BigKey> largest = parts_->housekeeper.big_keys().Top();
  for (BigKey& big : largest) big.database = numbers.Logical(static_cast<uint8_t>(big.database));
  return largest;
}

std::vector<TaskStatus> Engine::tasks() const { return parts_->tasks->list(); }

uint64_t Engine::last_swap_index() const { return parts_->data.MapVersion(); }
uint64_t Engine::TakeUnreportedFlush() { return parts_->data.TakeUnreportedFlush(); }

std::string Engine::database_map() const { return parts_->data.MapBytes(); }

absl::Status Engine::health() const {
  return parts_->log.accepts() ? absl::OkStatus() : parts_->log.health();
}

absl::Status Engine::storage_health() const {
  return parts_->log.healthy() ? absl::OkStatus() : parts_->log.health();
}

bool Engine::owes_failure_mark() const { return parts_->persistence.owes_failure_mark(); }

void Engine::TryFailureMark() { parts_->persistence.TryFailureMark(); }

bool Engine::HasFailureMark() const { return !memory_only() && parts_->storage->HasFailureMark(); }

absl::Status Engine::ClearFailureMark() {
  return memory_only() ? absl::OkStatus() : parts_->storage->SetFailureMark(false);
}

absl::Status Engine::shortage() const { return parts_->log.shortage(); }

bool Engine::memory_only() const { return parts_->storage == nullptr; }

size_t Engine::DeleteExpired() { return parts_->housekeeper.RunOnce(); }

}  // namespace vigil::engine
