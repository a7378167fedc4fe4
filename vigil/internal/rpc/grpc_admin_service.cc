#include <grpcpp/impl/rpc_service_method.h>
#include <grpcpp/impl/service_type.h>
#include <grpcpp/support/async_stream.h>
#include <grpcpp/support/async_unary_call.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "engine/base/reason.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_server_stream.h"
#include "replication/net/grpc_unary.h"
#include "vigil/internal/rpc/admin_server.h"
#include "vigil/internal/rpc/grpc_admin.h"
#include "vigil/internal/rpc/grpc_bytes.h"
#include "vigil/internal/rpc/wire.h"

namespace vigil::admin {
namespace {

using replication::Authenticator;
using replication::GrpcLoop;

// Of strangers, and of reflection.
constexpr size_t kSmallRequestBytesMax = 4 << 10;

// In the place of a generated message (grpc_unary.h).
struct RawMessage {
  bool ParseFromArray(const void* from, int size) {
    bytes.assign(static_cast<const char*>(from), static_cast<size_t>(size));
    return true;
  }
  std::string SerializeAsString() { return std::move(bytes); }

  std::string bytes;
};

// In the place of a generated service. Methods are numbered from 0.
class RawService final : public grpc::Service {
 public:
  using Type = grpc::internal::RpcMethod::RpcType;

  void Add(std::string path, Type type) {
    AddMethod(new grpc::internal::RpcServiceMethod(
        paths_.emplace_back(std::move(path)).c_str(), type, nullptr));
  }
  using Service::RequestAsyncBidiStreaming;
  using Service::RequestAsyncUnary;

 private:
  std::deque<std::string> paths_;  // gRPC keeps pointers to them
};

// A little less than the caller waits, so that the node's own error reaches it.
absl::Duration TimeoutOf(const grpc::ServerContext& context) {
  if (context.deadline() == std::chrono::system_clock::time_point::max())
    return absl::Minutes(1);
  const absl::Duration left =
      absl::FromChrono(context.deadline()) - absl::Now();
  return left - std::min(left / 10, absl::Milliseconds(200));
}

// What a sentinel of Redis can do, too. The status is not among it, because it names keys.
bool IsForWitnesses(const Request& request) {
  if (const auto* const set = std::get_if<SetOptionsRequest>(&request)) {
    return std::ranges::all_of(set->options, [](const auto& each) {
      return each.first == "down_after" || each.first == "failover_timeout";
    });
  }
  if (const auto* const change = std::get_if<ChangeMembersRequest>(&request))
    return change->kind == ChangeMembersRequest::Kind::kRemove;
  return std::holds_alternative<PollRequest>(request) ||
         std::holds_alternative<FailoverRequest>(request);
}

class ReflectionStream final
    : public replication::GrpcServerStream<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  ReflectionStream(GrpcLoop& loop, RawService& service, int method,
                   Authenticator& authenticator)
      : GrpcServerStream(loop, /*unsent_max=*/2),
        service_(service),
        method_(method),
        authenticator_(authenticator) {}

 private:
  void Request(grpc::ServerContext& context, Rpc& rpc,
               grpc::ServerCompletionQueue& queue, void* tag) override {
    service_.RequestAsyncBidiStreaming(method_, &context, &rpc, &queue, &queue,
                                       tag);
  }
  grpc::Status OnCall(grpc::ServerContext& context) override {
    std::make_shared<ReflectionStream>(loop(), service_, method_,
                                       authenticator_)
        ->Await();
    return authenticator_.Authenticate(context, Access::kRead);
  }
  grpc::Status OnMessage(grpc::ByteBuffer in) override {
    if (in.Length() > kSmallRequestBytesMax)
      return {grpc::StatusCode::RESOURCE_EXHAUSTED, "the request is too large"};
    writer().Put(ToBuffer(Reflect(FromBuffer(in))));
    return grpc::Status::OK;
  }
  void OnEnd(const grpc::Status&) override {}

  RawService& service_;
  const int method_;
  Authenticator& authenticator_;
};

class GrpcAdminService final : public replication::GrpcService {
 public:
  GrpcAdminService(AdminServer& server, Authenticator& authenticator)
      : server_(server), authenticator_(authenticator) {
    for (const Request& like : AllRequests())
      service_.Add(PathOf(like), RawService::Type::NORMAL_RPC);
    for (const char* version : kReflectionVersions) {
      service_.Add(absl::StrCat("/grpc.reflection.", version,
                                ".ServerReflection/ServerReflectionInfo"),
                   RawService::Type::BIDI_STREAMING);
    }
  }

  grpc::Service* service() override { return &service_; }

  void Serve(GrpcLoop& loop) override {
    int method = 0;
    for (const Request& like : AllRequests()) ServeMethod(loop, method++, like);
    for ([[maybe_unused]] const char* version : kReflectionVersions)
      std::make_shared<ReflectionStream>(loop, service_, method++,
                                         authenticator_)
          ->Await();
  }

 private:
  using Call = replication::UnaryCall<RawMessage, RawMessage>;
  static constexpr const char* kReflectionVersions[] = {"v1", "v1alpha"};

  grpc::Status Admit(const grpc::ServerContext& context, Access needed,
                     bool or_witness) {
    const grpc::Status status = authenticator_.Authenticate(context, needed);
    const bool as_witness =
        or_witness &&
        status.error_code() == grpc::StatusCode::PERMISSION_DENIED &&
        authenticator_.Authenticate(context, Access::kWitness).ok();
    return as_witness ? grpc::Status::OK : status;
  }

  void ServeMethod(GrpcLoop& loop, int number, const Request& like) {
    const std::optional<Access> access = MethodOf(like).access;
    const auto method = std::make_shared<Call::Method>();
    method->request = [this, number, queue = loop.queue()](
                          auto* context, auto* in, auto* out, void* tag) {
      service_.RequestAsyncUnary(number, context, in, out, queue, queue, tag);
    };
    // Whether a witness may make a change is known only when the request is decoded.
    const bool changes = access == Access::kAdmin;
    method->admit = [this, access,
                     or_witness = changes || IsForWitnesses(like)](
                        const grpc::ServerContext& context) {
      return access ? Admit(context, *access, or_witness) : grpc::Status::OK;
    };
    method->request_bytes_max =
        access ? kRequestBytesMax : kSmallRequestBytesMax;
    method->answer = [this, like, changes](
                         grpc::ServerContext& context, const RawMessage& in,
                         RawMessage* out, Call::Method::Finish finish) {
      context.AddTrailingMetadata(kAnsweredTrailer, "1");
      absl::StatusOr<Request> request = DecodeRequest(like, in.bytes);
      if (!request.ok()) return finish(replication::ToGrpc(request.status()));
      if (changes) {
        const grpc::Status admitted =
            Admit(context, Access::kAdmin, IsForWitnesses(*request));
        if (!admitted.ok()) return finish(admitted);
      }
      server_.Serve(
          *std::move(request), TimeoutOf(context),
          [like, out, &context,
           finish = std::move(finish)](const absl::StatusOr<Reply>& reply) {
            if (reply.ok()) out->bytes = EncodeReply(like, *reply);
            if (const auto why =
                    reply.status().GetPayload(engine::kReasonPayload))
              context.AddTrailingMetadata(kReasonTrailer, std::string(*why));
            finish(replication::ToGrpc(reply.status()));
          });
    };
    Call::Await(loop, method);
  }

  AdminServer& server_;
  Authenticator& authenticator_;
  RawService service_;
};

}  // namespace

std::unique_ptr<replication::GrpcService> MakeAdminService(
    AdminServer& server, Authenticator& authenticator) {
  return std::make_unique<GrpcAdminService>(server, authenticator);
}

}  // namespace vigil::admin
