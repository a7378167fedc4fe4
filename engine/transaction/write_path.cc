// RunSteps() drives a write through its steps: admit, lock, decide, make room, append and apply
// (see the picture in write_path.h). A write is either one command, or a transaction *body*, which
// is a callback of the application. Its pending changes are called the *draft*. A write that may be
// resent also logs a *dedup entry*, by which the master recognises it the second time.
#include "engine/transaction/write_path.h"

#include <memory>
#include <new>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/reason.h"
#include "engine/log/log.h"
#include "engine/transaction/memory_limit.h"
#include "engine/transaction/room.h"
#include "engine/transaction/running_bodies.h"
#include "engine/transaction/transaction.h"
#include "engine/transaction/value_copies.h"
#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

// A write is retried if other writers took the memory that was freed for it. It gets at least this
// many retries, whatever its deadline is.
constexpr int kRetriesMin = 16;

absl::Status RetriesTimedOut() {
  return BackPressureError(
      "the write was retried until its time-out, because other writers took the freed memory each "
      "time");
}

absl::Status RevokedError() {
  return absl::UnavailableError(
      "the transaction kept its keys locked for so long that this node counted as down; nothing "
      "was applied. Make it shorter, or raise its busy_after");
}

[[gnu::noinline]] absl::Status ExternalReplicaError() {
  return WithReason(
      Reason::kExternalReplica,
      absl::UnavailableError(
          "the store follows another system, and takes no writes until it is promoted"));
}

// Returns kAborted if a failover or a swap of databases has invalidated the versions that the
// caller has read.
[[gnu::noinline]] absl::Status CheckReadPoint(const TransactionScope& scope,
                                              const LockPlan& locks) {
  if (scope.lost) {
    return absl::AbortedError("a failover has lost what the caller had read; nothing was applied");
  }
  if (StateOf(locks.Find(kOwnDatabase, kMapKey).stored.cell).version <= scope.read_at)
    return absl::OkStatus();
  return absl::AbortedError("the databases were swapped meanwhile");
}

absl::StatusOr<uint64_t> IndexOrError(uint64_t index, const absl::Status& write_status) {
  if (!write_status.ok()) return write_status;
  return index;
}

}  // namespace

struct WritePath::Decision {
  static Decision Refusal(absl::Status why) { return {std::move(why), true}; }

  absl::Status write_status;
  // True if the write was rejected in a way that must not be remembered: no dedup entry is logged,
  // so a resent write is judged anew. If false, an error in `write_status` is the write's final
  // result, and the dedup entry may store it as the answer to a resent write.
  bool refused = false;
};

// The state of one write, across all its attempts. CommandWrite and BodyWrite add RunRules(), which
// collects the pending changes in the draft.
struct WritePath::Write {
  // Notifies the timer that the write is about to wait.
  void MayBeSlow() const {
    if (timer != nullptr) timer->MayBeSlow();
  }
  // Returns false for a read, and for a replica's transaction whose changes go to the master. Both
  // end after Decide().
  bool commits() const { return scope.mode == TransactionScope::Mode::kWrite; }
  // Returns the only change of `draft` if it can be logged as a record by itself, which is cheaper
  // than a batch. Otherwise returns null.
  const RecordView* PlainRecord(const Draft& draft) const {
    return dedup == nullptr ? draft.plain_record() : nullptr;
  }
  // Copying a large value under the shard locks would stall other writers. So a command unlocks,
  // copies the value, and runs again. Returns true if that may still be needed. Always false for a
  // transaction body, which copies under the locks.
  bool MayCopy() const { return value_bytes >= LargeMemory::kBytesMin && copies == nullptr; }
  LargeValues ValuesToCopy(const Draft& draft) const {
    return MayCopy() ? LargeValues::Borrowed(draft, PlainRecord(draft)) : LargeValues{};
  }

  const TransactionScope& scope;
  const Deadline& deadline;
  DedupEntry* const dedup;
  absl::Span<const KeyName> keys = scope.keys;
  bool all_keys = scope.all_keys;
  OperationTimer* timer = nullptr;  // `timer` and `value_bytes` are set only for a command.
  size_t value_bytes = 0;
  std::unique_ptr<ValueCopies> copies = nullptr;
  bool appended = false;
};

WritePath::WritePath(const WriteLimits& limits, DataSet& data, Log& log, MemoryLimit& memory,
                     RunningBodies& bodies, Stats& stats, const Clock& clock)
    : limits_(limits),
      data_(data),
      log_(log),
      memory_(memory),
      bodies_(bodies),
      stats_(stats),
      clock_(clock),
      not_applied_(WithReason(
          Reason::kOutOfMemory,
          absl::ResourceExhaustedError("the process is out of memory; nothing was applied. Set "
                                       "max_memory, or raise the limit of the process"))),
      outcome_unknown_(absl::DeadlineExceededError(
          "the process ran out of memory while the write was applied, so this node has failed. It "
          "is unknown whether the write will be kept")) {}

template <typename KindOfWrite>
absl::StatusOr<uint64_t> WritePath::Run(KindOfWrite& write) {
  try {
    return RunSteps(write);
  } catch (const std::bad_alloc&) {
    return OutOfMemory(write);
  }
}

[[gnu::noinline]] absl::Status WritePath::OutOfMemory(const Write& write) const {
  return write.appended && data_.torn() ? outcome_unknown_ : not_applied_;
}

template <typename KindOfWrite>
absl::StatusOr<uint64_t> WritePath::RunSteps(KindOfWrite& write) {
  // Notify the log's readers of the new record only on return, so that the threads which wake up do
  // not find the shards still locked.
  const absl::Cleanup announce = [&] {
    if (write.appended) log_.Announce(write.scope.manual_flush);
  };
  if (absl::Status s = Admit(write); !s.ok()) return s;
  for (int retries = 0;; ++retries) {
    std::optional<Room> room;
    {
      Transaction transaction(
          {write.scope, limits_.get(), stats_, clock_, memory_.max_memory(), log_.last_index()},
          data_, write.keys, write.all_keys, memory_);
      const absl::Cleanup unlock = [&] { transaction.locks().Unlock(); };
      if constexpr (std::is_same_v<KindOfWrite, BodyWrite>) {
        for (const size_t shard : write.scope.more_shards) transaction.locks().AddShard(shard);
      }
      Lock(write, transaction.locks());

      auto [write_status, refused] = Decide(write, transaction);
      if (refused) return std::move(write_status);
      if (!write.commits()) return IndexOrError(0, write_status);
      if (write_status.ok()) write_status = Encode(write, transaction);
      if (!write_status.ok()) transaction.draft().Clear();

      if (Fits(write, transaction)) return Commit(write, transaction.draft(), write_status);
      room.emplace(transaction, write.ValuesToCopy(transaction.draft()));
    }
    if (absl::Status s = MakeRoom(write, *room, retries); !s.ok()) return s;
  }
}

// --- Admit

// Waits while there is back-pressure. A nearly full disk blocks only writes that add data, and it
// is not known yet whether this write does. So Fits() checks for that case later.
absl::Status WritePath::Admit(Write& write) {
  if (!write.commits() || memory_.Admits(/*adds=*/false)) return absl::OkStatus();
  return AwaitAdmission(write);
}

[[gnu::noinline]] absl::Status WritePath::AwaitAdmission(Write& write) {
  write.MayBeSlow();
  return memory_.Admit(write.deadline.at(), /*adds=*/false);
}

// --- Lock

void WritePath::Lock(Write& write, LockPlan& locks) {
  if (write.dedup != nullptr) locks.AddOwn(write.dedup->key);
  if (write.scope.read_at != 0) locks.AddOwn(kMapKey);
  locks.Lock(/*on_wait=*/[&write] { write.MayBeSlow(); });
}

// --- Decide

template <typename KindOfWrite>
WritePath::Decision WritePath::Decide(KindOfWrite& write, Transaction& transaction) {
  const LockPlan& locks = transaction.locks();
  if (write.dedup != nullptr) {
    const KeyRef entry = locks.Find(kOwnDatabase, write.dedup->key);
    if (absl::Status s = write.dedup->check(transaction.Read(entry)); !s.ok())
      return Decision::Refusal(s);
  }
  if (data_.is_external_replica() && write.commits() && !write.scope.from_source)
    return Decision::Refusal(ExternalReplicaError());
  if (write.scope.read_at != 0) {
    if (absl::Status s = CheckReadPoint(write.scope, locks); !s.ok()) return {s};
  }
  return write.RunRules(transaction);
}

// Encodes the record and checks its size. This runs before room is made, so that a write that is
// too large evicts nothing.
absl::Status WritePath::Encode(const Write& write, Workspace& workspace) {
  Draft& draft = workspace.draft();
  if (write.PlainRecord(draft) != nullptr || draft.empty()) return absl::OkStatus();
  if (draft.logged_bytes() < LogRing::kChunkBytes) {
    draft.Encode();
  } else {
    draft.EncodeWithGaps();
  }
  const internal::Outcome* const outcome = write.dedup == nullptr ? nullptr : write.dedup->outcome;
  const size_t kept = outcome && outcome->popped ? outcome->tuple.size() : 0;
  return workspace.CheckRecordSize(draft.record_bytes() + kept);
}

// --- Make room

bool WritePath::Fits(const Write& write, Workspace& workspace) const {
  const Draft& draft = workspace.draft();
  if (draft.empty()) return true;
  if (workspace.max_memory() != 0 &&
      !(memory_.Fits(workspace.Need()) && memory_.Fits(workspace.NeedOfQueues())))
    return false;
  const bool volume_is_low = !log_.HasCapacity(/*adds=*/true) && log_.HasCapacity(/*adds=*/false);
  if (volume_is_low && draft.Adds()) return false;
  return !write.MayCopy() || write.ValuesToCopy(draft).values.empty();
}

[[gnu::noinline]] absl::Status WritePath::MakeRoom(Write& write, const Room& room, int retries) {
  write.MayBeSlow();
  const MonoTime deadline = write.deadline.at();
  if (absl::Status s = room.Make(memory_, write.keys, deadline); !s.ok()) return s;
  if (room.has_large_values()) write.copies = room.CopyLargeValues(log_, data_);
  if (retries >= kRetriesMin && clock_.Mono() >= deadline) return RetriesTimedOut();
  return absl::OkStatus();
}

// --- Append and apply

// Appends the draft to the log, and applies it. If `write_status` is an error, the draft is empty,
// and at most the dedup entry (which detects a repeated write) is logged.
absl::StatusOr<uint64_t> WritePath::Commit(Write& write, Draft& draft,
                                           const absl::Status& write_status) {
  const bool changes = !draft.empty();
  DedupEntry* const dedup = write.dedup;
  if (dedup != nullptr) {
    const std::string value = dedup->value(write_status, changes);
    if (changes || dedup->always) draft.Attach(dedup->key, value, dedup->expires_at);
  }
  // With nothing to log, return the result. But fail if the data set has dropped its keys after a
  // failed allocation, because the result may then be wrong.
  if (draft.empty()) return data_.torn() ? OutOfMemory(write) : IndexOrError(0, write_status);

  const uint64_t index = Append(write, draft);
  if (index == 0) return GateClosedError();
  Apply(write, draft, index);
  if (dedup != nullptr) dedup->index = index;
  return IndexOrError(changes ? index : 0, write_status);
}

// Returns the index of the record, or 0 if the log accepts no writes (its gate is closed).
uint64_t WritePath::Append(Write& write, const Draft& draft) {
  if (write.copies != nullptr || draft.has_gaps()) return AppendCopies(write, draft);
  if (const RecordView* const plain = write.PlainRecord(draft))
    return log_.Append(*plain, write.scope.gate);
  return log_.Append({.type = RecordType::kBatch, .value = draft.record()}, write.scope.gate);
}

[[gnu::noinline]] uint64_t WritePath::AppendCopies(Write& write, const Draft& draft) {
  if (write.copies == nullptr) write.copies = std::make_unique<ValueCopies>(log_, data_);
  const RecordView record = write.copies->Complete(draft, write.PlainRecord(draft));
  return log_.Append(record, write.scope.gate, write.copies->record());
}

void WritePath::Apply(Write& write, Draft& draft, uint64_t index) {
  write.appended = true;
  data_.MustFinish(
      [&] { draft.Apply(data_, index, write.copies ? write.copies->cells() : nullptr); });
  if (write.scope.from_source) memory_.AcceptSurplus();
}

// --- A command

struct WritePath::CommandWrite : Write {
  Decision RunRules(Transaction& transaction) {
    transaction.draft().Borrow(call.command.value);
    return {Invocation::Run(call, transaction, *timer, outcome)};
  }

  const RuleCall& call;
  internal::Outcome& outcome;
};

// Function calls would be a large part of the cost of a small write. So all steps are inlined here,
// except for the rare ones, which are marked noinline.
[[gnu::flatten]] absl::StatusOr<uint64_t> WritePath::Execute(const internal::Command& command,
                                                             internal::Outcome& outcome,
                                                             const TransactionScope& scope,
                                                             const Deadline& deadline,
                                                             DedupEntry* dedup) {
  RuleCall call(command);
  if (absl::Status s = call.Decode(limits_.get()); !s.ok()) return s;
  OperationTimer timer = call.StartTimer(stats_, clock_);
  if (timer.sampled() && call.rule->has(Rule::kKeyless) && !call.keys.empty()) {
    // Sample a random key, because a caller may write the same list of keys again and again.
    const KeyName& one = call.keys[static_cast<size_t>(clock_.Mono().ns) % call.keys.size()];
    stats_.hot.Sample(static_cast<uint8_t>(one.database), one.name);
  }
  CommandWrite write{{.scope = scope,
                      .deadline = deadline,
                      .dedup = dedup,
                      .keys = call.keys,
                      .all_keys = call.all_keys,
                      .timer = &timer,
                      .value_bytes = command.value.size()},
                     call,
                     outcome};
  return Run(write);
}

// --- A transaction's body

class WritePath::BodyWrite final : public Write, Transaction::Committer {
 public:
  BodyWrite(WritePath& path, TransactionBody body, const TransactionScope& within,
            const Deadline& until, DedupEntry* entry)
      : Write{within, until, entry}, path_(path), body_(body) {}

  Decision RunRules(Transaction& transaction) {
    const RunningBodies::Run run(path_.bodies_, transaction.locks().shards(), scope.busy_after);
    run_ = &run;
    transaction.set_committer(this);
    absl::Status returned = body_(&transaction);
    // Refuse the commit if the body ran so long that the watchdog revoked it. The group may have
    // another master by now, even though this node's log still accepts writes.
    if (returned.ok() && commits() && run.revoked()) return Decision::Refusal(RevokedError());
    // Prefer the transaction's error, because it is the likely cause of the body's error.
    if (!transaction.status().ok()) return {transaction.status()};
    return {std::move(returned)};
  }

  std::optional<uint64_t> CommitAndContinue(Transaction& transaction) override {
    if (run_->revoked()) return std::nullopt;
    return path_.CommitAndContinue(*this, transaction);
  }

 private:
  WritePath& path_;
  const TransactionBody body_;
  const RunningBodies::Run* run_ = nullptr;  // Valid only while the body runs.
};

absl::StatusOr<uint64_t> WritePath::Transact(const TransactionScope& scope, TransactionBody body,
                                             const Deadline& deadline, DedupEntry* dedup) {
  BodyWrite write(*this, body, scope, deadline, dedup);
  return Run(write);
}

// Commits the changes of a body that is still running, without releasing its locks. Returns nullopt
// on an error, if another thread waits for a shard, or if the commit would have to wait or evict.
// The body then returns, and RunSteps() handles the uncommitted changes.
[[gnu::flatten]] std::optional<uint64_t> WritePath::CommitAndContinue(Write& write,
                                                                      Transaction& transaction) {
  if (data_.contended() || data_.torn() || !transaction.status().ok()) return std::nullopt;
  uint64_t index = 0;
  if (Draft& draft = transaction.draft(); !draft.empty()) {
    if (!memory_.Admits(/*adds=*/false) || !Fits(write, transaction)) return std::nullopt;
    transaction.Fail(Encode(write, transaction));
    if (!transaction.status().ok()) return std::nullopt;
    index = Append(write, draft);
    if (index == 0) {
      transaction.Fail(GateClosedError());
      return std::nullopt;
    }
    Apply(write, draft, index);
    write.copies = nullptr;
  }
  transaction.Reset();
  return index;
}

// --- The engine's own writes

bool WritePath::ExpireFields(const KeyName& hash) {
  internal::Outcome outcome;
  return Execute({.rule = kTimerRule, .key = hash}, outcome).value_or(0) != 0;
}

absl::StatusOr<uint64_t> WritePath::AppendEmpty(MonoTime deadline) {
  if (absl::Status s = memory_.Admit(deadline, /*adds=*/false); !s.ok()) return s;
  const uint64_t index = log_.Append({.type = RecordType::kBatch});
  if (index == 0) return GateClosedError();
  log_.Announce();
  return index;
}

}  // namespace vigil::engine
