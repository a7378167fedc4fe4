#include "vigil/server/peers/openssl_connection.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <utility>

#include "vigil/redis/resp/reply.h"

namespace vigil::redis {
namespace {

// Short, because the caller has other servers to look after. It tries again.
constexpr absl::Duration kPatience = absl::Milliseconds(800);
constexpr size_t kReplyBytesMax = 1 << 20;

}  // namespace

ServerConnection::ServerConnection(const Endpoint& server, Descriptor socket)
    : server_(server),
      socket_(std::move(socket)),
      stream_(BIO_new_socket(socket_.get(), BIO_NOCLOSE), BIO_free_all) {}

absl::StatusOr<ServerConnection> ServerConnection::Open(
    const Endpoint& server, const Credentials& credentials) {
  auto socket = Connect(server, kPatience);
  if (!socket.ok()) return socket.status();
  ServerConnection connection(server, *std::move(socket));
  if (credentials.tls) {
    if (auto s = connection.StartTls(*credentials.tls); !s.ok()) return s;
  }
  if (!credentials.password.empty()) {
    // A server without a password refuses AUTH, and serves all the same.
    std::vector<std::string> auth = {"AUTH", credentials.password};
    if (!credentials.user.empty())
      auth.insert(auth.begin() + 1, credentials.user);
    const absl::Status s = connection.Call(auth).status();
    connection.has_no_password_ =
        s.message().find("without any password") != std::string::npos;
    if (!s.ok() && !connection.has_no_password_) return s;
  }
  return connection;
}

// As in Redis, any certificate of the authority is accepted.
absl::Status ServerConnection::StartTls(const TlsOptions& tls) {
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> owner(
      SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX* const context = owner.get();
  const bool separate = !tls.client_certificate_file.empty();
  if (context == nullptr ||
      !SSL_CTX_load_verify_locations(context, tls.authority_file.c_str(),
                                     tls.authority_directory.empty()
                                         ? nullptr
                                         : tls.authority_directory.c_str()) ||
      !SSL_CTX_use_certificate_chain_file(
          context,
          (separate ? tls.client_certificate_file : tls.certificate_file)
              .c_str()) ||
      !SSL_CTX_use_PrivateKey_file(
          context, (separate ? tls.client_key_file : tls.key_file).c_str(),
          SSL_FILETYPE_PEM)) {
    ERR_clear_error();
    return Error(absl::StatusCode::kUnavailable,
                 "this server's certificates cannot be read");
  }
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  BIO* const filter = BIO_new_ssl(context, /*client=*/1);
  if (filter != nullptr) stream_.reset(BIO_push(filter, stream_.release()));
  if (filter != nullptr && BIO_do_handshake(filter) > 0)
    return absl::OkStatus();
  ERR_clear_error();
  return Error(absl::StatusCode::kUnavailable, "the TLS handshake failed");
}

absl::StatusOr<std::string> ServerConnection::Call(
    const std::vector<std::string>& words) {
  std::string bytes;
  Reply(bytes, 2).Bulks(words);
  const int size = static_cast<int>(bytes.size());
  const bool sent = BIO_write(stream_.get(), bytes.data(), size) == size;
  for (bytes.clear(); sent && bytes.size() < kReplyBytesMax;) {
    char block[4096];
    const int got = BIO_read(stream_.get(), block, sizeof block);
    if (got <= 0) break;
    bytes.append(block, got);
    const size_t end = bytes.find("\r\n", 1);
    if (end == std::string::npos) continue;
    const std::string line = bytes.substr(1, end - 1);
    if (bytes[0] == '+') return line;
    const int64_t length = ParseInteger(line).value_or(-1);
    if (bytes[0] != '$' || length < 0)
      return Error(absl::StatusCode::kFailedPrecondition, line);
    if (bytes.size() >= end + 4 + static_cast<uint64_t>(length))
      return bytes.substr(end + 2, length);
  }
  ERR_clear_error();
  return Error(absl::StatusCode::kUnavailable, "no answer");
}

absl::StatusOr<ServerInfo> ServerConnection::Info() {
  auto text = Call({"INFO", "server", "replication", "keyspace"});
  // A replica's user may have no right to INFO, or that may be renamed.
  if (absl::IsFailedPrecondition(text.status()))
    text = Call({"REPLCONF", "INFO", "server", "replication", "keyspace"});
  if (!text.ok()) return text.status();
  ServerInfo info(*text);
  if (!info.Text("address").empty()) return info;
  return Error(absl::StatusCode::kFailedPrecondition,
               "this is no server of Vigil with a group, and Redis' own "
               "replication is not supported");
}

absl::Status ServerConnection::Error(absl::StatusCode code,
                                     const std::string& what) const {
  return {code, server_.ToString() + ": " + what};
}

}  // namespace vigil::redis
