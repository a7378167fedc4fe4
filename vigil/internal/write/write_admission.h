// WriteAdmission: decides whether this node may begin a write now, and counts the writes that it
// refuses. It checks, in this order:
//
//   closed? ─▶ master? ─▶ can the Ack be kept? ─▶ min_replicas_to_write
//           ─▶ refuse_writes_when_isolated ─▶ max_unreplicated_*
//
// Thread-safety: thread-safe if the ReplicationPort is. It has no thread, and a write takes the
// lock only if the write is refused, or acquires a CacheNode's lock.
// Lifetime: the arguments of the constructor must outlive it.
#ifndef VIGIL_INTERNAL_WRITE_WRITE_ADMISSION_H_
#define VIGIL_INTERNAL_WRITE_WRITE_ADMISSION_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/wait_meter.h"
#include "engine/engine.h"
#include "vigil/internal/write/cache_node_writes.h"
#include "vigil/internal/write/command.h"
#include "vigil/internal/write/replication_port.h"
#include "vigil/internal/write/write_bounds.h"
#include "vigil/status.h"

namespace vigil {

// What a write does under back-pressure: while the log is full, or a max_unreplicated_ bound is
// reached.
enum class OnFull {
  kWait,    // The write waits until its timeout.
  kRefuse,  // The write fails at once with kResourceExhausted.
};

struct WriterOptions {
  bool sync_all = false;  // If true, every write waits for the disk, whatever its Ack.
  WriteBounds bounds;
  // True if this node forwards writes while it is not the master. Forwarded writes are not counted
  // as refused. A write with a timeout of zero is never forwarded, so its refusal is counted.
  bool forwards = false;
  // If true, a master that cannot reach a quorum refuses all writes, whatever their Ack.
  bool refuses_when_isolated = false;
  // If true, only the writes of a CacheNode are admitted (cache_node_writes.h).
  bool caches_only = false;
  bool holds_state = false;  // If true, those writes include the shared state.
  Ack offer = Ack::kMemory;  // The initial value for SetOffer().
  // NodeOwner::has_lease, or empty.
  std::function<bool()> has_lease = {};
};

class WriteAdmission {
 public:
  WriteAdmission(const engine::Engine& engine, ReplicationPort& port, const Clock& clock,
                 const WriterOptions& options)
      : engine_(engine), port_(port), clock_(clock), options_(options) {}

  // Returns the epoch to write in, or the error that refuses the write. `from_source` marks a write
  // that this node copies from an external Redis server. Such a write is not refused because of
  // Suspend(), min_replicas_to_write or the failover mode, since that server also has the write.
  // REQUIRES: command.ack is settled.
  absl::StatusOr<Epoch> Admit(const Command& command, OnFull on_full, const Deadline& deadline,
                              bool from_source);
  // Checks only the role and the Ack, for a write that is already in the log. `applied` is the
  // index of that write, or 0. If that record is committed, even an isolated master accepts a
  // quorum Ack.
  absl::StatusOr<Epoch> CheckAck(Ack ack, uint64_t applied = 0) const {
    return CheckAck(Settle(ack), port_.write_terms(), applied);
  }
  // Returns kInvalidArgument for a default write that has to wait, but has no time for it. Such a
  // write would be applied and then always fail.
  absl::Status CheckTimeout(Ack ack, absl::Duration timeout) const;

  // These get and set the Ack of a default write (offer.h).
  Ack offer() const;
  void SetOffer(Ack offer) { offer_ = offer; }
  // Returns the definite Ack that `ack` means on this master.
  Ack Settle(Ack ack) const {
    return internal::DependsOnOffer(ack) ? internal::Settle(ack, offer()) : ack;
  }

  // Returns true if this master has a quorum, and may store values that caches have loaded. Those
  // writes can wait, so they may use only half of each max_unreplicated_ bound. The other half is
  // left for the application's writes.
  bool AdmitsFills() const;
  // Returns the bytes that are left of the FillWindow, or 0 unless AdmitsFills(). The last fill that
  // is stored may exceed them, or steady writes would starve a large value.
  uint64_t RoomForFills() const;
  // Counts a batch of which RoomForFills() has held back some or all fills.
  void CountDeferredFillBatch();
  // Counts an error with which the engine has refused an admitted write.
  void Count(const absl::Status& refusal, const Command& command);

  // Replaces WriterOptions::bounds.
  void SetBounds(const WriteBounds& bounds) { bounds_.Store(bounds); }
  bool caches_only() const { return options_.caches_only; }
  // Returns kUnavailable on the inner node of a CacheNode whose lease has ended.
  absl::Status CheckLease() const;
  // Call Writer::SetLockTerms(), which also tells the engine.
  void SetLockTerms(const LockTerms& terms);
  bool has_bounds() const { return bounds_.any(); }

  // Refuses writes for the given reason, or resumes them if `reason` is empty. See
  // HookedNode::SuspendWrites.
  void Suspend(std::string reason);
  std::string suspension() const;

  // Refuses all writes from now on, with kCancelled.
  void Close() { closed_ = true; }
  bool closed() const { return closed_; }

  UnreplicatedStatus unreplicated() const;
  // Returns the engine's counts, `of_engine`, combined with the counts of this object.
  BackPressureStatus back_pressure(const BackPressureStatus& of_engine) const;

 private:
  absl::StatusOr<Epoch> AdmitOrRefuse(const Command& command, OnFull on_full,
                                      const Deadline& deadline, bool from_source);
  absl::StatusOr<Epoch> TryAdmit(const Command& command, bool from_source);
  absl::StatusOr<Epoch> CheckAck(Ack ack, const replication::WriteTerms& terms,
                                 uint64_t applied) const;
  void CountRefusal(uint64_t RefusedWrites::*reason);
  // `now` is used only to compute UnreplicatedStatus::age.
  UnreplicatedStatus Unreplicated(const replication::WriteTerms& terms, MonoTime now) const;

  const engine::Engine& engine_;
  ReplicationPort& port_;
  const Clock& clock_;
  const WriterOptions options_;
  const bool has_fast_path_ = !options_.refuses_when_isolated && !options_.caches_only;
  AtomicWriteBounds bounds_{options_.bounds};
  std::atomic<Ack> offer_{options_.offer};
  WaitMeter delays_;  // Measures how long writes wait at a max_unreplicated_ bound.
  mutable Mutex mu_;
  RefusedWrites refused_ ABSL_GUARDED_BY(mu_);
  uint64_t deferred_fill_batches_ ABSL_GUARDED_BY(mu_) = 0;
  LockTerms lock_terms_ ABSL_GUARDED_BY(mu_);
  std::string suspension_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> suspended_{false};  // True if suspension_ is not empty.
  std::atomic<bool> closed_{false};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_WRITE_ADMISSION_H_
