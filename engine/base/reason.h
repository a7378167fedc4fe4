// Stores the Reason of an error (vigil/reason.h) as a payload of its absl::Status.
#ifndef VIGIL_ENGINE_BASE_REASON_H_
#define VIGIL_ENGINE_BASE_REASON_H_

#include <cstdint>
#include <iterator>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "vigil/reason.h"

namespace vigil::engine {

inline constexpr Reason kLastReason = Reason::kStale;

// The payload holds the reason's name rather than its number, because Status::ToString() prints it.
inline constexpr char kReasonPayload[] = "vigil/reason";
inline constexpr const char* kReasonNames[] = {
    "",          "not-master",    "read-only",     "no-replicas",    "no-quorum",
    "loading",   "out-of-memory", "back-pressure", "not-an-integer", "not-a-float",
    "too-large", "wrong-type",    "mirror",        "wrong-secret",   "stale"};
static_assert(std::size(kReasonNames) == static_cast<int>(kLastReason) + 1);

inline absl::Status WithReason(Reason reason, absl::Status status) {
  if (reason != Reason::kNone) {
    status.SetPayload(kReasonPayload, absl::Cord(kReasonNames[static_cast<int>(reason)]));
  }
  return status;
}

[[gnu::cold, gnu::noinline]] inline absl::Status TooLargeError(const std::string& why) {
  return WithReason(Reason::kTooLarge, absl::InvalidArgumentError(why));
}

[[gnu::cold, gnu::noinline]] inline absl::Status WrongTypeError() {
  return WithReason(Reason::kWrongType,
                    absl::InvalidArgumentError("the key holds a value of another type"));
}

// Converts a number that was received or stored. A reason that only a newer version knows becomes
// kNone.
inline Reason ToReason(uint64_t number) {
  return number <= static_cast<uint64_t>(kLastReason) ? static_cast<Reason>(number) : Reason::kNone;
}

inline Reason ReasonIn(const absl::Status& status) {
  const auto payload = status.GetPayload(kReasonPayload);
  for (uint64_t i = 1; payload && i < std::size(kReasonNames); ++i) {
    if (*payload == kReasonNames[i]) return ToReason(i);
  }
  return Reason::kNone;
}

// This payload marks an error about a damaged data_dir whose message already advises the operator
// to restore a backup or to copy the group's data. Applications do not need this distinction, so it
// is not a Reason, and it never leaves the node.
inline constexpr char kAdvicePayload[] = "vigil/advice";

inline absl::Status WithAdvice(absl::Status status) {
  status.SetPayload(kAdvicePayload, absl::Cord("restore-or-resync"));
  return status;
}

inline absl::Status DataLossWithAdvice(const std::string& message) {
  return WithAdvice(absl::DataLossError(message));
}

inline bool HasAdvice(const absl::Status& status) {
  return status.GetPayload(kAdvicePayload).has_value();
}

// This payload marks the error of a write that may have been applied, when neither the status code
// nor a receipt says so (see MayHaveBeenApplied). The caller's own node or client sets the payload.
// It is never sent over the network.
inline constexpr char kOutcomePayload[] = "vigil/outcome";

inline absl::Status WithUnknownOutcome(absl::Status status) {
  status.SetPayload(kOutcomePayload, absl::Cord("unknown"));
  return status;
}

// Back-pressure: a kResourceExhausted error that is temporary. It ends when the disk has caught up
// with the log, when the memory of large values has been freed, or when the group has caught up
// with its master. The caller may wait and try again.
inline absl::Status BackPressureError(const std::string& why) {
  return WithReason(Reason::kBackPressure, absl::ResourceExhaustedError(why));
}

inline bool IsBackPressure(const absl::Status& status) {
  return ReasonIn(status) == Reason::kBackPressure;
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_BASE_REASON_H_
