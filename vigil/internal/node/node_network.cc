#include "vigil/internal/node/node_network.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "replication/auth/authentication.h"
#include "replication/dns/address.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_server.h"
#include "replication/net/grpc_service.h"
#include "replication/rpc/grpc_replication.h"
#include "sentinel/rpc/grpc_sentinel.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/config/validation.h"
#include "vigil/internal/forward/grpc_forwarding.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/rpc/grpc_admin.h"
#include "vigil/internal/rpc/removed_commands.h"

namespace vigil {
namespace {

// Logs the addresses on which the node listens, and warns if other machines cannot reach them.
// Debian and other systems map a machine's own name to the loopback address 127.0.1.1 in
// /etc/hosts, so a node can end up listening on loopback by accident.
void LogEndpoints(const std::vector<std::string>& endpoints, const Options& options,
                  const Logger& logger) {
  using replication::IsLocalOnly;
  const std::string line = absl::StrCat("listening on ", absl::StrJoin(endpoints, " and "));
  const bool local_group =
      std::ranges::all_of(options.members, IsLocalOnly, &MemberAddress::address) &&
      std::ranges::all_of(options.join, IsLocalOnly);
  if (local_group || !std::ranges::all_of(endpoints, IsLocalOnly))
    return LogMessage(logger, LogSeverity::kNotice, line);
  LogMessage(
      logger, LogSeverity::kWarning,
      absl::StrCat(line,
                   ", which is loopback only: nodes on other machines cannot reach this one at ",
                   AddressOf(options, options.node_id),
                   ". If they have to, correct the host's address in /etc/hosts, or set listen to "
                   "\"0.0.0.0:port\""));
}

class GrpcNetwork final : public NodeNetwork {
 public:
  GrpcNetwork(const Options& options, const replication::Credentials& credentials,
              const Clock& clock, const Logger& logger, SharedPort* shared_port)
      : options_(options),
        credentials_(credentials),
        clock_(clock),
        logger_(logger),
        shared_port_(shared_port),
        streams_(
            replication::MakeGrpcTransport(server_.loop(), credentials, MastersMessageBytesMax())),
        to_master_(MakeGrpcForwardTransport(server_.loop(), credentials, MastersMessageBytesMax())),
        to_sentinels_(sentinel::MakeGrpcTransport(server_.loop(), credentials)) {
    server_.loop().resolver().SetSeeds(options.join);
    if (shared_port_) SetSeed(shared_port_->route().operators_seed);
  }

  void SetSeed(const std::string& address) override {
    server_.loop().resolver().SetSeeds({address});
  }

  replication::Transport& streams() override { return *streams_; }
  ForwardTransport& to_master() override { return *to_master_; }
  sentinel::Transport& to_sentinels() override { return *to_sentinels_; }

  absl::Status Bind(const std::string& address) override {
    if (!shared_port_) return server_.Bind(address);
    const absl::StatusOr<int> ready = shared_port_->Listen();
    if (!ready.ok()) return ready.status();
    server_.Share(PortOf(address).value_or(0), {*ready, [this] { return shared_port_->Accept(); }});
    return absl::OkStatus();
  }
  int port() const override { return server_.port(); }
  absl::Status Listen(const Handlers& handlers) override {
    const std::string own = AddressOf(options_, options_.node_id);
    authenticator_ = replication::MakeAuthenticator(credentials_, own, clock_, logger_);
    if (shared_port_)
      removed_ = std::make_unique<admin::RemovedCommands>(*shared_port_, handlers.forwarding);
    services_ = {replication::MakeLinkService(handlers.replicator, *authenticator_,
                                              options_.compress_replication),
                 sentinel::MakeSentinelService(handlers.monitor, *authenticator_),
                 MakeForwardService(
                     removed_ ? *removed_ : handlers.forwarding, *authenticator_,
                     [&engine = handlers.engine] { return CommandBytesMax(engine.limits()); }),
                 admin::MakeAdminService(handlers.admin, *authenticator_, removed_.get())};
    std::vector<replication::GrpcService*> all = {authenticator_.get()};
    for (const auto& service : services_) all.push_back(service.get());
    // gRPC cannot change the maximum message size later. The size must therefore cover the group's
    // current limits and also the limits in this node's options, which the group may adopt next.
    const size_t message_bytes_max =
        std::max(MessageBytesMax(options_),
                 MessageBytesMax(WithLimits(options_, ToLimitsInForce(handlers.engine.limits()))));
    const absl::Status listens =
        server_.Listen(options_.listen.empty() ? own : options_.listen, all,
                       authenticator_->connections(), credentials_, message_bytes_max, logger_);
    if (listens.ok() && !shared_port_) LogEndpoints(server_.endpoints(), options_, logger_);
    return listens;
  }
  void Shutdown() override {
    server_.Shutdown();
    if (shared_port_) std::exchange(shared_port_, nullptr)->Leave();
  }
  void Halt() override {
    to_sentinels_.reset();
    streams_.reset();
  }

  absl::Status CheckProtectedMode(const SecurityOptions& security) const override {
    if (!server_.is_exposed()) return absl::OkStatus();
    return ValidateProtectedMode(security, absl::StrJoin(server_.endpoints(), " or "));
  }
  uint64_t failed_logins() const override {
    return authenticator_ ? authenticator_->failed_logins() : 0;
  }

 private:
  const Options& options_;
  const replication::Credentials& credentials_;
  const Clock& clock_;
  const Logger& logger_;
  SharedPort* shared_port_;
  // Declared first, because the transports below run on the server's event loop.
  replication::GrpcServer server_;
  std::unique_ptr<replication::Transport> streams_;
  const std::unique_ptr<ForwardTransport> to_master_;
  std::unique_ptr<sentinel::Transport> to_sentinels_;
  std::unique_ptr<replication::Authenticator> authenticator_;
  std::unique_ptr<admin::RemovedCommands> removed_;  // Null except in a vigil-server.
  std::array<std::unique_ptr<replication::GrpcService>, 4> services_;
};

}  // namespace

std::unique_ptr<NodeNetwork> MakeGrpcNetwork(const Options& options,
                                             const replication::Credentials& credentials,
                                             const Clock& clock, const Logger& logger,
                                             SharedPort* shared_port) {
  return std::make_unique<GrpcNetwork>(options, credentials, clock, logger, shared_port);
}

}  // namespace vigil
