#include "replication/rpc/grpc_replication.h"

#include <grpcpp/grpcpp.h>

#include <string>
#include <utility>

#include "proto/replication.pb.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_client_stream.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_server_stream.h"
#include "replication/net/grpc_service.h"
#include "replication/rpc/grpc_parts.h"
#include "replication/rpc/wire.h"

namespace vigil::replication {
namespace {

constexpr char kSyncPath[] = "/vigil.v1.Replication/Sync";

// --- The replica's end

constexpr int kFrameBytes = 1 << 20;
constexpr int kWindowBytes = 4 << 20;

class ClientLink final : public Link,
                         private GrpcClientStream<v1::FromReplica, v1::FromMaster>::Handler {
 public:
  ClientLink(GrpcLoop& loop, GrpcConnection connection, AccessGrant master, LinkId id,
             LinkHandler& handler, size_t message_bytes_max)
      : master_(master),
        id_(id),
        handler_(handler),
        parts_(message_bytes_max),
        stream_(loop, std::move(connection), kSyncPath, *this) {}

  bool Send(Message message) override {
    v1::FromReplica out;
    return ToProto(std::move(message), &out) && stream_.writer().Send(std::move(out));
  }

  bool HasRoom() override { return stream_.writer().HasRoom(); }
  void Close() override { stream_.Cancel(); }

 private:
  absl::Status OnMessage(v1::FromMaster in) override {
    if (master_.is_revoked()) return AskToEnd();
    absl::StatusOr<Message> message = Arriving{in.part().end(), in.part().round()};
    auto whole = parts_.Add(std::move(in));
    if (!whole.ok()) return whole.status();
    if (whole->has_value()) message = FromProto(**std::move(whole));
    if (!message.ok()) return message.status();
    handler_.OnMessage(id_, *std::move(message));
    return absl::OkStatus();
  }

  // Lets the master end the stream, because cancelling the stream here would not tell the master
  // that this node stays. The master's messages are dropped from now on, so the stream times out if
  // the master ignores the request.
  absl::Status AskToEnd() {
    if (std::exchange(asked_to_end_, true)) return absl::OkStatus();
    v1::FromReplica out;
    ToProto(Reauthenticating{}, &out);
    return stream_.writer().Put(std::move(out)) ? absl::OkStatus() : RevokedError();
  }

  void OnEnd(const absl::Status& status) override {
    std::string why((asked_to_end_ ? RevokedError() : status).message());
    if (absl::IsUnauthenticated(status))
      handler_.OnMessage(id_, Refused{.promise = {}, .why = why});
    handler_.OnClosed(id_, std::move(why));
  }

  const AccessGrant master_;
  const LinkId id_;
  LinkHandler& handler_;
  PartCollector parts_;
  bool asked_to_end_ = false;
  // Declared last, because the stream's callbacks use the other members.
  GrpcClientStream<v1::FromReplica, v1::FromMaster> stream_;
};

class GrpcTransport final : public Transport {
 public:
  GrpcTransport(GrpcLoop& loop, const Credentials& credentials, size_t message_bytes_max)
      : loop_(loop), credentials_(credentials), message_bytes_max_(message_bytes_max) {}

  std::unique_ptr<Link> Dial(const std::string& address, LinkId link,
                             LinkHandler& handler) override {
    // Large HTTP/2 frames are cheaper for bulk data. kWindowBytes is only the initial flow-control
    // window, which gRPC may enlarge (see send_window.h).
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_HTTP2_MAX_FRAME_SIZE, kFrameBytes);
    arguments.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kWindowBytes);
    // The stream from a master is the only one that may be compressed. Its messages never exceed
    // kWholeBytesMax, because larger ones are sent in parts (grpc_parts.h).
    GrpcConnection connection(loop_.resolver(), address, credentials_.now(), kWholeBytesMax,
                              std::move(arguments),
                              /*decompress=*/true);
    const AccessGrant master{&credentials_, connection.credentials()->number, /*is_member=*/true};
    return std::make_unique<ClientLink>(loop_, std::move(connection), master, link, handler,
                                        message_bytes_max_);
  }

 private:
  GrpcLoop& loop_;
  const Credentials& credentials_;
  const size_t message_bytes_max_;
};

// --- The master's end

// Shorter messages are not compressed. They are heartbeats, or writes that a caller is waiting for.
constexpr size_t kCompressedBytesMin = 1 << 10;

// The master stops reading from a replica when this many messages are queued for it. A replica that
// keeps reading never reaches the limit.
constexpr size_t kUnsentMax = 64;

// The master's link to one replica. It may outlive its gRPC call, and Send() then returns false.
class ServerLink final : public Link, public GrpcServerStream<v1::FromReplica, v1::FromMaster> {
 public:
  ServerLink(const GrpcService::Method& method, LinkAcceptor& acceptor,
             Authenticator& authenticator, bool compress)
      : GrpcServerStream(method, kUnsentMax),
        acceptor_(acceptor),
        authenticator_(authenticator),
        compress_(compress) {}

  bool Send(Message message) override {
    return SendMarked(std::move(message), [] { return Arriving{}; });
  }

  bool SendMarked(Message message, absl::FunctionRef<Arriving()> marks) override {
    if (is_revoked()) Cancel();
    return SendInParts(std::move(message), [&](v1::FromMaster part) {
      if (part.has_part()) {
        const Arriving now = marks();
        part.mutable_part()->set_end(now.end);
        part.mutable_part()->set_round(now.round);
      }
      grpc::WriteOptions options;
      if (part.ByteSizeLong() < kCompressedBytesMin) options.set_no_compression();
      return writer().Send(std::move(part), options);
    });
  }

  bool HasRoom() override { return writer().HasRoom(); }
  void Close() override { Cancel(); }

 private:
  absl::Status OnCall(grpc::ServerContext& context) override {
    if (absl::Status s = Authorize(authenticator_, context, Access::kMember); !s.ok()) return s;
    if (compress_) context.set_compression_algorithm(GRPC_COMPRESS_DEFLATE);
    id_ = acceptor_.OnAccepted(std::static_pointer_cast<ServerLink>(shared_from_this()));
    return absl::OkStatus();
  }

  absl::Status OnMessage(v1::FromReplica in) override {
    absl::StatusOr<Message> message = FromProto(std::move(in));
    if (!message.ok()) return message.status();
    acceptor_.OnMessage(id_, *std::move(message));
    return absl::OkStatus();
  }

  void OnEnd(const absl::Status& status) override {
    if (is_revoked()) acceptor_.OnMessage(id_, Reauthenticating{});
    Close();
    acceptor_.OnClosed(
        id_, status.ok() ? "the replica closed the stream" : std::string(status.message()));
  }

  LinkAcceptor& acceptor_;
  Authenticator& authenticator_;
  const bool compress_;
  LinkId id_ = 0;
};

}  // namespace

std::unique_ptr<Transport> MakeGrpcTransport(GrpcLoop& loop, const Credentials& credentials,
                                             size_t message_bytes_max) {
  return std::make_unique<GrpcTransport>(loop, credentials, message_bytes_max);
}

std::unique_ptr<GrpcService> MakeLinkService(LinkAcceptor& acceptor, Authenticator& authenticator,
                                             bool compress) {
  auto service = std::make_unique<GrpcService>();
  service->AddStream(kSyncPath, [&, compress](const GrpcService::Method& method) {
    std::make_shared<ServerLink>(method, acceptor, authenticator, compress)->Await();
  });
  return service;
}

}  // namespace vigil::replication
