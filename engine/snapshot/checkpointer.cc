#include "engine/snapshot/checkpointer.h"

#include <algorithm>
#include <string>

#include "absl/time/clock.h"
#include "engine/base/out_of_memory.h"
#include "engine/snapshot/snapshot_iterator.h"

namespace vigil::engine {
namespace {

// How often the disk budget is checked. The check runs even without writes: the data may have
// shrunk after a FLUSHDB, and other programs may have filled the volume.
constexpr absl::Duration kBudgetCheckPeriod = absl::Seconds(30);
// The shorter period that applies while writers wait for disk space to be freed.
constexpr absl::Duration kBudgetCheckPeriodWhileLow = absl::Milliseconds(250);

}  // namespace

void Checkpointer::Start() {
  log_.quota().OnWanted([this] { worker_.Wake(); });
  const MutexLock turn(turn_);
  budget_.Enforce();
  ScheduleBudgetCheck();
}

void Checkpointer::Stop() {
  stopping_ = true;
  worker_.Stop();
}

void Checkpointer::Tick() {
  const bool due = SystemClock().Mono() >= next_check_.load() && CheckMayWrite().ok();
  if (due) {
    worker_.Wake();
  } else {
    worker_.Retry();
  }
}

Checkpointer::Suspension Checkpointer::Suspend() {
  ++suspensions_;
  const MutexLock running_one_has_ended(turn_);
  // Check the disk budget as soon as the suspension ends, because the log may have been replaced.
  next_check_ = MonoTime{};
  return Suspension(this);
}

MonoTime Checkpointer::Run() {
  // If a requested checkpoint fails, keep the request for the next run. CheckAndSnapshot() has
  // already reported any storage failure to Log::Fail().
  const bool demanded = requested_.exchange(false);
  if (!CheckAndSnapshot(demanded).ok() && demanded) requested_ = true;
  return Worker::kIdle;
}

absl::Status Checkpointer::RunOnce() { return CheckAndSnapshot(/*demanded=*/true); }

void Checkpointer::ScheduleBudgetCheck() {
  const absl::Duration pause =
      budget_.plan().missing > 0 ? kBudgetCheckPeriodWhileLow : kBudgetCheckPeriod;
  next_check_ = SystemClock().Mono() + std::min(period_, pause);
}

absl::Status Checkpointer::CheckMayWrite() const {
  if (!log_.healthy()) return log_.health();
  if (stopping_) return absl::CancelledError("the engine is closing");
  if (suspensions_ == 0 && !data_.unloaded()) return absl::OkStatus();
  return absl::UnavailableError(
      "this node is replacing its data by its master's; no checkpoint was written");
}

absl::Status Checkpointer::CheckAndSnapshot(bool demanded) {
  const MutexLock turn(turn_);
  if (absl::Status s = CheckMayWrite(); !s.ok()) return s;
  if (absl::Status s = Stored(budget_.Renew()); !s.ok()) return s;
  ScheduleBudgetCheck();
  if (budget_.plan().held && !demanded) return absl::OkStatus();
  const StoredSnapshot present = storage_.snapshot();
  // Use the absolute value of the snapshot's age, because the clock may have been set back.
  const bool is_old = absl::AbsDuration(absl::Now() - present.stored_at) >= period_;
  if (log_.last_index() == present.begin_index || !(demanded || is_old || budget_.plan().due))
    return absl::OkStatus();
  if (!budget_.plan().fits) {
    return absl::ResourceExhaustedError(
        "the volume of data_dir is too full for a checkpoint; free some space, or delete keys");
  }
  budget_.BeginSnapshot();
  absl::Status written =
      CatchOutOfMemory([&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return WriteSnapshot(demanded); });
  budget_.EndSnapshot();
  if (!written.ok()) Stored(storage_.DropStaging()).IgnoreError();
  written.Update(Stored(budget_.Renew()));
  ScheduleBudgetCheck();
  return written;
}

absl::Status Checkpointer::WriteSnapshot(bool demanded) {
  // A SnapshotCache lets concurrent iterators reuse each other's encoded chunks. Use a private
  // cache, because the chunks of a full sync must fit into replication messages, and ours need not.
  SnapshotCache unshared;
  SnapshotIterator entries(data_, log_, unshared, /*resume=*/std::nullopt);
  absl::Status s = Stored(storage_.BeginStaging(entries.begin_index(), entries.hash_seed()));
  while (s.ok() && !entries.done()) {
    const std::string blob = entries.Next(kSnapshotBlobBytes);
    s = CheckMayWrite();
    if (s.ok()) s = Stored(storage_.StageEntries(blob));
    if (s.ok()) s = Stored(budget_.OnSnapshotGrew(blob.size()));
  }
  if (!s.ok()) return s;
  // Before committing, wait until every record that the snapshot may reflect is on disk. Waiting
  // for last_index() suffices. Only a replica applies records above that index, and it persists
  // them first.
  const uint64_t end_index = log_.visible_index();
  if (s = log_.AwaitPersisted(log_.last_index()); !s.ok()) return s;
  if (!demanded) {
    if (s = Stored(budget_.Renew()); !s.ok()) return s;
    if (budget_.plan().held) return absl::AbortedError("a flush has arrived during the snapshot");
  }
  return Stored(storage_.CommitCheckpoint(end_index));
}

absl::Status Checkpointer::Stored(const absl::Status& result) {
  if (!result.ok() && !absl::IsResourceExhausted(result)) log_.Fail(result);
  return result;
}

}  // namespace vigil::engine
