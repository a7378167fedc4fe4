#include "replication/net/grpc_authentication.h"

#include <atomic>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/concurrency/mutex.h"
#include "proto/admission.pb.h"
#include "replication/auth/authentication.h"
#include "replication/auth/openssl_certificate.h"
#include "replication/auth/openssl_random.h"
#include "replication/net/log_rate_limiter.h"

namespace vigil::replication {
namespace {

constexpr char kChallengePath[] = "/vigil.v1.Admission/Challenge";
constexpr char kProvePath[] = "/vigil.v1.Admission/Prove";
constexpr std::string_view kBearer = "Bearer ";  // RFC 6750
// The size limit of a handshake request, which needs about a hundred bytes plus an address.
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
  GrpcAuthenticator(const Credentials& credentials, std::string address, const Clock& clock,
                    Logger logger)
      : credentials_(credentials),
        clock_(clock),
        logger_(std::move(logger)),
        authentication_(RandomBytes(32), std::move(address)),
        connections_(credentials) {
    AddStep(kChallengePath, &GrpcAuthenticator::MakeChallenge);
    AddStep(kProvePath, &GrpcAuthenticator::Decide);
  }

  ConnectionTable& connections() override { return connections_; }

  absl::Status Authenticate(const grpc::ServerContextBase& context, Access needed) override {
    const auto now = credentials_.now();
    if (IsOpen(now->security.secrets) && !now->security.requires_certificate()) {
      // The connection table limits members and clients separately. Without a secret, nothing says
      // which of the two the caller is, so infer that from the access that the call needs. A caller
      // that writes counts as a member, because members forward writes too.
      connections_.Authenticated(context.peer(),
                                 needed == Access::kWrite ? Access::kMember : needed);
      return absl::OkStatus();
    }
    if (const std::string token = Header(context, "authorization"); token.starts_with(kBearer)) {
      if (absl::Status s = VerifyAgain(context, now->security); !s.ok()) return s;
      const absl::Status checked =
          CheckToken(now->security.clients, token.substr(kBearer.size()), needed);
      if (absl::IsUnauthenticated(checked)) return Refuse(context, checked);
      connections_.Authenticated(context.peer(), checked.ok() ? needed : Access::kRead);
      return checked;
    }
    const std::string pass = Header(context, kSessionTokenHeader);
    const absl::Status checked =
        authentication_.Check(pass, context.peer(), now->number, clock_.Mono(), needed);
    // An expired session token is normal and is not logged. The caller requests a new one.
    if (checked.ok() || !pass.empty()) return checked;
    return Refuse(context,
                  WrongSecret("it asks for a shared secret or a certificate, and none was shown"));
  }

  absl::StatusOr<AccessGrant> Grant(const grpc::ServerContextBase& context,
                                    Access needed) override {
    // The version is read first, so that the grant cannot miss a concurrent revocation.
    const uint64_t version = credentials_.now()->number;
    if (absl::Status s = Authenticate(context, needed); !s.ok()) return s;
    const absl::Status as_member = Authenticate(context, Access::kMember);
    if (absl::IsUnauthenticated(as_member)) return as_member;
    return AccessGrant{&credentials_, version, as_member.ok()};
  }

  uint64_t failed_logins() const override { return failed_logins_; }

 private:
  template <typename In>
  void AddStep(const char* path, absl::StatusOr<std::string> (GrpcAuthenticator::*step)(
                                     const grpc::ServerContextBase&, const In&)) {
    const auto answer = [this, step](const grpc::ServerContext& context, const std::string& request,
                                     const UnaryMethod::Respond& respond) {
      const absl::StatusOr<In> in = ParseAs<In>(request);
      respond({in.ok() ? (this->*step)(context, *in) : in.status()});
    };
    AddUnary(path, {.request_bytes_max = kProofBytesMax, .answer = answer});
  }

  absl::StatusOr<std::string> MakeChallenge(const grpc::ServerContextBase& context,
                                            const v1::ChallengeRequest& in) {
    absl::StatusOr<std::string> challenge = authentication_.Challenge(
        in.nonce(), context.peer(), RandomBytes(kNonceBytes), clock_.Mono());
    if (!challenge.ok()) return challenge;
    v1::ChallengeReply out;
    out.set_challenge(*std::move(challenge));
    out.set_address(authentication_.address());
    out.set_endpoint(connections_.OwnEndpoint(context.peer()));
    return out.SerializeAsString();
  }

  absl::StatusOr<std::string> Decide(const grpc::ServerContextBase& context,
                                     const v1::ProveRequest& in) {
    const auto now = credentials_.now();
    const Security& security = now->security;
    if (absl::Status s = VerifyAgain(context, security); !s.ok()) return s;
    absl::StatusOr<Authentication::Granted> granted = authentication_.Prove(
        {.nonce = in.nonce(),
         .challenge = in.challenge(),
         .address = in.address(),
         .proof = in.proof()},
        context.peer(), security.secrets, now->number, RandomBytes(kNonceBytes), clock_.Mono(),
        security.clients, connections_.OwnEndpoint(context.peer()));
    if (!granted.ok()) return Refuse(context, granted.status());
    connections_.Authenticated(context.peer(), granted->access);
    v1::ProveReply out;
    out.set_proof(std::move(granted->proof));
    out.set_pass(std::move(granted->pass));
    return out.SerializeAsString();
  }

  // Verifies the caller's certificate again. Since the TLS handshake, the CA may have been replaced
  // or the certificate may have expired.
  absl::Status VerifyAgain(const grpc::ServerContextBase& context, const Security& security) {
    if (!security.requires_certificate()) return absl::OkStatus();
    const auto shown = context.auth_context();
    const std::string certificate = Property(*shown, GRPC_X509_PEM_CERT_PROPERTY_NAME);
    const std::string chain = Property(*shown, GRPC_X509_PEM_CERT_CHAIN_PROPERTY_NAME);
    const absl::Status verified =
        VerifyPeer({.certificate = certificate, .chain = chain}, security.material.authority,
                   Side::kDials, std::nullopt);
    return verified.ok() ? verified : Refuse(context, verified);
  }

  absl::Status Refuse(const grpc::ServerContextBase& context, const absl::Status& why) {
    // Omit the port, which differs for each connection and would defeat the rate limit.
    const std::string peer = context.peer();
    const std::string line =
        absl::StrCat("refused ", peer.substr(0, peer.rfind(':')), ": ", why.message());
    ++failed_logins_;
    bool logs = false;
    {
      MutexLock lock(mu_);
      logs = log_limiter_.ShouldLog(line, clock_.Mono());
    }
    if (logs) LogMessage(logger_, LogSeverity::kWarning, line);
    return engine::WithReason(engine::ReasonIn(why), absl::UnauthenticatedError(why.message()));
  }

  const Credentials& credentials_;
  const Clock& clock_;
  const Logger logger_;
  const Authentication authentication_;
  ConnectionTable connections_;
  std::atomic<uint64_t> failed_logins_ = 0;
  Mutex mu_;
  LogRateLimiter log_limiter_ ABSL_GUARDED_BY(mu_);
};

// Returns true if this node's proof of the shared secret may name the address that the peer reports
// as its own, instead of the address that was dialled. That is needed behind a proxy.
//
// Normally a proof is valid only for the dialled address, so that an impostor at that address
// cannot replay the proof to a real member. The exception is made only if the operator configured
// the dialled address and the secret is a Redis password. It costs no security then, because
// vigil-server sends that password to the same address anyway, as Redis does.
bool TrustsRelay(const GrpcConnection& connection) {
  return connection.IsSeed() &&
         connection.security().secrets.front().starts_with("redis-password=");
}

// Answers the challenge and verifies the peer's proof. This is the second call of the handshake.
void SendProof(UnaryCaller& caller, const std::string& nonce, const v1::ChallengeReply& challenge,
               const SessionTokenReceived& done) {
  const GrpcConnection& connection = caller.connection();
  const auto& secrets = connection.security().secrets;
  Proof proof{nonce, challenge.challenge(), connection.dialled(), {}};
  if (const std::string& own = challenge.address();
      own != connection.dialled() && !secrets.empty()) {
    if (challenge.endpoint() == connection.endpoint()) {
      proof.address = connection.endpoint();
    } else if (TrustsRelay(connection)) {
      proof.address = own;
    } else if (connection.Redirect(own)) {
      return done(
          absl::UnavailableError(absl::StrCat(connection.address(), " redirects to ", own)));
    }
  }
  v1::ProveRequest out;
  out.set_nonce(proof.nonce);
  out.set_challenge(proof.challenge);
  out.set_address(proof.address);
  out.set_proof(ProofOfDialler(secrets, proof));
  caller.Call(kProvePath, out.SerializeAsString(), /*session_token=*/{},
              [&connection, &secrets, proof, done](const UnaryResult& result) {
                const auto in = ParseAs<v1::ProveReply>(result.reply);
                if (!in.ok()) return done(in.status());
                if (IsProofOfDialled(secrets, proof, in->proof())) return done(in->pass());
                done(WrongSecret(absl::StrCat("this node refused ", connection.address(),
                                              ": it does not know the shared secret")));
              });
}

}  // namespace

std::unique_ptr<Authenticator> MakeAuthenticator(const Credentials& credentials,
                                                 std::string address, const Clock& clock,
                                                 Logger logger) {
  return std::make_unique<GrpcAuthenticator>(credentials, std::move(address), clock,
                                             std::move(logger));
}

void RequestSessionToken(UnaryCaller& caller, SessionTokenReceived done) {
  const std::string nonce = RandomBytes(kNonceBytes);
  v1::ChallengeRequest out;
  out.set_nonce(nonce);
  caller.Call(kChallengePath, out.SerializeAsString(), /*session_token=*/{},
              [&caller, nonce, done = std::move(done)](const UnaryResult& result) {
                const auto in = ParseAs<v1::ChallengeReply>(result.reply);
                if (in.ok()) {
                  SendProof(caller, nonce, *in, done);
                } else {
                  done(in.status());
                }
              });
}

}  // namespace vigil::replication
