#include "replication/net/grpc_credentials.h"

#include <grpc/grpc.h>
#include <grpc/grpc_security.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <grpcpp/version_info.h>

#include <cerrno>
#include <functional>
#include <optional>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "engine/concurrency/mutex.h"
#include "replication/auth/openssl_certificate.h"
#include "replication/dns/address.h"

namespace vigil::replication {
namespace {

namespace tls = grpc::experimental;

constexpr char kUntrustedPeerPrefix[] = "this node does not believe ";

std::string_view View(const grpc::string_ref& s) { return {s.data(), s.size()}; }

// Returns the host that the peer's certificate must match. Returns nullopt for a Unix socket, where
// the directory's permissions control who may listen.
std::optional<std::string> HostOf(const std::string& address) {
  if (address.starts_with("unix:")) return std::nullopt;
  return HostIn(address);
}

// Checks the certificate of the member that was dialled, at the end of the handshake.
class DialledVerifier final : public tls::ExternalCertificateVerifier {
 public:
  DialledVerifier(std::string authority, std::optional<std::string> host)
      : authority_(std::move(authority)), host_(std::move(host)) {}

  bool Verify(tls::TlsCustomVerificationCheckRequest* request, std::function<void(grpc::Status)>,
              grpc::Status* sync_status) override {
    const absl::Status verification = VerifyPeer(
        {.certificate = View(request->peer_cert()), .chain = View(request->peer_cert_full_chain())},
        authority_, Side::kIsDialled, host_);
    if (!verification.ok()) {
      *sync_status = grpc::Status(grpc::StatusCode::UNAUTHENTICATED,
                                  kUntrustedPeerPrefix + std::string(verification.message()));
    }
    return true;
  }
  void Cancel(tls::TlsCustomVerificationCheckRequest*) override {}

 private:
  const std::string authority_;
  const std::optional<std::string> host_;
};

// Puts the certificates and the key into `options`. Newer gRPC versions have renamed this API and
// deprecated the old names.
void SetMaterial(const Security& security, tls::TlsChannelCredentialsOptions& options) {
  const TlsMaterial material = security.material.ForDialling();
#if GRPC_CPP_VERSION_MAJOR > 1 || GRPC_CPP_VERSION_MINOR >= 83
  // Errors are ignored, because the material has passed CheckMaterial(). If an update failed
  // anyway, the handshake would fail.
  const auto provider = std::make_shared<tls::InMemoryCertificateProvider>();
  provider->UpdateRoot(material.authority).IgnoreError();
  options.set_root_certificate_provider(provider);
  if (!security.client_certificates) return;
  const std::vector<tls::IdentityKeyOrSignerCertPair> identity = {
      {material.key, material.certificate}};
  provider->UpdateIdentityKeyCertPair(identity).IgnoreError();
  options.set_identity_certificate_provider(provider);
#else
  std::vector<tls::IdentityKeyCertPair> identity;
  if (security.client_certificates) identity.push_back({material.key, material.certificate});
  options.set_certificate_provider(
      std::make_shared<tls::StaticDataCertificateProvider>(material.authority, identity));
  options.watch_root_certs();
  if (!identity.empty()) options.watch_identity_key_cert_pairs();
#endif
}

// Uses gRPC's experimental TLS API, because the stable SslCredentials() cannot skip the host name
// check.
std::shared_ptr<grpc::ChannelCredentials> ChannelCredentialsOf(const Security& security,
                                                               const std::string& address) {
  if (!security.tls) return grpc::InsecureChannelCredentials();
  const TlsMaterial& material = security.material;
  tls::TlsChannelCredentialsOptions options;
  SetMaterial(security, options);
  // Leave verification to DialledVerifier. gRPC's own check reports only "verify failed", whatever
  // the reason.
  options.set_verify_server_certs(false);
  options.set_check_call_host(false);
  options.set_certificate_verifier(tls::ExternalCertificateVerifier::Create<DialledVerifier>(
      material.authority, security.check_host ? HostOf(address) : std::nullopt));
  return tls::TlsCredentials(options);
}

// Wraps and owns server credentials from gRPC's C API. This variant is for newer gRPC versions,
// whose base class has a suitable constructor.
template <typename Base, bool = std::is_abstract_v<Base>>
class FromCApi : public Base {
 public:
  explicit FromCApi(grpc_server_credentials* made) : Base(made) {}
};

// The variant of FromCApi for gRPC 1.51, where the base class is abstract.
template <typename Base>
class FromCApi<Base, true> : public Base {
 public:
  explicit FromCApi(grpc_server_credentials* made) : made_(made) {}
  ~FromCApi() override { grpc_server_credentials_release(made_); }

  void SetAuthMetadataProcessor(const std::shared_ptr<grpc::AuthMetadataProcessor>&) override {}

 private:
  int AddPortToServer(const std::string& address, grpc_server* server) override {
    return grpc_server_add_http2_port(server, address.c_str(), made_);
  }

  grpc_server_credentials* const made_;
};

// Server credentials that pick up replaced certificates. They use gRPC's C API, which fetches the
// TLS material at each handshake. The C++ API of gRPC 1.51 can reload only from files, at most once
// a second, and needs an extra thread.
class ReloadedServerCredentials {
 public:
  explicit ReloadedServerCredentials(const Credentials& credentials)
      : credentials_(credentials),
        made_(grpc_ssl_server_credentials_create_with_options(
            grpc_ssl_server_credentials_create_options_using_config_fetcher(
                credentials.now()->security.client_certificates
                    ? GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY
                    : GRPC_SSL_DONT_REQUEST_CLIENT_CERTIFICATE,
                &ReloadedServerCredentials::Fetch, this))) {}

  grpc::ServerCredentials* get() { return &made_; }

 private:
  static grpc_ssl_certificate_config_reload_status Fetch(
      void* self, grpc_ssl_server_certificate_config** config) {
    return static_cast<ReloadedServerCredentials*>(self)->Fetch(config);
  }

  grpc_ssl_certificate_config_reload_status Fetch(grpc_ssl_server_certificate_config** config) {
    const auto now = credentials_.now();
    MutexLock lock(mu_);
    if (now->number == fetched_) return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
    const TlsMaterial& material = now->security.material;
    const grpc_ssl_pem_key_cert_pair identity{material.key.c_str(), material.certificate.c_str()};
    *config = grpc_ssl_server_certificate_config_create(material.authority.c_str(), &identity, 1);
    fetched_ = now->number;
    return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
  }

  const Credentials& credentials_;
  Mutex mu_;
  uint64_t fetched_ ABSL_GUARDED_BY(mu_) = 0;
  FromCApi<grpc::ServerCredentials> made_;
};

// How long sent data may stay unacknowledged before the connection is closed. This is longer than a
// lossy network needs to deliver a packet, and far shorter than TCP's longest retransmission
// interval.
constexpr int kUnacknowledgedMsMax = 3000;
constexpr int kDayMs = 24 * 60 * 60 * 1000;

// Returns the message of a failed call, with the system's errors in English. gRPC reports them only
// as the text of strerror(), which follows the application's locale, and may escape that text.
std::string MessageInEnglish(const grpc::Status& status) {
  constexpr std::pair<int, const char*> kErrors[] = {{ECONNREFUSED, "Connection refused"},
                                                     {ECONNRESET, "Connection reset by peer"},
                                                     {EPIPE, "Broken pipe"},
                                                     {ETIMEDOUT, "Connection timed out"},
                                                     {EHOSTUNREACH, "No route to host"},
                                                     {ENETUNREACH, "Network is unreachable"},
                                                     {ENOENT, "No such file or directory"}};
  if (status.error_code() != grpc::StatusCode::UNAVAILABLE) return status.error_message();
  std::vector<std::pair<std::string, std::string>> translations;
  for (const auto& [error, english] : kErrors) {
    const std::string local = std::generic_category().message(error);
    translations.emplace_back(local, english);
    translations.emplace_back(absl::CHexEscape(local), english);
  }
  return absl::StrReplaceAll(status.error_message(), translations);
}

// True if gRPC could not connect. Only the prefix is matched, because an error returned by the peer
// may quote the same words.
bool FailedToConnect(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::UNAVAILABLE &&
         status.error_message().starts_with("failed to connect");
}

// True if `message` says that the peer closed the connection. The wording depends on whether a read
// (end of file or reset) or a write (reset or broken pipe) noticed first.
bool WasCut(std::string_view message) {
  return message.find("Socket closed") != message.npos || message.find("reset") != message.npos ||
         message.find("Broken pipe") != message.npos;
}

}  // namespace

std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, const Security& security,
                                           size_t message_bytes_max,
                                           grpc::ChannelArguments arguments, bool decompress,
                                           const std::string& target) {
  // Decompress only on request, because gRPC checks a message's size only after decompressing it.
  arguments.SetInt(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, decompress);
  arguments.SetMaxReceiveMessageSize(static_cast<int>(message_bytes_max));
  arguments.SetMaxSendMessageSize(static_cast<int>(message_bytes_max));
  // Do not share the TCP connection with other channels. Bulk data must not delay a sentinel's
  // ping, and a new channel must not inherit an old channel's back-off.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // After packet loss, TCP retransmits at growing intervals of up to two minutes, so it is slow to
  // notice that the network has recovered. TCP_USER_TIMEOUT closes the connection instead, and the
  // node dials again. A network that is merely slow still delivers acknowledgements. gRPC sets
  // TCP_USER_TIMEOUT only if its own keep-alive is enabled. That keep-alive could mistake a busy
  // connection for a dead one, so it is set to run only once a day.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kUnacknowledgedMsMax);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kDayMs);
  // Disable gRPC's retries, which could resend a call on a new connection whose peer has not
  // authenticated.
  if (security.requires_authentication()) arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  // Members connect directly, even if the environment names a proxy.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  return grpc::CreateCustomChannel(target.empty() ? address : target,
                                   ChannelCredentialsOf(security, address), arguments);
}

std::shared_ptr<grpc::ServerCredentials> MakeServerCredentials(const Credentials& credentials) {
  if (!credentials.now()->security.tls) return grpc::InsecureServerCredentials();
  const auto owner = std::make_shared<ReloadedServerCredentials>(credentials);
  return {owner, owner->get()};
}

// gRPC reports TLS handshake failures only as text, so this function matches on the text. If gRPC
// changes its wording, the error merely becomes less helpful.
absl::Status DescribeCallFailure(const grpc::Status& status, const std::string& address, bool tls) {
  const std::string message = MessageInEnglish(status);
  const auto code = static_cast<absl::StatusCode>(status.error_code());
  if (code == absl::StatusCode::kUnauthenticated || code == absl::StatusCode::kPermissionDenied) {
    return {code, absl::StrCat(address, " refused this node: ", message)};
  }
  if (code != absl::StatusCode::kUnavailable) return {code, message};
  if (const size_t verification = message.find(kUntrustedPeerPrefix);
      verification != std::string::npos) {
    return absl::UnauthenticatedError(
        absl::StrCat("this node refused ", address, ": ",
                     message.substr(verification + sizeof(kUntrustedPeerPrefix) - 1)));
  }
  if (tls && absl::StrContains(message, "wrong version number")) {
    return absl::UnauthenticatedError(
        absl::StrCat("this node refused ", address, ": it does not speak TLS"));
  }
  if (FailedToConnect(status) && WasCut(message)) {
    return absl::UnavailableError(
        absl::StrCat(address, " closed the connection before it answered: either it ",
                     tls ? "does not accept this node's certificate"
                         : "asks for TLS, which this node does not use",
                     ", or it ended (", message, ")"));
  }
  return absl::UnavailableError(message);
}

// After a plaintext attempt, only a connection closed by the peer suggests a TLS port. After a TLS
// attempt, any failure but "Connection refused" suggests a plaintext port, because such a port
// reacts to a TLS handshake in many different ways, or not at all.
bool SuggestsOtherKind(const grpc::Status& status, bool tls) {
  if (!FailedToConnect(status)) return false;
  const std::string message = MessageInEnglish(status);
  return tls ? !absl::StrContains(message, "Connection refused") : WasCut(message);
}

}  // namespace vigil::replication
