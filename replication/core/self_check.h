// SelfCheck: decides whether this node's data are corrupt. They count as corrupt only if a
// consistency check found a majority digest that differs from this node's own digest at the same
// index. The check's result and the local digest may arrive in either order.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_SELF_CHECK_H_
#define VIGIL_REPLICATION_CORE_SELF_CHECK_H_

#include <cstdint>
#include <string>
#include <utility>

#include "engine/record/digest.h"
#include "vigil/status.h"

namespace vigil::replication {

class SelfCheck {
 public:
  explicit SelfCheck(std::string name) : own_{.name = std::move(name)} {}

  void OnDigest(const engine::TakenDigest& taken) {
    if (taken.index == 0 || taken.request.bits != 0) return;
    index_ = taken.index;
    own_.keys = taken.digest.keys();
    own_.digest = taken.digest.sum();
    Compare();
  }
  void OnCheckResult(CheckReport report) {
    report_ = std::move(report);
    judged_at_ = report_.majority ? report_.index : 0;
    Compare();
  }
  // Forgets the last comparison, because after a resync the same index may refer to another record.
  // A full sync also repairs the corruption.
  void OnResync(bool full) {
    index_ = 0;
    judged_at_ = 0;
    outvoted_ &= !full;
  }

  bool outvoted() const { return outvoted_; }
  // True if a check since the last resync found that this node's digest matches the majority's.
  bool confirmed() const { return IsJudged() && !outvoted_; }
  // Returns the newest check result. It includes this node's digest even if the digest reached the
  // master too late.
  const CheckReport& report() const { return report_; }

 private:
  bool IsJudged() const { return index_ != 0 && index_ == judged_at_; }
  void Compare() {
    if (!IsJudged()) return;
    outvoted_ = own_.digest != *report_.majority;
    own_.compared = true;
    own_.differs = outvoted_;
    for (CopyReport& copy : report_.copies) {
      if (copy.name == own_.name && !copy.compared) copy = own_;
    }
  }

  CopyReport own_;
  uint64_t index_ = 0;  // The index at which the digest in `own_` was computed.
  CheckReport report_;
  // The index of `report_`, or 0 if the report has no majority or predates a resync.
  uint64_t judged_at_ = 0;
  bool outvoted_ = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_SELF_CHECK_H_
