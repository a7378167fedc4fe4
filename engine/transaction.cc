#include "engine/transaction.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "engine/base/reason.h"
#include "engine/log/log.h"
#include "engine/record/patch.h"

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

// The mutations that have the effect of `patch` on its base.
void ForEachMutationOf(const RecordView& patch, uint8_t database,
                       absl::FunctionRef<void(const Mutation&)> visit) {
  Patch(patch.value).ForEachEdit([&](const Patch::Edit& edit) {
    visit({.kind = Mutation::Kind::kSetRange,
           .database = database,
           .key = patch.key,
           .value = edit.bytes,
           .offset = edit.offset});
  });
  visit({.kind = Mutation::Kind::kExpire,
         .database = database,
         .key = patch.key,
         .expires_at = patch.expires_at});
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
  if (!context_.scope.all_keys &&
      !std::ranges::binary_search(context_.declared, hash)) {
    status_.Update(Undeclared(key));
    return {};
  }
  Shard& shard = context_.at(ShardOf(hash, context_.data.shards()));
  Cell* cell = shard.FindStored(hash, physical, key);
  if (cell != nullptr && cell->expires() && cell->ExpiredAt(now()))
    cell = nullptr;
  return {hash, &shard, cell};
}

Transaction::Stored Transaction::Read(uint8_t physical, std::string_view key) {
  Stored stored = Locate(physical, key);
  if (flushed_[physical]) stored.cell = nullptr;
  if (context_.scope.mode == Mode::kPropose)
    DependOn(physical, key, StateOf(stored.cell).version);
  return stored;
}

void Transaction::DependOn(uint8_t physical, std::string_view key,
                           uint64_t version) {
  // Such a key never exists, and the master would refuse to check it.
  if (key.size() > context_.limits.key_bytes_max) return;
  const size_t bytes = kMapEntryBytes + key.size();
  if (HasRoomFor(bytes) &&
      versions_read_.emplace(Key(physical, key), version).second) {
    versions_read_bytes_ += bytes;
  }
}

bool Transaction::Exists(uint8_t physical, std::string_view key) {
  const Batch::Change* const change = batch_.Find(physical, key);
  return change != nullptr ? change->ExistsAt(now())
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
  const size_t memory = context_.max_memory;
  return std::max(memory == 0 ? kHeldBytesMax : std::min(memory, kHeldBytesMax),
                  4 * context_.limits.batch_bytes_max());
}

bool Transaction::HasRoomFor(size_t bytes) {
  bytes += batch_.held_bytes() + returned_bytes_ + versions_read_bytes_;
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
  return std::string(entry->value.substr(
      std::min<uint64_t>(offset, entry->value.size()), length));
}

std::optional<EntryView> Transaction::Look(std::string_view key, int database,
                                           bool lasting) {
  OperationTimer timer(context_.stats, context_.clock, OperationKind::kGet,
                       static_cast<uint8_t>(database), key);
  const uint8_t physical = Physical(database);
  KeyState state;
  if (const Batch::Change* const change = batch_.Find(physical, key)) {
    state = change->StateAt(now());
    if (state.exists && lasting) {
      const auto copy = Keep(physical, key, state.value);
      if (!copy) return std::nullopt;
      state.value = *copy;
    }
  } else if (const Stored stored = Read(physical, key); stored.cell) {
    stored.shard->Touch(*stored.cell);
    state = StateOf(stored.cell);
  }
  timer.Found(state.exists);
  if (!state.exists) return std::nullopt;
  return EntryView{state.value, state.version, state.expires_at};
}

std::optional<KeyInfo> Transaction::Inspect(std::string_view key,
                                            int database) {
  OperationTimer timer(context_.stats, context_.clock, OperationKind::kTtl,
                       static_cast<uint8_t>(database), key);
  const uint8_t physical = Physical(database);
  std::optional<KeyInfo> info;
  if (const Batch::Change* const change = batch_.Find(physical, key)) {
    if (const KeyState state = change->StateAt(now()); state.exists) {
      info = {.version = state.version,
              .expires_at = state.expires_at,
              .value_bytes = state.value.size(),
              .memory_bytes = MemoryNeed::Of(key, state.value)};
    }
  } else if (const Stored stored = Read(physical, key); stored.cell) {
    info = InfoOf(*stored.shard, *stored.cell);
  }
  timer.Found(info.has_value());
  return info;
}

ScanPage Transaction::Scan(const ScanRequest& request) {
  if (!RequireAllKeys()) return {};
  const OperationTimer timer(context_.stats, context_.clock,
                             OperationKind::kScan,
                             static_cast<uint8_t>(request.database), {});
  const uint8_t physical = Physical(request.database);
  ScanPage page;
  if (!flushed_[physical]) {
    page = ScanLocked({context_.data.shards(), context_.at}, request, physical,
                      now());
  }
  if (batch_.changes().empty()) return page;
  std::erase_if(page.keys,
                [&](const std::string& key) { return !Exists(physical, key); });
  if (request.cursor != 0) return page;
  // New keys have no place in the table yet. They go into the first page, so that
  // a scan that continues after the commit cannot miss them.
  KeyPattern pattern(request);
  for (const Batch::Change& change : batch_.changes()) {
    if (change.database == physical && change.ExistsAt(now()) &&
        Read(physical, change.key).cell == nullptr &&
        pattern.Matches(change.key)) {
      page.keys.push_back(change.key);
    }
  }
  return page;
}

std::optional<std::string> Transaction::RandomKey(int database) {
  if (!RequireAllKeys()) return std::nullopt;
  const uint8_t physical = Physical(database);
  std::optional<std::string> key =
      RandomKeyLocked({context_.data.shards(), context_.at}, physical, now());
  if (key ? Exists(physical, *key) : batch_.changes().empty()) return key;
  // This transaction has deleted that key, or has made the only ones.
  ScanRequest request{.database = database};
  do {
    ScanPage page = Scan(request);
    if (!page.keys.empty())
      return std::move(page.keys[RandomFromSystem() % page.keys.size()]);
    request.cursor = page.cursor;
  } while (request.cursor != 0);
  return std::nullopt;
}

uint64_t Transaction::KeyCount(int database) {
  if (!RequireAllKeys()) return 0;
  const uint8_t physical = Physical(database);
  const bool flushed = flushed_[physical];
  uint64_t keys = 0;
  for (size_t i = 0; i < context_.data.shards() && !flushed; ++i)
    keys += context_.at(i).keys(physical);
  for (const Batch::Change& change : batch_.changes()) {
    if (change.database != physical) continue;
    // An expired key counts until it is deleted.
    const Stored stored = Locate(physical, change.key);
    keys -= !flushed && stored.shard->FindStored(stored.hash, physical,
                                                 change.key) != nullptr;
    keys += change.ExistsAt(now());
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
  OperationTimer timer(context_.stats, context_.clock, KindOf(mutation),
                       mutation.database, mutation.key);
  timer.set_value_bytes(mutation.value.size());
  if (absl::Status s = CheckWritable(); !s.ok()) return s;
  if (absl::Status s = Validate(mutation, context_.limits); !s.ok()) return s;
  mutation.database = Physical(mutation.database);
  const bool blind = IsBlind(mutation);
  const auto lookup = [&](uint8_t physical, std::string_view key) {
    return StateOf((blind ? Locate(physical, key) : Read(physical, key)).cell);
  };
  MutationResult result;
  const absl::Status decided =
      batch_.Add(mutation, lookup, now(), context_.limits, result);
  if (absl::Status s = CheckSize(); !s.ok()) return s;
  // The condition of a rename, which is a result here.
  if (!decided.ok() && !absl::IsAborted(decided)) return decided;
  return result;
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
    const Batch::Change* const change = batch_.Find(database, key);
    return change != nullptr ? change->StateAt(now())
                             : StateOf(Read(database, key).cell);
  };
  Batch inner;
  const absl::Status decided =
      inner.Decide(physical, lookup, now(), context_.limits);
  if (!decided.ok()) return status_.ok() ? decided : status_;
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

// --- The commit

// Flushed keys still take their memory, until they are overwritten or erased.
MemoryNeed Transaction::Need() {
  return batch_.Need([&](uint8_t physical, std::string_view key) {
    return StateOf(Locate(physical, key).cell);
  });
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
  if (!with_effects) return;
  batch_.ForEachEffect([&](const RecordView& effect) {
    if (effect.type == RecordType::kPatch)
      return ForEachMutationOf(effect, numbers.Logical(effect.database), visit);
    const bool message = effect.type == RecordType::kPublish;
    visit({.kind = message                           ? Mutation::Kind::kPublish
                   : effect.type == RecordType::kSet ? Mutation::Kind::kSet
                                                     : Mutation::Kind::kDelete,
           .database = message ? uint8_t{0} : numbers.Logical(effect.database),
           .key = effect.key,
           .value = effect.value,
           .expires_at = effect.expires_at});
  });
}

}  // namespace vigil::engine
