// ClientRuntime: the threads on which clients and witnesses run. Each has one of its own, unless
// its caller gives it a shared one (hooks.h).
//
// Thread-safety: thread-safe. Lifetime: those who run on it share it. A forked child leaves it alone.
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
  // `given`, or if that is null a new one that is fit to call `addresses`.
  // Errors as for CheckHeadroomToOpen.
  static absl::StatusOr<std::shared_ptr<ClientRuntime>> OrNew(
      std::shared_ptr<ClientRuntime> given, const std::vector<std::string>& addresses);

  const ForkDetector origin;
  replication::GrpcServer network;  // only its loop: it does not listen
  // Steps the witnesses and the pollers, none of which waits.
  Scheduler scheduler{"vigil-client", 1};
  // Null unless the runtime is shared: a client's own reports exceptions to that client's logger.
  std::shared_ptr<Executor> callbacks;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_RUNTIME_H_
