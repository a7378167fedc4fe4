// WriteMeter: counts refused writes by reason, and measures how long writes
// waited.
//
// Thread-safety: thread-safe. Costs nothing for a write that does not wait.
#ifndef VIGIL_INTERNAL_WRITE_WRITE_METER_H_
#define VIGIL_INTERNAL_WRITE_WRITE_METER_H_

#include <atomic>
#include <cstdint>

#include "absl/status/status.h"
#include "engine/base/wait_meter.h"
#include "engine/engine.h"
#include "vigil/status.h"

namespace vigil {

class WriteMeter {
 public:
  // Counts a refusal by its status code: not the master, no quorum in reach, or
  // a failed disk. Ignores other codes: invalid writes, and refusals that the
  // engine counts itself.
  void Refused(const absl::Status& s);
  void RefusedForReplicas() { ++replicas_; }
  void RefusedForBound() { ++unreplicated_; }
  // Of the writes that wait because a max_unreplicated_ bound is reached.
  WaitMeter& delays() { return delays_; }

  // Includes what the engine has counted.
  BackPressureStatus Read(const engine::WritePressure& engine) const;

 private:
  std::atomic<uint64_t> not_master_{0};
  std::atomic<uint64_t> quorum_{0};
  std::atomic<uint64_t> storage_{0};
  std::atomic<uint64_t> replicas_{0};
  std::atomic<uint64_t> unreplicated_{0};
  WaitMeter delays_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_WRITE_METER_H_
