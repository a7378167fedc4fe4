#include "vigil/node/node_network.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "replication/dns/address.h"
#include "replication/rpc/grpc_replication.h"
#include "sentinel/rpc/grpc_sentinel.h"
#include "vigil/config/layer_options.h"
#include "vigil/forward/grpc_forwarding.h"
#include "vigil/rpc/grpc_admin.h"

namespace vigil {
namespace {

// Debian and others give a machine's own name the address 127.0.1.1 in
// /etc/hosts. A node that listens there is reached by no other machine.
void LogEndpoints(const std::vector<std::string>& endpoints,
                  const Options& options, const Logger& logger) {
  using replication::IsLocalOnly;
  const std::string line =
      absl::StrCat("listening on ", absl::StrJoin(endpoints, " and "));
  const bool local_group = std::ranges::all_of(options.members, IsLocalOnly,
                                               &MemberAddress::address) &&
                           std::ranges::all_of(options.join, IsLocalOnly);
  if (local_group || !std::ranges::all_of(endpoints, IsLocalOnly))
    return LogMessage(logger, LogLevel::kNotice, line);
  LogMessage(logger, LogLevel::kWarning,
             absl::StrCat(line,
                          ", which is loopback only: nodes on other machines "
                          "cannot reach this one at ",
                          AddressOf(options, options.node_id),
                          ". If they have to, correct the host's address in "
                          "/etc/hosts, or set listen to \"0.0.0.0:port\""));
}

}  // namespace

NodeTransports::NodeTransports(const Options& options,
                               const replication::Credentials& credentials)
    : streams(replication::MakeGrpcTransport(server.loop(), credentials,
                                             MastersMessageBytesMax())),
      to_master(MakeGrpcForwardTransport(
          server.loop(), credentials, MessageBytesMax(options),
          // Twice what may be in progress.
          /*unanswered_bytes_max=*/2 *
              (ForwardedBytesMax(options) + MessageBytesMax(options)))),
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
      forwarding_(MakeForwardService(handlers.forwarding, *authenticator_)),
      admin_(admin::MakeAdminService(handlers.admin, *authenticator_)) {}

absl::Status NodeServices::ListenOn(replication::GrpcServer& server) {
  const std::string address = options_.listen.empty()
                                  ? AddressOf(options_, options_.node_id)
                                  : options_.listen;
  const absl::Status listens =
      server.Listen(address,
                    {authenticator_.get(), replication_.get(), sentinel_.get(),
                     forwarding_.get(), admin_.get()},
                    authenticator_->connections(), credentials_,
                    MessageBytesMax(options_), logger_);
  if (listens.ok()) LogEndpoints(server.endpoints(), options_, logger_);
  return listens;
}

}  // namespace vigil
