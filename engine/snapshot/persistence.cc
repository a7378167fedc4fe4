#include "engine/snapshot/persistence.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil::engine {

Persistence::Persistence(const EngineOptions& options, DataSet& data, Log& log, Storage* storage,
                         Logger logger)
    : log_(log),
      storage_(storage),
      logger_(std::move(logger)),
      opened_syncing_each_(options.fsync == Fsync::kAlways),
      syncs_each_write_(opened_syncing_each_) {
  if (storage == nullptr) return;
  blobs_.emplace(log, *storage);
  syncer_.emplace(log, *blobs_, *storage, options.fsync);
  checkpointer_.emplace(data, log, *storage, options.checkpoint_period, options.log_disk_bytes);
}

void Persistence::SetFsync(Fsync policy) {
  if (storage_ == nullptr || opened_syncing_each_) return;
  // The log writer need not be told of the change, because under Fsync::kAlways each write requests
  // its own sync.
  syncs_each_write_ = policy == Fsync::kAlways;
  syncer_->SetPolicy(policy);
}

void Persistence::Start() {
  if (storage_ == nullptr) return;
  syncer_->Start();
  log_writer_.emplace(log_, *blobs_, *syncer_, opened_syncing_each_);
  checkpointer_->Start();
}

void Persistence::Tick() {
  if (storage_ == nullptr) return;
  log_writer_->Tick();
  syncer_->Tick();
  checkpointer_->Tick();
}

void Persistence::Stop() {
  if (storage_ == nullptr) return;
  // 1. Stop the checkpointer while the log writer still runs: a checkpoint may
  // be waiting for it.
  checkpointer_->Stop();
  // 2. Persist the rest of the log, ...
  if (log_writer_) log_writer_->Stop();
  // 3. ... and sync it.
  syncer_->Stop();
  if (log_.healthy() && log_.durable_index() < log_.last_index()) {
    // Ignore a failure, because a caller that needed durability has waited for durable_index().
    syncer_->SyncNow().IgnoreError();
  }
  syncer_->TryFailureMark();
}

absl::Status Persistence::Persist(const Limit& limit) {
  // Before Start() there is no log writer, so write here. AwaitPersisted() reports any failure.
  if (!log_writer_ && blobs_) blobs_->WriteAll().IgnoreError();
  return log_.AwaitPersisted(log_.last_index(), limit);
}

absl::Status Persistence::PersistUnlessFull(const Limit& limit) {
  if (!log_writer_ || storage_->shortage() == nullptr) return Persist(limit);
  return AwaitLogWriter(log_.last_index(), limit);
}

absl::Status Persistence::PersistHere() {
  const uint64_t last = log_.last_index();
  if (log_writer_ && MayRunShort()) return AwaitLogWriter(last, {});
  if (blobs_) blobs_->WriteAll().IgnoreError();  // AwaitPersisted() reports any failure.
  if (syncs_each_write_) RequestSync(last);
  return log_.AwaitPersisted(last, {});
}

// Returns true if a write might block for lack of space or descriptors. Once begun, such a write
// cannot be abandoned (shortage.h).
bool Persistence::MayRunShort() {
  // Cache the result of the check, because a check may be a round trip to a file server. The
  // interval is too short for writes to use up the space that the storage keeps in reserve.
  constexpr absl::Duration kSpaceCheckInterval = absl::Milliseconds(1);
  const Shortage* const shortage = storage_->shortage();
  if (shortage == nullptr) return false;
  if (shortage->any()) return true;
  const MonoTime now = SystemClock().Mono();
  if (now < had_room_at_.load() + kSpaceCheckInterval) return false;
  if (storage_->IsLow()) return true;
  had_room_at_ = now;
  return false;
}

absl::Status Persistence::AwaitLogWriter(uint64_t index, const Limit& limit) {
  for (;;) {
    // Poll, because waiters are not woken when a shortage begins.
    const absl::Status persisted =
        log_.AwaitPersisted(index, {.deadline = SystemClock().Mono() + Shortage::kPollInterval});
    if (!absl::IsDeadlineExceeded(persisted)) return persisted;
    if (absl::Status s = limit.Check(); !s.ok()) return s;
    if (!storage_->shortage()->blocked()) continue;
    if (absl::Status lack = log_.shortage(); !lack.ok()) return lack;
  }
}

absl::Status Persistence::Sync() {
  if (storage_ == nullptr || syncer_->SyncNow().ok()) return absl::OkStatus();
  return log_.health();
}

void Persistence::RequestSync(uint64_t index) {
  if (storage_ != nullptr) syncer_->Request(index);
}

absl::Status Persistence::Checkpoint() {
  if (storage_ == nullptr) return absl::OkStatus();
  // Persist the log first. A checkpoint waits for that, and before Start() no thread would do it.
  if (absl::Status s = Persist(); !s.ok()) return s;
  return checkpointer_->RunOnce();
}

absl::StatusOr<LogSlice> Persistence::ReadLog(uint64_t from, size_t bytes_max) {
  if (from > log_.last_index()) return LogSlice{};
  LogSlice slice = log_.Read(from, bytes_max);
  if (slice.first != 0) return slice;
  if (storage_ != nullptr && from > unreadable_) return ReadStoredLog(from, bytes_max);
  return absl::OutOfRangeError(absl::StrCat("the log no longer has record ", from));
}

absl::StatusOr<LogSlice> Persistence::ReadStoredLog(uint64_t from, size_t bytes_max) {
  absl::StatusOr<LogSlice> read = storage_->ReadLog(from, bytes_max);
  if (read.ok() || absl::IsOutOfRange(read.status())) return read;
  // After an error, retry with only the first record, which may be intact.
  if (bytes_max > 1) return ReadStoredLog(from, 1);
  if (!warned_of_log_.exchange(true)) {
    LogMessage(logger_, LogSeverity::kWarning,
               absl::StrCat("record ", from,
                            " of the log on disk cannot be read. A replica that needs it gets a "
                            "full sync. Check the disk: ",
                            read.status().message()));
  }
  // Mark the record as unreadable only if it is damaged. Other errors may be transient.
  if (!absl::IsDataLoss(read.status())) return read;
  uint64_t before = unreadable_;
  while (before < from && !unreadable_.compare_exchange_weak(before, from)) {
  }
  if (from > storage_->checkpoint()) checkpointer_->Request();
  return ReadLog(from, bytes_max);
}

}  // namespace vigil::engine
