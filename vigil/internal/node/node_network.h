// NodeNetwork: all connections between a node and other nodes. The implementation uses gRPC, except
// in a testing::Group.
//
// Calls from other nodes go to the Handlers that are passed to Listen(). Calls to other nodes use
// the transports streams(), to_sentinels() and to_master().
#ifndef VIGIL_INTERNAL_NODE_NODE_NETWORK_H_
#define VIGIL_INTERNAL_NODE_NODE_NETWORK_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "engine/base/logger.h"
#include "engine/concurrency/clock.h"
#include "engine/engine.h"
#include "replication/auth/credentials.h"
#include "replication/protocol/transport.h"
#include "sentinel/protocol/transport.h"
#include "vigil/internal/forward/forward_transport.h"
#include "vigil/internal/rpc/admin_server.h"
#include "vigil/internal/server_node.h"
#include "vigil/options.h"

namespace vigil {

class NodeNetwork {
 public:
  struct Handlers {
    replication::LinkAcceptor& replicator;
    sentinel::Answerer& monitor;
    ForwardHandler& forwarding;
    admin::AdminServer& admin;
    const engine::Engine& engine;  // The engine's limits determine the largest message.
  };
  virtual ~NodeNetwork() = default;

  virtual replication::Transport& streams() = 0;
  virtual ForwardTransport& to_master() = 0;
  virtual sentinel::Transport& to_sentinels() = 0;

  // Makes `address` the seed, in place of the addresses in Options::join. A seed is a node through
  // which connections to other nodes may be tunnelled (Resolver::SetSeeds).
  virtual void SetSeed(const std::string& /*address*/) {}

  // Bind() reserves the address, and port() returns the bound port. Listen() begins to serve calls,
  // and Shutdown() ends them. The handlers must stay alive until Shutdown().
  virtual absl::Status Bind(const std::string& address) = 0;
  virtual int port() const = 0;
  virtual absl::Status Listen(const Handlers& handlers) = 0;
  virtual void Shutdown() = 0;
  // Destroys the transports streams() and to_sentinels(), which would otherwise keep reconnecting.
  // REQUIRES: the users of both transports have stopped.
  virtual void Halt() = 0;

  // True if no other node can know this node's address yet.
  virtual bool has_new_address() const { return false; }
  // Returns kFailedPrecondition if SecurityOptions::protected_mode forbids `security` on the
  // address that this node has bound.
  virtual absl::Status CheckProtectedMode(const SecurityOptions& /*security*/) const {
    return absl::OkStatus();
  }
  // Returns NodeStatus::failed_logins.
  virtual uint64_t failed_logins() const { return 0; }
};

// Returns the gRPC implementation. The arguments must outlive the result. `shared_port` may be
// null.
std::unique_ptr<NodeNetwork> MakeGrpcNetwork(const Options& options,
                                             const replication::Credentials& credentials,
                                             const Clock& clock, const Logger& logger,
                                             SharedPort* shared_port);

// NoNetwork: the transports of a private store, which has no peers. Every connection attempt fails.
// Thread-safe.
class NoNetwork final : public replication::Transport, public ForwardTransport {
 public:
  std::unique_ptr<replication::Link> Dial(const std::string&, replication::LinkId link,
                                          replication::LinkHandler& handler) override {
    handler.OnClosed(link, kWhy);
    return std::make_unique<ClosedLink>();
  }

  void Send(const std::string&, const ForwardBatch& batch, Listener& listener) override {
    listener.OnBroken(batch.number, NotSentError(batch, kWhy));
  }
  void KeepOnly(const std::string&) override {}
  void Close() override {}

 private:
  static constexpr char kWhy[] = "a private store has no network";

  struct ClosedLink final : replication::Link {
    bool Send(replication::Message) override { return false; }
    bool HasRoom() override { return true; }
    void Close() override {}
  };
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_NODE_NETWORK_H_
