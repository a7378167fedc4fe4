#include "vigil/redis/client/openssl_resp_client.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <utility>

#include "vigil/redis/client/socket.h"

namespace vigil::redis {

RespClient::RespClient(const Endpoint& to, Descriptor connected, const Limits& limits)
    : server_(to),
      timeout_(limits.timeout),
      socket_(std::move(connected)),
      stream_(BIO_new_socket(socket_.get(), BIO_NOCLOSE), BIO_free_all),
      parser_(limits.response_bytes_max) {}

absl::StatusOr<RespClient> RespClient::Open(const Endpoint& server,
                                            const ServerCredentials& credentials,
                                            const Limits& limits) {
  bool uses_tls = credentials.tls.has_value();
  if (uses_tls && credentials.tls->optional) {
    // Find out whether the port uses TLS by sending a plain-text PING, on which a TLS port closes
    // the connection. The probe uses no credentials, so that a TLS port is never sent the password
    // in clear text.
    auto plain = Open(server, {}, limits);
    if (!plain.ok()) return plain;
    uses_tls = absl::IsUnavailable(plain->Ask({"PING"}).status());
  }
  auto connected = Connect(server, limits.timeout);
  if (!connected.ok()) return connected.status();
  RespClient client(server, *std::move(connected), limits);
  if (uses_tls) {
    if (auto s = client.StartTls(*credentials.tls); !s.ok()) return s;
  }
  if (!credentials.password.empty()) {
    // Log in. Tolerate the error from a server that has no password configured, because such a
    // server still serves the connection.
    std::vector<std::string> auth = {"AUTH", credentials.password};
    if (!credentials.user.empty()) auth.insert(auth.begin() + 1, credentials.user);
    const absl::Status s = client.Ask(auth).status();
    client.has_no_password_ = s.message().find("without any password") != std::string::npos;
    if (!s.ok() && !client.has_no_password_) return s;
  }
  return client;
}

// As in Redis, any certificate signed by the CA is accepted, whatever its host name.
absl::Status RespClient::StartTls(const TlsOptions& tls) {
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> owner(SSL_CTX_new(TLS_client_method()),
                                                           SSL_CTX_free);
  SSL_CTX* const context = owner.get();
  const auto or_null = [](const std::string& path) {
    return path.empty() ? nullptr : path.c_str();
  };
  const bool separate = !tls.client_certificate_file.empty();
  const char* const certificate =
      or_null(separate ? tls.client_certificate_file : tls.certificate_file);
  const std::string& key = separate ? tls.client_key_file : tls.key_file;
  if (context == nullptr ||
      !SSL_CTX_load_verify_locations(context, or_null(tls.ca_file), or_null(tls.ca_directory)) ||
      (certificate != nullptr &&
       (!SSL_CTX_use_certificate_chain_file(context, certificate) ||
        !SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM)))) {
    ERR_clear_error();
    return Error(absl::StatusCode::kUnavailable, "the certificates cannot be read");
  }
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  BIO* const filter = BIO_new_ssl(context, /*client=*/1);
  if (filter != nullptr) stream_.reset(BIO_push(filter, stream_.release()));
  if (filter != nullptr && BIO_do_handshake(filter) > 0) return absl::OkStatus();
  ERR_clear_error();
  return Error(absl::StatusCode::kUnavailable, "the TLS handshake failed");
}

absl::StatusOr<Response> RespClient::Ask(const std::vector<std::string>& words) {
  if (absl::Status s = Send(EncodeRequest(words)); !s.ok()) return s;
  absl::StatusOr<Response> response = ReadResponse();
  if (!response.ok() || !response->is_error) return response;
  return Error(absl::StatusCode::kFailedPrecondition, response->text());
}

absl::Status RespClient::Send(std::string_view bytes) {
  for (size_t sent = 0; !bytes.empty(); bytes.remove_prefix(sent)) {
    if (BIO_write_ex(stream_.get(), bytes.data(), bytes.size(), &sent)) continue;
    ERR_clear_error();
    return Error(absl::StatusCode::kUnavailable, "the connection is lost");
  }
  return absl::OkStatus();
}

absl::StatusOr<Response> RespClient::ReadResponse() {
  for (;;) {
    absl::StatusOr<std::optional<Response>> next = parser_.Next();
    if (!next.ok())
      return Error(absl::StatusCode::kUnavailable, std::string(next.status().message()));
    if (*next) return std::move(**next);
    const std::string_view bytes = ReadBytes().value_or("");
    if (bytes.empty()) return Error(absl::StatusCode::kUnavailable, "no answer");
    parser_.Append(bytes);
  }
}

absl::StatusOr<std::string_view> RespClient::ReadBytes() {
  size_t got = 0;
  if (BIO_read_ex(stream_.get(), block_.data(), block_.size(), &got))
    return std::string_view(block_.data(), got);
  ERR_clear_error();
  if (BIO_should_retry(stream_.get())) return std::string_view();
  return Error(absl::StatusCode::kUnavailable, "the connection is lost");
}

void RespClient::Interrupt() const { shutdown(socket_.get(), SHUT_RDWR); }

absl::Status RespClient::Error(absl::StatusCode code, const std::string& what) const {
  return {code, server_.ToString() + ": " + what};
}

}  // namespace vigil::redis
