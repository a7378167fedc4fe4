#include "vigil/server/peers/openssl_connection.h"

#include <utility>

namespace vigil::redis {
namespace {

// The timeout is short, because the caller also has other servers to check, and retries later.
constexpr absl::Duration kServerCallTimeout = absl::Milliseconds(800);

}  // namespace

absl::StatusOr<ServerConnection> ServerConnection::Open(const Endpoint& server,
                                                        const ServerCredentials& credentials) {
  auto client = RespClient::Open(server, credentials, {kServerCallTimeout});
  if (!client.ok()) return client.status();
  return ServerConnection(*std::move(client));
}

absl::StatusOr<std::string> ServerConnection::Call(const std::vector<std::string>& words) {
  const absl::StatusOr<Response> response = Ask(words);
  if (!response.ok()) return response.status();
  return response->text();
}

absl::StatusOr<ServerInfo> ServerConnection::Info() {
  auto text = Call({"INFO", "server", "replication", "keyspace"});
  // Fall back to REPLCONF INFO, because the replication user may lack permission for INFO, or INFO
  // may have been renamed.
  if (absl::IsFailedPrecondition(text.status()))
    text = Call({"REPLCONF", "INFO", "server", "replication", "keyspace"});
  if (!text.ok()) return text.status();
  ServerInfo info(*text);
  if (!info.Text("address").empty()) return info;
  // Treat a server that is still loading as unavailable. Its temporary port reports no role.
  if (info.Number("loading") != 0 && info.Text("role").empty())
    return Error(absl::StatusCode::kUnavailable, "it is loading its data");
  return Error(absl::StatusCode::kFailedPrecondition, "this is not a Vigil server with a group");
}

}  // namespace vigil::redis
