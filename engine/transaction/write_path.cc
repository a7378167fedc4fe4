#include "engine/transaction/write_path.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "engine/base/back_pressure.h"
#include "engine/base/reason.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/memory/reclaimer.h"
#include "engine/mutation/batch.h"
#include "engine/record/patch.h"
#include "engine/record/tuple.h"
#include "engine/transaction/lock_plan.h"
#include "engine/transaction/memory_limit.h"
#include "engine/transaction/running_bodies.h"
#include "engine/transaction/transaction.h"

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

absl::Status ExternalReplicaError() {
  return WithReason(
      Reason::kExternalReplica,
      absl::UnavailableError("the store follows another system, and takes no "
                             "writes until it is promoted"));
}

// Every link and buffer is made for batches up to this size.
absl::Status CheckBatchSize(size_t bytes, const MutationLimits& limits) {
  if (bytes <= limits.batch_bytes_max()) return absl::OkStatus();
  return TooLargeError(absl::StrCat(
      "the batch has ", bytes, " bytes; allowed: ", limits.batch_bytes_max()));
}

// The scope of some mutations.
struct MutatedKeys {
  // kInvalidArgument: the mutation is not valid.
  absl::Status Add(const Mutation& mutation, const MutationLimits& limits) {
    if (mutation.kind != Mutation::Kind::kRule) {
      keys.push_back({mutation.key, mutation.database});
      if (mutation.kind == Mutation::Kind::kRename)
        keys.push_back({mutation.value, mutation.database});
      return Validate(mutation, limits);
    }
    absl::StatusOr<RuleCall> decoded = RuleCall::Of(mutation, limits);
    if (!decoded.ok()) return decoded.status();
    call = *std::move(decoded);
    keys.insert(keys.end(), call.keys.begin(), call.keys.end());
    all_keys |= call.rule->has(Rule::kAnyKey);
    return absl::OkStatus();
  }

  absl::InlinedVector<KeyName, 2> keys;
  bool all_keys = false;
  RuleCall call;  // the last one
};

// Appends a dedup entry to the effects of its write.
void AddDedupEntry(const DedupEntry& dedup, std::string_view value,
                   std::string& effects) {
  AppendEffect({.type = RecordType::kSet,
                .expires_at = dedup.expires_at,
                .key = dedup.key,
                .value = value,
                .database = kOwnDatabase},
               effects);
}

// Deletions are the way out of a volume that the data have filled.
bool MayAdd(const Mutation& mutation) {
  return mutation.kind != Mutation::Kind::kDelete &&
         mutation.kind != Mutation::Kind::kCheck;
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

absl::StatusOr<WritePath::Attempt> WritePath::TryOne(const Mutation& mutation,
                                                     Drafts& drafts,
                                                     MutationResult& result,
                                                     MemoryNeed& need) {
  Attempt attempt = Attempt::kDone;
  Effect effect;
  CellPin previous;  // if it is large
  const auto write = [&](Shard& shard, DataSet::Location at) {
    if (data_.is_external_replica()) return ExternalReplicaError();
    Cell* const found = shard.FindStored(at.hash, at.database, mutation.key);
    if (found != nullptr && found->type() != ValueType::kString) {
      attempt = Attempt::kNeedsTransaction;
      return absl::OkStatus();
    }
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
      if (!memory_.Fits(need)) {
        attempt = Attempt::kNeedsMemory;
        return absl::OkStatus();
      }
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
  if (attempt == Attempt::kDone && previous.get() != nullptr)
    result.previous = CopyOf(*previous.get());
  return attempt;
}

absl::StatusOr<MutationResult> WritePath::Mutate(const Mutation& mutation,
                                                 MonoTime deadline,
                                                 DedupEntry* dedup) {
  constexpr auto kWrite = TransactionScope::Mode::kWrite;
  if (mutation.kind == Mutation::Kind::kRename ||
      mutation.kind == Mutation::Kind::kPublish ||
      mutation.kind == Mutation::Kind::kRule || dedup != nullptr) {
    return TransactOne(mutation, kWrite, deadline, dedup);
  }
  OperationTimer timer(stats_, clock_, KindOf(mutation), mutation.database,
                       mutation.key);
  timer.set_value_bytes(mutation.value.size());
  if (absl::Status s = Validate(mutation, limits_); !s.ok()) return s;
  if (absl::Status s = memory_.Admit(deadline, MayAdd(mutation)); !s.ok())
    return s;
  Drafts drafts = DraftsOf(mutation);
  for (int rounds = 0;;) {
    MutationResult result;
    MemoryNeed need;
    const absl::StatusOr<Attempt> done = TryOne(mutation, drafts, result, need);
    if (!done.ok()) return done.status();
    if (*done == Attempt::kNeedsTransaction)
      return TransactOne(mutation, kWrite, deadline, nullptr);
    if (*done == Attempt::kDone) {
      if (result.index != 0) log_.Announce();
      return result;
    }
    // Without the shard's lock, because victims are in other shards, too.
    if (absl::Status s = memory_.EvictFor(
            need, {{mutation.key, mutation.database}}, deadline);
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

// --- Transactions

struct WritePath::Write {
  const TransactionScope& scope;
  TransactionBody body;
  DedupEntry* dedup = nullptr;

  // What the last attempt leaves for after the locks.
  absl::Status verdict = {};  // not OK: it has failed by itself
  uint64_t index = 0;
  bool changed = false;  // false: the record has only the dedup entry
  std::vector<MutationResult> results = {};
  // If it must be retried:
  bool adds = false;
  MemoryNeed need = {};
  std::vector<std::pair<uint8_t, std::string>> written =
      {};  // by logical database
};

template <typename At>
absl::StatusOr<bool> WritePath::TryCommit(Transaction& transaction,
                                          const LockPlan& locks, At at,
                                          Write& write) {
  DedupEntry* const dedup = write.dedup;
  MutationBatch& batch = transaction.batch();
  RecordView record{.type = RecordType::kBatch};
  std::string effects;
  transaction.Seal();
  // The record of a plain write costs every node less.
  const bool plain =
      batch.is_one_change() && !transaction.changes_databases() &&
      dedup == nullptr &&
      std::ranges::all_of(batch.results(), [](const MutationResult& each) {
        return each.tuple.empty();
      });
  if (write.verdict.ok() && !plain) {
    effects = transaction.Encode();
    size_t bytes = batch.empty() ? 0 : effects.size();
    for (const MutationResult& result : batch.results())
      bytes += result.tuple.size();
    write.verdict = CheckBatchSize(bytes, limits_);
  }
  if (!write.verdict.ok()) {
    effects.clear();
    reclaimer_.FreeLater(batch, batch.value_bytes());
    transaction.Discard();
  }
  write.changed = !batch.empty() || transaction.changes_databases();

  // It looks every key up again.
  if (memory_.max_memory() != 0) write.need = transaction.Need();
  write.adds = batch.adds();
  if (!memory_.Fits(write.need) ||
      (write.adds && log_.HasCapacity(false) && !log_.HasCapacity(true))) {
    const DatabaseNumbers numbers(at.MapBytes());
    for (const MutationBatch::Change& change : batch.changes()) {
      if (!IsHidden(change.database))
        write.written.emplace_back(numbers.Logical(change.database),
                                   change.key);
    }
    return false;
  }
  if (dedup != nullptr) {
    const std::string value = dedup->value(write.verdict, batch.results());
    if (write.changed || dedup->always) AddDedupEntry(*dedup, value, effects);
  }
  if (write.changed || !effects.empty()) {
    record.value = effects;
    if (plain)
      batch.ForEachEffect([&](const RecordView& effect) { record = effect; });
    write.index = record.index =
        log_.Append(record, dedup == nullptr ? write.scope.gate : dedup->gate);
    if (record.index == 0) return GateClosedError();
    data_.ApplyHeld(record, locks.shards(), at);
    if (write.scope.from_source) memory_.AcceptSurplus();
  }
  if (write.changed) batch.SetIndex(write.index);
  write.results = std::move(batch.results());
  reclaimer_.FreeLater(effects, effects.capacity());
  reclaimer_.FreeLater(batch, batch.value_bytes());
  return true;
}

absl::StatusOr<bool> WritePath::TryTransaction(Write& write) {
  const TransactionScope& scope = write.scope;
  LockPlan locks(data_, scope);
  if (write.dedup != nullptr) locks.AddOwn(write.dedup->key);
  if (scope.read_at != 0) locks.AddOwn(kMapKey);
  const auto random = [this] { return data_.Draw(log_.last_index()); };
  return locks.Lock([&](auto at) -> absl::StatusOr<bool> {
    const Transaction::Context context{data_,          at,      scope,
                                       locks.hashes(), limits_, memory_,
                                       stats_,         clock_,  random};
    const RunningBodies::Run run(bodies_, locks.shards(), scope.busy_after);
    Transaction transaction(context);
    if (write.dedup != nullptr) {
      if (absl::Status s =
              write.dedup->check(transaction.FindOwn(write.dedup->key));
          !s.ok())
        return s;
    }
    if (scope.mode == TransactionScope::Mode::kWrite && !scope.from_source &&
        data_.is_external_replica())
      return ExternalReplicaError();
    const bool swapped = scope.read_at != 0 &&
                         transaction.FindOwn(kMapKey).version > scope.read_at;
    write.verdict =
        swapped ? absl::AbortedError("the databases were swapped meanwhile")
                : write.body(&transaction);
    // It is likely to be the cause of the body's error.
    if (!transaction.status().ok()) write.verdict = transaction.status();
    if (scope.mode != TransactionScope::Mode::kWrite) return true;
    // The gate may still be open although the group has another master.
    if (write.verdict.ok() && run.revoked()) return RevokedError();
    return TryCommit(transaction, locks, at, write);
  });
}

absl::StatusOr<uint64_t> WritePath::Run(Write& write, MonoTime deadline) {
  const bool writes = write.scope.mode == TransactionScope::Mode::kWrite;
  for (int rounds = 0;;) {
    // Whether it only deletes is not known before the body has run.
    if (writes) {
      if (absl::Status s = memory_.Admit(deadline, write.adds); !s.ok())
        return s;
    }
    const absl::StatusOr<bool> done = TryTransaction(write);
    if (!done.ok()) return done.status();
    if (*done) break;
    if (!writes) continue;  // the databases were swapped
    const auto written = std::exchange(write.written, {});
    std::vector<KeyName> exempt(write.scope.keys.begin(),
                                write.scope.keys.end());
    for (const auto& [database, name] : written)
      exempt.push_back({name, database});
    if (absl::Status s =
            memory_.EvictFor(std::exchange(write.need, {}), exempt, deadline);
        !s.ok())
      return s;
    if (++rounds > kRoundsMin && clock_.Mono() >= deadline)
      return RetriesTimedOut();
  }
  if (write.index != 0) log_.Announce(write.scope.manual_flush);
  if (write.dedup != nullptr) write.dedup->index = write.index;
  if (!write.verdict.ok()) return write.verdict;
  return write.changed ? write.index : 0;
}

absl::StatusOr<uint64_t> WritePath::Transact(const TransactionScope& scope,
                                             TransactionBody body,
                                             MonoTime deadline,
                                             DedupEntry* dedup) {
  Write write{scope, body, dedup};
  return Run(write, deadline);
}

// --- The other writes, as transactions

absl::StatusOr<MutationResult> WritePath::TransactOne(
    const Mutation& mutation, TransactionScope::Mode mode, MonoTime deadline,
    DedupEntry* dedup) {
  MutatedKeys used;
  if (absl::Status s = used.Add(mutation, limits_); !s.ok()) return s;
  absl::StatusOr<MutationResult> result;
  const auto body = [&](Transaction* transaction) {
    result = used.call.rule != nullptr ? transaction->Run(mutation, used.call)
                                       : transaction->Mutate(mutation);
    if (result.ok() && dedup != nullptr)
      transaction->results().push_back(*result);
    return result.status();
  };
  const absl::StatusOr<uint64_t> index =
      Transact({used.keys, used.all_keys, mode}, body, deadline, dedup);
  if (!index.ok()) return index.status();
  result->index = *index;
  return result;
}

absl::StatusOr<MutationResult> WritePath::Query(const Mutation& read) {
  return TransactOne(read, TransactionScope::Mode::kRead, MonoTime{}, nullptr);
}

absl::StatusOr<MutationResult> WritePath::DryRun(const Mutation& write) {
  return TransactOne(write, TransactionScope::Mode::kPropose, MonoTime{},
                     nullptr);
}

bool WritePath::ExpireFields(const KeyName& hash) {
  std::string call;
  TupleWriter(call).Add(kTimerRule);
  const absl::StatusOr<MutationResult> result =
      Mutate({.kind = Mutation::Kind::kRule,
              .database = static_cast<uint8_t>(hash.database),
              .key = hash.name,
              .value = call},
             MonoTime{}, nullptr);
  return result.ok() && result->applied;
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
  MutatedKeys used;
  for (const Mutation& mutation : mutations) {
    if (absl::Status s = used.Add(mutation, limits_); !s.ok()) return s;
  }
  const auto body = [&](Transaction* transaction) {
    return transaction->MutateAll(mutations);
  };
  const TransactionScope scope{
      .keys = used.keys, .all_keys = used.all_keys, .read_at = read_at};
  Write write{scope, body, dedup};
  if (const auto index = Run(write, deadline); !index.ok())
    return index.status();
  return std::move(write.results);
}

absl::StatusOr<uint64_t> WritePath::Flush(absl::Span<const int> databases,
                                          MonoTime deadline,
                                          DedupEntry* dedup) {
  const OperationTimer timer(stats_, clock_, OperationKind::kFlush, 0, {});
  const auto body = [&](Transaction* transaction) {
    return transaction->Flush(databases);
  };
  return Transact({.all_keys = true}, body, deadline, dedup);
}

absl::StatusOr<uint64_t> WritePath::SwapDatabases(int a, int b,
                                                  MonoTime deadline,
                                                  DedupEntry* dedup) {
  const OperationTimer timer(stats_, clock_, OperationKind::kSwap, 0, {});
  const auto body = [&](Transaction* transaction) {
    return transaction->SwapDatabases(a, b);
  };
  return Transact({.all_keys = true}, body, deadline, dedup);
}

}  // namespace vigil::engine
