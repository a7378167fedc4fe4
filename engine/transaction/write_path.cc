#include "engine/transaction/write_path.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/container/flat_hash_set.h"
#include "engine/base/reason.h"
#include "engine/log/log.h"
#include "engine/transaction/memory_limit.h"
#include "engine/transaction/running_bodies.h"
#include "engine/transaction/transaction.h"
#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

// A write is retried if others took the memory that was freed for it. It is retried
// at least this often, whatever its
// deadline is.
constexpr int kRoundsMin = 16;

[[gnu::noinline, gnu::cold]] absl::Status RetriesTimedOut() {
  return BackPressureError(
      "the write was retried until its time-out, because other writers took "
      "the freed memory each time");
}

[[gnu::noinline, gnu::cold]] absl::Status RevokedError() {
  return absl::UnavailableError(
      "the transaction kept its keys locked for so long that this node counted "
      "as down; nothing was applied. Make it shorter, or raise its busy_after");
}

[[gnu::noinline, gnu::cold]] absl::Status ExternalReplicaError() {
  return WithReason(
      Reason::kExternalReplica,
      absl::UnavailableError("the store follows another system, and takes no "
                             "writes until it is promoted"));
}

// Whether the versions that the caller has read may mean something else by now.
[[gnu::noinline, gnu::cold]] absl::Status CheckReadPoint(
    const TransactionScope& scope, const LockPlan& locks) {
  if (scope.lost) {
    return absl::AbortedError(
        "a failover has lost what the caller had read; nothing was applied");
  }
  if (StateOf(locks.Find(kOwnDatabase, kMapKey).stored.cell).version <=
      scope.read_at)
    return absl::OkStatus();
  return absl::AbortedError("the databases were swapped meanwhile");
}

// Not one that it replaces or takes from: the write would then answer as if that were empty.
bool GrowsCollection(Draft& draft, const Draft::Change& change) {
  const Cell* const cell = change.stored.cell;
  if (cell == nullptr || cell->type() == ValueType::kString ||
      change.effect.value_type != cell->type())
    return false;
  const Head before = Head::Decode(cell->value());
  const Head after = Head::Decode(
      draft.Read({change.effect.database, change.effect.key, change.stored})
          .value);
  return after.id == before.id && after.page_bytes > before.page_bytes;
}

}  // namespace

struct WritePath::Write {
  // Why an attempt has applied nothing.
  struct Lack {
    bool adds = false;  // as for Log::Admit
    MemoryNeed need = {};
    struct Key {
      uint8_t database;  // logical
      std::string name;
      bool grows;  // a collection that stays, and gets larger
    };
    std::vector<Key> keys = {};  // that it changes
    // Its record, if that has a large value. The first use of much memory takes the system
    // long, so the copies are made while no shard is locked.
    std::optional<RecordView> large = {};
  };
  struct Copies {
    const char* of;
    LogRing::Draft record;
    CellDraft cell;
  };

  const TransactionScope& scope;
  DedupEntry* dedup;

  absl::Status verdict = {};
  uint64_t index = 0;  // of a record with changes
  bool appended = false;
  bool has_ended = false;  // within its body: nothing is left to commit
  std::unique_ptr<Lack> lack = nullptr;
  std::unique_ptr<Copies> copies = nullptr;
};

auto WritePath::ContextOf(const TransactionScope& scope) const {
  return Workspace::Context{
      scope, limits_, stats_, clock_, memory_.max_memory(), log_.last_index()};
}

[[gnu::flatten]] absl::StatusOr<uint64_t> WritePath::Transact(
    const TransactionScope& scope, TransactionBody body,
    const Deadline& deadline, DedupEntry* dedup) {
  Write write{scope, dedup};
  const auto attempt = [&] {
    std::optional<RunningBodies::Run> run;
    const auto commit = [&](Transaction* within) {
      return data_.contended() || run->revoked()
                 ? std::nullopt
                 : CommitAndContinue(*within, write);
    };
    Transaction transaction(ContextOf(scope), data_, memory_, commit);
    const auto run_body = [&] {
      run.emplace(bodies_, transaction.locks().shards(), scope.busy_after);
      const absl::Cleanup end = [&] { run.reset(); };
      absl::Status returned = body(&transaction);
      // The gate may still be open although the group has another master.
      if (returned.ok() && scope.mode == TransactionScope::Mode::kWrite &&
          run->revoked() && !std::exchange(write.has_ended, true))
        write.verdict = RevokedError();
      return returned;
    };
    Attempt(transaction, write, run_body, [] {});
  };
  return Run(write, scope.keys, deadline, attempt, [] {});
}

[[gnu::flatten]] absl::StatusOr<uint64_t> WritePath::Execute(
    const internal::Command& command, internal::Outcome& outcome,
    const TransactionScope& scope, const Deadline& deadline,
    DedupEntry* dedup) {
  RuleCall call(command);
  if (absl::Status s = call.Decode(limits_); !s.ok()) return s;
  OperationTimer timer = call.StartTimer(stats_, clock_);
  if (timer.sampled() && call.rule->has(Rule::kKeyless) && !call.keys.empty()) {
    // A random one of them: a caller may write the same keys again and again.
    const KeyName& one =
        call.keys[static_cast<size_t>(clock_.Mono().ns) % call.keys.size()];
    stats_.hot.Sample(static_cast<uint8_t>(one.database), one.name);
  }
  Write write{scope, dedup};
  const auto on_wait = [&timer] { timer.MayBeSlow(); };
  const auto attempt = [&] {
    Workspace workspace(ContextOf(scope), data_, call.keys, call.all_keys);
    workspace.draft().Borrow(command.value);
    Attempt(
        workspace, write,
        [&] { return Invocation::Run(call, workspace, timer, outcome); },
        on_wait);
  };
  return Run(write, call.keys, deadline, attempt, on_wait);
}

template <typename MakeAttempt, typename OnWait>
absl::StatusOr<uint64_t> WritePath::Run(Write& write,
                                        absl::Span<const KeyName> keys,
                                        const Deadline& deadline,
                                        MakeAttempt attempt, OnWait on_wait) {
  const absl::Cleanup announce = [&] {
    if (write.appended) log_.Announce(write.scope.manual_flush);
  };
  // Whether it adds anything is not known before the body has run.
  const bool admitted = write.scope.mode != TransactionScope::Mode::kWrite ||
                        memory_.Admits(/*adds=*/false);
  if (admitted) attempt();
  if (!admitted || write.lack != nullptr) {
    on_wait();
    Retry(write, keys, deadline, [attempt] { attempt(); });
  }
  if (!write.verdict.ok()) return std::move(write.verdict);
  return write.index;
}

[[gnu::noinline]] void WritePath::Retry(Write& write,
                                        absl::Span<const KeyName> keys,
                                        const Deadline& deadline,
                                        absl::FunctionRef<void()> attempt) {
  if (write.lack == nullptr) write.lack = std::make_unique<Write::Lack>();
  for (int rounds = 0; write.lack != nullptr; ++rounds) {
    write.verdict = Provide(write, keys, deadline);
    if (write.verdict.ok() && rounds >= kRoundsMin &&
        clock_.Mono() >= deadline.at())
      write.verdict = RetriesTimedOut();
    if (!write.verdict.ok()) return;
    attempt();
  }
}

template <typename Body, typename OnWait>
void WritePath::Attempt(Workspace& workspace, Write& write, Body body,
                        OnWait on_wait) {
  LockPlan& locks = workspace.locks();
  if (write.dedup != nullptr) locks.AddOwn(write.dedup->key);
  if (write.scope.read_at != 0) locks.AddOwn(kMapKey);
  const absl::Cleanup unlock = [&] { locks.Unlock(); };
  locks.Lock(on_wait);
  if (RunBody(workspace, write, body) &&
      write.scope.mode == TransactionScope::Mode::kWrite)
    Commit(workspace, write);
}

// Returns whether its outcome is to be committed.
template <typename Body>
bool WritePath::RunBody(Workspace& workspace, Write& write, Body body) {
  const TransactionScope& scope = write.scope;
  const LockPlan& locks = workspace.locks();
  absl::Status& verdict = write.verdict;
  if (write.dedup != nullptr) {
    verdict = write.dedup->check(
        workspace.Read(locks.Find(kOwnDatabase, write.dedup->key)));
    if (!verdict.ok()) return false;
  }
  if (data_.is_external_replica() && !scope.from_source &&
      scope.mode == TransactionScope::Mode::kWrite) {
    verdict = ExternalReplicaError();
    return false;
  }
  if (scope.read_at != 0 && !(verdict = CheckReadPoint(scope, locks)).ok())
    return true;
  const absl::Status returned = body();
  if (std::exchange(write.has_ended, false)) return false;
  // That is likely to be the cause of the body's error.
  if (!workspace.status().ok()) {
    verdict = workspace.status();
  } else if (!returned.ok()) {
    verdict = returned;
  }
  return true;
}

[[gnu::noinline, gnu::flatten]] std::optional<uint64_t>
WritePath::CommitAndContinue(Transaction& transaction, Write& write) {
  if (!transaction.status().ok()) return std::nullopt;
  if (!transaction.draft().empty()) {
    if (!memory_.Admits(/*adds=*/false)) return std::nullopt;
    Commit(transaction, write);
    write.has_ended = write.lack != nullptr || !write.verdict.ok();
    if (write.has_ended) return std::nullopt;
  }
  transaction.Reset();
  return std::exchange(write.index, 0);
}

void WritePath::Commit(Workspace& workspace, Write& write) {
  Draft& draft = workspace.draft();
  DedupEntry* const dedup = write.dedup;
  // The record of a plain write costs every node less.
  const RecordView* plain = dedup == nullptr ? draft.plain_record() : nullptr;
  if (write.verdict.ok() && plain == nullptr && !draft.empty()) {
    draft.Encode();
    const bool keeps =
        dedup != nullptr && dedup->outcome && dedup->outcome->popped;
    write.verdict = workspace.CheckRecordSize(
        draft.record().size() + (keeps ? dedup->outcome->tuple.size() : 0));
  }
  if (!write.verdict.ok()) draft.Clear();
  const bool changed = !draft.empty();
  const bool is_large =
      plain != nullptr && plain->value.size() >= LargeMemory::kBytesMin;
  if (changed &&
      (is_large || workspace.max_memory() != 0 || !log_.HasCapacity(true)) &&
      Lacks(workspace, is_large ? plain : nullptr, write))
    return;
  if (dedup != nullptr) {
    const std::string value = dedup->value(write.verdict, changed);
    if (changed || dedup->always)
      draft.Attach(dedup->key, value, dedup->expires_at);
  }
  if (draft.empty()) return;

  Write::Copies* const copies =
      write.copies && plain && plain->value.data() == write.copies->of
          ? write.copies.get()
          : nullptr;
  LogRing::Draft* const copy =
      copies && !copies->record.empty() ? &copies->record : nullptr;
  const uint64_t index =
      plain ? log_.Append(*plain, write.scope.gate, copy)
            : log_.Append({.type = RecordType::kBatch, .value = draft.record()},
                          write.scope.gate);
  if (index == 0) {
    write.verdict = GateClosedError();
    return;
  }
  draft.Apply(data_, index, copies ? &copies->cell : nullptr);
  if (write.scope.from_source) memory_.AcceptSurplus();
  write.appended = true;
  if (changed) write.index = index;
  if (dedup != nullptr) dedup->index = index;
}

[[gnu::noinline]] bool WritePath::Lacks(Workspace& workspace,
                                        const RecordView* large,
                                        Write& write) const {
  const Draft& draft = workspace.draft();
  const MemoryNeed need =
      workspace.max_memory() == 0 ? MemoryNeed{} : workspace.Need();
  const bool lacks_disk =
      !log_.HasCapacity(true) && log_.HasCapacity(false) && draft.Adds();
  const bool lacks_copies = large != nullptr && write.copies == nullptr &&
                            draft.IsBorrowed(large->value);
  if (memory_.Fits(need) && !lacks_disk && !lacks_copies) return false;

  write.lack = std::make_unique<Write::Lack>(Write::Lack{draft.Adds(), need});
  if (lacks_copies) write.lack->large = *large;
  const DatabaseNumbers numbers(workspace.locks().at().MapBytes());
  for (const Draft::Change& change : draft.changes()) {
    if (!IsHidden(change.effect.database))
      write.lack->keys.push_back(
          {static_cast<uint8_t>(numbers.Logical(change.effect.database)),
           std::string(change.effect.key),
           GrowsCollection(workspace.draft(), change)});
  }
  return true;
}

absl::Status WritePath::Provide(Write& write, absl::Span<const KeyName> keys,
                                const Deadline& deadline) {
  const std::unique_ptr<Write::Lack> lack = std::move(write.lack);
  if (absl::Status s = memory_.Admit(deadline.at(), lack->adds); !s.ok())
    return s;
  std::vector<KeyName> exempt(keys.begin(), keys.end());
  absl::flat_hash_set<std::pair<int, std::string_view>> collections;
  for (const Write::Lack::Key& key : lack->keys) {
    exempt.push_back({key.name, key.database});
    if (key.grows) collections.emplace(key.database, key.name);
  }
  // First, so that the copies can use the memory of the keys that it evicts.
  absl::Status freed = memory_.EvictFor(lack->need, exempt, deadline.at());
  // A collection that has grown to fill the store is evicted like any key, and the next
  // attempt finds it missing. Otherwise it would refuse elements for ever.
  if (ReasonIn(freed) == Reason::kOutOfMemory && !collections.empty()) {
    std::erase_if(exempt, [&](const KeyName& key) {
      return collections.contains({key.database, key.name});
    });
    freed = memory_.EvictFor(lack->need, exempt, deadline.at());
  }
  if (ReasonIn(freed) == Reason::kOutOfMemory) memory_.CountRefusal();
  if (!freed.ok()) return freed;
  if (std::optional<RecordView>& large = lack->large) {
    large->key = lack->keys[0].name;
    write.copies = std::make_unique<Write::Copies>(Write::Copies{
        large->value.data(),
        LogRing::IsLarge(*large) ? log_.Draft(*large) : LogRing::Draft(),
        data_.Draft(*large)});
  }
  return absl::OkStatus();
}

bool WritePath::ExpireFields(const KeyName& hash) {
  internal::Outcome outcome;
  return Execute({.rule = kTimerRule, .key = hash}, outcome, {}, {}, nullptr)
             .value_or(0) != 0;
}

absl::StatusOr<uint64_t> WritePath::AppendEmpty(MonoTime deadline) {
  if (absl::Status s = memory_.Admit(deadline, /*adds=*/false); !s.ok())
    return s;
  const uint64_t index = log_.Append({.type = RecordType::kBatch});
  if (index == 0) return GateClosedError();
  log_.Announce();
  return index;
}

}  // namespace vigil::engine
