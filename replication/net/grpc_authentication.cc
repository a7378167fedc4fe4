#include "replication/net/grpc_authentication.h"

#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/mutex.h"
#include "engine/base/reason.h"
#include "proto/admission.grpc.pb.h"
#include "replication/auth/authentication.h"
#include "replication/auth/openssl_certificate.h"
#include "replication/auth/openssl_random.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_unary.h"
#include "replication/net/log_rate_limiter.h"

namespace vigil::replication {
namespace {

// With the suffix "-bin" gRPC accepts any bytes.
constexpr char kPass[] = "vigil-pass-bin";
constexpr std::string_view kBearer = "Bearer ";  // RFC 6750
// A proof has about a hundred bytes, and an address.
constexpr size_t kProofBytesMax = 4 << 10;

std::string Header(const grpc::ServerContextBase& context, const char* name) {
  const auto& metadata = context.client_metadata();
  const auto found = metadata.find(name);
  if (found == metadata.end()) return {};
  return {found->second.data(), found->second.size()};
}

std::string Property(const grpc::AuthContext& context, const char* name) {
  const auto values = context.FindPropertyValues(name);
  if (values.empty()) return {};
  return {values.front().data(), values.front().size()};
}

class GrpcAuthenticator final : public Authenticator {
 public:
  GrpcAuthenticator(const Credentials& credentials, std::string address,
                    const Clock& clock, Logger logger)
      : credentials_(credentials),
        clock_(clock),
        logger_(std::move(logger)),
        authentication_(RandomBytes(32), std::move(address)),
        connections_(credentials) {}

  grpc::Service* service() override { return &service_; }
  ConnectionTable& connections() override { return connections_; }

  void Serve(GrpcLoop& loop) override {
    const auto anybody = [](const auto&) { return grpc::Status::OK; };
    ServeUnary<v1::ChallengeRequest, v1::ChallengeReply>(
        loop, service_, &Service::RequestChallenge,
        {.admit = anybody,
         .request_bytes_max = kProofBytesMax,
         .answer = [this](const auto& context, const auto& in, auto* out,
                          const auto& finish) {
           finish(MakeChallenge(context, in, *out));
         }});
    ServeUnary<v1::ProveRequest, v1::ProveReply>(
        loop, service_, &Service::RequestProve,
        {.admit = anybody,
         .request_bytes_max = kProofBytesMax,
         .answer = [this](const auto& context, const auto& in, auto* out,
                          const auto& finish) {
           finish(Decide(context, in, *out));
         }});
  }

  grpc::Status Authenticate(const grpc::ServerContextBase& context,
                            Access needed) override {
    const auto now = credentials_.now();
    if (IsOpen(now->security.secrets) &&
        !(now->security.tls && now->security.client_certificates)) {
      // Only the method tells a client from a member here, and both write.
      connections_.Authenticated(
          context.peer(), needed == Access::kWrite ? Access::kMember : needed);
      return grpc::Status::OK;
    }
    if (const std::string token = Header(context, "authorization");
        token.starts_with(kBearer)) {
      if (grpc::Status s = VerifyAgain(context, now->security); !s.ok())
        return s;
      const absl::Status checked = CheckToken(
          now->security.clients, token.substr(kBearer.size()), needed);
      if (absl::IsUnauthenticated(checked)) return Refuse(context, checked);
      connections_.Authenticated(context.peer(),
                                 checked.ok() ? needed : Access::kRead);
      return ToGrpc(checked);
    }
    const std::string pass = Header(context, kPass);
    const absl::Status checked = authentication_.Check(
        pass, context.peer(), now->number, clock_.Mono(), needed);
    if (checked.ok()) return grpc::Status::OK;
    // A pass that has expired is normal: the caller asks for another. No log
    // line.
    if (!pass.empty()) return ToGrpc(checked);
    return Refuse(context, WrongSecret("it asks for a shared secret or a "
                                       "certificate, and none was shown"));
  }

 private:
  using Service = v1::Admission::WithRawMethod_Challenge<
      v1::Admission::WithRawMethod_Prove<v1::Admission::Service>>;

  grpc::Status MakeChallenge(const grpc::ServerContextBase& context,
                             const v1::ChallengeRequest& in,
                             v1::ChallengeReply& out) {
    absl::StatusOr<std::string> challenge = authentication_.Challenge(
        in.nonce(), context.peer(), RandomBytes(kNonceBytes), clock_.Mono());
    if (challenge.ok()) out.set_challenge(*std::move(challenge));
    out.set_address(authentication_.address());
    out.set_endpoint(connections_.OwnEndpoint(context.peer()));
    return ToGrpc(challenge.status());
  }

  grpc::Status Decide(const grpc::ServerContextBase& context,
                      const v1::ProveRequest& in, v1::ProveReply& out) {
    const auto now = credentials_.now();
    const Security& security = now->security;
    if (grpc::Status s = VerifyAgain(context, security); !s.ok()) return s;
    absl::StatusOr<Authentication::Granted> granted = authentication_.Prove(
        {.nonce = in.nonce(),
         .challenge = in.challenge(),
         .address = in.address(),
         .proof = in.proof()},
        context.peer(), security.secrets, now->number, RandomBytes(kNonceBytes),
        clock_.Mono(), security.clients,
        connections_.OwnEndpoint(context.peer()));
    if (!granted.ok()) return Refuse(context, granted.status());
    connections_.Authenticated(context.peer(), granted->access);
    out.set_proof(std::move(granted->proof));
    out.set_pass(std::move(granted->pass));
    return grpc::Status::OK;
  }

  // Since the handshake the authority may have been replaced, or the certificate
  // may have expired.
  grpc::Status VerifyAgain(const grpc::ServerContextBase& context,
                           const Security& security) {
    if (!security.tls || !security.client_certificates) return grpc::Status::OK;
    const auto shown = context.auth_context();
    const std::string certificate =
        Property(*shown, GRPC_X509_PEM_CERT_PROPERTY_NAME);
    const std::string chain =
        Property(*shown, GRPC_X509_PEM_CERT_CHAIN_PROPERTY_NAME);
    const absl::Status verified =
        VerifyPeer({.certificate = certificate, .chain = chain},
                   security.material.authority, Side::kDials, std::nullopt);
    if (!verified.ok()) return Refuse(context, verified);
    return grpc::Status::OK;
  }

  grpc::Status Refuse(const grpc::ServerContextBase& context,
                      const absl::Status& why) {
    // Without the port, which differs each time.
    const std::string peer = context.peer();
    const std::string line = absl::StrCat(
        "refused ", peer.substr(0, peer.rfind(':')), ": ", why.message());
    bool logs = false;
    {
      MutexLock lock(mu_);
      logs = log_limiter_.ShouldLog(line, clock_.Mono());
    }
    if (logs) LogMessage(logger_, LogLevel::kWarning, line);
    // FailureInWords reads the details.
    return {grpc::StatusCode::UNAUTHENTICATED, std::string(why.message()),
            std::string(
                why.GetPayload(engine::kReasonPayload).value_or(absl::Cord()))};
  }

  const Credentials& credentials_;
  const Clock& clock_;
  const Logger logger_;
  const Authentication authentication_;
  ConnectionTable connections_;
  Service service_;
  Mutex mu_;
  LogRateLimiter log_limiter_ ABSL_GUARDED_BY(mu_);
};

// The callback of each step keeps it alive.
class GrpcAuthenticationCall final
    : public AuthenticationCall,
      public std::enable_shared_from_this<GrpcAuthenticationCall> {
 public:
  GrpcAuthenticationCall(GrpcLoop& loop, const GrpcConnection& connection,
                         absl::Time deadline,
                         std::function<void(absl::StatusOr<std::string>)> done)
      : loop_(loop),
        stub_(v1::Admission::NewStub(connection.channel())),
        connection_(connection),
        done_(std::move(done)),
        nonce_(RandomBytes(kNonceBytes)) {
    prove_.set_address(connection.dialled());
    challenge_context_.set_deadline(absl::ToChronoTime(deadline));
    prove_context_.set_deadline(absl::ToChronoTime(deadline));
  }

  void Begin() {
    challenge_.set_nonce(nonce_);
    CallUnary<v1::ChallengeReply>(
        stub_->PrepareAsyncChallenge(&challenge_context_, challenge_,
                                     loop_.queue()),
        challenged_, [self = shared_from_this()](const grpc::Status& status) {
          if (!status.ok()) return self->End(self->InWords(status));
          self->Prove();
        });
  }

  void Cancel() override {
    challenge_context_.TryCancel();
    prove_context_.TryCancel();
  }

 private:
  const Security& security() const {
    return connection_.credentials()->security;
  }

  void Prove() {
    if (const std::string& own = challenged_.address();
        own != connection_.dialled() && !security().secrets.empty()) {
      if (challenged_.endpoint() == connection_.endpoint()) {
        prove_.set_address(connection_.endpoint());
      } else if (connection_.Redirect(own)) {
        return End(absl::UnavailableError(
            absl::StrCat(connection_.address(), " redirects to ", own)));
      }
    }
    prove_.set_nonce(nonce_);
    prove_.set_challenge(challenged_.challenge());
    prove_.set_proof(ProofOfDialler(security().secrets, AsProof()));
    CallUnary<v1::ProveReply>(
        stub_->PrepareAsyncProve(&prove_context_, prove_, loop_.queue()),
        proved_, [self = shared_from_this()](const grpc::Status& status) {
          if (!status.ok()) return self->End(self->InWords(status));
          self->End(self->Evaluate());
        });
  }

  absl::StatusOr<std::string> Evaluate() const {
    if (IsProofOfDialled(security().secrets, AsProof(), proved_.proof())) {
      return proved_.pass();
    }
    return WrongSecret(absl::StrCat("this node refused ", connection_.address(),
                                    ": it does not know the shared secret"));
  }

  Proof AsProof() const {
    return {.nonce = prove_.nonce(),
            .challenge = prove_.challenge(),
            .address = prove_.address(),
            .proof = {}};
  }

  absl::Status InWords(const grpc::Status& status) const {
    return FailureInWords(status, connection_.address(), security().tls);
  }

  // Also destroys the callback: what it captures may own this call in turn.
  void End(absl::StatusOr<std::string> result) {
    std::exchange(done_, nullptr)(std::move(result));
  }

  GrpcLoop& loop_;
  const std::unique_ptr<v1::Admission::Stub> stub_;
  const GrpcConnection connection_;
  std::function<void(absl::StatusOr<std::string>)> done_;
  const std::string nonce_;
  grpc::ClientContext challenge_context_;
  grpc::ClientContext prove_context_;
  v1::ChallengeRequest challenge_;
  v1::ChallengeReply challenged_;
  v1::ProveRequest prove_;
  v1::ProveReply proved_;
};

}  // namespace

std::unique_ptr<Authenticator> MakeAuthenticator(const Credentials& credentials,
                                                 std::string address,
                                                 const Clock& clock,
                                                 Logger logger) {
  return std::make_unique<GrpcAuthenticator>(credentials, std::move(address),
                                             clock, std::move(logger));
}

std::shared_ptr<AuthenticationCall> AuthenticationCall::Start(
    GrpcLoop& loop, const GrpcConnection& connection, absl::Time deadline,
    std::function<void(absl::StatusOr<std::string> pass)> done) {
  auto call = std::make_shared<GrpcAuthenticationCall>(
      loop, connection, deadline, std::move(done));
  call->Begin();
  return call;
}

void ShowPass(const std::string& pass, grpc::ClientContext& context) {
  if (!pass.empty()) context.AddMetadata(kPass, pass);
}

}  // namespace vigil::replication
