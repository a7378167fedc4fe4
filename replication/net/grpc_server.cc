#include "replication/net/grpc_server.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/resource_quota.h>

#include <utility>

#include "absl/algorithm/container.h"
#include "replication/dns/address.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_loop.h"

namespace vigil::replication {
namespace {

// gRPC's memory quota is kBufferBytes for connections and small requests, plus room for
// kMessagesAtOnce requests of the maximum size.
constexpr size_t kBufferBytes = 128 << 20;
constexpr size_t kMessagesAtOnce = 16;
// The limit on concurrent calls per connection. A gRPC client queues further calls. A sentinel has
// about four pings and one request in flight.
constexpr int kCallsMax = 32;

bool IsReachableFromOtherMachines(const std::string& endpoint) {
  return !IsLocalOnly(endpoint) && !endpoint.starts_with("[::ffff:127.");
}

// Returns a callback that passes accepted connections to the gRPC server. gRPC has no stable API
// for this that supports TLS. Newer versions still offer ExternalConnectionAcceptor, but there it
// leaks the descriptor of a connection that the peer has reset.
Acceptor::Take AddIntake(grpc::ServerBuilder& builder,
                         std::shared_ptr<grpc::ServerCredentials> credentials) {
#if __has_include(<grpcpp/passive_listener.h>)
  std::unique_ptr<grpc::experimental::PassiveListener> added;
  builder.experimental().AddPassiveListener(std::move(credentials), added);
  return [intake = std::shared_ptr(std::move(added))](int, int descriptor) {
    // This fails only after the server has shut down, and the Acceptor is stopped before that.
    intake->AcceptConnectedFd(descriptor).IgnoreError();
  };
#else
  using Intake = grpc::experimental::ExternalConnectionAcceptor;
  const std::shared_ptr<Intake> intake = builder.experimental().AddExternalConnectionAcceptor(
      grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
      std::move(credentials));
  return [intake](int listener, int descriptor) {
    Intake::NewConnectionParameters connection;
    connection.listener_fd = listener;
    connection.fd = descriptor;
    intake->HandleNewConnection(&connection);
  };
#endif
}

}  // namespace

GrpcServer::GrpcServer() : loop_(std::make_unique<GrpcLoop>()) {}

GrpcServer::~GrpcServer() = default;

absl::Status GrpcServer::Bind(const std::string& address) {
  auto sockets = ListeningSockets::Open(address);
  if (!sockets.ok()) return sockets.status();
  sockets_ = *std::move(sockets);
  port_ = sockets_->port();
  endpoints_ = sockets_->endpoints();
  return absl::OkStatus();
}

bool GrpcServer::is_exposed() const {
  return absl::c_any_of(endpoints_, IsReachableFromOtherMachines);
}

absl::Status GrpcServer::Listen(const std::string& address,
                                const std::vector<GrpcService*>& services,
                                ConnectionTable& connections, const Credentials& credentials,
                                size_t message_bytes_max, Logger logger) {
  grpc::ServerBuilder& builder = loop_->builder();
  builder.SetMaxReceiveMessageSize(static_cast<int>(message_bytes_max));
  // gRPC buffers a whole message before it checks the size limit, and before a handler can reject
  // the caller. So also set a memory quota, above which gRPC cancels calls. Members stay far below
  // the quota: each has two streams, which are read one message at a time.
  builder.SetResourceQuota(
      grpc::ResourceQuota().Resize(kBufferBytes + kMessagesAtOnce * message_bytes_max));
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kCallsMax);
  // Disable decompression, because gRPC would inflate an unauthenticated client's message to any
  // size before a handler could reject the caller. No node compresses its requests.
  builder.AddChannelArgument(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);

  credentials_ = MakeServerCredentials(credentials);
  Acceptor::Intakes intakes{AddIntake(builder, credentials_)};
  if (credentials.now()->security.tls_is_optional)
    intakes.plain = AddIntake(builder, grpc::InsecureServerCredentials());
  loop_->unauthenticated_calls().set_on_overflow(
      [&connections] { connections.NoteFloodOfCalls(); });
  if (!loop_->StartServer(services)) return CannotListen(address, "gRPC does not start");
  if (!credentials.now()->security.requires_authentication() && is_exposed()) {
    LogMessage(logger, LogSeverity::kWarning,
               "listens on " + address +
                   " without authentication: anyone who reaches it can read and change all data. "
                   "Set security.secrets, or security.tls that is not optional");
  }
  acceptor_ = std::make_unique<Acceptor>(std::move(sockets_), source_, connections,
                                         std::move(intakes), std::move(logger));
  connections_ = &connections;
  return absl::OkStatus();
}

void GrpcServer::Shutdown() {
  acceptor_.reset();
  if (connections_ != nullptr) std::exchange(connections_, nullptr)->CloseStalled();
  loop_->StopServer();
}

}  // namespace vigil::replication
