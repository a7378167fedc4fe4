#include "vigil/server/node_access.h"

#include "vigil/redis/config/deployment.h"
#include "vigil/server/peers/addresses.h"
#include "vigil/server/peers/group_access.h"

namespace vigil::redis {

Config NodeAccess::config() const {
  const MutexLock lock(mutex_);
  return config_;
}

SecurityOptions NodeAccess::SecurityOf(const Config& from) const {
  return open_master_ ? OpenSecurityOf(from)
                      : GroupSecurityOf(from, master_.has_value());
}

ClientOptions NodeAccess::ClientCredentials() const {
  return ClientOf(SecurityOf(config()));
}

void NodeAccess::GuardPort(const Config& from) {
  using enum PortSwitch::Hosts;
  port_.Admit(open_master_                     ? kNone
              : Addresses(from).is_protected() ? kLocal
                                               : kAll);
}

absl::StatusOr<ServerInfo> NodeAccess::Ask(const Endpoint& server) const {
  const Config present = config();
  auto connection = ServerConnection::Open(
      server, GroupCredentialsOf(present, /*as_replica=*/true));
  if (!connection.ok()) return connection.status();
  if (connection->has_no_password() && !present.Text("masterauth").empty() &&
      present.Text("group-secret").empty() &&
      connection->Call({"REPLCONF", "MASTERAUTH"}).value_or("?").empty())
    return absl::FailedPreconditionError(
        "it asks for no password, and this server has a masterauth. Give both "
        "the same masterauth, or group-secret");
  auto info = connection->Info();
  if (absl::IsFailedPrecondition(info.status()) && connection->IsRedis())
    return absl::UnimplementedError(server.ToString() + " is a Redis");
  const auto node = Endpoint::Parse(info.ok() ? info->Text("address") : "");
  if (!node || !IsLoopback(node->host) || IsThisMachine(server.host))
    return info;
  return absl::FailedPreconditionError(
      "it takes replicas only on its own machine. If it was started before "
      "that machine had an address, restart it; or give it "
      "replica-announce-ip");
}

std::optional<bool> NodeAccess::AskIfMasterIsOpen() const {
  const Config present = config();
  if (!master_ || present.Text("requirepass").empty() ||
      !present.Text("masterauth").empty() ||
      !present.Text("group-secret").empty())
    return false;
  const auto connection = ServerConnection::Open(
      *master_, GroupCredentialsOf(present, /*as_replica=*/true));
  if (!connection.ok()) return std::nullopt;
  return connection->has_no_password();
}

SecurityOptions NodeAccess::Prepare(const std::optional<Endpoint>& master,
                                    const std::string& secret_file) {
  const Config present = config();
  master_ = master;
  if (const std::string why = WhyLocked(present, master.has_value());
      !why.empty())
    process_.Warn("No other server or sentinel can work with this one: " + why);
  open_master_ = AskIfMasterIsOpen().value_or(false);
  GuardPort(present);
  return secret_.Load(secret_file, SecurityOf(present));
}

absl::Status NodeAccess::CheckStart(const NodeStatus& status) {
  if (!open_master_ || !ServerFacts::Of(status).SharesVotes())
    return secret_.CheckStart(status);
  return absl::FailedPreconditionError(
      "this server votes, so it can have a password only if its master has "
      "one, or if all have a group-secret");
}

absl::Status NodeAccess::Set(Node& node, const Config& changed) {
  const SecurityOptions before = SecurityOf(config());
  const SecurityOptions security = SecurityOf(changed);
  if (Addresses(changed).port() != 0 &&
      (security.secrets != before.secrets || security.tls != before.tls)) {
    if (absl::Status s = secret_.Set(node, security); !s.ok()) return s;
  }
  GuardPort(changed);
  const MutexLock lock(mutex_);
  config_ = changed;
  return absl::OkStatus();
}

bool NodeAccess::Tick(Node& node, const NodeStatus& status) {
  process_.WarnOnce("The change of the password is not finished",
                    secret_.Finish(node), last_error_);
  return !Votes(status.kind) && !status.linked &&
         AskIfMasterIsOpen() == !open_master_;
}

}  // namespace vigil::redis
