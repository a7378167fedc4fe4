#include "replication/net/grpc_service.h"

#include <grpcpp/support/async_stream.h>

#include <optional>
#include <utility>

#include "engine/base/reason.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_unary.h"

namespace vigil::replication {
namespace {

// Serves one call of a unary method. The object deletes itself when the call ends.
class ServedUnaryCall {
 public:
  ServedUnaryCall(const GrpcService::Method& method, const UnaryMethod& handler)
      : method_(method), handler_(handler) {}

  void Await() {
    grpc::ServerCompletionQueue* const queue = method_.loop->queue();
    method_.service.RequestAsyncClientStreaming(method_.number, &context_, &responder_, queue,
                                                queue, &accepted_);
  }

 private:
  void OnAccepted(bool ok) {
    if (!ok) return delete this;  // the server is shut down
    method_.await(method_);
    const absl::Status admitted = handler_.admit ? handler_.admit(context_) : absl::OkStatus();
    if (!handler_.admit || !admitted.ok())
      unauthenticated_.emplace(method_.loop->unauthenticated_calls(), context_);
    if (!admitted.ok()) return Fail(admitted);
    responder_.Read(&request_, &read_);
  }

  void OnRead(bool ok) {
    if (!ok) return Fail(absl::CancelledError("the call ended before its request"));
    // Respond() may free this object before answer() returns. Count the call a second time, so that
    // StopServer() also waits for answer().
    const GrpcLoop::ServerCall answering(*method_.loop);
    const absl::StatusOr<std::string> request = Admit();
    request_.Clear();
    if (!request.ok()) return Fail(request.status());
    handler_.answer(context_, *request, [this](UnaryReply reply) {
      held_ = std::move(reply.held);
      Respond(reply.bytes);
    });
  }

  absl::StatusOr<std::string> Admit() const {
    // Authorize the call again. The first check ran when the headers arrived, and the caller's
    // access may have been revoked before the request followed.
    if (handler_.admit) {
      if (absl::Status s = handler_.admit(context_); !s.ok()) return s;
    }
    if (request_.Length() > handler_.request_bytes_max)
      return absl::ResourceExhaustedError("the request is too large");
    return FromBuffer(request_);
  }

  void Respond(const absl::StatusOr<std::string>& reply) {
    if (reply.ok()) return responder_.Finish(ToBuffer(*reply), grpc::Status::OK, &finished_);
    context_.AddTrailingMetadata(kAnsweredTrailer, "1");
    Fail(reply.status());
  }

  void Fail(const absl::Status& why) {
    if (const auto reason = why.GetPayload(engine::kReasonPayload))
      context_.AddTrailingMetadata(kReasonTrailer, std::string(*reason));
    responder_.FinishWithError(ToGrpc(why), &finished_);
  }

  const GrpcService::Method& method_;
  const UnaryMethod& handler_;
  const GrpcLoop::ServerCall counted_{*method_.loop};
  grpc::ServerContext context_;
  grpc::ByteBuffer request_;
  std::optional<UnauthenticatedCalls::Entry> unauthenticated_;
  std::shared_ptr<const void> held_;
  grpc::ServerAsyncReader<grpc::ByteBuffer, grpc::ByteBuffer> responder_{&context_};
  GrpcEvent read_{[this](bool ok) { OnRead(ok); }};
  GrpcEvent accepted_{[this](bool ok) { OnAccepted(ok); }};
  GrpcEvent finished_{[this](bool) { delete this; }};
};

}  // namespace

void GrpcService::AddUnary(std::string path, UnaryMethod method) {
  // Register the method as a client stream, which with one message is the same on the wire. gRPC
  // reports a stream as soon as its headers arrive, but a unary call only when its request is
  // complete. This way, a caller that never sends its request can still be counted and rejected.
  Add(std::move(path), grpc::internal::RpcMethod::CLIENT_STREAMING,
      [handler = std::move(method)](const Method& added) {
        (new ServedUnaryCall(added, handler))->Await();
      });
}

void GrpcService::AddStream(std::string path, std::function<void(const Method&)> await) {
  Add(std::move(path), grpc::internal::RpcMethod::BIDI_STREAMING, std::move(await));
}

void GrpcService::Add(std::string path, grpc::internal::RpcMethod::RpcType type,
                      std::function<void(const Method&)> await) {
  added_.push_back({*this, static_cast<int>(added_.size()), std::move(path), std::move(await)});
  // With a null handler, gRPC delivers the method's calls through the completion queue.
  AddMethod(new grpc::internal::RpcServiceMethod(added_.back().path.c_str(), type, nullptr));
}

void GrpcService::Serve(GrpcLoop& loop) {
  for (Method& method : added_) {
    method.loop = &loop;
    method.await(method);
  }
}

}  // namespace vigil::replication
