#include "replication/rpc/grpc_replication.h"

#include <grpcpp/grpcpp.h>

#include <string>
#include <utility>

#include "proto/replication.grpc.pb.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_client_stream.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_server_stream.h"
#include "replication/rpc/grpc_parts.h"
#include "replication/rpc/wire.h"

namespace vigil::replication {
namespace {

// --- The replica's end

constexpr int kFrameBytes = 1 << 20;
constexpr int kWindowBytes = 4 << 20;

class ClientLink final
    : public Link,
      private GrpcClientStream<v1::FromReplica, v1::FromMaster>::Handler {
 public:
  ClientLink(GrpcLoop& loop, GrpcConnection connection, LinkId id,
             LinkHandler& handler, size_t message_bytes_max)
      : id_(id),
        handler_(handler),
        parts_(message_bytes_max),
        stream_(loop, std::move(connection), *this) {}

  bool Send(Message message) override {
    v1::FromReplica out;
    return ToProto(std::move(message), &out) &&
           stream_.writer().Send(std::move(out));
  }

  bool Offer(const Message& message) override {
    v1::FromReplica out;
    return ToProto(message, &out) && stream_.writer().Offer(std::move(out));
  }

  void Close() override { stream_.Cancel(); }

 private:
  using Stream = GrpcClientStream<v1::FromReplica, v1::FromMaster>;

  std::unique_ptr<Stream::Rpc> Prepare(
      const std::shared_ptr<grpc::Channel>& channel,
      grpc::ClientContext& context, grpc::CompletionQueue& queue) override {
    stub_ = v1::Replication::NewStub(channel);
    return stub_->PrepareAsyncSync(&context, &queue);
  }

  absl::Status OnMessage(v1::FromMaster in) override {
    auto whole = parts_.Add(std::move(in));
    if (!whole.ok()) return whole.status();
    absl::StatusOr<Message> message = Arriving{};
    if (whole->has_value()) message = FromProto(**std::move(whole));
    if (!message.ok()) return message.status();
    handler_.OnMessage(id_, *std::move(message));
    return absl::OkStatus();
  }

  void OnEnd(const absl::Status& status) override {
    std::string why(status.message());
    if (absl::IsUnauthenticated(status))
      handler_.OnMessage(id_, Refused{.promise = {}, .why = why});
    handler_.OnClosed(id_, std::move(why));
  }

  std::unique_ptr<v1::Replication::Stub> stub_;
  const LinkId id_;
  LinkHandler& handler_;
  PartCollector parts_;
  Stream stream_;  // last: its handler uses the rest
};

class GrpcTransport final : public Transport {
 public:
  GrpcTransport(GrpcLoop& loop, const Credentials& credentials,
                size_t message_bytes_max)
      : loop_(loop),
        credentials_(credentials),
        message_bytes_max_(message_bytes_max) {}

  std::unique_ptr<Link> Dial(const std::string& address, LinkId link,
                             LinkHandler& handler) override {
    // Large frames cost less for bulk data. The window bounds what a master may
    // have in flight to a replica that does not read.
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_HTTP2_MAX_FRAME_SIZE, kFrameBytes);
    arguments.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kWindowBytes);
    // Only a master's stream may be compressed. It has no larger messages,
    // because those are sent in parts (grpc_parts.h).
    GrpcConnection connection(loop_.resolver(), address, credentials_.now(),
                              kWholeBytesMax, std::move(arguments),
                              /*decompress=*/true);
    return std::make_unique<ClientLink>(loop_, std::move(connection), link,
                                        handler, message_bytes_max_);
  }

 private:
  GrpcLoop& loop_;
  const Credentials& credentials_;
  const size_t message_bytes_max_;
};

// --- The master's end

// A shorter message is a heartbeat, or a write that a caller waits for: not
// compressed.
constexpr size_t kCompressedBytesMin = 1 << 10;

// More than a master has under way to a replica that reads.
constexpr size_t kUnsentMax = 64;

// What all accepted links share.
struct Accepting {
  LinkAcceptor& acceptor;
  Authenticator& authenticator;
  const bool compress;
  v1::Replication::AsyncService service;
};

// May outlive its stream: Send() returns false after the call has ended.
class ServerLink final
    : public Link,
      public GrpcServerStream<v1::FromReplica, v1::FromMaster> {
 public:
  ServerLink(GrpcLoop& loop, Accepting& accepting)
      : GrpcServerStream(loop, kUnsentMax), accepting_(accepting) {}

  bool Send(Message message) override {
    v1::FromMaster out;
    if (!ToProto(std::move(message), &out)) return false;
    return SendInParts(std::move(out), [this](v1::FromMaster part) {
      grpc::WriteOptions options;
      // Changes nothing if the stream is not compressed.
      if (part.ByteSizeLong() < kCompressedBytesMin)
        options.set_no_compression();
      return writer().Send(std::move(part), options);
    });
  }

  void Close() override { Cancel(); }

 private:
  void Request(grpc::ServerContext& context, Rpc& rpc,
               grpc::ServerCompletionQueue& queue, void* tag) override {
    accepting_.service.RequestSync(&context, &rpc, &queue, &queue, tag);
  }

  grpc::Status OnCall(grpc::ServerContext& context) override {
    std::make_shared<ServerLink>(loop(), accepting_)->Await();
    if (grpc::Status s = accepting_.authenticator.Authenticate(context);
        !s.ok())
      return s;
    if (accepting_.compress)
      context.set_compression_algorithm(GRPC_COMPRESS_DEFLATE);
    id_ = accepting_.acceptor.OnAccepted(
        std::static_pointer_cast<ServerLink>(shared_from_this()));
    return grpc::Status::OK;
  }

  grpc::Status OnMessage(v1::FromReplica in) override {
    absl::StatusOr<Message> message = FromProto(std::move(in));
    if (!message.ok()) {
      return {grpc::StatusCode::INVALID_ARGUMENT,
              std::string(message.status().message())};
    }
    accepting_.acceptor.OnMessage(id_, *std::move(message));
    return grpc::Status::OK;
  }

  void OnEnd(const grpc::Status& status) override {
    Close();
    accepting_.acceptor.OnClosed(id_, status.ok()
                                          ? "the replica closed the stream"
                                          : status.error_message());
  }

  Accepting& accepting_;
  LinkId id_ = 0;
};

class GrpcLinkService final : public GrpcService {
 public:
  GrpcLinkService(LinkAcceptor& acceptor, Authenticator& authenticator,
                  bool compress)
      : accepting_{acceptor, authenticator, compress, {}} {}

  grpc::Service* service() override { return &accepting_.service; }
  void Serve(GrpcLoop& loop) override {
    std::make_shared<ServerLink>(loop, accepting_)->Await();
  }

 private:
  Accepting accepting_;
};

}  // namespace

std::unique_ptr<Transport> MakeGrpcTransport(GrpcLoop& loop,
                                             const Credentials& credentials,
                                             size_t message_bytes_max) {
  return std::make_unique<GrpcTransport>(loop, credentials, message_bytes_max);
}

std::unique_ptr<GrpcService> MakeLinkService(LinkAcceptor& acceptor,
                                             Authenticator& authenticator,
                                             bool compress) {
  return std::make_unique<GrpcLinkService>(acceptor, authenticator, compress);
}

}  // namespace vigil::replication
