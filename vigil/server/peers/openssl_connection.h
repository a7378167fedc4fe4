// ServerConnection: a blocking connection to the Redis port of another server.
//
// Servers and sentinels are configured with Redis addresses. They use this connection to ask for
// the node's address, because a peer must spell that address exactly as the node does.
//
// Thread-safety: thread-compatible.
// Errors: after kUnavailable, the connection is broken and must be discarded.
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

  // Sends a command whose reply is a string. An error reply becomes kFailedPrecondition.
  absl::StatusOr<std::string> Call(const std::vector<std::string>& words);
  // Returns the server's INFO. Returns kFailedPrecondition after an error reply, or if the server
  // is not a node of a Vigil group.
  absl::StatusOr<ServerInfo> Info();
  // Returns true if the server is a real Redis or Valkey. Uses a command that every replication
  // user may run.
  bool IsRedis() { return Ask({"REPLCONF", "listening-port", "0"}).ok(); }

  std::string local_host() const { return LocalHostOf(socket()); }

 private:
  explicit ServerConnection(RespClient client) : RespClient(std::move(client)) {}
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_OPENSSL_CONNECTION_H_
