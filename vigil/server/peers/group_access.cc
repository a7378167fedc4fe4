#include "vigil/server/peers/group_access.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "vigil/redis/acl/openssl_password.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/server/peers/addresses.h"

namespace vigil::redis {
namespace {

const std::string& UnguessableSecret() {
  static const std::string secret = acl::NewPassword(64);
  return secret;
}

bool MayAdminister(const acl::User& user, std::string_view command) {
  return !user.Check({command, acl::CategoryNamed("admin") | acl::CategoryNamed("dangerous") |
                                   acl::CategoryNamed("slow")});
}

bool MayBeGroupSecret(const Config& config, const std::string& password, bool as_replica) {
  const bool is_masterauth = !password.empty() && password == config.Text("masterauth");
  bool is_local = password.empty() || password == config.Text("requirepass");
  for (const auto& [name, user] : config.users) {
    is_local |= user->HasPassword(password);
    // A `nopass` user accepts any password. Count such a user only if it is the default user or the
    // masteruser, because logging in as any other user requires knowing its name.
    const bool is_named =
        name == acl::kDefaultUser || (is_masterauth && name == config.Text("masteruser"));
    if (!user->Accepts(password) || (user->nopass() && !is_named)) continue;
    if (MayAdminister(*user, "acl|setuser") || (is_masterauth && MayAdminister(*user, "psync")))
      return true;
  }
  // On a replica, also accept a password that no local user has, because only the master can check
  // it.
  return as_replica && !is_local;
}

// Returns true if servers may log in to each other as `user`. +psync alone is not enough, because a
// backup tool's read-only user has it too.
bool MayBeTheServersUser(const Config& config, const acl::User& user) {
  return user.on() && (MayAdminister(user, "acl|setuser") ||
                       (user.name() == config.Text("masteruser") && MayAdminister(user, "psync")));
}

}  // namespace

bool AwaitsPassword(const Config& config) {
  return config.GroupPassword(/*as_replica=*/false).empty() &&
         !WhyLocked(config, /*as_replica=*/false).empty() &&
         std::ranges::any_of(config.users, [&](const auto& each) {
           return !each.second->hashes().empty() && MayBeTheServersUser(config, *each.second);
         });
}

Config WithLogin(Config config, const ServerCredentials& login) {
  const auto user = config.users.find(login.user.empty() ? acl::kDefaultUser : login.user);
  if (login.password.empty() || !AwaitsPassword(config) || user == config.users.end() ||
      !user->second->HasPassword(login.password) || !MayBeTheServersUser(config, *user->second))
    return config;
  // Set() cannot fail, because both directives accept any string.
  config.Set(*FindDirective("masteruser"), {login.user}).IgnoreError();
  config.Set(*FindDirective("masterauth"), {login.password}).IgnoreError();
  return config;
}

std::string WhyLocked(const Config& config, bool as_replica) {
  if (!config.Text("group-secret").empty()) return "";
  const std::string password = config.GroupPassword(as_replica);
  if (MayBeGroupSecret(config, password, as_replica)) return "";
  return "the servers need a password that no restricted user has. Give all of them, also the "
         "master, masteruser and masterauth of a user with +psync; or a group-secret";
}

SecurityOptions GroupSecurityOf(const Config& config, bool as_replica) {
  std::string secret = config.Text("group-secret");
  if (secret.empty()) secret = SecretOf(config.GroupPassword(as_replica));
  if (!WhyLocked(config, as_replica).empty()) secret = UnguessableSecret();
  SecurityOptions security = OpenSecurityOf(config);
  if (!secret.empty()) security.secrets = {secret};
  if (IsOpen(security) || IsLocked(security) || !config.Text("group-secret").empty())
    return security;
  // Also accept the password that the server would use in the other role (master or replica), so
  // that an operator can change requirepass and masterauth one after the other.
  const std::string other = config.GroupPassword(!as_replica);
  if (SecretOf(other) != secret && MayBeGroupSecret(config, other, !as_replica))
    security.secrets.push_back(SecretOf(other));
  return security;
}

std::string ForeignSecretOf(const Config& config) {
  const std::string& password = config.Text("masterauth");
  const bool is_foreign = GroupSecurityOf(config, /*as_replica=*/true).secrets.size() > 1 &&
                          !MayBeGroupSecret(config, password, /*as_replica=*/false);
  return is_foreign ? SecretOf(password) : "";
}

SecurityOptions OpenSecurityOf(const Config& config) {
  SecurityOptions security{.tls = Addresses(config).tls()};
  if (security.tls && !security.tls->client_certificates) security.secrets = {kPublicSecret};
  return security;
}

std::optional<TlsOptions> OptionalTlsOf(const Config& config, const Process& process) {
  const absl::StatusOr<TlsOptions> tls = Addresses(config).OptionalTls();
  if (tls.ok()) return *tls;
  if (!absl::IsNotFound(tls.status()))
    process.Notice(
        "These certificates serve only clients, not servers or sentinels with tls-replication: " +
        std::string(tls.status().message()));
  return std::nullopt;
}

std::set<std::string> RemovedCommandsOf(const Config& config) {
  std::set<std::string> names;
  if (!config.Text("group-secret").empty()) return names;
  for (const ConfigLine& line : config.renamings)
    names.insert(absl::AsciiStrToUpper(line.values[0]));
  return names;
}

bool IsLocked(const SecurityOptions& security) {
  return std::ranges::count(security.secrets, UnguessableSecret()) > 0;
}

bool IsOpen(const SecurityOptions& security) {
  return security.secrets.empty() || std::ranges::count(security.secrets, kPublicSecret) > 0;
}

ClientOptions ClientOf(const SecurityOptions& security) {
  ClientOptions client{.tls = security.tls};
  if (!security.secrets.empty()) client.secret = security.secrets[0];
  // Send no client certificate. The node does not ask for one, and the certificate may be valid
  // only for servers.
  if (client.tls && !client.tls->client_certificates) {
    client.tls->certificate_file = client.tls->key_file = "";
    client.tls->client_certificate_file = client.tls->client_key_file = "";
  }
  return client;
}

ServerCredentials GroupCredentialsOf(const Config& config, bool as_replica) {
  const bool logs_in = !config.Text("masterauth").empty();
  return {logs_in ? config.Text("masteruser") : "", config.GroupPassword(as_replica),
          Addresses(config).tls()};
}

}  // namespace vigil::redis
