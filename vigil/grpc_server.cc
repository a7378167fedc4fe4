#include "vigil/grpc_server.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/resource_quota.h>

#include "absl/strings/str_cat.h"
#include "replication/grpc_credentials.h"
#include "replication/grpc_loop.h"
#include "vigil/unix_socket.h"

namespace vigil {
namespace {

// What unread requests may take: for small ones and the connections, and so
// many of the largest size.
constexpr size_t kBufferBytes = 128 << 20;
constexpr size_t kMessagesAtOnce = 16;

}  // namespace

GrpcServer::GrpcServer() : loop_(std::make_unique<replication::GrpcLoop>()) {}

GrpcServer::~GrpcServer() = default;

absl::Status GrpcServer::Listen(
    const std::string& address,
    const std::vector<replication::GrpcService*>& services,
    const replication::Credentials& credentials, size_t message_bytes_max) {
  if (absl::Status s = CheckUnixSocket(address); !s.ok()) return s;
  grpc::ServerBuilder& builder = loop_->builder();
  // gRPC shares ports by default: two nodes on one port would each get some of
  // the calls, and neither would know.
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  builder.SetMaxReceiveMessageSize(static_cast<int>(message_bytes_max));
  // gRPC compares a message with that bound only when all of it has arrived, and
  // before a handler can refuse the caller. Above the quota it cancels calls.
  // Members need far less: each has two streams, read a message at a time.
  builder.SetResourceQuota(grpc::ResourceQuota().Resize(
      kBufferBytes + kMessagesAtOnce * message_bytes_max));
  // No node compresses its requests. gRPC would inflate a stranger's message to
  // any size before a handler could refuse the caller.
  builder.AddChannelArgument(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);
  builder.SetMaxSendMessageSize(static_cast<int>(message_bytes_max));
  int port = 0;
  credentials_ = replication::MakeServerCredentials(credentials);
  builder.AddListeningPort(address, credentials_, &port);
  listens_ = loop_->StartServer(services) && port != 0;
  if (listens_) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat("cannot listen on '", address,
                   "': the port is taken, the host is unknown, or the "
                   "address is not this machine's"));
}

void GrpcServer::Shutdown() { loop_->StopServer(); }

}  // namespace vigil
