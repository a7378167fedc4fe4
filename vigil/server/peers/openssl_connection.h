// ServerConnection: a blocking connection to the Redis port of another server.
//
// Servers and sentinels are given Redis addresses. They ask there for the address
// of the node, which a peer must spell as the node does.
//
// Thread-safety: thread-compatible. Errors: kUnavailable; then drop it.
#ifndef VIGIL_SERVER_PEERS_OPENSSL_CONNECTION_H_
#define VIGIL_SERVER_PEERS_OPENSSL_CONNECTION_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/redis/client/openssl_resp_client.h"
#include "vigil/server/peers/server_info.h"
#include "vigil/server/process/system.h"

namespace vigil::redis {

class ServerConnection : public RespClient {
 public:
  static absl::StatusOr<ServerConnection> Open(const Endpoint& server,
                                               const ServerCredentials& credentials);

  // For commands that answer with a string. An error of the server is
  // kFailedPrecondition.
  absl::StatusOr<std::string> Call(const std::vector<std::string>& words);
  // kFailedPrecondition also: it is not a node of a group.
  absl::StatusOr<ServerInfo> Info();
  // Whether it is a real Redis or Valkey. Every user of a replica may ask this.
  bool IsRedis() { return Ask({"REPLCONF", "listening-port", "0"}).ok(); }

  std::string local_host() const { return LocalHostOf(socket()); }

 private:
  explicit ServerConnection(RespClient client) : RespClient(std::move(client)) {}
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_OPENSSL_CONNECTION_H_
