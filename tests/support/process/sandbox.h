// Sandbox: a private network and a private view of the file system for this process. Nothing that
// is created in it (namespaces, devices, rules, mounts) is visible outside. The kernel removes it
// all when the last process in it has ended, even after a SIGKILL.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_SANDBOX_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_SANDBOX_H_

#include "absl/status/status.h"

namespace vigil::process {

// Moves this process, and all children that it starts from now on, into a sandbox whose network has
// a loopback device. A user other than root becomes root of a user namespace, where that is
// allowed. The error tells why it is not possible. REQUIRES: this process has one thread.
absl::Status EnterSandbox();

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_SANDBOX_H_
