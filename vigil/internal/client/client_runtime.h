// ClientRuntime: the threads on which clients and witnesses run. Each client or witness has its own
// runtime, unless its creator passes a shared runtime (hooks.h).
//
// Thread-safety: thread-safe.
// Lifetime: the clients and witnesses that use a runtime share its ownership. A forked child never
// destroys the runtime.
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_RUNTIME_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_RUNTIME_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/fork.h"
#include "engine/concurrency/scheduler.h"
#include "replication/net/grpc_server.h"

namespace vigil {

struct ClientRuntime {
  // Returns `given`, or a new runtime if `given` is null. For a new runtime, checks that the
  // process has the resources to connect to `addresses`, and returns the errors of
  // CheckHeadroomToOpen.
  static absl::StatusOr<std::shared_ptr<ClientRuntime>> OrNew(
      std::shared_ptr<ClientRuntime> given, const std::vector<std::string>& addresses);

  const ForkDetector origin;
  replication::GrpcServer network;  // Only the event loop is used. The server does not listen.
  // Runs the steps of witnesses and GroupPollers. One thread is enough, because no step blocks.
  Scheduler scheduler{"vigil-client", 1};
  // The callback thread of a shared runtime. Null otherwise, because the client then creates its
  // own executor, which reports exceptions to that client's logger.
  std::shared_ptr<Executor> callbacks;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_RUNTIME_H_
