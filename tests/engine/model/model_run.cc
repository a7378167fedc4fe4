#include "tests/engine/model/model_run.h"

#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/log/change_filter.h"
#include "tests/engine/engine_fixture.h"
#include "tests/engine/model/model_compare.h"
#include "tests/engine/model/model_transaction.h"
#include "tests/support/get_many.h"

namespace vigil::engine {
namespace {

constexpr int kDatabases = 16;

// Small buffers, so that logs are cut and writers reach their limits.
EngineOptions SmallOptions(Random& random, ModelRun::Disk disk) {
  EngineOptions options = QuietOptions();
  options.shards = 1 << random.Uniform(5);
  options.databases = kDatabases;
  options.max_key_bytes = MutationMaker::kLimits.key_bytes;
  options.max_value_bytes = MutationMaker::kLimits.value_bytes;
  // Without a disk, the log in memory must still have the order in which keys expired.
  options.log_memory_bytes = disk == ModelRun::Disk::kNone ? 400'000 : 20'000;
  options.log_disk_bytes = 40'000;
  if (random.Uniform(4) != 0) options.patch_above_bytes = 0;
  if (disk == ModelRun::Disk::kBusy) options.checkpoint_period = absl::Microseconds(100);
  return options;
}

std::string Describe(const Mutation& mutation) {
  return absl::StrCat("kind ", static_cast<int>(mutation.kind), " of \"",
                      absl::CHexEscape(std::string(mutation.key.substr(0, 20))), "\" in database ",
                      mutation.database);
}

class EngineSubject final : public ModelTransaction::Subject {
 public:
  explicit EngineSubject(Transaction& transaction) : t_(transaction) {}

  uint64_t VersionOf(uint64_t version) const override { return version; }
  absl::StatusOr<MutationResult> Mutate(const Mutation& mutation) override {
    return engine::Mutate(t_, mutation);
  }
  absl::StatusOr<std::vector<MutationResult>> MutateMany(
      const std::vector<Mutation>& mutations) override {
    return engine::MutateMany(t_, mutations);
  }
  absl::Status Flush(int database) override { return engine::Flush(t_, {database}); }
  absl::Status Swap(int a, int b) override { return engine::SwapDatabases(t_, a, b); }
  std::optional<Entry> Get(std::string_view key, int database) override {
    const auto view = t_.Get(key, database);
    if (!view) return std::nullopt;
    return Entry{std::string(view->value), view->version, view->expires_at};
  }
  std::optional<size_t> Size(std::string_view key, int database) override {
    const auto info = t_.Inspect(key, database);
    if (!info) return std::nullopt;
    return info->size;
  }
  std::multiset<std::string> Scan(int database) override {
    std::multiset<std::string> keys;
    ScanOptions request{.database = database};
    do {
      const ScanPage page = t_.Scan(request);
      keys.insert(page.keys.begin(), page.keys.end());
      request.cursor = page.cursor;
    } while (request.cursor != 0);
    return keys;
  }
  std::optional<std::string> RandomKey(int database) override { return t_.RandomKey(database); }
  uint64_t KeyCount(int database) override { return t_.KeyCount(database); }

 private:
  Transaction& t_;
};

}  // namespace

ModelRun::ModelRun(uint64_t seed, Disk disk, Tally& tally)
    : random_(seed),
      options_(SmallOptions(random_, disk)),
      disk_(disk == Disk::kNone ? nullptr : std::make_shared<MemoryDisk>(random_.Next())),
      model_(kDatabasesMax, MutationMaker::kLimits),
      maker_(random_, model_),
      replica_(std::make_unique<ModelReplica>(SmallOptions(random_, disk), disk_ != nullptr, clock_,
                                              random_, *this)),
      tally_(tally) {
  Open();
}

bool ModelRun::Open() {
  auto engine = Engine::Open(options_, disk_ ? std::make_unique<MemoryStorage>(disk_) : nullptr,
                             clock_, nullptr);
  if (!engine.ok()) {
    Check("open", engine.status().ToString());
    return false;
  }
  engine_ = *std::move(engine);
  engine_->OpenGate({});
  return true;
}

void ModelRun::Check(const std::string& what, std::string wrong) {
  if (wrong.empty() || !violation_.empty()) return;
  violation_ = absl::StrCat("step ", step_, ", ", what, ": ", wrong);
}

void ModelRun::Step() {
  ++step_;
  const uint64_t kind = random_.Uniform(400);
  const uint64_t last = model_.last_index();
  if (kind < 130) {
    Mutate();
  } else if (kind < 175) {
    Transact();
  } else if (kind < 180) {
    Watch();
  } else if (kind < 230) {
    MutateMany();
  } else if (kind < 232) {
    FlushDatabases();
  } else if (kind < 235) {
    SwapDatabases();
  } else if (kind < 237) {
    MoveGate();
  } else if (kind < 245) {
    DeleteExpired();
  } else if (kind < 246) {
    Evict();
  } else if (kind < 285) {
    ReadOne();
  } else if (kind < 295) {
    ReadMany();
  } else if (kind < 300) {
    ReadRandomKey();
  } else if (kind < 330) {
    ScanSome();
  } else if (kind < 355) {
    clock_.Advance(absl::Milliseconds(random_.Uniform(20)));
  } else if (kind < 390) {
    Check("replica", replica_->Step(*engine_));
  } else if (kind < 398) {
    Maintain();
  } else if (disk_ != nullptr) {
    Crash();
  }
  if (kind < 230 && model_.last_index() > last) CompareMessages(last + 1);
  maker_.Forget();
  if (scanning_) {  // a key that was missing for a moment need not be returned
    std::erase_if(scanning_->missing, [&](const std::string& key) {
      return Find(scanning_->request.database, key) == nullptr;
    });
  }
}

void ModelRun::Finish() {
  Check("at the end", CompareWhole(*engine_, model_.state(), now_ms()));
  Check("at the end", replica_->CatchUp(*engine_));
  tally_.full_syncs += replica_->full_syncs();
  tally_.rewinds += replica_->rewinds();
}

std::string ModelRun::Compare(const Engine& replica) const {
  return CompareWhole(replica, model_.StateAt(replica.last_index()), now_ms());
}

void ModelRun::WriteAnything(Engine& replica) {
  engine::Mutate(replica, maker_.Next(now_ms()), kForever).IgnoreError();
}

// --- Writes

void ModelRun::Mutate() {
  const Mutation mutation = maker_.Next(now_ms());
  const auto actual = Done(mutation);
  const ModelStore::Answer expected = model_.Mutate(mutation, now_ms());
  Check(Describe(mutation), CompareAnswer(actual, expected));
  ++(actual.ok() ? tally_.changes : tally_.refused);
}

ModelRun::Answer ModelRun::Done(const Mutation& mutation) {
  auto result = engine::Mutate(*engine_, mutation, kForever);
  if (!result.ok()) return result.status();
  return std::vector<MutationResult>{*std::move(result)};
}

void ModelRun::MutateMany() {
  std::vector<Mutation> mutations;
  const uint64_t count = 1 + random_.Uniform(5);
  for (uint64_t i = 0; i < count; ++i) {
    Mutation& mutation = mutations.emplace_back(maker_.Next(now_ms()));
    // Drop half of the conditions: five in a row would hardly ever hold.
    if (random_.Uniform(2) == 0) mutation.existence = {};
    if (random_.Uniform(2) == 0) mutation.version = {};
  }
  const auto actual = engine::MutateMany(*engine_, mutations, kForever);
  ModelStore::Answer expected = model_.MutateMany(mutations, now_ms());
  ++(actual.ok() ? tally_.changes : tally_.refused);
  if (expected.may_be_too_large && absl::IsInvalidArgument(actual.status())) {
    model_.Undo();
    return;
  }
  std::string wrong = CompareAnswer(actual, expected);
  if (wrong.empty()) return;
  wrong += "; of a batch:";
  for (const Mutation& each : mutations) absl::StrAppend(&wrong, "\n  ", Describe(each));
  Check("batch", std::move(wrong));
}

void ModelRun::Transact() {
  using Mode = TransactionScope::Mode;
  ModelTransaction transaction(random_, maker_, model_, now_ms(),
                               /*whole_databases=*/true,
                               [&](bool) { return maker_.Next(now_ms()); });
  const uint64_t last = model_.last_index();
  const std::vector<uint8_t> physical = model_.state().physical;
  const auto index = engine_->Transact(
      {.keys = transaction.keys(),
       .all_keys = transaction.all_keys(),
       .mode = transaction.read_only() ? Mode::kRead : Mode::kWrite},
      [&](Transaction* t) {
        EngineSubject subject(*t);
        return transaction.Run(subject);
      },
      kForever);
  Check("transaction", transaction.End(index.status()));
  const bool changed = model_.last_index() > last;
  if (engine_->last_index() != model_.last_index() ||
      index.value_or(0) != (changed ? last + 1 : 0)) {
    Check("transaction", "wrong index");
  }
  tally_.commits += changed;
  tally_.aborts += !index.ok();
  if (model_.state().physical != physical) scanning_.reset();
}

// Asks about the last key that was watched, and watches another.
void ModelRun::Watch() {
  const auto now_of = [&](std::string_view key, int database) {
    const ModelEntry* const entry = Find(database, key);
    return Watching{.key = std::string(key),
                    .database = database,
                    .index = model_.last_index(),
                    .version = entry == nullptr ? 0 : entry->version,
                    .physical = model_.state().physical[static_cast<size_t>(database)]};
  };
  const int database = maker_.Database();
  Watching next = now_of(maker_.Key(), database);
  const auto body = [&](Transaction* t) {
    next.watch = t->Watch(next.key, next.database);
    if (!watching_) return absl::OkStatus();
    const Watching& then = *watching_;
    const Watching now = now_of(then.key, then.database);
    const bool differs = now.version != then.version || now.physical != then.physical;
    if (t->Changed(then.key, then.database, then.watch)
            ? !differs && !model_.ChangedAfter(then.index, then.key)
            : differs) {
      Check("Changed", differs ? "it misses a change" : "nothing has changed");
    }
    return absl::OkStatus();
  };
  const auto ran =
      engine_->Transact({.all_keys = true, .mode = TransactionScope::Mode::kRead}, body, kForever);
  if (!ran.ok()) Check("Watch", ran.status().ToString());
  watching_ = std::move(next);
}

void ModelRun::CompareMessages(uint64_t index) {
  const auto slice = engine_->ReadLog(index, 1);
  // A record that is larger than these small logs may be gone already.
  if (absl::IsOutOfRange(slice.status())) return;
  if (!slice.ok()) return Check("messages", slice.status().ToString());
  DatabaseNumbers numbers;
  const auto changes = FilterChanges(
      *slice, index, {.kinds = static_cast<uint32_t>(ChangeKind::kPublished)}, numbers);
  if (!changes.ok()) return Check("messages", changes.status().ToString());
  ModelStore::Messages actual;
  for (const ChangeView& change : *changes) actual.emplace_back(change.key, change.value);
  if (actual != model_.MessagesOf(index)) Check("messages", "others");
  tally_.messages += actual.size();
}

void ModelRun::FlushDatabases() {
  std::vector<int> databases;
  for (int i = 0; i < MutationMaker::kDatabases; ++i) {
    if (random_.Uniform(2) == 0) databases.push_back(i);
  }
  if (databases.empty()) return;
  const auto index = engine::Flush(*engine_, databases, kForever);
  if (!index.ok()) return Check("flush", index.status().ToString());
  if (*index != model_.Flush(databases)) Check("flush", "wrong index");
}

void ModelRun::SwapDatabases() {
  const int a = maker_.UnprotectedDatabase();
  const int b = maker_.UnprotectedDatabase();
  const auto index = engine::SwapDatabases(*engine_, a, b, kForever);
  if (!index.ok()) return Check("swap", index.status().ToString());
  if (*index != model_.SwapDatabases(a, b)) Check("swap", "wrong index");
  scanning_.reset();  // its cursor now belongs to the other database
}

// Changes the master: the gate refuses all writes in between, and the next master begins with its
// markers.
void ModelRun::MoveGate() {
  if (engine_->CloseGate() != model_.last_index()) Check("gate", "wrong end");
  const auto refused = Done(maker_.Next(now_ms()));
  const auto flushed = engine::Flush(*engine_, {0}, kForever);
  if (refused.ok() || !absl::IsFailedPrecondition(flushed.status())) Check("gate", "a write");
  std::vector<Engine::Marker> markers(random_.Uniform(3));
  for (Engine::Marker& marker : markers) {
    marker = {RecordType::kEpoch, "a marker"};
    model_.AppendMarker();
  }
  engine_->OpenGate(markers);
  if (engine_->last_index() != model_.last_index()) Check("gate", "wrong index");
}

// The engine may delete expired keys in any order, so the test takes the order from the log. It
// checks that every expired key is deleted, and no other.
void ModelRun::DeleteExpired() {
  // Wait until the log is on disk: the housekeeper stops if the log has no room.
  Await(engine_->persisted(), [&] { return engine_->persisted_index() == engine_->last_index(); });
  const size_t due = model_.CountExpired(now_ms());
  const size_t deleted = engine_->DeleteExpired();
  tally_.expired += deleted;
  if (deleted != due) Check("expiry", absl::StrCat(deleted, " deleted; expected ", due));
  FollowDeletions();
}

// Under any policy, a limit of one byte takes no protected key.
void ModelRun::Evict() {
  EngineOptions full = options_;
  full.max_memory = 1;
  full.eviction =
      static_cast<Eviction>(1 + random_.Uniform(static_cast<uint64_t>(Eviction::kS3Fifo)));
  engine_->SetOptions(full);
  engine_->DeleteExpired();
  engine_->SetOptions(options_);
  FollowDeletions(/*evicts=*/true);
}

void ModelRun::FollowDeletions(bool evicts) {
  while (model_.last_index() < engine_->last_index() && violation_.empty()) {
    const auto slice = engine_->ReadLog(model_.last_index() + 1, 10'000);
    if (!slice.ok()) return Check("expiry", slice.status().ToString());
    const auto run = DecodeRun(slice->records, model_.last_index() + 1);
    if (!run.ok()) return Check("expiry", run.status().ToString());
    for (const auto& [record, bytes] : *run) {
      const auto& physical = model_.state().physical;
      const auto logical =
          std::find(physical.begin(), physical.end(), record.database) - physical.begin();
      const int database = static_cast<int>(logical);
      const bool evicted = evicts && record.cause == Cause::kEvicted;
      tally_.evicted += evicted;
      if (record.type != RecordType::kDelete ||
          !(evicted ? model_.Evict(database, record.key)
                    : record.cause == Cause::kExpired &&
                          model_.DeleteExpired(database, record.key, now_ms()))) {
        return Check("expiry", "a record that should not be there");
      }
    }
  }
}

// --- Reads

void ModelRun::ReadOne() {
  const int database = maker_.Database();
  const std::string_view key = maker_.Key();
  const ModelEntry* const expected = Find(database, key);
  Check("Get", CompareEntry(engine_->Get(key, database), expected));
  if (const auto pinned = engine_->GetPinned(key, database)) {
    Check("GetPinned",
          CompareEntry(Entry{std::string(pinned->value()), pinned->version(), pinned->expires_at()},
                       expected));
  } else if (expected != nullptr) {
    Check("GetPinned", "not found");
  }
  if (engine_->Exists(key, database) != (expected != nullptr) ||
      engine_->Touch(key, database) != (expected != nullptr)) {
    Check("Exists", "wrong");
  }
  const auto info = engine_->Inspect(key, database);
  if (info.has_value() != (expected != nullptr)) Check("Look", "wrong");
  if (info.has_value() && expected != nullptr &&
      (info->version != expected->version || info->expires_at != ToTime({expected->expires_ms}) ||
       info->size != expected->value.size() || info->memory_bytes < key.size() + info->size)) {
    Check("Look", "wrong");
  }
}

void ModelRun::ReadMany() {
  const int database = maker_.Database();
  std::vector<std::string_view> keys(random_.Uniform(40));
  for (std::string_view& key : keys) key = maker_.Key();
  const auto entries = GetMany(*engine_, keys, database);
  if (entries.size() != keys.size()) return Check("GetMany", "wrong size");
  for (size_t i = 0; i < keys.size(); ++i)
    Check("GetMany", CompareEntry(entries[i], Find(database, keys[i])));
}

void ModelRun::ReadRandomKey() {
  const int database = maker_.Database();
  const auto& entries = model_.state().databases[static_cast<size_t>(database)];
  const bool some = std::any_of(entries.begin(), entries.end(),
                                [&](const auto& each) { return each.second.LiveAt(now_ms()); });
  const auto key = engine_->RandomKey(database);
  if (key.has_value() != some) Check("RandomKey", some ? "none" : "a key");
  if (key.has_value() && Find(database, *key) == nullptr) Check("RandomKey", "not a key");
}

// Reads one page of a scan; writes may happen between two pages.
void ModelRun::ScanSome() {
  if (!scanning_) {
    scanning_.emplace();
    ScanOptions& request = scanning_->request;
    request.database = maker_.Database();
    // A prefix and the equivalent pattern must give the same result.
    static constexpr std::string_view kPrefixes[] = {"", "user:", "[k]*"};
    static constexpr std::string_view kPatterns[] = {"*", "user:*", "\\[k]\\**"};
    const uint64_t which = random_.Uniform(3);
    if (random_.Uniform(2) == 0) request.prefix = kPrefixes[which];
    if (request.prefix.empty()) request.pattern = kPatterns[which];
    request.count = 1 + random_.Uniform(20);
    for (const auto& [key, entry] :
         model_.state().databases[static_cast<size_t>(request.database)]) {
      if (entry.LiveAt(now_ms()) && (request.pattern == "*" || key.starts_with(kPrefixes[which]))) {
        scanning_->missing.insert(key);
      }
    }
    if (request.prefix.empty() && which == 0 && random_.Uniform(2) == 0) request.pattern = "";
  }
  ScanOptions& request = scanning_->request;
  const ScanPage page = engine_->Scan(request);
  for (const std::string& key : page.keys) {
    scanning_->missing.erase(key);
    if (Find(request.database, key) == nullptr) Check("Scan", "a key that is not there");
    const std::string wanted = request.pattern == "user:*"      ? "user:"
                               : request.pattern == "\\[k]\\**" ? "[k]*"
                                                                : request.prefix;
    if (!key.starts_with(wanted)) Check("Scan", "a key that does not match");
  }
  request.cursor = page.cursor;
  if (page.cursor != 0) return;
  ++tally_.scans;
  if (!scanning_->missing.empty()) {
    Check("Scan", absl::StrCat("not returned: ", absl::CHexEscape(*scanning_->missing.begin())));
  }
  scanning_.reset();
}

// --- The disk

void ModelRun::Maintain() {
  switch (random_.Uniform(4)) {
    case 0:
      return Check("checkpoint", engine_->Checkpoint().ok() ? "" : "failed");
    case 1:
      return Check("sync", engine_->Sync().ok() ? "" : "failed");
    case 2:
      return engine_->RequestSync(model_.last_index());
    default:
      return Check("content", CompareWhole(*engine_, model_.state(), now_ms()));
  }
}

void ModelRun::Crash() {
  const uint64_t last = model_.last_index();
  uint64_t kept = last;
  std::string how = "restart";
  replica_->MasterStops();
  switch (random_.Uniform(3)) {
    case 0:
      how = "kill";
      kept = engine_->persisted_index();
      disk_->Kill();
      break;
    case 1:
      how = "power cut";
      kept = engine_->durable_index();
      disk_->PowerCut(random_.Uniform(disk_->unsynced_writes() + 1));
      break;
    default:
      break;
  }
  engine_.reset();
  if (!Open()) return;
  ++tally_.crashes;
  scanning_.reset();
  watching_.reset();
  const uint64_t now = engine_->last_index();
  if (now < kept || now > last) {
    return Check(
        how, absl::StrCat("the log ends at ", now, "; it had ", last, ", and was to keep ", kept));
  }
  tally_.lost_records += last - now;
  model_.ForgetAfter(now);
  replica_->MasterReturns(now);
  if (now > 0) CompareMessages(now);
  Check(how, CompareWhole(*engine_, model_.state(), now_ms()));
}

}  // namespace vigil::engine
