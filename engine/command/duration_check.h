// Refuses the durations that a caller has computed from a NaN (see vigil/duration.h). Most arguments
// take any negative duration as "at once", so their range checks would let such a duration pass.
// Pure.
#ifndef VIGIL_ENGINE_COMMAND_DURATION_CHECK_H_
#define VIGIL_ENGINE_COMMAND_DURATION_CHECK_H_

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/command/command.h"
#include "vigil/duration.h"

namespace vigil::internal {

[[gnu::cold, gnu::noinline]] inline absl::Status NotADurationError(const char* name) {
  return absl::InvalidArgumentError(std::string(name) + " is NaN; allowed: a number");
}

// `name` is that of the option or argument.
inline absl::Status CheckDuration(const char* name, absl::Duration value) {
  return value == kNotADuration ? NotADurationError(name) : absl::OkStatus();
}

// These two check the durations that a command has beside its arguments. They are separate, so that
// the path of every write makes no absl::Status.
inline bool HasNotADuration(const Command& command) {
  return command.timeout == kNotADuration || command.wait == kNotADuration;
}
inline absl::Status NotADurationError(const Command& command) {
  return NotADurationError(command.wait == kNotADuration ? "wait" : "a duration of this call");
}

// Makes HasNotADuration(command) true if `argument` is NaN, so that the command never leaves this
// process. A master would take the argument for a time in the past, and might delete a key.
inline void RefuseIfNaN(absl::Duration argument, Command& command) {
  if (argument == kNotADuration) command.timeout = kNotADuration;
}

}  // namespace vigil::internal

#endif  // VIGIL_ENGINE_COMMAND_DURATION_CHECK_H_
