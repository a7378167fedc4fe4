#include "vigil/server/peers/secret_change.h"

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

std::vector<std::string> SecretsOrPublic(const SecurityOptions& security) {
  if (security.secrets.empty()) return {kPublicSecret};
  return security.secrets;
}

std::vector<std::string> WithoutPublic(std::vector<std::string> secrets) {
  std::erase(secrets, kPublicSecret);
  return secrets;
}

absl::Status SplitBySecretError() {
  return absl::FailedPreconditionError(
      "the other servers could no longer log in to this one. First give all servers masteruser and "
      "masterauth of a user with +psync, or a group-secret. To replace the password of the default "
      "user, set requirepass");
}

}  // namespace

int64_t CountRefusingVoters(const NodeStatus& status) {
  const std::vector<MemberStatus> voters = OtherVoters(status);
  const auto refuses = [&](const PeerStatus& peer) {
    return peer.refusal_reason == Reason::kWrongSecret &&
           std::ranges::count(voters, peer.name, &MemberStatus::name) > 0;
  };
  return std::ranges::count_if(status.peers, refuses);
}

bool IsShutOut(const NodeStatus& status) {
  return 2 * CountRefusingVoters(status) > std::ssize(OtherVoters(status)) + 1;
}

SecurityOptions SecretChange::Load(const std::filesystem::path& file, SecurityOptions wanted) {
  const MutexLock lock(mutex_);
  file_ = file;
  wanted_ = std::move(wanted);
  saved_ = ReadWholeFile(file).value_or("");
  shared_ = SplitWords(*saved_).value_or(std::vector<std::string>{});
  return InForce(wanted_);
}

SecurityOptions SecretChange::InForce(SecurityOptions wanted) const {
  constexpr size_t kSecretsMax = 4;  // The limit of SecurityOptions::secrets.
  if (IsLocked(wanted)) return wanted;
  std::vector<std::string> secrets = SecretsOrPublic(wanted);
  for (const std::string& former : shared_) {
    if (std::ranges::count(StorableSecrets(secrets), former)) continue;
    // If the list is full, replace its last entry. This keeps the oldest secret, which a voter that
    // has missed all changes still uses.
    if (secrets.size() == kSecretsMax) secrets.pop_back();
    secrets.push_back(former);
  }
  if (secrets.size() > 1) wanted.secrets = secrets;
  return wanted;
}

bool SecretChange::GetsFirstPassword() const {
  return !IsOpen(wanted_) && IsOpen(InForce(wanted_));
}

bool SecretChange::AcceptsAnySecret(const MemberStatus& voter,
                                    const std::vector<std::string>& secrets,
                                    absl::Duration wait) const {
  ClientOptions client = ClientOf(wanted_);
  client.addresses = {voter.address};
  client.default_timeout = wait;
  return std::ranges::any_of(secrets, [&](const std::string& secret) {
    client.secret = secret;
    return probe_(client);
  });
}

absl::Status SecretChange::Start(Node& node, bool awaits_password) {
  const NodeStatus status = node.status();
  const MutexLock lock(mutex_);
  const bool gets_first = GetsFirstPassword();
  if (!gets_first && !IsLocked(wanted_)) return absl::OkStatus();
  if (awaits_password && WithoutPublic(shared_) == shared_) return absl::OkStatus();
  for (const MemberStatus& voter : OtherVoters(status)) {
    if (Votes(status.kind) && AcceptsAnySecret(voter, shared_, absl::Seconds(5)))
      return gets_first ? absl::OkStatus() : SplitBySecretError();
  }
  // Stop accepting peers without a password. Either this node has no vote, or no running voter uses
  // a former secret, which suggests that all servers were stopped for the change.
  return Keep(node, WithoutPublic(shared_));
}

absl::Status SecretChange::Set(Node& node, const SecurityOptions& wanted) {
  const NodeStatus status = node.status();
  // First complete the previous change, which the other voters may have finished by now.
  Finish(node, status).IgnoreError();
  const MutexLock lock(mutex_);
  if (Votes(status.kind) && !OtherVoters(status).empty() && IsLocked(wanted) && !IsLocked(wanted_))
    return SplitBySecretError();
  const absl::Status updated = node.admin().UpdateSecurity(InForce(wanted));
  if (updated.ok()) wanted_ = wanted;
  return updated;
}

absl::Status SecretChange::Finish(Node& node, const NodeStatus& status) {
  const MutexLock lock(mutex_);
  const std::vector<MemberStatus> voters = OtherVoters(status);
  const absl::Status saved = Remember(status);
  if (InForce(wanted_).secrets == wanted_.secrets) return saved;
  const auto awaits = [](const MemberStatus& voter, bool open) {
    return absl::UnavailableError((open ? "the group's protocol needs no password until "
                                        : "other servers can use the former one until ") +
                                  voter.address + " has the new one, or is removed");
  };
  const bool gets_first = GetsFirstPassword();
  std::vector<MemberStatus> down;
  for (const MemberStatus& voter : voters) {
    if (IsPeerDown(status, voter.name)) {
      down.push_back(voter);
    } else if (!AcceptsAnySecret(voter, SecretsOrPublic(wanted_), absl::Seconds(1))) {
      return awaits(voter, gets_first);
    }
  }
  if (down.empty()) return Keep(node, {});
  if (gets_first && 2 * down.size() <= voters.size()) return Keep(node, WithoutPublic(shared_));
  return awaits(down.front(), gets_first);
}

bool SecretChange::HadDropped(const std::string& secret) {
  const MutexLock lock(mutex_);
  return !shared_.empty() && std::ranges::count(shared_, StorableSecret(secret)) == 0;
}

std::string SecretChange::CommonSecret() {
  const MutexLock lock(mutex_);
  const SecurityOptions in_force = InForce(wanted_);
  if (GetsFirstPassword()) return kPublicSecret;
  return in_force.secrets == wanted_.secrets ? SecretsOrPublic(wanted_).front()
                                             : in_force.secrets.back();
}

absl::Status SecretChange::Keep(Node& node, const std::vector<std::string>& former) {
  const std::vector<std::string> before = std::exchange(shared_, former);
  const absl::Status updated = node.admin().UpdateSecurity(InForce(wanted_));
  if (updated.ok()) return Remember(node.status());
  shared_ = before;
  return updated;
}

absl::Status SecretChange::Remember(const NodeStatus& status) {
  const SecurityOptions in_force = InForce(wanted_);
  shared_ = StorableSecrets(SecretsOrPublic(in_force));
  if (in_force.secrets == wanted_.secrets) {
    if (!Votes(status.kind)) shared_ = WithoutPublic(shared_);
    if (OtherVoters(status).empty() || IsLocked(wanted_)) shared_.clear();
  }
  std::string text;
  for (const std::string& secret : shared_) text += Quoted(secret) + " ";
  if (text == saved_ || file_.empty()) return absl::OkStatus();
  const absl::Status written = ReplaceFile(file_, text);
  // After an error the file may hold either text, so the next call must write it again.
  saved_ = written.ok() ? std::optional(text) : std::nullopt;
  return written;
}

}  // namespace vigil::redis
