// The writes of an engine. Each is decided and applied under the locks of its
// shards, and appends one record.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/back_pressure.h"
#include "engine/engine_impl.h"
#include "engine/mutation/batch.h"

namespace vigil::engine {
namespace {

// A write starts again if others took the room that was made for it, or swapped
// the databases. It does so at least this often, whatever its deadline is.
constexpr int kRoundsMin = 16;

absl::Status OthersWereFaster() {
  return BackPressureError(
      "the write was retried until its time-out, because other writers took "
      "the freed memory or swapped the databases each time");
}

}  // namespace

// --- One key

Engine::Impl::Drafts Engine::Impl::DraftsOf(const Mutation& mutation) const {
  if (mutation.kind != Mutation::Kind::kSet ||
      mutation.value.size() < LargeMemory::kBytesMin ||
      (options.max_memory != 0 && mutation.value.size() > options.max_memory)) {
    return {};
  }
  RecordView record{.type = RecordType::kSet,
                    .expires_at = mutation.expires_at,
                    .key = mutation.key,
                    .value = mutation.value};
  const auto holds = [&](const Keyspace& keyspace, DataSet::Place at) {
    const KeyState present = StateOf(
        keyspace.Find(at.hash, at.database, mutation.key, clock.Wall()));
    if (mutation.keep_expiry) record.expires_at = present.expires_at;
    return Holds(mutation, present);
  };
  if (!data.ReadKey(mutation.database, mutation.key, holds)) return {};
  Drafts drafts;
  drafts.cell = Keyspace::Draft(record, reclaimer);
  if (LogRing::IsLarge(record)) drafts.record = LogRing::Draft(record);
  return drafts;
}

absl::StatusOr<bool> Engine::Impl::TryOne(const Mutation& mutation,
                                          Drafts& drafts,
                                          MutationResult& result,
                                          MemoryNeed& need) {
  bool done = true;
  Effect effect;
  CellPin previous;  // if it is large
  const auto write = [&](Keyspace& keyspace, DataSet::Place at) {
    Cell* const found = keyspace.FindStored(at.hash, at.database, mutation.key);
    const Cell* cell = found;
    WallTime now;
    if (mutation.kind == Mutation::Kind::kExpire ||
        (cell != nullptr && cell->expires())) {
      now = clock.Wall();
      if (cell != nullptr && cell->ExpiredAt(now)) cell = nullptr;
    }
    if (mutation.want_previous && cell != nullptr) {
      if (cell->bytes() <= kCopiedLockedMax) {
        result.previous = CopyOf(*cell);
      } else {
        previous = CellPin(*cell);
      }
    }
    absl::Status s =
        Decide(mutation, StateOf(cell), now, limits(), effect, result);
    if (!s.ok() || !effect.type) return s;
    if (*effect.type == RecordType::kSet) {
      need.after = MemoryNeed::Of(mutation.key, effect.value);
      if (found != nullptr)
        need.before = MemoryNeed::Of(mutation.key, found->value());
      done = Fits(need);
      if (!done) return absl::OkStatus();
    }
    RecordView record{.type = *effect.type,
                      .expires_at = effect.expires_at,
                      .key = mutation.key,
                      .value = effect.value,
                      .database = at.database};
    record.index = log.Append(record, /*gate=*/0, std::move(drafts.record));
    if (record.index == 0) return NotMaster();
    keyspace.Apply(at.hash, record, found, &drafts.cell);
    result.index = record.index;
    return absl::OkStatus();
  };
  const absl::Status s = data.WriteKey(mutation.database, mutation.key, write);
  reclaimer->FreeLater(effect.built, effect.built.size());
  if (!s.ok()) return s;
  if (done && previous.get() != nullptr)
    result.previous = CopyOf(*previous.get());
  return done;
}

absl::StatusOr<MutationResult> Engine::Mutate(const Mutation& mutation,
                                              MonoTime deadline,
                                              DedupEntry* note) {
  Impl& impl = *impl_;
  OperationTimer timer(impl.insight, impl.clock, KindOf(mutation),
                       mutation.database, mutation.key);
  timer.set_value_bytes(mutation.value.size());
  if (mutation.kind == Mutation::Kind::kRename || note != nullptr) {
    auto results = impl.WriteMany({&mutation, 1}, /*one=*/true, deadline, note);
    if (!results.ok()) return results.status();
    return std::move(results->front());
  }
  if (absl::Status s = Validate(mutation, impl.limits()); !s.ok()) return s;
  if (absl::Status s = impl.Admit(deadline); !s.ok()) return s;
  Impl::Drafts drafts = impl.DraftsOf(mutation);
  for (int rounds = 0;;) {
    MutationResult result;
    MemoryNeed need;
    const absl::StatusOr<bool> done =
        impl.TryOne(mutation, drafts, result, need);
    if (!done.ok()) return done.status();
    if (*done) {
      if (result.index != 0) impl.log.Announce();
      return result;
    }
    // Without the shard's lock, because victims are in other shards, too.
    if (absl::Status s = impl.MakeRoom(need, {&mutation, 1}, deadline); !s.ok())
      return s;
    if (++rounds > kRoundsMin && impl.clock.Mono() >= deadline)
      return OthersWereFaster();
  }
}

absl::StatusOr<uint64_t> Engine::Set(std::string_view key,
                                     std::string_view value,
                                     WallTime expires_at, MonoTime deadline) {
  const auto result = Mutate({.kind = Mutation::Kind::kSet,
                              .key = key,
                              .value = value,
                              .expires_at = expires_at},
                             deadline);
  if (!result.ok()) return result.status();
  return result->index;
}

absl::StatusOr<Engine::Deleted> Engine::Delete(std::string_view key,
                                               MonoTime deadline) {
  const auto result =
      Mutate({.kind = Mutation::Kind::kDelete, .key = key}, deadline);
  if (!result.ok()) return result.status();
  return Deleted{.index = result->index};
}

absl::StatusOr<uint64_t> Engine::AppendEmpty(MonoTime deadline) {
  Impl& impl = *impl_;
  if (absl::Status s = impl.Admit(deadline); !s.ok()) return s;
  const uint64_t index = impl.log.Append({.type = RecordType::kBatch});
  if (index == 0) return Impl::NotMaster();
  impl.log.Announce();
  return index;
}

// --- Several keys

// The shards of all keys, in ascending order. The databases of the mutations
// are physical numbers.
std::vector<size_t> Engine::Impl::ShardsOf(absl::Span<const Mutation> mutations,
                                           const DedupEntry* note) const {
  std::vector<size_t> shards;
  const auto add = [&](uint8_t database, std::string_view key) {
    shards.push_back(ShardOf(data.Hash(database, key), data.shards()));
  };
  for (const Mutation& mutation : mutations) {
    add(mutation.database, mutation.key);
    if (mutation.kind == Mutation::Kind::kRename)
      add(mutation.database, mutation.value);
  }
  if (note != nullptr) add(kOwnDatabase, note->key);
  std::sort(shards.begin(), shards.end());
  shards.erase(std::unique(shards.begin(), shards.end()), shards.end());
  return shards;
}

void Engine::Impl::AddDedupEntry(const DedupEntry& note, std::string value,
                                 std::string& effects) {
  AppendEffect({.type = RecordType::kSet,
                .expires_at = note.expires_at,
                .key = note.key,
                .value = value,
                .database = kOwnDatabase},
               effects);
}

absl::StatusOr<bool> Engine::Impl::TryMany(absl::Span<const Mutation> mutations,
                                           bool one, DedupEntry* note,
                                           Try& attempt) {
  std::vector<Mutation> physical(mutations.begin(), mutations.end());
  for (Mutation& mutation : physical)
    mutation.database = data.Physical(mutation.database);
  const auto write = [&](auto at) -> absl::StatusOr<bool> {
    for (size_t i = 0; i < mutations.size(); ++i) {
      // The databases were swapped before the locks were taken: these are the
      // shards of other keys.
      if (at.Physical(mutations[i].database) != physical[i].database)
        return false;
    }
    // Under the locks, or a key that a reader has seen expire could come back.
    const WallTime now = clock.Wall();
    const auto lookup = [&](uint8_t database, std::string_view key) {
      const uint64_t hash = data.Hash(database, key);
      return StateOf(
          at(ShardOf(hash, data.shards())).Find(hash, database, key, now));
    };
    if (note != nullptr) {
      absl::Status s = note->check(lookup(kOwnDatabase, note->key));
      if (!s.ok()) return s;
    }
    Batch& batch = attempt.batch;
    absl::Status& verdict = attempt.verdict;
    verdict = one ? batch.DecideOne(physical[0], lookup, now, limits())
                  : batch.Decide(physical, lookup, now, limits());
    // If a single mutation's condition does not hold, that is a result, not an
    // error.
    if (one && absl::IsAborted(verdict)) {
      verdict = absl::OkStatus();
      batch.Become({MutationResult{}});
    }
    std::string& effects = attempt.effects;
    if (verdict.ok()) effects = batch.Encode();
    // Every link and buffer is made for batches up to this size.
    if (effects.size() > limits().batch_bytes_max()) {
      verdict = absl::InvalidArgumentError(
          absl::StrCat("the batch has ", effects.size(),
                       " bytes; allowed: ", limits().batch_bytes_max()));
    }
    if (!verdict.ok()) {
      effects.clear();
      reclaimer->FreeLater(batch, batch.Need(lookup).after);
      batch.Become({});
    }
    attempt.need = batch.Need(lookup);
    if (!Fits(attempt.need)) return false;
    if (note != nullptr) {
      std::string value = note->value(verdict, batch.results());
      if (!effects.empty() || note->always)
        AddDedupEntry(*note, std::move(value), effects);
    }
    if (effects.empty()) return true;
    RecordView record{.type = RecordType::kBatch, .value = effects};
    record.index = log.Append(record, note == nullptr ? 0 : note->gate);
    if (record.index == 0) return NotMaster();
    data.ApplyLocked(record, at);
    attempt.index = record.index;
    return true;
  };
  return data.WriteMany(ShardsOf(physical, note), write);
}

absl::StatusOr<std::vector<MutationResult>> Engine::Impl::WriteMany(
    absl::Span<const Mutation> mutations, bool one, MonoTime deadline,
    DedupEntry* note) {
  for (const Mutation& mutation : mutations) {
    if (absl::Status s = Validate(mutation, limits()); !s.ok()) return s;
  }
  if (absl::Status s = Admit(deadline); !s.ok()) return s;
  for (int rounds = 0;;) {
    Try attempt(*reclaimer);
    const absl::StatusOr<bool> done = TryMany(mutations, one, note, attempt);
    if (!done.ok()) return done.status();
    if (*done) {
      if (attempt.index != 0) log.Announce();
      if (note != nullptr) note->index = attempt.index;
      if (!attempt.verdict.ok()) return attempt.verdict;
      // If the record has only a note, nothing was changed, and the results
      // have no index.
      if (!attempt.batch.empty()) attempt.batch.SetIndex(attempt.index);
      return std::move(attempt.batch.results());
    }
    if (absl::Status s = MakeRoom(attempt.need, mutations, deadline); !s.ok())
      return s;
    if (++rounds > kRoundsMin && clock.Mono() >= deadline)
      return OthersWereFaster();
  }
}

absl::StatusOr<std::vector<MutationResult>> Engine::MutateMany(
    absl::Span<const Mutation> mutations, MonoTime deadline, DedupEntry* note) {
  const OperationTimer timer(impl_->insight, impl_->clock,
                             OperationKind::kBatch, 0, {});
  if (timer.sampled() && !mutations.empty()) {
    // Sample a random one of them: a caller may write the same keys again and
    // again.
    const auto drawn = static_cast<uint64_t>(impl_->clock.Mono().ns);
    const Mutation& one = mutations[drawn % mutations.size()];
    impl_->insight.hot.Sample(one.database, one.key);
  }
  return impl_->WriteMany(mutations, /*one=*/false, deadline, note);
}

}  // namespace vigil::engine
