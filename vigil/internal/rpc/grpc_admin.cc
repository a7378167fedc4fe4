#include "vigil/internal/rpc/grpc_admin.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "engine/concurrency/mutex.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_channel.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_server_stream.h"
#include "replication/net/grpc_service.h"
#include "replication/net/grpc_unary.h"
#include "vigil/internal/rpc/admin_server.h"
#include "vigil/internal/rpc/grpc_read_stream.h"
#include "vigil/internal/rpc/removed_commands.h"
#include "vigil/internal/rpc/wire.h"

namespace vigil::admin {
namespace {

// --- The client's end

using Fate = RpcResult::Fate;
using replication::GrpcConnection;
using replication::UnaryResult;

// Rewords a connection error for a client. The lower layers assume that the caller is a node.
absl::Status ExplainToClient(const GrpcConnection& connection, const absl::Status& why) {
  if (absl::IsUnimplemented(why)) {
    return absl::UnimplementedError(
        absl::StrCat(connection.address(), " is no Vigil node, or too old for this call"));
  }
  return {why.code(),
          absl::StrReplaceAll(connection.Explain(why).message(),
                              {{"refused this node", "refused this client"},
                               {"this node refused", "this client refused"},
                               {"this node's certificate", "this client's certificate"},
                               {"this node does not use", "this client does not use"}})};
}

// The streams of reads, one for each node. A stream is opened when a unary read has shown that a
// connection works, and is closed when the unary calls give that connection up. Thread-safe.
class ReadStreams {
 public:
  explicit ReadStreams(replication::GrpcLoop& loop) : loop_(loop) {}

  // Returns the read's number, which no unary call has. Returns 0 if ReadStream::TrySend fails.
  uint64_t TrySend(const std::string& address, Request& request, absl::Duration timeout,
                   ReadStream::Done& done) {
    std::shared_ptr<ReadStream> stream;
    uint64_t number = 0;
    {
      MutexLock lock(mu_);
      const auto it = current_.find(address);
      if (it == current_.end()) return 0;
      stream = it->second;
      number = ++numbers_;
    }
    return stream->TrySend(number, request, timeout, done) ? number : 0;
  }

  void Cancel(uint64_t number) {
    MutexLock lock(mu_);
    for (const auto& [address, stream] : current_) stream->Cancel(number);
    for (const auto& stream : retired_) stream->Cancel(number);
  }

  // Call this when a unary call on `connection`, which began at `began`, was answered.
  void OnAnswered(const GrpcConnection& connection, MonoTime began, bool is_short_read) {
    MutexLock lock(mu_);
    std::erase_if(retired_, [](const auto& stream) { return stream->has_ended(); });
    if (const auto it = current_.find(connection.address()); it != current_.end()) {
      const ReadStream& stream = *it->second;
      if (began < stream.made_at()) return;  // The call may have used a former connection.
      if (stream.Uses(connection) && (!stream.has_ended() || stream.is_unimplemented())) return;
      Retire(connection.address());
    }
    if (is_short_read && !closed_)
      current_[connection.address()] = std::make_shared<ReadStream>(loop_, connection);
  }

  // As UnaryChannel::Disconnect.
  void Disconnect(const std::string& address, const GrpcConnection* only = nullptr) {
    MutexLock lock(mu_);
    const auto it = current_.find(address);
    if (it != current_.end() && (only == nullptr || it->second->Uses(*only))) Retire(address);
  }

  void Close() {
    std::vector<std::shared_ptr<ReadStream>> all;
    {
      MutexLock lock(mu_);
      closed_ = true;
      while (!current_.empty()) Retire(current_.begin()->first);
      all = retired_;
    }
    for (const auto& stream : all) stream->Close();
    for (const auto& stream : all) stream->AwaitEnd();
    MutexLock lock(mu_);
    retired_.clear();
  }

 private:
  void Retire(const std::string& address) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    const auto it = current_.find(address);
    if (it == current_.end()) return;
    retired_.push_back(it->second);
    it->second->Retire();
    current_.erase(it);
  }

  replication::GrpcLoop& loop_;
  Mutex mu_;
  std::map<std::string, std::shared_ptr<ReadStream>> current_ ABSL_GUARDED_BY(mu_);
  std::vector<std::shared_ptr<ReadStream>> retired_ ABSL_GUARDED_BY(mu_);
  uint64_t numbers_ ABSL_GUARDED_BY(mu_) = uint64_t{1} << 62;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

class GrpcAdminTransport final : public AdminTransport {
 public:
  GrpcAdminTransport(replication::GrpcLoop& loop, const replication::Credentials& credentials,
                     size_t message_bytes_max)
      : resolver_(loop.resolver()),
        streams_(loop),
        channel_(loop, credentials, message_bytes_max) {}
  ~GrpcAdminTransport() override { Close(); }

  uint64_t Call(const std::string& address, Request request, absl::Duration timeout,
                std::function<void(RpcResult)> done) override {
    if (IsShortRead(request)) {
      if (const uint64_t call = streams_.TrySend(address, request, timeout, done)) return call;
    }
    const std::string path = PathOf(request);
    std::string bytes = EncodeRequest(request);
    return channel_.Call(
        address, path, std::move(bytes), timeout,
        [this, like = std::move(request), began = SystemClock().Mono(), done = std::move(done)](
            const GrpcConnection& used, const UnaryResult& result) {
          done(Conclude(used, like, began, result));
        });
  }
  void Cancel(uint64_t call) override {
    streams_.Cancel(call);
    channel_.Cancel(call);
  }
  std::vector<std::string> List(const std::string& address) override {
    return resolver_.List(address, SystemClock().Mono());
  }
  void Disconnect(const std::string& address) override {
    streams_.Disconnect(address);
    channel_.Disconnect(address);
  }
  void Close() override {
    channel_.Close();
    streams_.Close();
  }

 private:
  RpcResult Conclude(const GrpcConnection& connection, const Request& like, MonoTime began,
                     const UnaryResult& result) {
    if (result.reply.ok() || !result.refusal.ok()) {
      connection.Reached();
      CatchBadAlloc([&] { streams_.OnAnswered(connection, began, IsShortRead(like)); });
      return {Fate::kAnswered,
              result.reply.ok() ? DecodeReply(like, *result.reply) : result.refusal};
    }
    RpcResult failure{result.sent ? Fate::kLost : Fate::kNotSent,
                      ExplainToClient(connection, result.reply.status()),
                      /*tentative=*/connection.channel() == nullptr};
    if (absl::IsUnauthenticated(result.reply.status())) {
      connection.Reached();
    } else if (!result.cancelled) {
      MutexLock lock(mu_);
      // A host name may resolve to several IP addresses (endpoints), which are tried in turn.
      // Record this endpoint as failed, unless the name has meanwhile moved on to another. If the
      // next endpoint has not failed yet, the node may still be reachable, so report the failure as
      // `tentative`.
      const bool outdated = connection.IsOutdated();
      if (!failure.tentative && !outdated) failed_endpoints_.insert(connection.endpoint());
      connection.Failed();
      failure.tentative |= !failed_endpoints_.contains(connection.NextEndpoint());
    }
    if (result.cancelled) return failure;
    streams_.Disconnect(connection.address(), &connection);
    channel_.Disconnect(connection.address(), &connection);
    return failure;
  }

  replication::Resolver& resolver_;
  Mutex mu_;
  std::set<std::string> failed_endpoints_ ABSL_GUARDED_BY(mu_);
  ReadStreams streams_;
  replication::UnaryChannel channel_;
};

// --- The node's end

using replication::Authenticator;
using replication::GrpcService;
using replication::UnaryMethod;

// The size limit for requests that need no authentication, and for reflection requests.
constexpr size_t kSmallRequestBytesMax = 4 << 10;

absl::Duration TimeoutOf(const grpc::ServerContext& context) {
  if (context.deadline() == std::chrono::system_clock::time_point::max()) return absl::Minutes(1);
  return TimeoutOfNode(absl::FromChrono(context.deadline() - std::chrono::system_clock::now()));
}

// Returns true if a witness (a monitoring process without data) may make `request`. A witness may
// do what a Redis Sentinel can do. It may not read the status, because the status contains key
// names.
bool IsForWitnesses(const Request& request) {
  if (const auto* const set = std::get_if<SetOptionsRequest>(&request))
    return SetsOnlyTimeouts(*set);
  if (const auto* const change = std::get_if<ChangeMembersRequest>(&request))
    return change->kind == ChangeMembersRequest::Kind::kRemove;
  return std::holds_alternative<PollRequest>(request) ||
         std::holds_alternative<FailoverRequest>(request);
}

class ReflectionStream final
    : public replication::GrpcServerStream<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  ReflectionStream(const GrpcService::Method& method, Authenticator& authenticator)
      : GrpcServerStream(method, /*unsent_max=*/2), authenticator_(authenticator) {}

 private:
  absl::Status OnCall(grpc::ServerContext& context) override {
    return Authorize(authenticator_, context, Access::kRead);
  }
  absl::Status OnMessage(grpc::ByteBuffer in) override {
    if (in.Length() > kSmallRequestBytesMax)
      return absl::ResourceExhaustedError("the request is too large");
    writer().Put(replication::ToBuffer(Reflect(replication::FromBuffer(in))));
    return absl::OkStatus();
  }

  Authenticator& authenticator_;
};

// Encodes `reply`, and charges its size to the node's memory budget for unsent replies. Returns
// kUnavailable if the budget is used up. Admin, status and poll replies are exempt, so that
// operators can still act and clients can still find the master.
absl::StatusOr<std::string> EncodeWithinBudget(const Request& like,
                                               const absl::StatusOr<Reply>& reply,
                                               ReplyBudget::Reservation& reservation) {
  if (!reply.ok()) return reply.status();
  std::string bytes = EncodeReply(like, *reply);
  if (MethodOf(like).access == Access::kAdmin || std::holds_alternative<StatusRequest>(like) ||
      std::holds_alternative<PollRequest>(like))
    return bytes;
  if (absl::Status s = reservation.Acquire(bytes.size()); !s.ok()) return s;
  return bytes;
}

absl::Status AdmitCaller(Authenticator& authenticator, const grpc::ServerContext& context,
                         Access needed, bool or_witness) {
  const absl::Status status = authenticator.Authenticate(context, needed);
  const bool as_witness = or_witness && absl::IsPermissionDenied(status) &&
                          authenticator.Authenticate(context, Access::kWitness).ok();
  return as_witness ? absl::OkStatus() : status;
}

// Returns the handler for requests of the same type as `like`.
UnaryMethod MakeMethod(const Request& like, AdminServer& server, Authenticator& authenticator,
                       const RemovedCommands* removed) {
  const std::optional<Access> access = MethodOf(like).access;
  // For a method that needs admin access, admit witnesses at first, and check again once the
  // request is decoded. Whether a witness may make the request depends on its contents.
  const bool changes = access == Access::kAdmin;
  const bool or_witness = changes || IsForWitnesses(like);
  UnaryMethod method;
  if (access) {
    method.admit = [=, &authenticator](const grpc::ServerContext& context) {
      return AdmitCaller(authenticator, context, *access, or_witness);
    };
  }
  method.request_bytes_max = access ? kRequestBytesMax : kSmallRequestBytesMax;
  method.answer = [=, &server, &authenticator](const grpc::ServerContext& context,
                                               const std::string& bytes,
                                               UnaryMethod::Respond respond) {
    absl::StatusOr<Request> request = DecodeRequest(like, bytes);
    if (!request.ok()) return respond({request.status()});
    if (changes) {
      const absl::Status admitted =
          AdmitCaller(authenticator, context, Access::kAdmin, IsForWitnesses(*request));
      if (!admitted.ok()) return respond({admitted});
    }
    if (removed != nullptr) {
      if (absl::Status s = removed->Check(*request); !s.ok()) return respond({s});
    }
    // The caller's credentials may be revoked while a long poll for changes waits. Keep the grant
    // and check it again before replying, so that the caller gets no data written after the
    // revocation.
    std::optional<replication::AccessGrant> grant;
    if (std::holds_alternative<ChangesRequest>(like)) {
      const auto granted = authenticator.Grant(context, Access::kRead);
      if (!granted.ok()) return respond({replication::RevokedError()});
      grant = *granted;
    }
    const AdminServer::SharedReservation reservation = server.NewReservation();
    const auto answer = [like, respond, grant, reservation, removed](absl::StatusOr<Reply> reply) {
      if (grant && grant->is_revoked()) return respond({replication::RevokedError()});
      if (removed != nullptr && reply.ok()) removed->Redact(*reply);
      respond({EncodeWithinBudget(like, reply, *reservation), reservation});
    };
    server.Serve(*std::move(request), TimeoutOf(context), answer, reservation);
  };
  return method;
}

}  // namespace

std::unique_ptr<GrpcService> MakeAdminService(AdminServer& server, Authenticator& authenticator,
                                              const RemovedCommands* removed) {
  auto service = std::make_unique<GrpcService>();
  for (const Request& like : AllRequests())
    service->AddUnary(PathOf(like), MakeMethod(like, server, authenticator, removed));
  AddReadStream(*service, server, authenticator, removed);
  for (const char* version : {"v1", "v1alpha"}) {
    service->AddStream(
        absl::StrCat("/grpc.reflection.", version, ".ServerReflection/ServerReflectionInfo"),
        [&authenticator](const GrpcService::Method& method) {
          std::make_shared<ReflectionStream>(method, authenticator)->Await();
        });
  }
  return service;
}

std::unique_ptr<AdminTransport> MakeGrpcAdminTransport(replication::GrpcLoop& loop,
                                                       const replication::Credentials& credentials,
                                                       size_t message_bytes_max) {
  return std::make_unique<GrpcAdminTransport>(loop, credentials, message_bytes_max);
}

}  // namespace vigil::admin
