// ClientNetwork: the transports through which a client reaches the nodes, and the threads that use
// those transports.
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_NETWORK_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_NETWORK_H_

#include <memory>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/scheduler.h"
#include "vigil/client.h"
#include "vigil/internal/forward/forward_transport.h"
#include "vigil/internal/rpc/admin_transport.h"

namespace vigil {

class ClientSecurity;

struct ClientNetwork {
  std::shared_ptr<void> carrier;  // Owns the objects that must outlive the two transports.
  std::unique_ptr<admin::AdminTransport> to_nodes;
  std::unique_ptr<ForwardTransport> to_master;
  std::shared_ptr<Scheduler> scheduler;
  std::shared_ptr<Executor> callbacks = nullptr;  // If null, the client creates its own executor.
  ClientSecurity* security =
      nullptr;  // Owned by `carrier`. Null if the network has no credentials.
};

// Implements Client::Connect, with any network. REQUIRES: the options are valid.
absl::StatusOr<std::unique_ptr<Client>> ConnectOver(ClientNetwork network,
                                                    const ClientOptions& options,
                                                    absl::Duration wait);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_NETWORK_H_
