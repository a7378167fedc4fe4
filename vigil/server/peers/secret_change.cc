#include "vigil/server/peers/secret_change.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/durable_file.h"
#include "engine/base/input_file.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/redis/config/lines.h"
#include "vigil/redis/resp/text.h"
#include "vigil/server/peers/group_access.h"

namespace vigil::redis {
namespace {

std::vector<MemberStatus> OtherVoters(const NodeStatus& status) {
  std::vector<MemberStatus> voters = status.members;
  std::erase_if(voters, [&](const MemberStatus& each) {
    return !Votes(each.kind) || each.name == status.server.node_id;
  });
  return voters;
}

bool IsPeerDown(const NodeStatus& status, const std::string& name) {
  const auto peer = std::ranges::find(status.peers, name, &PeerStatus::name);
  return peer != status.peers.end() && peer->sdown;
}

std::vector<std::string> StorableSecrets(std::vector<std::string> secrets) {
  for (std::string& each : secrets) each = StorableSecret(each);
  return secrets;
}

bool SecretsCanMix(const std::string& a, const std::string& b) {
  return a == b || (IsPassword(a) && IsPassword(b));
}

absl::Status SplitBySecretError() {
  return absl::FailedPreconditionError(
      "a server with a password for its group cannot work with one that has "
      "none, "
      "or whose user for it lacks the rights. For this change, stop all "
      "servers, edit their "
      "files, and start them again. With a group-secret, it can be made at any "
      "time");
}

}  // namespace

SecurityOptions SecretChange::Load(const std::filesystem::path& file,
                                   SecurityOptions wanted) {
  const MutexLock lock(mutex_);
  file_ = file;
  wanted_ = std::move(wanted);
  shared_ = SplitWords(ReadWholeFile(file).value_or(""))
                .value_or(std::vector<std::string>{});
  return InForce(wanted_);
}

SecurityOptions SecretChange::InForce(SecurityOptions wanted) const {
  constexpr size_t kSecretsMax = 4;  // of SecurityOptions
  if (!IsPassword(ClientOf(wanted).secret)) return wanted;
  std::vector<std::string>& secrets = wanted.secrets;
  for (const std::string& former : shared_) {
    // Earlier versions have saved the secret itself.
    if (!IsPassword(former) || std::ranges::count(secrets, former) ||
        std::ranges::count(StorableSecrets(secrets), former))
      continue;
    // The oldest must stay: it is that of the voter that has missed the changes.
    if (secrets.size() == kSecretsMax) secrets.pop_back();
    secrets.push_back(former);
  }
  return wanted;
}

bool SecretChange::LetsIn(const MemberStatus& voter,
                          const std::vector<std::string>& secrets,
                          absl::Duration wait) const {
  ClientOptions client = ClientOf(wanted_);
  client.addresses = {voter.address};
  client.timeout = wait;
  return std::ranges::any_of(secrets, [&](const std::string& secret) {
    client.secret = secret;
    return probe_(client);
  });
}

absl::Status SecretChange::CheckStart(const NodeStatus& status) {
  const MutexLock lock(mutex_);
  if (shared_.empty() || !Votes(status.kind) ||
      SecretsCanMix(shared_[0], ClientOf(wanted_).secret))
    return absl::OkStatus();
  for (const MemberStatus& voter : OtherVoters(status)) {
    if (LetsIn(voter, shared_, absl::Seconds(5))) return SplitBySecretError();
  }
  return absl::OkStatus();
}

absl::Status SecretChange::Set(Node& node, const SecurityOptions& wanted) {
  Finish(node).IgnoreError();  // the others may have finished the last change
  const NodeStatus status = node.status();
  const MutexLock lock(mutex_);
  if (Votes(status.kind) && !OtherVoters(status).empty() &&
      !SecretsCanMix(ClientOf(wanted_).secret, ClientOf(wanted).secret))
    return SplitBySecretError();
  const absl::Status updated = node.admin().UpdateSecurity(InForce(wanted));
  if (updated.ok()) wanted_ = wanted;
  return updated;
}

absl::Status SecretChange::Finish(Node& node) {
  const MutexLock lock(mutex_);
  const NodeStatus status = node.status();
  const std::vector<MemberStatus> voters = OtherVoters(status);
  const SecurityOptions in_force = InForce(wanted_);
  const bool changing = in_force.secrets != wanted_.secrets;
  const absl::Status saved = Remember(in_force, changing || !voters.empty());
  if (!changing) return saved;
  for (const MemberStatus& voter : voters) {
    if (IsPeerDown(status, voter.name) ||
        !LetsIn(voter, wanted_.secrets, absl::Seconds(1))) {
      return absl::UnavailableError(
          "other servers can use the former one until " + voter.address +
          " has the new one, or is removed");
    }
  }
  if (absl::Status s = node.admin().UpdateSecurity(wanted_); !s.ok()) return s;
  return Remember(wanted_, !voters.empty());
}

absl::Status SecretChange::Remember(const SecurityOptions& in_force,
                                    bool has_peers) {
  std::vector<std::string> shared = StorableSecrets(in_force.secrets);
  if (shared.empty()) shared = {""};
  if (!has_peers) shared.clear();
  if (std::exchange(shared_, shared) == shared || file_.empty())
    return absl::OkStatus();
  std::string text;
  for (const std::string& secret : shared) text += Quoted(secret) + " ";
  mkdir(file_.parent_path().c_str(), S_IRWXU);
  return ReplaceFile(file_, text);
}

}  // namespace vigil::redis
