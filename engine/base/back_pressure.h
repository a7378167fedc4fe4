// Back-pressure: a kResourceExhausted error that is temporary. It ends when the
// disk has caught up with the log, when the memory of large values has been
// freed, or when the group has caught up with its master. The caller may wait
// and try again.
#ifndef VIGIL_ENGINE_BASE_BACK_PRESSURE_H_
#define VIGIL_ENGINE_BASE_BACK_PRESSURE_H_

#include <string>

#include "absl/status/status.h"
#include "engine/base/reason.h"

namespace vigil::engine {

inline absl::Status BackPressureError(const std::string& why) {
  return WithReason(Reason::kBackPressure, absl::ResourceExhaustedError(why));
}

inline bool IsBackPressure(const absl::Status& status) {
  return ReasonIn(status) == Reason::kBackPressure;
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_BASE_BACK_PRESSURE_H_
