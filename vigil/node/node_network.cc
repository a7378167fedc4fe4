#include "vigil/node/node_network.h"

#include <string>

#include "replication/rpc/grpc_replication.h"
#include "sentinel/rpc/grpc_sentinel.h"
#include "vigil/config/layer_options.h"
#include "vigil/forward/grpc_forwarding.h"

namespace vigil {

NodeTransports::NodeTransports(const Options& options,
                               const replication::Credentials& credentials)
    : streams(replication::MakeGrpcTransport(server.loop(), credentials,
                                             MastersMessageBytesMax())),
      to_master(MakeGrpcForwardTransport(
          server.loop(), credentials, MessageBytesMax(options),
          // Twice what may be in progress.
          /*unanswered_bytes_max=*/2 *
              (options.log_memory_bytes + MessageBytesMax(options)))),
      to_sentinels(sentinel::MakeGrpcTransport(server.loop(), credentials)) {}

NodeServices::NodeServices(const Options& options,
                           const replication::Credentials& credentials,
                           const Handlers& handlers, const Clock& clock,
                           const Logger& logger)
    : options_(options),
      credentials_(credentials),
      logger_(logger),
      authenticator_(replication::MakeAuthenticator(
          credentials, AddressOf(options, options.node_id), clock, logger)),
      replication_(replication::MakeLinkService(
          handlers.replicator, *authenticator_, options.compress_replication)),
      sentinel_(
          sentinel::MakeSentinelService(handlers.monitor, *authenticator_)),
      forwarding_(MakeForwardService(handlers.forwarding, *authenticator_)) {}

absl::Status NodeServices::ListenOn(replication::GrpcServer& server) {
  const std::string address = options_.listen.empty()
                                  ? AddressOf(options_, options_.node_id)
                                  : options_.listen;
  return server.Listen(address,
                       {authenticator_.get(), replication_.get(),
                        sentinel_.get(), forwarding_.get()},
                       authenticator_->connections(), credentials_,
                       MessageBytesMax(options_), logger_);
}

}  // namespace vigil
