#include <grpcpp/generic/generic_stub.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_replace.h"
#include "engine/base/mutex.h"
#include "engine/base/reason.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_unary.h"
#include "vigil/internal/rpc/grpc_admin.h"
#include "vigil/internal/rpc/grpc_bytes.h"
#include "vigil/internal/rpc/wire.h"

namespace vigil::admin {
namespace {

using Fate = CallResult::Fate;

//   Call ─▶ Begin ─ no pass ─▶ Authenticate ─▶ Send ─▶ OnReply ─▶ End
//             └─ the connection's pass ─────────┘ ▲        └─ the pass has expired:
//                                                 └─────────── once more
class GrpcAdminTransport final : public AdminTransport {
 public:
  GrpcAdminTransport(replication::GrpcLoop& loop,
                     const replication::Credentials& credentials,
                     size_t message_bytes_max)
      : loop_(loop),
        credentials_(credentials),
        message_bytes_max_(message_bytes_max) {}
  ~GrpcAdminTransport() override { Close(); }

  uint64_t Call(const std::string& address, Request request,
                absl::Duration timeout,
                std::function<void(CallResult)> done) override {
    MutexLock lock(mu_);
    if (closed_) return 0;
    std::shared_ptr<Peer>& peer = peers_[address];
    if (peer == nullptr) {
      peer = std::make_shared<Peer>(Peer{{loop_.resolver(),
                                          address,
                                          credentials_.now(),
                                          message_bytes_max_,
                                          {}},
                                         {}});
    }
    Pending& call = calls_[++numbers_];
    call.number = numbers_;
    call.peer = peer;
    call.request = std::move(request);
    call.deadline = absl::Now() + timeout;
    call.done = std::move(done);
    loop_.Post([this, &call] { Begin(call); });
    return numbers_;
  }

  void Cancel(uint64_t number) override {
    MutexLock lock(mu_);
    if (const auto it = calls_.find(number); it != calls_.end())
      it->second.Cancel();
  }

  void Disconnect(const std::string& address) override {
    MutexLock lock(mu_);
    peers_.erase(address);
  }

  void Close() override {
    MutexLock lock(mu_);
    closed_ = true;
    for (auto& [number, call] : calls_) call.Cancel();
    while (!calls_.empty()) ended_.Wait(mu_);
    peers_.clear();
  }

 private:
  // `mu_` guards the pass, and what Pending::Cancel() uses.
  struct Peer {
    replication::GrpcConnection connection;
    std::string pass;
  };
  struct Pending {
    void Cancel() {
      cancelled = true;
      if (authentication != nullptr) authentication->Cancel();
      if (context) context->TryCancel();
    }

    uint64_t number = 0;
    std::shared_ptr<Peer> peer;
    Request request;
    absl::Time deadline;
    std::function<void(CallResult)> done;
    bool cancelled = false;
    std::shared_ptr<replication::AuthenticationCall> authentication;
    std::optional<grpc::ClientContext> context;
    grpc::ByteBuffer reply;
  };

  void Begin(Pending& call) {
    const replication::GrpcConnection& connection = call.peer->connection;
    if (connection.channel() == nullptr)
      return End(call,
                 {Fate::kNotSent, connection.Unresolved(), /*tentative=*/true});
    MutexLock lock(mu_);
    // gRPC would connect again, to a peer that has proved nothing.
    const bool proved =
        !call.peer->pass.empty() &&
        connection.channel()->GetState(false) == GRPC_CHANNEL_READY;
    proved || !authenticates() ? Send(call) : Authenticate(call);
  }

  bool authenticates() const {
    return credentials_.now()->security.requires_authentication();
  }

  void Authenticate(Pending& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    call.authentication = replication::AuthenticationCall::Start(
        loop_, call.peer->connection, call.deadline,
        [this, &call](absl::StatusOr<std::string> pass) {
          if (!pass.ok())
            return End(call, {Fate::kNotSent, Explain(call, pass.status())});
          MutexLock lock(mu_);
          call.peer->pass = *std::move(pass);
          Send(call);
        });
    if (call.cancelled) call.Cancel();
  }

  void Send(Pending& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    grpc::ClientContext& context = call.context.emplace();
    context.set_deadline(absl::ToChronoTime(call.deadline));
    replication::ShowPass(call.peer->pass, context);
    replication::CallUnary<grpc::ByteBuffer>(
        grpc::GenericStub(call.peer->connection.channel())
            .PrepareUnaryCall(&context, PathOf(call.request),
                              ToBuffer(EncodeRequest(call.request)),
                              loop_.queue()),
        call.reply,
        [this, &call](const grpc::Status& status) { OnReply(call, status); });
    if (call.cancelled) call.Cancel();
  }

  void OnReply(Pending& call, const grpc::Status& status) {
    if (status.ok())
      return End(call, {Fate::kAnswered,
                        DecodeReply(call.request, FromBuffer(call.reply))});
    absl::Status error(static_cast<absl::StatusCode>(status.error_code()),
                       status.error_message());
    if (absl::IsUnauthenticated(error) && authenticates()) {
      MutexLock lock(mu_);
      if (call.authentication == nullptr) return Authenticate(call);
    }
    const auto& trailers = call.context->GetServerTrailingMetadata();
    if (const auto why = trailers.find(kReasonTrailer); why != trailers.end()) {
      error.SetPayload(
          engine::kReasonPayload,
          absl::Cord(std::string(why->second.begin(), why->second.end())));
    }
    if (trailers.contains(kAnsweredTrailer) ||
        absl::IsPermissionDenied(error) || absl::IsResourceExhausted(error)) {
      return End(call, {Fate::kAnswered, error});
    }
    const bool refused =
        absl::IsUnauthenticated(error) || absl::IsUnimplemented(error);
    End(call, {refused ? Fate::kNotSent : Fate::kLost,
               Explain(call, replication::FailureInWords(
                                 status, call.peer->connection.address(),
                                 credentials_.now()->security.tls))});
  }

  // The words of the layers below are those of one node about another.
  static absl::Status Explain(const Pending& call, const absl::Status& why) {
    const replication::GrpcConnection& connection = call.peer->connection;
    if (absl::IsUnimplemented(why)) {
      return absl::UnimplementedError(absl::StrCat(
          connection.address(), " is no Vigil node, or too old for this call"));
    }
    return {why.code(),
            absl::StrReplaceAll(
                connection.Explain(why).message(),
                {{"refused this node", "refused this client"},
                 {"this node refused", "this client refused"},
                 {"this node's certificate", "this client's certificate"},
                 {"this node does not use", "this client does not use"}})};
  }

  void End(Pending& call, CallResult result) {
    const replication::GrpcConnection& connection = call.peer->connection;
    if (result.fate == Fate::kAnswered ||
        absl::IsUnauthenticated(result.reply.status())) {
      connection.Reached();
    } else if (MutexLock lock(mu_); !call.cancelled) {
      // A connection that was redirected says nothing against its endpoint.
      const bool outdated = connection.IsOutdated();
      if (!result.tentative && !outdated)
        failed_endpoints_.insert(connection.endpoint());
      connection.Failed();
      result.tentative |=
          !failed_endpoints_.contains(connection.NextEndpoint());
    }
    if (MutexLock lock(mu_);
        result.fate != Fate::kAnswered && !call.cancelled) {
      // The next call dials again, without gRPC's back-off.
      const auto it = peers_.find(connection.address());
      if (it != peers_.end() && it->second == call.peer) peers_.erase(it);
    }
    call.done(std::move(result));
    MutexLock lock(mu_);
    calls_.erase(uint64_t{call.number});
    ended_.NotifyAll();
  }

  replication::GrpcLoop& loop_;
  const replication::Credentials& credentials_;
  const size_t message_bytes_max_;
  Mutex mu_;
  CondVar ended_;
  std::map<std::string, std::shared_ptr<Peer>> peers_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, Pending> calls_ ABSL_GUARDED_BY(mu_);
  std::set<std::string> failed_endpoints_ ABSL_GUARDED_BY(mu_);
  uint64_t numbers_ ABSL_GUARDED_BY(mu_) = 0;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace

std::unique_ptr<AdminTransport> MakeGrpcAdminTransport(
    replication::GrpcLoop& loop, const replication::Credentials& credentials,
    size_t message_bytes_max) {
  return std::make_unique<GrpcAdminTransport>(loop, credentials,
                                              message_bytes_max);
}

}  // namespace vigil::admin
