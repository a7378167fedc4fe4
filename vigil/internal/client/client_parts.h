// ClientParts: builds the parts of a client, and makes its calls.
//
//   writes ─▶ Forwarder ──────────────────────▶ the master's forwarding service
//                 ▲ the route
//             GroupPoller ◀─ polls ─┬─ AdminTransport ─▶ the nodes' admin service
//                 ▼ the address   │
//   the rest ─▶ Call ─────────────┤
//   Watch ────▶ ClientWatches ────┘
//
// Thread-safety: thread-safe.
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_PARTS_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_PARTS_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "replication/auth/credentials.h"
#include "vigil/client.h"
#include "vigil/internal/client/client_callbacks.h"
#include "vigil/internal/client/client_network.h"
#include "vigil/internal/client/client_watches.h"
#include "vigil/internal/client/group_poller.h"
#include "vigil/internal/forward/forwarder.h"
#include "vigil/internal/rpc/admin_transport.h"
#include "vigil/internal/write/wait_loop.h"

namespace vigil {

ClientNetwork MakeGrpcClientNetwork(replication::Security security);

class ClientParts final : private ForwardHandler {
 public:
  ClientParts(const ClientOptions& options, ClientNetwork network);
  ~ClientParts() override;

  // Cancels all calls, and ends all use of gRPC. The parts may still be called.
  // Idempotent.
  void Close();

  absl::StatusOr<Outcome> Execute(const Command& command);
  absl::StatusOr<Receipt> Update(Items<KeyName> keys, Transaction::Body body,
                                 TransactOptions options);
  absl::StatusOr<Subscription> Watch(const WatchOptions& options,
                                     ClientWatches::Callback callback);
  absl::StatusOr<Subscription> Subscribe(
      std::string_view channel, std::function<void(std::string_view)> callback);
  // Sends the request again while that is safe and may help: a change only if it is
  // certain that nothing was changed.
  absl::StatusOr<admin::Reply> Call(const CallTarget& target,
                                    const admin::Request& request,
                                    absl::Duration timeout);

  GroupPoller& poller() { return poller_; }
  ClientCallbacks& callbacks() { return callbacks_; }

 private:
  // A client never becomes master, so the forwarder never calls this.
  void Serve(const ForwardRequest&, Answer answer) override { answer({}); }
  absl::StatusOr<Outcome> Read(const Command& command);
  absl::StatusOr<Outcome> Write(Command command);
  template <admin::Access kAccess>
  absl::StatusOr<bool> Await(const Command& command, const WaitStep& step);
  admin::RpcResult CallOnce(const CallTarget& target,
                            const std::string& address,
                            const admin::Request& request, MonoTime deadline);

  const absl::Duration timeout_;
  const Ack default_ack_;
  const SystemClock clock_;
  const ClientNetwork network_;
  std::atomic<int> long_polls_{0};
  Forwarder forwarder_;
  ClientCallbacks callbacks_;
  ClientWatches watches_{*network_.to_nodes, callbacks_};
  GroupPoller poller_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_PARTS_H_
