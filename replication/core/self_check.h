// SelfCheck: decides whether this node's copy is damaged: only if a verdict says that a majority had
// another digest than this node's own at the same index. The two may come in either order.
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
  void OnVerdict(CheckReport report) {
    report_ = std::move(report);
    judged_at_ = report_.majority ? report_.index : 0;
    Compare();
  }
  // After a rewind the same index may be another record. A full sync also ends the damage.
  void OnResync(bool full) {
    index_ = 0;
    judged_at_ = 0;
    outvoted_ &= !full;
  }

  bool outvoted() const { return outvoted_; }
  // A majority has had its digest, since its last resync.
  bool confirmed() const { return IsJudged() && !outvoted_; }
  // The newest verdict, with this node's digest even if that came too late for the master.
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
  uint64_t index_ = 0;  // at which own_ was taken
  CheckReport report_;
  uint64_t judged_at_ = 0;  // the index of its majority, in the present log
  bool outvoted_ = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_SELF_CHECK_H_
