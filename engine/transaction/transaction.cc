#include "engine/transaction/transaction.h"

#include <algorithm>

#include "engine/base/random.h"
#include "engine/base/reason.h"
#include "engine/transaction/memory_limit.h"
#include "engine/types/invocation.h"

namespace vigil::engine {

[[gnu::flatten]] absl::Status Transaction::Execute(const internal::Command& command,
                                                   internal::Outcome& outcome) {
  RuleCall call(command);
  if (absl::Status s = call.Decode(limits()); !s.ok()) return s;
  OperationTimer timer = call.StartTimer(context_.stats, context_.clock);
  absl::Status ran = Invocation::Run(call, *this, timer, outcome);
  if (!ran.ok() || !call.rule->has(Rule::kWrites)) return ran;
  CheckSize();
  return status();
}

// --- Reads by key

[[gnu::noinline]] std::optional<std::string_view> Transaction::Keep(const KeyRef& key,
                                                                    std::string_view value) {
  auto& returned = rare().returned;
  Key name(key.database, key.key);
  const size_t overhead = kMapEntryBytes + key.key.size();
  if (const auto kept = returned.find(name); kept != returned.end()) {
    if (kept->second == value) return kept->second;
    other_bytes_ -= overhead + kept->second.size();
    returned.erase(kept);
  }
  if (!Hold(overhead + value.size())) return std::nullopt;
  return returned.emplace(std::move(name), value).first->second;
}

void Transaction::ReleaseViews() {
  if (rare_ == nullptr) return;
  for (const auto& [name, value] : std::exchange(rare_->returned, {}))
    other_bytes_ -= kMapEntryBytes + name.second.size() + value.size();
}

std::optional<EntryView> Transaction::Get(std::string_view key, int database) {
  return ReadEntry(key, database, /*lasting=*/true);
}

std::optional<std::string> Transaction::GetRange(std::string_view key, uint64_t offset,
                                                 uint64_t length, int database) {
  const std::optional<EntryView> entry = ReadEntry(key, database, /*lasting=*/false);
  if (!entry) return std::nullopt;
  if (entry->type != ValueType::kString) Fail(WrongTypeError());
  return std::string(entry->value.substr(std::min<uint64_t>(offset, entry->value.size()), length));
}

[[gnu::flatten]] std::optional<EntryView> Transaction::ReadEntry(std::string_view key, int database,
                                                                 bool lasting) {
  OperationTimer timer(context_.stats, context_.clock, OperationKind::kGet,
                       static_cast<uint8_t>(database), key);
  const KeyRef at = Locate({key, {database}});
  KeyState state = Read(at);
  timer.Found(state.exists);
  if (!state.exists) return std::nullopt;
  if (state.type != ValueType::kString) state.value = {};
  if (state.version != Draft::kVersionNotKnownYet) {
    Touch(at);
  } else if (lasting) {
    const std::optional<std::string_view> copy = Keep(at, state.value);
    if (!copy) return std::nullopt;
    state.value = *copy;
  }
  return EntryView{state.value, state.version, state.expires_at, state.type};
}

std::optional<KeyInfo> Transaction::Inspect(std::string_view key, int database) {
  OperationTimer timer(context_.stats, context_.clock, OperationKind::kTtl,
                       static_cast<uint8_t>(database), key);
  const KeyRef at = Locate({key, {database}});
  const KeyState state = Read(at);
  timer.Found(state.exists);
  if (!state.exists) return std::nullopt;
  return state.version == Draft::kVersionNotKnownYet
             ? InfoOf(state, MemoryNeed::Of(key, state.value.size()))
             : InfoOf(*at.stored.shard, *at.stored.cell);
}

bool Transaction::OverMemoryLimit() const { return memory_.Exceeded(); }

// --- Reads of a database

ScanPage Transaction::Scan(const ScanOptions& request) {
  if (!RequireAllKeys()) return {};
  const OperationTimer timer(context_.stats, context_.clock, OperationKind::kScan,
                             static_cast<uint8_t>(request.database), {});
  const uint8_t physical = Physical(request.database);
  const bool flushed = draft().flushed(physical);
  ScanPage page;
  if (!flushed) {
    page = ScanLocked({locks().data().shards(), locks().at()}, request, physical, expiry_cutoff());
  }
  if (draft().changes().empty()) return page;
  const auto wanted = [&](const KeyState& key, bool is_stored) {
    return key.exists && request.type.value_or(key.type) == key.type && !HasExpired(key, is_stored);
  };
  std::erase_if(page.keys, [&](const std::string& key) {
    const KeyRef at = Locate(physical, key);
    return draft().HasChanged(at) && !wanted(draft().Read(at), false);
  });
  if (request.cursor != 0) return page;
  // Add the keys that this transaction has created to the scan's first page. They are not in the
  // hash table yet, and a scan that continues after the commit could otherwise miss them.
  KeyPattern pattern(request);
  for (const Draft::Change& change : draft().changes()) {
    if (change.effect.database == physical && wanted(change.state(), false) &&
        (flushed || !wanted(StateOf(change.stored.cell), true)) &&
        pattern.Matches(change.effect.key)) {
      page.keys.emplace_back(change.effect.key);
    }
  }
  return page;
}

std::optional<std::string> Transaction::RandomKey(int database) {
  if (!RequireAllKeys()) return std::nullopt;
  const uint8_t physical = Physical(database);
  std::optional<std::string> key =
      RandomKeyLocked({locks().data().shards(), locks().at()}, physical, expiry_cutoff());
  if (key ? Read(Locate(physical, *key)).exists : draft().changes().empty()) return key;
  // The random key was deleted by this transaction, or the only keys may be those that this
  // transaction has created. Fall back to a scan, which sees the uncommitted changes.
  ScanOptions request{.database = database};
  do {
    ScanPage page = Scan(request);
    if (!page.keys.empty()) return std::move(page.keys[RandomFromSystem() % page.keys.size()]);
    request.cursor = page.cursor;
  } while (request.cursor != 0);
  return std::nullopt;
}

uint64_t Transaction::KeyCount(int database) {
  if (!RequireAllKeys()) return 0;
  const uint8_t physical = Physical(database);
  const bool flushed = draft().flushed(physical);
  uint64_t keys = 0;
  for (size_t i = 0; i < locks().data().shards() && !flushed; ++i)
    keys += locks().at()(i).keys(physical);
  for (const Draft::Change& change : draft().changes()) {
    if (change.effect.database != physical) continue;
    // Correct the count for each key that this transaction has changed: subtract the stored key,
    // and add the key again if it exists now. The shards' counts include a stored key even if it
    // has expired.
    keys -= !flushed && change.stored.cell != nullptr;
    keys += change.exists() && !HasExpired(change.state(), false);
  }
  return keys;
}

// --- Watches

uint64_t Transaction::StoredVersion(const KeyRef& key) {
  const KeyState stored = StateOf(key.stored.cell);
  return HasExpired(stored, true) ? 0 : stored.version;
}

KeyWatch Transaction::Watch(std::string_view key, int database) {
  const KeyRef at = Locate(locks().at().Physical(database), key);
  if (at.stored.shard == nullptr) return {};
  KeyWatches& watches = at.stored.shard->watches();
  KeyWatch watch{at.database, StoredVersion(at), watches.NewToken()};
  watches.Add(at.stored.hash, at.database, /*exists=*/watch.version != 0, watch.token);
  return watch;
}

// Compares the key's version, too, because an expiry revokes the token only once it is logged.
bool Transaction::Changed(std::string_view key, int database, const KeyWatch& watch) {
  const KeyRef at = Locate(locks().at().Physical(database), key);
  const uint64_t version = StoredVersion(at);
  if (proposes()) DependOn(at, version);
  return at.stored.shard == nullptr || watch.database != at.database || watch.version != version ||
         !at.stored.shard->watches().IsValid(watch.token);
}

// --- The external replica

Transaction::ExternalReplica Transaction::external_replica() {
  if (!RequireAllKeys()) return {};
  const auto own = [&](std::string_view key) {
    return draft().Read(locks().Find(kOwnDatabase, key)).value;
  };
  return {ExternalReplicaPhaseOf(own(kExternalReplicaKey)), std::string(own(kSourceOffsetKey))};
}

absl::Status Transaction::SetExternalReplica(const ExternalReplica& state) {
  constexpr size_t kOffsetBytesMax = 1024;
  if (read_only()) return ReadOnlyError();
  if (!context_.scope.from_source || state.offset.size() > kOffsetBytesMax)
    return absl::InvalidArgumentError(
        "SetExternalReplica needs UpdateFromSource, and an offset of at most 1 KiB");
  if (!RequireAllKeys()) return status();
  if (state.phase != external_replica().phase) {
    draft().PutOwn(kExternalReplicaKey, std::string(1, static_cast<char>(state.phase)));
  }
  draft().PutOwn(kSourceOffsetKey, state.offset);
  return absl::OkStatus();
}

}  // namespace vigil::engine
