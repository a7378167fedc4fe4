// ServerConnection: a blocking connection to the Redis port of another server.
//
// Servers and sentinels are given Redis addresses. They ask there for the address
// of the node, which a peer must spell as the node does.
//
// Thread-safety: thread-compatible. Errors: kUnavailable; then drop it.
#ifndef VIGIL_SERVER_PEERS_OPENSSL_CONNECTION_H_
#define VIGIL_SERVER_PEERS_OPENSSL_CONNECTION_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/security.h"
#include "vigil/server/placement/server_facts.h"
#include "vigil/server/process/system.h"

struct bio_st;

namespace vigil::redis {

struct Credentials {
  std::string user = {};  // empty: the default one
  std::string password = {};
  std::optional<TlsOptions> tls = {};
};

class ServerConnection {
 public:
  static absl::StatusOr<ServerConnection> Open(const Endpoint& server,
                                               const Credentials& credentials);

  // For commands that answer with a string. An error of the server is
  // kFailedPrecondition.
  absl::StatusOr<std::string> Call(const std::vector<std::string>& words);
  // kFailedPrecondition also: it is not a node of a group.
  absl::StatusOr<ServerInfo> Info();

  // Whether the server has refused AUTH because it needs none.
  bool has_no_password() const { return has_no_password_; }
  std::string local_host() const { return LocalHostOf(socket_); }

 private:
  ServerConnection(const Endpoint& server, Descriptor socket);
  absl::Status StartTls(const TlsOptions& tls);
  absl::Status Error(absl::StatusCode code, const std::string& what) const;

  Endpoint server_;
  Descriptor socket_;
  std::unique_ptr<bio_st, void (*)(bio_st*)> stream_;
  bool has_no_password_ = false;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_OPENSSL_CONNECTION_H_
