// Back-pressure: a kResourceExhausted error that is temporary. It ends when the
// disk has caught up with the log, when the memory of large values has been
// freed, or when the group has caught up with its master. The caller may wait
// and try again.
#ifndef VIGIL_ENGINE_BASE_BACK_PRESSURE_H_
#define VIGIL_ENGINE_BASE_BACK_PRESSURE_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"

namespace vigil::engine {

inline constexpr char kBackPressurePayload[] = "vigil/no-room";

inline absl::Status BackPressureError(const std::string& why) {
  absl::Status status = absl::ResourceExhaustedError(why);
  status.SetPayload(kBackPressurePayload, absl::Cord());
  return status;
}

inline bool IsBackPressure(const absl::Status& status) {
  return status.GetPayload(kBackPressurePayload).has_value();
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_BASE_BACK_PRESSURE_H_
