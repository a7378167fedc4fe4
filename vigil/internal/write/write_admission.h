// WriteAdmission: decides whether this node may begin a write now, and counts
// the writes that it refuses. It checks, in this order:
//
//   closed? ─▶ master? ─▶ can the Ack be kept? ─▶ min_replicas_to_write
//           ─▶ refuse_writes_when_isolated ─▶ max_unreplicated_*
//
// Thread-safety: as that of the port; it has no thread, and takes its lock only
// to count a refusal.
// Lifetime: the arguments of the constructor must outlive it.
#ifndef VIGIL_INTERNAL_WRITE_WRITE_ADMISSION_H_
#define VIGIL_INTERNAL_WRITE_WRITE_ADMISSION_H_

#include <atomic>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/wait_meter.h"
#include "engine/engine.h"
#include "vigil/internal/write/command.h"
#include "vigil/internal/write/replication_port.h"
#include "vigil/internal/write/write_bounds.h"
#include "vigil/status.h"

namespace vigil {

// What a write does under back-pressure: while the log is full, or a
// max_unreplicated_ bound is reached.
enum class OnFull {
  kWait,    // up to its time-out
  kRefuse,  // kResourceExhausted at once
};

struct WriterOptions {
  bool sync_all = false;  // every write waits for the disk, whatever its Ack
  WriteBounds bounds;
  // If set, writes that this node refuses because it is not the master are
  // forwarded, so they do not count as refused here. (Those with a time-out of
  // zero are not forwarded, and count.)
  bool forwards = false;
  bool refuses_when_isolated = false;  // whatever the Ack
};

class WriteAdmission {
 public:
  WriteAdmission(const engine::Engine& engine, ReplicationPort& port, const Clock& clock,
                 const WriterOptions& options)
      : engine_(engine), port_(port), clock_(clock), options_(options) {}

  // Returns the epoch to write in, or the error that refuses the write.
  // Neither min_replicas_to_write nor the mode refuses a write that is `from_source`: its source
  // has it, too.
  absl::StatusOr<Epoch> Admit(const Command& command, OnFull on_full, const Deadline& deadline,
                              bool from_source);
  // Checks only the role and the Ack, for a write that is in the log already.
  // Up to `applied`, an isolated master still answers for what is committed.
  absl::StatusOr<Epoch> CheckAck(Ack ack, uint64_t applied = 0) const {
    return CheckAck(ack, port_.write_terms(), applied);
  }
  // Whether a master has a quorum, and room to spare for the fills of caches. They can wait, so
  // they leave half of each max_unreplicated_ bound to the application's writes.
  bool AdmitsFills() const;
  // Counts an error with which the engine has refused an admitted write.
  void Count(const absl::Status& refusal, const Command& command);

  // Replaces WriterOptions::bounds.
  void SetBounds(const WriteBounds& bounds) { bounds_.Store(bounds); }
  bool has_bounds() const { return bounds_.any(); }

  // See HookedNode::SuspendWrites.
  void Suspend(std::string reason);
  std::string suspension() const;

  // Refuses all writes from now on, with kCancelled.
  void Close() { closed_ = true; }
  bool closed() const { return closed_; }

  UnreplicatedStatus unreplicated() const;
  // Adds its own counts to those of the engine.
  BackPressureStatus back_pressure(const BackPressureStatus& of_engine) const;

 private:
  absl::StatusOr<Epoch> AdmitOrRefuse(const Command& command, OnFull on_full,
                                      const Deadline& deadline, bool from_source);
  absl::StatusOr<Epoch> TryAdmit(const Command& command, bool from_source);
  absl::StatusOr<Epoch> CheckAck(Ack ack, const replication::WriteTerms& terms,
                                 uint64_t applied) const;
  void CountRefusal(uint64_t RefusedWrites::*reason);
  // `now` is only needed for the age.
  UnreplicatedStatus Unreplicated(const replication::WriteTerms& terms, MonoTime now) const;

  const engine::Engine& engine_;
  ReplicationPort& port_;
  const Clock& clock_;
  const WriterOptions options_;
  AtomicWriteBounds bounds_{options_.bounds};
  WaitMeter delays_;  // at a max_unreplicated_ bound
  mutable Mutex mu_;
  RefusedWrites refused_ ABSL_GUARDED_BY(mu_);
  std::string suspension_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> suspended_{false};  // that is not empty
  std::atomic<bool> closed_{false};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_WRITE_ADMISSION_H_
