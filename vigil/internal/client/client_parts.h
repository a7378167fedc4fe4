// ClientParts: builds the parts of a client, and makes its calls.
//
//   writes ─▶ Forwarder ──────────────────────▶ the master's forwarding service
//                 ▲ the route
//             GroupPoller ◀─ polls ─┬─ AdminTransport ─▶ the nodes' admin service
//                 ▼ the address     │
//   the rest ─▶ Call ───────────────┤
//   waits ────▶ ClientWaits ────────┤
//   Watch ────▶ ClientWatches ──────┘
//
// Thread-safety: thread-safe.
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_PARTS_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_PARTS_H_

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/auth/credentials.h"
#include "vigil/client.h"
#include "vigil/internal/cache/cache_service.h"
#include "vigil/internal/client/client_async.h"
#include "vigil/internal/client/client_cache_backend.h"
#include "vigil/internal/client/client_callbacks.h"
#include "vigil/internal/client/client_network.h"
#include "vigil/internal/client/client_runtime.h"
#include "vigil/internal/client/client_waits.h"
#include "vigil/internal/client/client_watches.h"
#include "vigil/internal/client/group_poller.h"
#include "vigil/internal/forward/forwarder.h"
#include "vigil/internal/rpc/admin_transport.h"
#include "vigil/internal/write/wait_loop.h"

namespace vigil {

ClientNetwork MakeGrpcClientNetwork(const std::shared_ptr<ClientRuntime>& runtime,
                                    replication::Security security,
                                    const std::optional<TlsOptions>& tls = std::nullopt);

class ClientParts {
 public:
  ClientParts(const ClientOptions& options, ClientNetwork network);
  ~ClientParts();

  // Starts the background work. Call it once. Returns the errors of Scheduler::Job::Start.
  absl::Status Start();
  // Cancels all calls, and ends all use of gRPC. The parts may still be called.
  // Idempotent.
  void Close();
  // Called at exit(). Calls Close(), and waits for the callbacks of the cancelled calls.
  void Halt();

  // With `any_age`, the master reads even if its data are older than its max_staleness.
  absl::StatusOr<Outcome> Execute(const Command& command, bool any_age = false);
  absl::StatusOr<Outcome> Read(const Command& command, absl::Duration timeout,
                               bool any_age = false);
  // Forwards a write to the master. Calls `done` exactly once, on any thread.
  AsyncOperation BeginWrite(const Command& command, Forwarder::Done done);
  absl::StatusOr<Receipt> Update(Items<KeyName> keys, Transaction::Body body,
                                 TransactOptions options, bool any_age = false);
  // Sends `request` and waits for the reply. Retries as long as a retry is safe and may help. A
  // request that changes something is retried only if the previous attempt certainly had no effect.
  absl::StatusOr<admin::Reply> Call(const CallTarget& target, const admin::Request& request,
                                    absl::Duration timeout);

  absl::Duration default_timeout() const { return timeout_; }
  ClientAsync& async() { return async_; }
  const std::shared_ptr<ClientWaits>& waits() { return waits_; }
  const std::shared_ptr<CacheService>& caches() { return caches_; }
  ClientWatches& watches() { return watches_; }
  GroupPoller& poller() { return poller_; }
  ClientCallbacks& callbacks() { return callbacks_; }

 private:
  absl::StatusOr<Outcome> Write(const Command& command);
  // Pauses an Update for which the master has no room. Fails if its `deadline` is near.
  absl::Status AwaitRoom(absl::Duration pause, MonoTime deadline);
  admin::RpcResult CallOnce(const CallTarget& target, const std::string& address,
                            const admin::Request& request, MonoTime deadline);

  const absl::Duration timeout_;
  const SystemClock clock_;
  const ClientNetwork network_;
  // The next two objects are shared with the AsyncOperation handles that can cancel an operation.
  const std::shared_ptr<Forwarder> forwarder_;
  const std::shared_ptr<ClientWaits> waits_ =
      std::make_shared<ClientWaits>(*network_.to_nodes, timeout_);
  ClientCallbacks callbacks_;
  ClientWatches watches_{*network_.to_nodes, callbacks_};
  GroupPoller poller_;
  ClientCacheBackend cache_backend_{*this};
  const std::shared_ptr<CacheService> caches_;
  ClientAsync async_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_PARTS_H_
