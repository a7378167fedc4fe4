// Reason: the cause of an error, as a payload of its status. vigil/reason.h has
// the same numbers, and their meaning.
#ifndef VIGIL_ENGINE_BASE_REASON_H_
#define VIGIL_ENGINE_BASE_REASON_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"

namespace vigil::engine {

enum class Reason : uint8_t {
  kNone,
  kNotMaster,
  kReadOnly,
  kNoReplicas,
  kNoQuorum,
  kLoading,
  kOutOfMemory,
  kBackPressure,
  kNotAnInteger,
  kNotAFloat,
  kTooLarge,
};
inline constexpr Reason kLastReason = Reason::kTooLarge;

inline constexpr char kReasonPayload[] = "vigil/reason";

inline absl::Status WithReason(Reason reason, absl::Status status) {
  if (reason != Reason::kNone) {
    status.SetPayload(kReasonPayload,
                      absl::Cord(std::string(1, static_cast<char>(reason))));
  }
  return status;
}

// Of a number from the wire or the disk. A newer version's reason is none.
inline Reason ToReason(uint64_t number) {
  return number <= static_cast<uint64_t>(kLastReason)
             ? static_cast<Reason>(number)
             : Reason::kNone;
}

inline Reason ReasonIn(const absl::Status& status) {
  const auto payload = status.GetPayload(kReasonPayload);
  if (!payload || payload->size() != 1) return Reason::kNone;
  return ToReason(static_cast<uint8_t>((*payload)[0]));
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_BASE_REASON_H_
