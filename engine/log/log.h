// Log: the sequenced log of one node, its watermarks, and the gate for writers.
//
//   writers ─▶ Append ─▶ [ ring ] ─▶ LogWriter ─▶ MarkPersisted ─▶ Syncer ─▶ MarkDurable
//                           └──────▶ Read (replica feeds)
//
// While the gate is closed, no writer may append. It is checked under the lock
// that assigns indexes, so no writer gets one after CloseGate(). While
// log_memory_bytes of the log are not persisted, writers wait in Admit(),
// before they lock a shard. So the unpersisted log exceeds that limit by at
// most one record per writer. They also wait while the log on disk is at its
// limit (log_quota.h), and during a shortage of the storage (shortage.h).
//
// All writers wait for the lock that assigns indexes. So a large record is
// copied before it is taken, and old chunks are freed after it is released.
//
// Thread-safety: thread-safe. Nothing here touches a disk.
#ifndef VIGIL_ENGINE_LOG_LOG_H_
#define VIGIL_ENGINE_LOG_LOG_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/fair_mutex.h"
#include "engine/concurrency/limit.h"
#include "engine/concurrency/signal.h"
#include "engine/concurrency/wait_meter.h"
#include "engine/concurrency/worker.h"
#include "engine/log/log_quota.h"
#include "engine/log/log_ring.h"
#include "engine/log/sync_waiters.h"
#include "engine/log/watermarks.h"
#include "engine/memory/large_memory.h"
#include "engine/record/record.h"
#include "engine/storage/shortage.h"
#include "engine/storage/storage.h"
#include "vigil/status.h"

namespace vigil::engine {

inline absl::Status GateClosedError() {
  return absl::FailedPreconditionError("this node is not the master");
}

class Log {
 public:
  using Mark = Watermarks::Mark;

  // All records in `ring` count as durable. `memory_only`: so does every new
  // record at once. `continue_in_memory`: writers are still admitted after the
  // storage has failed; what they write is then in memory only. `memory`: for
  // the chunks; may be null. `shrinks`: Shrink() and FitTo() have an effect. `shortage` is the
  // storage's, or null.
  Log(LogRing ring, size_t memory_bytes, bool memory_only, bool continue_in_memory = false,
      std::shared_ptr<LargeMemory> memory = nullptr, bool shrinks = false,
      Shortage* shortage = nullptr);

  // --- Writers.
  // Back-pressure: waits until HasCapacity(). kFailedPrecondition: the gate is
  // closed.
  // kInternal: the storage failed. kResourceExhausted: `deadline` passed.
  // kCancelled: EndWaits() was called.
  // Unless the write `adds` nothing to the data, it also waits while the volume
  // is low.
  absl::Status Admit(MonoTime deadline, bool adds = true);
  // Whether Admit() is sure to return OK at once.
  bool Admits(bool adds) const { return gate_open_ && !ending_ && accepts() && HasCapacity(adds); }
  // Makes Admit() fail from now on, also for the writers that are
  // waiting in it.
  void EndWaits();
  // Whether Admit() is sure to return without waiting.
  bool HasCapacity(bool adds = false) const {
    return (unpersisted_bytes_ < memory_bytes_ && !quota_.exhausted() && !HeldByShortage(adds)) ||
           failed_;
  }
  // Memory for the key and value of a large record, for Append(). First drops the old
  // records that it is going to displace, so that they are not in memory together.
  LogRing::Draft Draft(size_t bytes);
  // Appends `record` and returns its index. Returns 0 if the gate is
  // closed, or if gate() is not `gate`; 0 matches any generation. `draft`: a
  // copy of the record's key and value, if the caller has made one.
  uint64_t Append(const RecordView& record, uint64_t gate = 0, LogRing::Draft* draft = nullptr);
  // Likewise, and stores the index in `told` before any later record gets one.
  uint64_t AppendAndTell(const RecordView& record, uint64_t gate, std::atomic<uint64_t>& told);
  // Wakes the threads that wait for new records. Call it after Append(), when
  // no shard is locked any more. `manual_flush`: but not the log writer, because the
  // caller is going to persist them. One locked instruction, unless it wakes a thread.
  void Announce(bool manual_flush = false);
  // Wakes the log writer before its poll interval ends.
  void PersistNow();

  // --- The follower: the one thread that sleeps on progress().
  // The next record, or WakeFollower(), moves progress(), once. After this call
  // the follower must look at appended() again.
  void ArmFollower() { follower_armed_ = true; }
  void WakeFollower() {
    if (follower_armed_ && follower_armed_.exchange(false)) progress_signal_.Notify();
  }
  // progress() moves with persisted_index until that has reached `index`; at once
  // if it has.
  void WakeOnPersisted(uint64_t index);

  // --- The gate.
  uint64_t OpenGate(const std::vector<RecordView>& markers);
  uint64_t CloseGate();
  bool gate_open() const { return gate_open_; }
  // The generation of the gate: it grows whenever the gate opens. Never 0.
  uint64_t gate() const { return gate_; }

  // --- The replica's side. REQUIRES: the gate is closed, and the whole
  // log is persisted.
  // Call it before records up to `index` are applied that are not in the log
  // yet.
  void MarkVisible(uint64_t index) { marks_.SetVisible(index); }
  // Waits while the quota is exhausted, but no longer than `patience`.
  void AwaitQuota(absl::Duration patience);
  // Appends `records`, which the storage already holds: they are persisted, and
  // durable if `durable`.
  void AppendPersisted(const std::vector<EncodedRecord>& records, bool durable);
  // Starts the log of another data set, which has replaced the present one. All
  // of it is durable.
  void Replace(LogRing ring);
  // The records in memory up to `last`.
  LogRing RingUpTo(uint64_t last) const;

  // --- Workers.
  // The next records for the disk; empty if all are persisted or the
  // storage failed.
  LogSlice Unpersisted(size_t bytes_max) const;
  void MarkPersisted(const LogSlice& slice);
  // Drops the records up to `index` from memory, as far as they are persisted.
  void Shrink(uint64_t index);
  bool is_on_disk() const { return !memory_only_ && !failed_; }
  // Keeps no more in memory from now on than twice the data. A replica that needs more reads it
  // from disk, or gets a full sync, which is then the shorter way.
  void FitTo(size_t data_bytes);
  Mark persisted_mark() const;
  void MarkDurable(const Mark& mark);
  // Like persisted_mark() and MarkDurable(), around a sync. But of the threads
  // in sync_waiters(), EndSync() wakes only those that wait for this sync.
  Mark BeginSync();
  void EndSync(const Mark& mark);
  // LogQuota::Grant(), and wakes the writers that wait for it.
  void GrantQuota(int64_t warning, int64_t end);
  LogQuota& quota() { return quota_; }
  // The storage has failed. Only the first failure is kept. Wakes all
  // waiting threads. From now on writers are refused or, with
  // `continue_in_memory`, write to memory only.
  void Fail(const absl::Status& cause);
  // Likewise, and returns health().
  absl::Status FailWith(const absl::Status& cause);
  // An allocation has failed where nothing can be taken back. As Fail(), but no writer is admitted
  // again. It allocates nothing.
  void FailForLackOfMemory();

  // Waits until `index` is persisted, the storage fails, or `limit` is reached.
  absl::Status AwaitPersisted(uint64_t index, const Limit& limit = {});

  // --- Readers.
  uint64_t first_index() const;
  uint64_t visible_index() const { return marks_.visible(); }
  uint64_t last_index() const { return marks_.last(); }
  uint64_t persisted_index() const { return marks_.persisted(); }
  uint64_t durable_index() const { return marks_.durable(); }
  size_t bytes() const;
  // Bytes of all records appended by writers since the start, dropped
  // ones included.
  uint64_t appended_bytes() const { return appended_bytes_; }
  bool healthy() const { return !failed_; }
  // Whether Fail() was called. A lack of memory is no failure of the storage.
  bool storage_failed() const { return storage_failed_; }
  // Whether the state of the storage allows writes.
  bool accepts() const { return !failed_ || continue_in_memory_; }
  // OK, or why the storage failed.
  absl::Status health() const;
  // OK, or what the storage lacks for the time being.
  absl::Status shortage() const;
  BackPressureStatus back_pressure() const;  // of Admit
  // The records from `from` on, about `bytes_max`; empty if `from` is
  // not in memory.
  LogSlice Read(uint64_t from, size_t bytes_max) const;
  // Likewise, but nullopt if record `from` has left memory or is larger than
  // `bytes_max`, and empty if it does not exist yet.
  std::optional<LogSlice> ReadRecent(uint64_t from, size_t bytes_max) const;

  Signal& appended() const { return appended_; }
  // Who is woken when there are records to persist; may be null. Not by
  // AppendPersisted(), so a replica has no such thread.
  // REQUIRES: no other thread appends meanwhile.
  void set_writer(Worker* writer) { writer_ = writer; }
  // Announce() wakes it only once after each call of this, which it makes before
  // it looks for records.
  void RearmWriter() { writer_armed_ = true; }
  Signal& persist_requested() const { return persist_requested_; }
  // Moves when persisted_index, durable_index or health changes, and when the
  // gate closes. Does not move in AppendPersisted(), whose caller knows of the
  // change, nor without a storage, where nobody waits for it.
  Signal& persisted() const { return persisted_signal_; }
  // Likewise, for the follower. It moves with persisted_index only on request.
  Signal& progress() const { return progress_signal_; }
  // Moves with durable_index and health, but not with persisted_index, so that
  // threads which wait for a sync are not woken in vain.
  Signal& durable() const { return durable_signal_; }
  // For writers that each wait until their own index is durable.
  SyncWaiters& sync_waiters() const { return sync_waiters_; }

 private:
  // With continue_in_memory_, writers use the log in memory to its end.
  bool HeldByShortage(bool adds) const {
    return shortage_ != nullptr && !continue_in_memory_ &&
           (adds ? shortage_->any() : shortage_->blocked());
  }
  absl::Status WhyNoCapacity() const;
  void WakeWriter();
  void NotifyAll();
  void AnnounceFailure();
  // Records up to here need not stay in memory for the disk.
  uint64_t droppable_index() const { return failed_ ? last_index() : persisted_index(); }
  bool SetDurable(const Mark& mark);
  uint64_t AppendLarge(const RecordView& record, uint64_t gate);
  uint64_t AppendLocked(const RecordView& record, LogRing::Draft* draft)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const size_t memory_bytes_;
  const bool memory_only_;
  std::atomic<bool> continue_in_memory_;
  const bool shrinks_;
  const std::shared_ptr<LargeMemory> memory_;
  Shortage* const shortage_;
  const absl::Status out_of_memory_;

  mutable FairMutex mu_;
  LogRing ring_ ABSL_GUARDED_BY(mu_);
  size_t kept_bytes_ ABSL_GUARDED_BY(mu_) = memory_bytes_;  // of persisted records
  absl::Status health_ ABSL_GUARDED_BY(mu_);

  // Written under mu_, read without it.
  std::atomic<bool> gate_open_{false};
  std::atomic<uint64_t> gate_{1};
  std::atomic<bool> failed_{false};
  std::atomic<bool> storage_failed_{false};
  Watermarks marks_;
  std::atomic<size_t> unpersisted_bytes_{0};
  std::atomic<uint64_t> appended_bytes_{0};
  LogQuota quota_;
  // Also written without mu_.
  std::atomic<bool> writer_armed_{true};
  std::atomic<bool> follower_armed_{false};
  std::atomic<uint64_t> wake_up_to_{0};  // of WakeOnPersisted()
  std::atomic<bool> ending_{false};
  std::atomic<uint64_t> refused_{0};
  WaitMeter delays_;

  mutable Signal appended_;
  std::atomic<Worker*> writer_{nullptr};
  mutable Signal persist_requested_;
  mutable Signal persisted_signal_;
  mutable Signal progress_signal_;
  mutable Signal durable_signal_;
  mutable SyncWaiters sync_waiters_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_LOG_H_
