#include "engine/transaction/transaction.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "engine/base/reason.h"
#include "engine/log/log.h"
#include "engine/record/patch.h"
#include "engine/transaction/memory_limit.h"
#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

using Mode = TransactionScope::Mode;

// About what an entry of a std::map takes, besides the bytes of its strings.
constexpr size_t kMapEntryBytes = 112;

// Enough for the largest record, also if it consists of a million short keys.
constexpr size_t kHeldBytesMax = 256 << 20;

// A mutation whose effect and result are the same whatever it finds.
bool IsBlind(const Mutation& mutation) {
  return mutation.kind == Mutation::Kind::kSet && !mutation.version &&
         mutation.existence == Mutation::Existence::kAny &&
         !mutation.keep_expiry && !mutation.want_previous;
}

absl::Status Undeclared(std::string_view key) {
  constexpr size_t kShownBytesMax = 64;
  return absl::InvalidArgumentError(absl::StrCat(
      "the transaction uses the key '",
      absl::CHexEscape(std::string(key.substr(0, kShownBytesMax))),
      "', which it has not declared in that database; nothing was applied"));
}

}  // namespace

WallTime Transaction::now() {
  return replayed_at_ != WallTime{} ? replayed_at_ : LocalNow();
}

WallTime Transaction::LocalNow() {
  if (now_ == WallTime{}) now_ = context_.clock.Wall();
  return now_;
}

uint8_t Transaction::Physical(int database) const {
  return map_.empty()
             ? context_.at.Physical(database)
             : static_cast<uint8_t>(map_[static_cast<size_t>(database)]);
}

// By hash and not by shard: whether a mistake shows must not depend on the seed.
Transaction::Stored Transaction::Locate(uint8_t physical,
                                        std::string_view key) {
  const uint64_t hash = context_.data.Hash(physical, key);
  if (!context_.scope.all_keys && !IsHidden(physical) &&
      !std::ranges::binary_search(context_.declared, hash)) {
    status_.Update(Undeclared(key));
    return {};
  }
  Shard& shard = context_.at(ShardOf(hash, context_.data.shards()));
  Cell* cell = shard.FindStored(hash, physical, key);
  if (cell != nullptr && cell->expires() && !context_.scope.from_source &&
      cell->ExpiredAt(LocalNow())) {
    if (CollectionIdOf(*cell) != 0 && std::ranges::count(expired_, cell) == 0)
      expired_.push_back(cell);
    cell = nullptr;
  }
  return {hash, &shard, cell};
}

Transaction::Stored Transaction::Read(uint8_t physical, std::string_view key) {
  Stored stored = Locate(physical, key);
  if (flushed_[physical]) stored.cell = nullptr;
  if (context_.scope.mode == Mode::kPropose)
    DependOn(physical, key, StateOf(stored.cell).version);
  return stored;
}

// Not in a forked child, where it would copy each page of memory that is read.
void Transaction::Touch(const Stored& stored) {
  if (!context_.stats.process.forked()) stored.shard->Touch(*stored.cell);
}

KeyState Transaction::Find(uint8_t physical, std::string_view key) {
  if (const MutationBatch::Change* const change = batch_.Find(physical, key))
    return change->StateAt(expiry_cutoff());
  // The version of a head stands for its pages.
  if (IsHidden(physical)) return StateOf(Locate(physical, key).cell);
  const Stored stored = Read(physical, key);
  if (stored.cell != nullptr) Touch(stored);
  return StateOf(stored.cell);
}

// One whose pages are in the shard of the key, which is locked.
uint64_t Transaction::NewCollectionId(uint8_t physical, std::string_view key) {
  const DataSet& data = context_.data;
  const size_t shard_id = ShardOf(data.Hash(physical, key), data.shards());
  for (;;) {
    const uint64_t id = context_.random();
    if (id != 0 && data.ShardOfPages(physical, id) == shard_id) return id;
  }
}

void Transaction::DependOn(uint8_t physical, std::string_view key,
                           uint64_t version) {
  // Such a key never exists, and the master would refuse to check it.
  if (key.size() > context_.limits.key_bytes_max) return;
  const size_t bytes = kMapEntryBytes + key.size();
  if (HasRoomFor(bytes) &&
      versions_read_.emplace(Key(physical, key), version).second) {
    proposal_bytes_ += bytes;
  }
}

bool Transaction::Exists(uint8_t physical, std::string_view key) {
  const MutationBatch::Change* const change = batch_.Find(physical, key);
  return change != nullptr ? change->ExistsAt(expiry_cutoff())
                           : Read(physical, key).cell != nullptr;
}

bool Transaction::RequireAllKeys() {
  if (!context_.scope.all_keys) {
    status_.Update(absl::InvalidArgumentError(
        "the transaction uses a whole database, which needs all_keys; nothing "
        "was applied"));
  } else if (context_.scope.mode == Mode::kPropose) {
    // No check of versions could tell the master that this still holds.
    status_.Update(GateClosedError());
  }
  return status_.ok();
}

// --- Memory

// A small max_memory must still leave room to write and read the largest values.
size_t Transaction::HeldBytesMax() const {
  const size_t memory = context_.memory.max_memory();
  return std::max(memory == 0 ? kHeldBytesMax : std::min(memory, kHeldBytesMax),
                  4 * context_.limits.batch_bytes_max());
}

bool Transaction::HasRoomFor(size_t bytes) {
  bytes += batch_.held_bytes() + returned_bytes_ + proposal_bytes_;
  if (bytes <= HeldBytesMax()) return true;
  status_.Update(TooLargeError(absl::StrCat(
      "the transaction needs ", bytes,
      " bytes for its changes and for what it has read; allowed: ",
      HeldBytesMax(), ". Nothing was applied; split the transaction")));
  return false;
}

std::optional<std::string_view> Transaction::Keep(uint8_t physical,
                                                  std::string_view key,
                                                  std::string_view value) {
  Key name(physical, key);
  if (const auto kept = returned_.find(name); kept != returned_.end()) {
    if (kept->second == value) return kept->second;
    returned_bytes_ -= kMapEntryBytes + key.size() + kept->second.size();
    returned_.erase(kept);
  }
  const size_t bytes = kMapEntryBytes + key.size() + value.size();
  if (!HasRoomFor(bytes)) return std::nullopt;
  returned_bytes_ += bytes;
  return returned_.emplace(std::move(name), value).first->second;
}

void Transaction::ReleaseViews() {
  returned_.clear();
  returned_bytes_ = 0;
}

// --- Reads

std::optional<EntryView> Transaction::Get(std::string_view key, int database) {
  return Look(key, database, /*lasting=*/true);
}

std::optional<std::string> Transaction::GetRange(std::string_view key,
                                                 uint64_t offset,
                                                 uint64_t length,
                                                 int database) {
  const std::optional<EntryView> entry = Look(key, database, /*lasting=*/false);
  if (!entry) return std::nullopt;
  if (entry->type != ValueType::kString) status_.Update(WrongTypeError());
  return std::string(entry->value.substr(
      std::min<uint64_t>(offset, entry->value.size()), length));
}

std::optional<EntryView> Transaction::Look(std::string_view key, int database,
                                           bool lasting) {
  OperationTimer timer(context_.stats, context_.clock, OperationKind::kGet,
                       static_cast<uint8_t>(database), key);
  const uint8_t physical = Physical(database);
  KeyState state;
  if (const MutationBatch::Change* const change = batch_.Find(physical, key)) {
    state = change->StateAt(expiry_cutoff());
    if (state.exists && lasting) {
      const auto copy = Keep(physical, key, state.value);
      if (!copy) return std::nullopt;
      state.value = *copy;
    }
  } else if (const Stored stored = Read(physical, key); stored.cell) {
    Touch(stored);
    state = StateOf(stored.cell);
  }
  timer.Found(state.exists);
  if (!state.exists) return std::nullopt;
  if (state.type != ValueType::kString) state.value = {};
  return EntryView{state.value, state.version, state.expires_at, state.type};
}

std::optional<KeyInfo> Transaction::Inspect(std::string_view key,
                                            int database) {
  OperationTimer timer(context_.stats, context_.clock, OperationKind::kTtl,
                       static_cast<uint8_t>(database), key);
  const uint8_t physical = Physical(database);
  std::optional<KeyInfo> info;
  if (const MutationBatch::Change* const change = batch_.Find(physical, key)) {
    if (const KeyState state = change->StateAt(expiry_cutoff()); state.exists) {
      info = InfoOf(state, MemoryNeed::Of(key, state.value));
    }
  } else if (const Stored stored = Read(physical, key); stored.cell) {
    info = InfoOf(*stored.shard, *stored.cell);
  }
  timer.Found(info.has_value());
  return info;
}

ScanPage Transaction::Scan(const ScanOptions& request) {
  if (!RequireAllKeys()) return {};
  const OperationTimer timer(context_.stats, context_.clock,
                             OperationKind::kScan,
                             static_cast<uint8_t>(request.database), {});
  const uint8_t physical = Physical(request.database);
  ScanPage page;
  if (!flushed_[physical]) {
    page = ScanLocked({context_.data.shards(), context_.at}, request, physical,
                      expiry_cutoff());
  }
  if (batch_.changes().empty()) return page;
  const auto wanted = [&](const KeyState& key) {
    return key.exists && request.type.value_or(key.type) == key.type;
  };
  std::erase_if(page.keys, [&](const std::string& key) {
    const MutationBatch::Change* const change = batch_.Find(physical, key);
    return change != nullptr && !wanted(change->StateAt(expiry_cutoff()));
  });
  if (request.cursor != 0) return page;
  // New keys have no place in the table yet. They go into the first page, so that
  // a scan that continues after the commit cannot miss them.
  KeyPattern pattern(request);
  for (const MutationBatch::Change& change : batch_.changes()) {
    if (change.database == physical &&
        wanted(change.StateAt(expiry_cutoff())) &&
        !wanted(StateOf(Read(physical, change.key).cell)) &&
        pattern.Matches(change.key)) {
      page.keys.push_back(change.key);
    }
  }
  return page;
}

std::optional<std::string> Transaction::RandomKey(int database) {
  if (!RequireAllKeys()) return std::nullopt;
  const uint8_t physical = Physical(database);
  std::optional<std::string> key = RandomKeyLocked(
      {context_.data.shards(), context_.at}, physical, expiry_cutoff());
  if (key ? Exists(physical, *key) : batch_.changes().empty()) return key;
  // This transaction has deleted that key, or has made the only ones.
  ScanOptions request{.database = database};
  do {
    ScanPage page = Scan(request);
    if (!page.keys.empty())
      return std::move(page.keys[RandomFromSystem() % page.keys.size()]);
    request.cursor = page.cursor;
  } while (request.cursor != 0);
  return std::nullopt;
}

bool Transaction::OverMemoryLimit() const { return context_.memory.Exceeded(); }

uint64_t Transaction::KeyCount(int database) {
  if (!RequireAllKeys()) return 0;
  const uint8_t physical = Physical(database);
  const bool flushed = flushed_[physical];
  uint64_t keys = 0;
  for (size_t i = 0; i < context_.data.shards() && !flushed; ++i)
    keys += context_.at(i).keys(physical);
  for (const MutationBatch::Change& change : batch_.changes()) {
    if (change.database != physical) continue;
    // An expired key counts until it is deleted.
    const Stored stored = Locate(physical, change.key);
    keys -= !flushed && stored.shard->FindStored(stored.hash, physical,
                                                 change.key) != nullptr;
    keys += change.ExistsAt(expiry_cutoff());
  }
  return keys;
}

// --- Watches

KeyWatch Transaction::Watch(std::string_view key, int database) {
  const uint8_t physical = context_.at.Physical(database);
  const Stored stored = Locate(physical, key);
  if (stored.shard == nullptr) return {};
  return {.database = physical,
          .version = StateOf(stored.cell).version,
          .token = stored.shard->watches().Add(stored.hash)};
}

// The version shows what revokes no token: a flush, an expiry, an eviction.
bool Transaction::Changed(std::string_view key, int database,
                          const KeyWatch& watch) {
  const uint8_t physical = context_.at.Physical(database);
  const Stored stored = Locate(physical, key);
  const uint64_t version = StateOf(stored.cell).version;
  if (context_.scope.mode == Mode::kPropose) DependOn(physical, key, version);
  return stored.shard == nullptr || watch.database != physical ||
         watch.version != version ||
         !stored.shard->watches().IsValid(stored.hash, watch.token);
}

// --- Writes

absl::Status Transaction::CheckWritable() const {
  if (context_.scope.mode != Mode::kRead) return status_;
  return WithReason(Reason::kReadOnly,
                    absl::FailedPreconditionError(
                        "the transaction is read_only; nothing was applied"));
}

absl::Status Transaction::CheckSize() {
  status_.Update(batch_.CheckSize(context_.limits));
  HasRoomFor(0);
  return status_;
}

absl::StatusOr<MutationResult> Transaction::Mutate(Mutation mutation) {
  if (mutation.kind == Mutation::Kind::kRule) {
    const absl::StatusOr<RuleCall> call =
        RuleCall::Of(mutation, context_.limits);
    if (!call.ok()) return call.status();
    return Run(mutation, *call);
  }
  OperationTimer timer(context_.stats, context_.clock, KindOf(mutation),
                       mutation.database, mutation.key);
  timer.set_value_bytes(mutation.value.size());
  if (absl::Status s = CheckWritable(); !s.ok()) return s;
  if (absl::Status s = Validate(mutation, context_.limits); !s.ok()) return s;
  const uint8_t database =
      std::exchange(mutation.database, Physical(mutation.database));
  const bool blind = IsBlind(mutation) && !flushed_[mutation.database];
  const auto lookup = [&](uint8_t physical, std::string_view key) {
    return StateOf((blind ? Locate(physical, key) : Read(physical, key)).cell);
  };
  MutationResult result;
  const absl::Status decided =
      batch_.Add(mutation, lookup, expiry_cutoff(), context_.limits, result);
  if (absl::Status s = CheckSize(); !s.ok()) return s;
  // The condition of a rename, which is a result here.
  if (!decided.ok() && !absl::IsAborted(decided)) return decided;
  mutation.database = database;
  if (result.applied) OnApplied(mutation);
  return result;
}

absl::StatusOr<MutationResult> Transaction::Run(const Mutation& mutation,
                                                const RuleCall& call) {
  const bool writes = call.rule->has(Rule::kWrites);
  const OperationTimer timer(context_.stats, context_.clock,
                             writes ? KindOf(mutation) : OperationKind::kGet,
                             mutation.database, mutation.key);
  if (absl::Status s = writes ? CheckWritable() : status_; !s.ok()) return s;
  const uint64_t seed =
      mutation.offset != 0 ? mutation.offset : context_.random() | 1;
  // The result of a write may have to be sent, and stored, as one message.
  const size_t bytes_max =
      writes ? context_.limits.batch_bytes_max() : HeldBytesMax();
  MutationResult result;
  const int64_t grown = batch_.tree_growth();
  const absl::Status ran = Invocation::Run(
      call, {*this, batch_, context_.limits, seed, bytes_max}, result);
  if (absl::Status s = CheckSize(); !s.ok()) return s;
  if (!ran.ok()) return ran;
  popped_ |= result.popped;
  if (call.rule->has(Rule::kDrains) && batch_.tree_growth() > grown)
    drain_bytes_ += static_cast<size_t>(batch_.tree_growth() - grown);
  if (result.applied) {
    Mutation seeded = mutation;
    seeded.offset = seed;
    OnApplied(seeded);
  }
  return result;
}

void Transaction::OnApplied(const Mutation& applied) {
  if (context_.scope.mode == Mode::kPropose &&
      applied.kind != Mutation::Kind::kCheck)
    Propose(applied);
}

// Without its conditions: the checks stand for them.
void Transaction::Propose(Mutation applied) {
  const size_t bytes =
      sizeof(Proposed) + applied.key.size() + applied.value.size();
  if (!HasRoomFor(bytes)) return;
  proposal_bytes_ += bytes;
  applied.existence = Mutation::Existence::kAny;
  applied.version.reset();
  applied.expire_if = Mutation::ExpireIf::kAlways;
  applied.want_previous = false;
  proposed_.push_back(
      {applied, std::string(applied.key), std::string(applied.value)});
}

absl::Status Transaction::MutateAll(absl::Span<const Mutation> mutations) {
  const auto lookup = [&](uint8_t physical, std::string_view key) {
    return StateOf(Read(physical, key).cell);
  };
  for (Mutation mutation : mutations) {
    if (mutation.kind == Mutation::Kind::kReplay) {
      replayed_at_ = mutation.expires_at;
    } else if (mutation.kind == Mutation::Kind::kRule) {
      const absl::StatusOr<MutationResult> result = Mutate(mutation);
      if (!result.ok()) return result.status();
      // The replica has the result already.
      results().push_back(
          {.applied = result->applied, .popped = result->popped});
    } else {
      mutation.database = Physical(mutation.database);
      if (absl::Status s =
              batch_.Decide(mutation, lookup, expiry_cutoff(), context_.limits);
          !s.ok())
        return s;
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<MutationResult>> Transaction::MutateMany(
    absl::Span<const Mutation> mutations) {
  if (absl::Status s = CheckWritable(); !s.ok()) return s;
  std::vector<Mutation> physical(mutations.begin(), mutations.end());
  for (Mutation& mutation : physical) {
    if (absl::Status s = Validate(mutation, context_.limits); !s.ok()) return s;
    mutation.database = Physical(mutation.database);
  }
  const auto lookup = [&](uint8_t database, std::string_view key) {
    const MutationBatch::Change* const change = batch_.Find(database, key);
    return change != nullptr ? change->StateAt(expiry_cutoff())
                             : StateOf(Read(database, key).cell);
  };
  MutationBatch inner;
  for (const Mutation& mutation : physical) {
    const absl::Status decided =
        inner.Decide(mutation, lookup, expiry_cutoff(), context_.limits);
    if (!decided.ok()) return status_.ok() ? decided : status_;
  }
  for (size_t i = 0; i < mutations.size(); ++i) {
    if (inner.results()[i].applied) OnApplied(mutations[i]);
  }
  batch_.TakeEffectsOf(inner);
  if (absl::Status s = CheckSize(); !s.ok()) return s;
  return std::move(inner.results());
}

absl::Status Transaction::Flush(absl::Span<const int> databases) {
  if (absl::Status s = CheckWritable(); !s.ok()) return s;
  if (!RequireAllKeys()) return status_;
  for (const int database : databases) {
    flushed_.set(Physical(database));
    batch_.DropChangesOf(Physical(database));
  }
  return absl::OkStatus();
}

absl::Status Transaction::SwapDatabases(int a, int b) {
  if (absl::Status s = CheckWritable(); !s.ok()) return s;
  if (!RequireAllKeys()) return status_;
  if (map_.empty()) map_ = context_.at.MapBytes();
  std::swap(map_[static_cast<size_t>(a)], map_[static_cast<size_t>(b)]);
  return absl::OkStatus();
}

Transaction::ExternalReplica Transaction::external_replica() {
  if (!RequireAllKeys()) return {};
  if (external_replica_) return *external_replica_;
  return {context_.data.external_replica_phase(),
          std::string(FindOwn(kExternalReplicaPositionKey).value)};
}

absl::Status Transaction::SetExternalReplica(ExternalReplica state) {
  constexpr size_t kPositionBytesMax = 1024;
  if (absl::Status s = CheckWritable(); !s.ok()) return s;
  if (!context_.scope.from_source || state.position.size() > kPositionBytesMax)
    return absl::InvalidArgumentError(
        "SetExternalReplica needs UpdateFromSource, and a position of at most "
        "1 "
        "KiB");
  if (RequireAllKeys()) external_replica_ = std::move(state);
  return status_;
}

// --- The commit

void Transaction::Seal() {
  for (const Cell* const head : expired_) {
    if (!flushed_[head->database()] &&
        batch_.Find(head->database(), head->key()) != nullptr)
      batch_.Orphan(head->database(), StateOf(head));
  }
}

void Transaction::Discard() {
  batch_.Become({});
  flushed_.reset();
  map_.clear();
  external_replica_.reset();
}

// Flushed keys still take their memory, until they are overwritten or erased.
MemoryNeed Transaction::Need() {
  MemoryNeed need = batch_.Need([&](uint8_t physical, std::string_view key) {
    return StateOf(Locate(physical, key).cell);
  });
  need.before += drain_bytes_;
  return need;
}

// The mapping comes first, so that a change stream reports the rest under the
// new numbers; then the flushes, which spare the keys of their own record.
std::string Transaction::Encode() const {
  if (!changes_databases()) return batch_.Encode();
  std::string effects;
  const auto set_own = [&](std::string_view key, std::string_view value) {
    AppendEffect({.type = RecordType::kSet,
                  .key = key,
                  .value = value,
                  .database = kOwnDatabase},
                 effects);
  };
  if (!map_.empty()) set_own(kMapKey, map_);
  for (size_t i = 0; i < flushed_.size(); ++i) {
    if (flushed_[i]) set_own(FlushKey(static_cast<uint8_t>(i)), {});
  }
  if (external_replica_) {
    if (external_replica_->phase != context_.data.external_replica_phase())
      set_own(kExternalReplicaKey,
              std::string(1, static_cast<char>(external_replica_->phase)));
    set_own(kExternalReplicaPositionKey, external_replica_->position);
  }
  return effects + batch_.Encode();
}

void Transaction::ForEachProposed(
    bool with_effects, absl::FunctionRef<void(const Mutation&)> visit) const {
  const DatabaseNumbers numbers(context_.at.MapBytes());
  for (const auto& [key, version] : versions_read_) {
    visit({.kind = Mutation::Kind::kCheck,
           .database = numbers.Logical(key.first),
           .key = key.second,
           .version = version});
  }
  if (!with_effects || proposed_.empty()) return;
  visit({.kind = Mutation::Kind::kReplay, .expires_at = now_});
  for (const Proposed& each : proposed_) {
    Mutation mutation = each.mutation;
    mutation.key = each.key;
    mutation.value = each.value;
    visit(mutation);
  }
}

}  // namespace vigil::engine
