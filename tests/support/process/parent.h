// ServeLines: reads the supervisor's commands from standard input, line by
// line.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_PARENT_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_PARENT_H_

#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"

namespace vigil::demo {

// Calls obey(line) for each line, and between() at least once every `period`,
// until obey() returns false or the input ends.
void ServeLines(absl::Duration period,
                absl::FunctionRef<bool(std::string_view line)> obey,
                absl::FunctionRef<void()> between);

}  // namespace vigil::demo

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_PARENT_H_
