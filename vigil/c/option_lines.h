// Options from the text that vigil_open takes (vigil/c.h).
#ifndef VIGIL_C_OPTION_LINES_H_
#define VIGIL_C_OPTION_LINES_H_

#include <string>

#include "absl/status/statusor.h"
#include "vigil/options.h"

namespace vigil::c {

// Does not check ranges; Node::Open does. kInvalidArgument names the line, but never its
// value, which may be a secret.
absl::StatusOr<Options> ParseOptionLines(const std::string& text);

// Whether a process may attach to an owner. kFailedPrecondition names the options that differ.
absl::Status CheckSameOptions(const std::string& owners_lines,
                              const std::string& others_lines);

}  // namespace vigil::c

#endif  // VIGIL_C_OPTION_LINES_H_
