// The Reason of an error (vigil/reason.h), as a payload of its status.
#ifndef VIGIL_ENGINE_BASE_REASON_H_
#define VIGIL_ENGINE_BASE_REASON_H_

#include <cstdint>
#include <iterator>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "vigil/reason.h"

namespace vigil::engine {

inline constexpr Reason kLastReason = Reason::kWrongSecret;

// The payload is a name, because Status::ToString() prints it.
inline constexpr char kReasonPayload[] = "vigil/reason";
inline constexpr const char* kReasonNames[] = {
    "",          "not-master",    "read-only",     "no-replicas",    "no-quorum",
    "loading",   "out-of-memory", "back-pressure", "not-an-integer", "not-a-float",
    "too-large", "wrong-type",    "mirror",        "wrong-secret"};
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

// Of a number from the wire or the disk. A newer version's reason is none.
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

// An error about a data_dir that is damaged, whose message tells the operator what to do: to
// restore a backup, or to take the group's data. Applications have no use
// for that distinction, so it is no Reason, and it does not leave the node.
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

// Marks the error of a write that may have been applied, where neither the code nor a receipt
// says so (MayHaveBeenApplied). The caller's own node or client sets the mark; it is not sent.
inline constexpr char kOutcomePayload[] = "vigil/outcome";

inline absl::Status WithUnknownOutcome(absl::Status status) {
  status.SetPayload(kOutcomePayload, absl::Cord("unknown"));
  return status;
}

// Back-pressure: a kResourceExhausted error that is temporary. It ends when the
// disk has caught up with the log, when the memory of large values has been
// freed, or when the group has caught up with its master. The caller may wait
// and try again.
inline absl::Status BackPressureError(const std::string& why) {
  return WithReason(Reason::kBackPressure, absl::ResourceExhaustedError(why));
}

inline bool IsBackPressure(const absl::Status& status) {
  return ReasonIn(status) == Reason::kBackPressure;
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_BASE_REASON_H_
