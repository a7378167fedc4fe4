#include "engine/write_path.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "engine/base/back_pressure.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/memory/reclaimer.h"
#include "engine/memory_limit.h"
#include "engine/mutation/batch.h"
#include "engine/record/patch.h"
#include "engine/running_bodies.h"
#include "engine/transaction.h"

namespace vigil::engine {
namespace {

// A write is retried if others took the memory that was freed for it, or
// swapped the databases. It is retried at least this often, whatever its
// deadline is.
constexpr int kRoundsMin = 16;

absl::Status RetriesTimedOut() {
  return BackPressureError(
      "the write was retried until its time-out, because other writers took "
      "the freed memory or swapped the databases each time");
}

absl::Status RevokedError() {
  return absl::UnavailableError(
      "the transaction kept its keys locked for so long that this node counted "
      "as down; nothing was applied. Make it shorter, or raise its busy_after");
}

// Every link and buffer is made for batches up to this size.
absl::Status CheckBatchSize(std::string_view effects,
                            const MutationLimits& limits) {
  if (effects.size() <= limits.batch_bytes_max()) return absl::OkStatus();
  return TooLargeError(
      absl::StrCat("the batch has ", effects.size(),
                   " bytes; allowed: ", limits.batch_bytes_max()));
}

// The shards of all keys, in ascending order. The databases of the mutations
// are physical numbers.
std::vector<size_t> ShardsOf(const DataSet& data,
                             absl::Span<const Mutation> mutations,
                             const DedupEntry* dedup, bool with_map) {
  std::vector<size_t> shards;
  const auto add = [&](uint8_t database, std::string_view key) {
    shards.push_back(ShardOf(data.Hash(database, key), data.shards()));
  };
  for (const Mutation& mutation : mutations) {
    add(mutation.database, mutation.key);
    if (mutation.kind == Mutation::Kind::kRename)
      add(mutation.database, mutation.value);
  }
  if (dedup != nullptr) add(kOwnDatabase, dedup->key);
  if (with_map) add(kOwnDatabase, kMapKey);
  std::sort(shards.begin(), shards.end());
  shards.erase(std::unique(shards.begin(), shards.end()), shards.end());
  return shards;
}

// Appends the effect of a dedup entry to the effects of its write.
void AddDedupEntry(const DedupEntry& dedup, std::string value,
                   std::string& effects) {
  AppendEffect({.type = RecordType::kSet,
                .expires_at = dedup.expires_at,
                .key = dedup.key,
                .value = value,
                .database = kOwnDatabase},
               effects);
}

// Deletions are the way out of a volume that the data have filled.
bool MayAdd(absl::Span<const Mutation> mutations) {
  return std::ranges::any_of(mutations, [](const Mutation& mutation) {
    return mutation.kind != Mutation::Kind::kDelete &&
           mutation.kind != Mutation::Kind::kCheck;
  });
}

}  // namespace

// --- One key

// The copies of a large value that a Set needs, made before its shard is
// locked.
struct WritePath::Drafts {
  LogRing::Draft record;
  CellDraft cell;
};

// Empty unless the mutation is a Set of a large value that will probably be
// applied, and that fits: the keys that it evicts go first, so that their memory
// can be used for it.
WritePath::Drafts WritePath::DraftsOf(const Mutation& mutation) const {
  if (mutation.kind != Mutation::Kind::kSet ||
      mutation.value.size() < LargeMemory::kBytesMin) {
    return {};
  }
  RecordView record{.type = RecordType::kSet,
                    .expires_at = mutation.expires_at,
                    .key = mutation.key,
                    .value = mutation.value};
  const auto holds = [&](const Shard& shard, DataSet::Location at) {
    const KeyState present =
        StateOf(shard.Find(at.hash, at.database, mutation.key, clock_.Wall()));
    if (mutation.keep_expiry) record.expires_at = present.expires_at;
    const MemoryNeed need{
        .before =
            present.exists ? MemoryNeed::Of(mutation.key, present.value) : 0,
        .after = MemoryNeed::Of(mutation.key, mutation.value)};
    return Holds(mutation, present) && memory_.Fits(need);
  };
  if (!data_.ReadKey(mutation.database, mutation.key, holds)) return {};
  Drafts drafts;
  drafts.cell = data_.Draft(record);
  if (LogRing::IsLarge(record)) drafts.record = log_.Draft(record);
  return drafts;
}

absl::StatusOr<bool> WritePath::TryOne(const Mutation& mutation, Drafts& drafts,
                                       MutationResult& result,
                                       MemoryNeed& need) {
  bool done = true;
  Effect effect;
  CellPin previous;  // if it is large
  const auto write = [&](Shard& shard, DataSet::Location at) {
    Cell* const found = shard.FindStored(at.hash, at.database, mutation.key);
    const Cell* cell = found;
    WallTime now;
    if (mutation.kind == Mutation::Kind::kExpire ||
        (cell != nullptr && cell->expires())) {
      now = clock_.Wall();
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
        Decide(mutation, StateOf(cell), now, limits_, effect, result);
    if (!s.ok() || !effect.type) return s;
    if (*effect.type != RecordType::kDelete) {
      need.after = MemoryNeed::Of(
          mutation.key,
          *effect.type == RecordType::kPatch
              ? Patch(effect.value).SizeAfter(cell->value().size())
              : effect.value.size());
      if (found != nullptr)
        need.before = MemoryNeed::Of(mutation.key, found->value());
      done = memory_.Fits(need);
      if (!done) return absl::OkStatus();
    }
    RecordView record{.type = *effect.type,
                      .expires_at = effect.expires_at,
                      .key = mutation.key,
                      .value = effect.value,
                      .database = at.database};
    record.index = log_.Append(record, /*gate=*/0, std::move(drafts.record));
    if (record.index == 0) return GateClosedError();
    shard.Apply(at.hash, record, found, &drafts.cell);
    result.index = record.index;
    return absl::OkStatus();
  };
  const absl::Status s = data_.WriteKey(mutation.database, mutation.key, write);
  reclaimer_.FreeLater(effect.built, effect.built.size());
  if (!s.ok()) return s;
  if (done && previous.get() != nullptr)
    result.previous = CopyOf(*previous.get());
  return done;
}

absl::StatusOr<MutationResult> WritePath::Mutate(const Mutation& mutation,
                                                 MonoTime deadline,
                                                 DedupEntry* dedup) {
  OperationTimer timer(stats_, clock_, KindOf(mutation), mutation.database,
                       mutation.key);
  timer.set_value_bytes(mutation.value.size());
  if (mutation.kind == Mutation::Kind::kRename ||
      mutation.kind == Mutation::Kind::kPublish || dedup != nullptr) {
    auto results = WriteMany({&mutation, 1}, /*one=*/true, deadline, dedup);
    if (!results.ok()) return results.status();
    return std::move(results->front());
  }
  if (absl::Status s = Validate(mutation, limits_); !s.ok()) return s;
  if (absl::Status s = memory_.Admit(deadline, MayAdd({&mutation, 1})); !s.ok())
    return s;
  Drafts drafts = DraftsOf(mutation);
  for (int rounds = 0;;) {
    MutationResult result;
    MemoryNeed need;
    const absl::StatusOr<bool> done = TryOne(mutation, drafts, result, need);
    if (!done.ok()) return done.status();
    if (*done) {
      if (result.index != 0) log_.Announce();
      return result;
    }
    // Without the shard's lock, because victims are in other shards, too.
    if (absl::Status s = memory_.EvictFor(need, {&mutation, 1}, deadline);
        !s.ok())
      return s;
    if (++rounds > kRoundsMin && clock_.Mono() >= deadline)
      return RetriesTimedOut();
    if (drafts.cell.empty()) drafts = DraftsOf(mutation);
  }
}

absl::StatusOr<uint64_t> WritePath::AppendEmpty(MonoTime deadline) {
  if (absl::Status s = memory_.Admit(deadline, /*adds=*/false); !s.ok())
    return s;
  const uint64_t index = log_.Append({.type = RecordType::kBatch});
  if (index == 0) return GateClosedError();
  log_.Announce();
  return index;
}

// --- Several keys

// One attempt at a batch. Its buffers may be large, so the reclaimer frees
// them.
struct WritePath::Attempt {
  explicit Attempt(Reclaimer& frees) : reclaimer(frees) {}
  ~Attempt() {
    reclaimer.FreeLater(batch, batch.value_bytes());
    reclaimer.FreeLater(effects, effects.capacity());
  }
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;

  Reclaimer& reclaimer;
  Batch batch;
  std::string effects;  // of the batch, encoded
  uint64_t index = 0;
  MemoryNeed need;
  absl::Status verdict;  // not OK: a mutation failed, and none was applied
};

absl::StatusOr<bool> WritePath::TryMany(absl::Span<const Mutation> mutations,
                                        bool one, DedupEntry* dedup,
                                        uint64_t read_at, Attempt& attempt) {
  std::vector<Mutation> physical(mutations.begin(), mutations.end());
  for (Mutation& mutation : physical)
    mutation.database = data_.Physical(mutation.database);
  const auto write = [&](auto at) -> absl::StatusOr<bool> {
    for (size_t i = 0; i < mutations.size(); ++i) {
      // The databases were swapped before the locks were taken: these are the
      // shards of other keys.
      if (at.Physical(mutations[i].database) != physical[i].database)
        return false;
    }
    // Under the locks, or a key that a reader has seen expire could come back.
    const WallTime now = clock_.Wall();
    const auto lookup = [&](uint8_t database, std::string_view key) {
      const uint64_t hash = data_.Hash(database, key);
      return StateOf(
          at(ShardOf(hash, data_.shards())).Find(hash, database, key, now));
    };
    if (dedup != nullptr) {
      absl::Status s = dedup->check(lookup(kOwnDatabase, dedup->key));
      if (!s.ok()) return s;
    }
    Batch& batch = attempt.batch;
    absl::Status& verdict = attempt.verdict;
    if (read_at != 0 && lookup(kOwnDatabase, kMapKey).version > read_at) {
      verdict = absl::AbortedError("the databases were swapped meanwhile");
    } else {
      verdict = one ? batch.DecideOne(physical[0], lookup, now, limits_)
                    : batch.Decide(physical, lookup, now, limits_);
    }
    // If a single mutation's condition does not hold, that is a result, not an
    // error.
    if (one && absl::IsAborted(verdict)) {
      verdict = absl::OkStatus();
      batch.Become({MutationResult{}});
    }
    std::string& effects = attempt.effects;
    if (verdict.ok()) effects = batch.Encode();
    verdict.Update(CheckBatchSize(effects, limits_));
    if (!verdict.ok()) {
      effects.clear();
      reclaimer_.FreeLater(batch, batch.value_bytes());
      batch.Become({});
    }
    attempt.need = batch.Need(lookup);
    if (!memory_.Fits(attempt.need)) return false;
    if (dedup != nullptr) {
      std::string value = dedup->value(verdict, batch.results());
      if (!effects.empty() || dedup->always)
        AddDedupEntry(*dedup, std::move(value), effects);
    }
    if (effects.empty()) return true;
    RecordView record{.type = RecordType::kBatch, .value = effects};
    record.index = log_.Append(record, dedup == nullptr ? 0 : dedup->gate);
    if (record.index == 0) return GateClosedError();
    data_.ApplyLocked(record, at);
    attempt.index = record.index;
    return true;
  };
  return data_.WriteMany(ShardsOf(data_, physical, dedup, read_at != 0), write);
}

absl::StatusOr<std::vector<MutationResult>> WritePath::WriteMany(
    absl::Span<const Mutation> mutations, bool one, MonoTime deadline,
    DedupEntry* dedup, uint64_t read_at) {
  for (const Mutation& mutation : mutations) {
    if (absl::Status s = Validate(mutation, limits_); !s.ok()) return s;
  }
  if (absl::Status s = memory_.Admit(deadline, MayAdd(mutations)); !s.ok())
    return s;
  for (int rounds = 0;;) {
    Attempt attempt(reclaimer_);
    const absl::StatusOr<bool> done =
        TryMany(mutations, one, dedup, read_at, attempt);
    if (!done.ok()) return done.status();
    if (*done) {
      if (attempt.index != 0) log_.Announce();
      if (dedup != nullptr) dedup->index = attempt.index;
      if (!attempt.verdict.ok()) return attempt.verdict;
      // If the record has only a dedup entry, nothing was changed, and the
      // results have no index.
      if (!attempt.batch.empty()) attempt.batch.SetIndex(attempt.index);
      return std::move(attempt.batch.results());
    }
    if (absl::Status s = memory_.EvictFor(attempt.need, mutations, deadline);
        !s.ok())
      return s;
    if (++rounds > kRoundsMin && clock_.Mono() >= deadline)
      return RetriesTimedOut();
  }
}

absl::StatusOr<std::vector<MutationResult>> WritePath::MutateMany(
    absl::Span<const Mutation> mutations, MonoTime deadline, DedupEntry* dedup,
    uint64_t read_at) {
  const OperationTimer timer(stats_, clock_, OperationKind::kBatch, 0, {});
  if (timer.sampled() && !mutations.empty()) {
    // Sample a random one of them: a caller may write the same keys again and
    // again.
    const auto drawn = static_cast<uint64_t>(clock_.Mono().ns);
    const Mutation& one = mutations[drawn % mutations.size()];
    stats_.hot.Sample(one.database, one.key);
  }
  return WriteMany(mutations, /*one=*/false, deadline, dedup, read_at);
}

// --- Transactions

// What an attempt at a transaction leaves for after the locks.
struct WritePath::Commit {
  uint64_t index = 0;
  // If it must be retried:
  bool adds = false;
  MemoryNeed need;
  std::vector<std::pair<uint8_t, std::string>> changed;  // by logical database
};

template <typename At>
absl::StatusOr<bool> WritePath::TryCommit(Transaction& transaction, At at,
                                          Commit& commit) {
  const Batch& batch = transaction.batch();
  if (batch.empty() && !transaction.changes_databases()) return true;
  RecordView record{.type = RecordType::kBatch};
  std::string effects;
  if (batch.changes().size() == 1 && !batch.has_messages() &&
      !transaction.changes_databases()) {
    // The record of a plain write, which costs every node less.
    batch.ForEachEffect([&](const RecordView& effect) { record = effect; });
  } else {
    effects = transaction.Encode();
    if (absl::Status s = CheckBatchSize(effects, limits_); !s.ok()) return s;
    record.value = effects;
  }
  // It looks every key up again.
  if (memory_.max_memory() != 0) commit.need = transaction.Need();
  commit.adds = batch.has_messages() ||
                std::ranges::any_of(batch.changes(), &Batch::Change::exists);
  if (!memory_.Fits(commit.need) ||
      (commit.adds && log_.HasCapacity(false) && !log_.HasCapacity(true))) {
    const DatabaseNumbers numbers(at.MapBytes());
    for (const Batch::Change& change : batch.changes())
      commit.changed.emplace_back(numbers.Logical(change.database), change.key);
    return false;
  }
  commit.index = record.index = log_.Append(record);
  if (record.index == 0) return GateClosedError();
  data_.ApplyHeld(record, at);
  return true;
}

absl::StatusOr<bool> WritePath::TryTransaction(const TransactionScope& scope,
                                               TransactionBody body,
                                               Commit& commit) {
  constexpr size_t kInlineKeys = 8;
  absl::InlinedVector<uint8_t, kInlineKeys> physical;
  absl::InlinedVector<uint64_t, kInlineKeys> hashes;
  absl::InlinedVector<size_t, 64> shards;
  if (scope.all_keys) {
    for (size_t i = 0; i < data_.shards(); ++i) shards.push_back(i);
  } else {
    for (const TransactionScope::Key& key : scope.keys) {
      physical.push_back(data_.Physical(key.database));
      hashes.push_back(data_.Hash(physical.back(), key.name));
      shards.push_back(ShardOf(hashes.back(), data_.shards()));
    }
    if (hashes.size() > 1) {
      std::sort(hashes.begin(), hashes.end());
      std::sort(shards.begin(), shards.end());
      shards.erase(std::unique(shards.begin(), shards.end()), shards.end());
    }
  }
  return data_.ReadMany(shards, [&](auto at) -> absl::StatusOr<bool> {
    for (size_t i = 0; i < physical.size(); ++i) {
      if (at.Physical(scope.keys[i].database) != physical[i]) return false;
    }
    const Transaction::Context context{data_,  at,      scope,
                                       hashes, limits_, memory_.max_memory(),
                                       stats_, clock_};
    const RunningBodies::Run run(bodies_, shards, scope.busy_after);
    Transaction transaction(context);
    const absl::Status verdict = body(&transaction);
    // First, because it is likely to be the cause of the body's error.
    if (!transaction.status().ok()) return transaction.status();
    if (!verdict.ok()) return verdict;
    if (scope.mode != TransactionScope::Mode::kWrite) return true;
    // The gate may still be open although the group has another master.
    if (run.revoked()) return RevokedError();
    return TryCommit(transaction, at, commit);
  });
}

absl::StatusOr<uint64_t> WritePath::Transact(const TransactionScope& scope,
                                             TransactionBody body,
                                             MonoTime deadline) {
  const bool writes = scope.mode == TransactionScope::Mode::kWrite;
  // Whether it only deletes is not known before the body has run.
  bool adds = false;
  for (int rounds = 0;;) {
    if (writes) {
      if (absl::Status s = memory_.Admit(deadline, adds); !s.ok()) return s;
    }
    Commit commit;
    const absl::StatusOr<bool> done = TryTransaction(scope, body, commit);
    if (!done.ok()) return done.status();
    if (*done) {
      if (commit.index != 0) log_.Announce();
      return commit.index;
    }
    if (!writes) continue;  // the databases were swapped
    adds = commit.adds;
    std::vector<Mutation> exempt;
    for (const auto& [name, database] : scope.keys)
      exempt.push_back(
          {.database = static_cast<uint8_t>(database), .key = name});
    for (const auto& [database, name] : commit.changed)
      exempt.push_back({.database = database, .key = name});
    if (absl::Status s = memory_.EvictFor(commit.need, exempt, deadline);
        !s.ok())
      return s;
    if (++rounds > kRoundsMin && clock_.Mono() >= deadline)
      return RetriesTimedOut();
  }
}

// --- Whole databases

absl::StatusOr<uint64_t> WritePath::WriteInternal(
    MonoTime deadline, DedupEntry* dedup,
    absl::FunctionRef<std::string(std::string map)> effects_of) {
  // Wait before taking the locks: whoever holds them must not wait.
  if (absl::Status s = log_.Admit(deadline, /*adds=*/false); !s.ok()) return s;
  const auto written = data_.WriteMany(
      data_.AllShards(), [&](auto at) -> absl::StatusOr<uint64_t> {
        std::string value = effects_of(at.MapBytes());
        if (dedup != nullptr) {
          const uint64_t hash = data_.Hash(kOwnDatabase, dedup->key);
          absl::Status s = dedup->check(StateOf(
              at(ShardOf(hash, data_.shards()))
                  .Find(hash, kOwnDatabase, dedup->key, clock_.Wall())));
          if (!s.ok()) return s;
          AddDedupEntry(*dedup, dedup->value(absl::OkStatus(), {}), value);
        }
        RecordView record{.type = RecordType::kBatch, .value = value};
        record.index = log_.Append(record, dedup == nullptr ? 0 : dedup->gate);
        if (record.index == 0) return GateClosedError();
        data_.ApplyLocked(record, at);
        return record.index;
      });
  if (!written.ok()) return written;
  if (dedup != nullptr) dedup->index = *written;
  log_.Announce();
  return written;
}

absl::StatusOr<uint64_t> WritePath::Flush(absl::Span<const int> databases,
                                          MonoTime deadline,
                                          DedupEntry* dedup) {
  const OperationTimer timer(stats_, clock_, OperationKind::kFlush, 0, {});
  return WriteInternal(deadline, dedup, [&](const std::string& map) {
    std::string effects;
    for (const int database : databases) {
      const auto physical =
          static_cast<uint8_t>(map[static_cast<size_t>(database)]);
      AppendEffect({.type = RecordType::kSet,
                    .key = FlushKey(physical),
                    .database = kOwnDatabase},
                   effects);
    }
    return effects;
  });
}

absl::StatusOr<uint64_t> WritePath::SwapDatabases(int a, int b,
                                                  MonoTime deadline,
                                                  DedupEntry* dedup) {
  const OperationTimer timer(stats_, clock_, OperationKind::kSwap, 0, {});
  return WriteInternal(deadline, dedup, [&](std::string map) {
    std::swap(map[static_cast<size_t>(a)], map[static_cast<size_t>(b)]);
    std::string effects;
    AppendEffect({.type = RecordType::kSet,
                  .key = kMapKey,
                  .value = map,
                  .database = kOwnDatabase},
                 effects);
    return effects;
  });
}

}  // namespace vigil::engine
