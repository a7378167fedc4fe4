// RespClient: a blocking connection to a Redis port.
//
// Thread-safety: thread-compatible, but for Interrupt. The thread must not get SIGPIPE.
// Errors: each names the server. After kUnavailable, drop the connection.
#ifndef VIGIL_REDIS_CLIENT_OPENSSL_RESP_CLIENT_H_
#define VIGIL_REDIS_CLIENT_OPENSSL_RESP_CLIENT_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/descriptor.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/resp/response_parser.h"
#include "vigil/security.h"

struct bio_st;

namespace vigil::redis {

struct ServerCredentials {
  std::string user = {};  // empty: the default one
  std::string password = {};
  std::optional<TlsOptions> tls = {};
};

class RespClient {
 public:
  struct Limits {
    absl::Duration timeout;  // of connecting, and of each read and write
    size_t response_bytes_max = 1 << 20;
  };
  static absl::StatusOr<RespClient> Open(const Endpoint& server,
                                         const ServerCredentials& credentials,
                                         const Limits& limits);

  // An error of the server is kFailedPrecondition.
  absl::StatusOr<Response> Ask(const std::vector<std::string>& words);

  absl::Status Send(std::string_view bytes);
  absl::StatusOr<Response> ReadResponse();
  // In place of ReadResponse. Valid until the next read; empty after the time-out.
  absl::StatusOr<std::string_view> ReadBytes();
  // Makes all reads and writes fail, also one that is waiting.
  void Interrupt() const;

  const Endpoint& server() const { return server_; }
  absl::Duration timeout() const { return timeout_; }
  // Whether the server has refused AUTH because it needs none.
  bool has_no_password() const { return has_no_password_; }

 protected:
  const Descriptor& socket() const { return socket_; }
  absl::Status Error(absl::StatusCode code, const std::string& what) const;

 private:
  RespClient(const Endpoint& to, Descriptor connected, const Limits& limits);
  absl::Status StartTls(const TlsOptions& tls);

  Endpoint server_;
  absl::Duration timeout_;
  Descriptor socket_;
  std::unique_ptr<bio_st, void (*)(bio_st*)> stream_;
  std::vector<char> block_ = std::vector<char>(64 << 10);
  ResponseParser parser_;
  bool has_no_password_ = false;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CLIENT_OPENSSL_RESP_CLIENT_H_
