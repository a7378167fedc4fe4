// RespClient is a blocking client connection to a Redis port.
//
// Thread-safety: thread-compatible, except that any thread may call Interrupt(). The thread that
// uses the client must block or ignore SIGPIPE.
// Errors: every error message names the server. After kUnavailable, discard the client.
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
  std::string user = {};  // Empty for the default user.
  std::string password = {};
  std::optional<TlsOptions> tls = {};
};

class RespClient {
 public:
  struct Limits {
    absl::Duration timeout;  // Applies to connecting, and to each read and write.
    size_t response_bytes_max = 1 << 20;
  };
  static absl::StatusOr<RespClient> Open(const Endpoint& server,
                                         const ServerCredentials& credentials,
                                         const Limits& limits);

  // Sends a command and returns its reply. An error reply becomes kFailedPrecondition.
  absl::StatusOr<Response> Ask(const std::vector<std::string>& words);

  absl::Status Send(std::string_view bytes);
  absl::StatusOr<Response> ReadResponse();
  // Reads raw bytes, as an alternative to ReadResponse(). The result is valid until the next read.
  // The result is empty if the read timed out.
  absl::StatusOr<std::string_view> ReadBytes();
  // Makes all reads and writes fail, including a call that is currently blocked.
  void Interrupt() const;

  const Endpoint& server() const { return server_; }
  absl::Duration timeout() const { return timeout_; }
  // Returns true if the server rejected AUTH because it has no password configured.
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
