#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_server_stream.h"
#include "replication/net/grpc_service.h"
#include "replication/net/grpc_unary.h"
#include "vigil/internal/rpc/admin_server.h"
#include "vigil/internal/rpc/grpc_admin.h"
#include "vigil/internal/rpc/wire.h"

namespace vigil::admin {
namespace {

using replication::Authenticator;
using replication::GrpcService;
using replication::UnaryMethod;

// Of strangers, and of reflection.
constexpr size_t kSmallRequestBytesMax = 4 << 10;

// A little less than the caller waits, so that the node's own error reaches it.
absl::Duration TimeoutOf(const grpc::ServerContext& context) {
  if (context.deadline() == std::chrono::system_clock::time_point::max())
    return absl::Minutes(1);
  const absl::Duration left =
      absl::FromChrono(context.deadline() - std::chrono::system_clock::now());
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
  ReflectionStream(const GrpcService::Method& method,
                   Authenticator& authenticator)
      : GrpcServerStream(method, /*unsent_max=*/2),
        authenticator_(authenticator) {}

 private:
  absl::Status OnCall(grpc::ServerContext& context) override {
    return authenticator_.Authenticate(context, Access::kRead);
  }
  absl::Status OnMessage(grpc::ByteBuffer in) override {
    if (in.Length() > kSmallRequestBytesMax)
      return absl::ResourceExhaustedError("the request is too large");
    writer().Put(replication::ToBuffer(Reflect(replication::FromBuffer(in))));
    return absl::OkStatus();
  }

  Authenticator& authenticator_;
};

absl::Status AdmitCaller(Authenticator& authenticator,
                         const grpc::ServerContext& context, Access needed,
                         bool or_witness) {
  const absl::Status status = authenticator.Authenticate(context, needed);
  const bool as_witness =
      or_witness && absl::IsPermissionDenied(status) &&
      authenticator.Authenticate(context, Access::kWitness).ok();
  return as_witness ? absl::OkStatus() : status;
}

// Serves the method of `like`.
UnaryMethod MakeMethod(const Request& like, AdminServer& server,
                       Authenticator& authenticator) {
  const std::optional<Access> access = MethodOf(like).access;
  // Whether a witness may make a change is known only when the request is decoded.
  const bool changes = access == Access::kAdmin;
  const bool or_witness = changes || IsForWitnesses(like);
  UnaryMethod method;
  if (access) {
    method.admit = [=, &authenticator](const grpc::ServerContext& context) {
      return AdmitCaller(authenticator, context, *access, or_witness);
    };
  }
  method.request_bytes_max = access ? kRequestBytesMax : kSmallRequestBytesMax;
  method.answer = [=, &server, &authenticator](
                      const grpc::ServerContext& context,
                      const std::string& bytes, UnaryMethod::Respond respond) {
    absl::StatusOr<Request> request = DecodeRequest(like, bytes);
    if (!request.ok()) return respond(request.status());
    if (changes) {
      const absl::Status admitted = AdmitCaller(
          authenticator, context, Access::kAdmin, IsForWitnesses(*request));
      if (!admitted.ok()) return respond(admitted);
    }
    server.Serve(*std::move(request), TimeoutOf(context),
                 [like, respond](const absl::StatusOr<Reply>& reply) {
                   if (!reply.ok()) return respond(reply.status());
                   respond(EncodeReply(like, *reply));
                 });
  };
  return method;
}

}  // namespace

std::unique_ptr<GrpcService> MakeAdminService(AdminServer& server,
                                              Authenticator& authenticator) {
  auto service = std::make_unique<GrpcService>();
  for (const Request& like : AllRequests())
    service->AddUnary(PathOf(like), MakeMethod(like, server, authenticator));
  for (const char* version : {"v1", "v1alpha"}) {
    service->AddStream(
        absl::StrCat("/grpc.reflection.", version,
                     ".ServerReflection/ServerReflectionInfo"),
        [&authenticator](const GrpcService::Method& method) {
          std::make_shared<ReflectionStream>(method, authenticator)->Await();
        });
  }
  return service;
}

}  // namespace vigil::admin
