// The program vigil-host. A *host* is a background process that runs one node for all processes
// that have opened the node's directory with `shared yes` (vigil/c.h). It goes through these steps:
//
//   take the start lock (owner_lock.h) ─▶ ask the current host to exit ─▶ listen
//     ─▶ release the start lock ─▶ load the data ─▶ serve ─▶ close
//
// A host that vigil_open has spawned (host_process.h) closes when it has been idle for a while. It
// also closes when it is outdated (openers.h), so that the attached processes start a host with
// their options. A host in the foreground runs until it is asked to stop.
#ifndef VIGIL_C_HOST_H_
#define VIGIL_C_HOST_H_

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace vigil::c {

// Runs vigil-host. Takes control of the whole process, including its signal handlers. `arguments`
// excludes the program's name.
absl::Status RunHostProgram(const std::vector<std::string>& arguments);
void PrintHostError(const char* message);

// Asks the host of `dir` to close, and waits until it has closed. It is not an error if there is no
// host.
absl::Status StopHost(const std::string& dir);

}  // namespace vigil::c

#endif  // VIGIL_C_HOST_H_
