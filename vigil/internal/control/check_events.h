// CheckEvents: emits an event when the newest CheckReport shows that copies of the data have begun
// or ceased to differ, and when this node has repaired its data.
//
// Pure. Thread-compatible.
#ifndef VIGIL_INTERNAL_CONTROL_CHECK_EVENTS_H_
#define VIGIL_INTERNAL_CONTROL_CHECK_EVENTS_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "sentinel/protocol/event_names.h"
#include "vigil/status.h"

namespace vigil {

class CheckEvents {
 public:
  // Calls announce(severity, name, text) for what has happened since the last call.
  void Update(const CheckReport& report, uint64_t repairs, const auto& announce) {
    namespace names = sentinel::event_names;
    const std::vector<std::string> now = DifferingCopies(report);
    if (std::exchange(differing_, now) != now) {
      announce(now.empty() ? LogSeverity::kNotice : LogSeverity::kWarning,
               now.empty() ? names::kCopiesDifferEnd : names::kCopiesDiffer, ToString(report));
    }
    if (std::exchange(repairs_, repairs) != repairs) {
      announce(LogSeverity::kWarning, names::kRepaired,
               "this node has replaced its damaged data with a copy from its group");
    }
  }

 private:
  std::vector<std::string> differing_;
  uint64_t repairs_ = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_CHECK_EVENTS_H_
