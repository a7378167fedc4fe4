// The program vigil-host, which runs the node of a shared directory.
//
//   take the start lock ─▶ ask the present host to yield ─▶ listen, and free that lock ─▶ load ─▶ serve ─▶ close
//
// A host that an opener has spawned (host_process.h) closes when it has been idle for a while. A host
// in the foreground runs until it is told to stop.
#ifndef VIGIL_C_HOST_H_
#define VIGIL_C_HOST_H_

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace vigil::c {

// Takes the whole process over, with its signals. `arguments` is without the program's name.
absl::Status RunHostProgram(const std::vector<std::string>& arguments);
void PrintHostError(const char* message);

// Asks the host of `dir` to close, and waits until it has. OK also if there is none.
absl::Status StopHost(const std::string& dir);

}  // namespace vigil::c

#endif  // VIGIL_C_HOST_H_
