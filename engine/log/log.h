// Log holds the ordered records of one node, their watermarks (watermarks.h), and the write gate.
//
//   writers ─▶ Append ─▶ [ ring ] ─▶ LogWriter ─▶ MarkPersisted ─▶ Syncer ─▶ MarkDurable
//                           └──────▶ Read (replica feeds)
//
// While the *gate* is closed, no writer may append. The gate is checked under the lock that assigns
// indexes, so no writer gets an index after CloseGate().
//
// While log_memory_bytes of the log are not persisted, writers wait in Admit() before they lock a
// shard. So the unpersisted log exceeds that limit by at most one record per writer. Writers also
// wait while the log on disk is at its limit (log_quota.h), and while the storage lacks space or
// descriptors (shortage.h).
//
// All writers contend for the lock that assigns indexes. So a large record is copied before the
// lock is taken, and old chunks are freed after the lock is released.
//
// Thread-safety: thread-safe. Nothing here touches a disk.
#ifndef VIGIL_ENGINE_LOG_LOG_H_
#define VIGIL_ENGINE_LOG_LOG_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/fair_mutex.h"
#include "engine/concurrency/limit.h"
#include "engine/concurrency/mutex.h"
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

  // All records in `ring` count as durable. If `memory_only` is true, every new record counts as
  // durable at once. If `continue_in_memory` is true, writers are still admitted after the storage
  // has failed, and their records stay in memory only. `memory` allocates the ring's chunks, and
  // may be null. `shrinks` enables Shrink() and FitTo(). `shortage` belongs to the storage, and may
  // be null.
  Log(LogRing ring, size_t memory_bytes, bool memory_only, bool continue_in_memory = false,
      std::shared_ptr<LargeMemory> memory = nullptr, bool shrinks = false,
      Shortage* shortage = nullptr);

  // --- Writers.
  // Applies back-pressure by waiting until HasCapacity(). A write that `adds` data also waits while
  // disk space is low. Errors:
  //   kFailedPrecondition  the gate is closed
  //   kInternal            the storage has failed
  //   kResourceExhausted   `deadline` has passed
  //   kCancelled           EndWaits() was called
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
  // Allocates `bytes` for the key and value of a large record, to be passed to Append(). First
  // drops the old records that the new record will displace, which keeps the peak memory low.
  LogRing::Draft Draft(size_t bytes);
  // Appends `record` and returns its index. Returns 0 if the gate is closed, or if `gate` is
  // nonzero and differs from gate(). `draft` is null, or holds a copy of the record's key and
  // value.
  uint64_t Append(const RecordView& record, uint64_t gate = 0, LogRing::Draft* draft = nullptr);
  // Like Append(), but also stores the index in `assigned_index` before any later record is
  // appended. `gate` must not be 0.
  uint64_t AppendAndStoreIndex(const RecordView& record, uint64_t gate,
                               std::atomic<uint64_t>& assigned_index);
  // Wakes the threads that wait for new records. Call it after Append(), once no shard is locked.
  // If `manual_flush` is true, the caller will persist the records, so the log writer is woken only
  // if the log is full. Costs one atomic instruction unless it wakes a thread.
  void Announce(bool manual_flush = false);
  // Wakes the log writer before its poll interval ends.
  void PersistNow();

  // --- The follower. This is the one thread that waits on progress() in order to stream the log to
  // the replicas.
  // After ArmFollower(), the next record or WakeFollower() notifies progress() once. A record may
  // have arrived just before, so the follower must check appended() again after arming.
  void ArmFollower() { follower_armed_ = true; }
  void WakeFollower() {
    if (follower_armed_ && follower_armed_.exchange(false)) progress_signal_.Notify();
  }
  // Makes each advance of persisted_index() notify progress(), until `index` is persisted. Notifies
  // at once if `index` is already persisted.
  void WakeOnPersisted(uint64_t index);

  // --- The gate.
  uint64_t OpenGate(const std::vector<RecordView>& markers);
  uint64_t CloseGate();
  bool gate_open() const { return gate_open_; }
  // Returns the gate's generation, which increases whenever the gate opens. It is never 0.
  uint64_t gate() const { return gate_; }

  // --- The replica's side. REQUIRES: the gate is closed, and the whole log is persisted.
  // Raises visible_index(). Call it before applying records up to `index` that are not in the log
  // yet.
  void MarkVisible(uint64_t index) { marks_.SetVisible(index); }
  // Waits while the log on disk is at its size limit, but no longer than `timeout`.
  void AwaitQuota(absl::Duration timeout);
  // Appends `records`, which the storage already holds. They count as persisted, and also as
  // durable if `durable` is true.
  void AppendPersisted(const std::vector<EncodedRecord>& records, bool durable);
  // Replaces the log after the data set was replaced. All records in `ring` count as durable.
  void Replace(LogRing ring);
  // Returns a ring with the records in memory up to index `last`.
  LogRing RingUpTo(uint64_t last) const;

  // --- Workers.
  // Returns the next records to write to disk. The slice is empty if all records are persisted, or
  // if the storage has failed.
  LogSlice Unpersisted(size_t bytes_max) const;
  void MarkPersisted(const LogSlice& slice);
  // Drops the records up to `index` from memory, as far as they are persisted.
  void Shrink(uint64_t index);
  bool is_on_disk() const { return !memory_only_ && !failed_; }
  // Limits the log in memory to twice `data_bytes` from now on. A replica that needs older records
  // reads them from disk, or gets a full sync, which is then cheaper anyway.
  void FitTo(size_t data_bytes);
  Mark persisted_mark() const;
  void MarkDurable(const Mark& mark);
  // Call these before and after a sync. They act like persisted_mark() and MarkDurable(), except
  // that EndSync() wakes only the threads in sync_waiters() that wait for this sync.
  Mark BeginSync();
  void EndSync(const Mark& mark);
  void OnSync(std::function<bool()> listener);  // See Engine::OnSync().
  // Calls LogQuota::Grant(), and wakes the writers that are waiting for quota.
  void GrantQuota(int64_t warning, int64_t end);
  LogQuota& quota() { return quota_; }
  // Records that the storage has failed, and wakes all waiting threads. Only the first failure is
  // kept. From now on writers are refused or, with `continue_in_memory`, write to memory only.
  void Fail(const absl::Status& cause);
  // Calls Fail(), and returns health().
  absl::Status FailWith(const absl::Status& cause);
  // Records that an allocation failed during a change that cannot be undone. Acts like Fail(), but
  // never admits a writer again. Does not allocate.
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
  // Returns true if Fail() was called. FailForLackOfMemory() does not count as a storage failure.
  bool storage_failed() const { return storage_failed_; }
  // Whether the state of the storage allows writes.
  bool accepts() const { return !failed_ || continue_in_memory_; }
  // Returns OK, or the cause of the failure.
  absl::Status health() const;
  // Returns OK, or an error that names the resource that the storage temporarily lacks.
  absl::Status shortage() const;
  BackPressureStatus back_pressure() const;  // Returns statistics on the waits in Admit().
  // Returns about `bytes_max` of records, starting at index `from`. The slice is empty if that
  // record is not in memory.
  LogSlice Read(uint64_t from, size_t bytes_max) const;
  // Like Read(), but returns nullopt if record `from` has left memory or is larger than
  // `bytes_max`. Returns an empty slice if the record does not exist yet.
  std::optional<LogSlice> ReadRecent(uint64_t from, size_t bytes_max) const;

  Signal& appended() const { return appended_; }
  // Sets the worker to wake when there are records to persist. `writer` may be null.
  // AppendPersisted() does not wake the worker, so its thread never starts on a replica.
  // REQUIRES: no other thread appends meanwhile.
  void set_writer(Worker* writer) { writer_ = writer; }
  // Lets Announce() wake the log writer once more. The log writer calls this before it checks for
  // new records.
  void RearmWriter() { writer_armed_ = true; }
  Signal& persist_requested() const { return persist_requested_; }
  // Notified when persisted_index, durable_index or health changes, and when the gate closes.
  // AppendPersisted() does not notify it, because its caller knows of the change. Appends without a
  // storage do not notify it either, because no thread waits for them.
  Signal& persisted() const { return persisted_signal_; }
  // Like persisted(), but for the follower. A change of persisted_index notifies this signal only
  // after WakeOnPersisted().
  Signal& progress() const { return progress_signal_; }
  // Notified when durable_index or health changes. It ignores persisted_index, so that threads that
  // wait for a sync are not woken needlessly.
  Signal& durable() const { return durable_signal_; }
  // Lets each writer wait until its own index is durable.
  SyncWaiters& sync_waiters() const { return sync_waiters_; }

 private:
  // Returns true if a shortage of the storage blocks the write. With continue_in_memory_, writers
  // proceed until the log in memory is full.
  bool HeldByShortage(bool adds) const {
    return shortage_ != nullptr && !continue_in_memory_ &&
           (adds ? shortage_->any() : shortage_->blocked());
  }
  absl::Status WhyNoCapacity() const;
  void WakeWriter();
  void NotifyAll();
  void AnnounceFailure();
  // Returns the last index that may leave memory, because it no longer has to be written to disk.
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
  // Persisted records are dropped from memory while the ring is larger than this.
  size_t kept_bytes_ ABSL_GUARDED_BY(mu_) = memory_bytes_;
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
  // The fields below may also be written without holding mu_.
  std::atomic<bool> writer_armed_{true};
  std::atomic<bool> follower_armed_{false};
  std::atomic<uint64_t> wake_up_to_{0};  // The highest index passed to WakeOnPersisted().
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
  Mutex on_sync_mu_;  // Held while the listener runs.
  std::function<bool()> on_sync_ ABSL_GUARDED_BY(on_sync_mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_LOG_H_
