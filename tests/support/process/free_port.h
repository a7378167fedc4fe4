// Free TCP ports on 127.0.0.1.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_FREE_PORT_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_FREE_PORT_H_

#include <vector>

#include "absl/status/statusor.h"

namespace vigil::process {

// Returns `count` different ports on which nobody listens at the moment. All are below the range
// from which the kernel picks local ports for outgoing connections. A port in that range could be
// taken while its node is down.
// Worse, a peer that keeps trying to connect to it could get that very port as its own, and be
// connected to itself.
//
// A test that runs beside this one could take such a port, too. So ctest gives one of them the
// resource "even" and the other "odd", and they take only those.
absl::StatusOr<std::vector<int>> FreePorts(int count);

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_FREE_PORT_H_
