#include "vigil/server/sentinel_port/redis_surveyor.h"

#include <utility>

namespace vigil::redis {
namespace {

// Sends PING, and collects the hello messages that arrive before the reply. Returns false if the
// connection is broken.
bool ReadHellos(ServerConnection& subscriber, std::vector<std::string>& hellos) {
  // Ignore a failed send. If the server has closed the connection, its last messages can still be
  // read.
  subscriber.Send("PING\r\n").IgnoreError();
  while (true) {
    const absl::StatusOr<Response> response = subscriber.ReadResponse();
    if (!response.ok()) return false;
    if (response->words.size() != 3) return true;
    hellos.push_back(response->words[2]);
  }
}

}  // namespace

void RedisSurveyor::Connect(const Endpoint& server, const ServerCredentials& credentials) {
  if (links_.contains(server.ToString())) return;
  auto commands = ServerConnection::Open(server, credentials);
  if (!commands.ok()) return;
  auto hellos = ServerConnection::Open(server, credentials);
  // Keep the link even if the user may not subscribe. The survey then relies on INFO alone.
  if (!hellos.ok() ||
      absl::IsUnavailable(hellos->Ask({"SUBSCRIBE", "__sentinel__:hello"}).status()))
    return;
  links_.emplace(server.ToString(), Link{*std::move(commands), *std::move(hellos)});
}

RedisSurvey RedisSurveyor::Survey(const std::vector<Endpoint>& servers,
                                  const ServerCredentials& credentials) {
  Connect(servers.front(), credentials);
  Connect(servers[++turn_ % servers.size()], credentials);
  RedisSurvey survey;
  for (const Endpoint& server : servers) {
    const auto link = links_.find(server.ToString());
    if (link == links_.end()) continue;
    const absl::StatusOr<std::string> info = ReadHellos(link->second.hellos, survey.hellos)
                                                 ? link->second.commands.Call({"INFO"})
                                                 : absl::UnavailableError("");
    if (info.ok()) {
      survey.answers.emplace_back(server, ServerInfo(*info));
    } else {
      links_.erase(link);
    }
  }
  return survey;
}

}  // namespace vigil::redis
