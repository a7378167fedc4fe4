#include "vigil/server/peers/secret_change.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/durable_file.h"
#include "vigil/client.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/server/peers/group_access.h"
#include "vigil/server/process/system.h"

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

bool LetsIn(const MemberStatus& member, ClientOptions client,
            absl::Duration wait) {
  client.addresses = {member.address};
  return Client::Connect(client, wait).ok();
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
  const auto saved = ReadFile(file);
  agreed_ = saved.ok() ? std::optional(saved->text) : std::nullopt;
  return InForce(wanted_);
}

SecurityOptions SecretChange::InForce(SecurityOptions wanted) const {
  const std::string secret = ClientOf(wanted).secret;
  if (agreed_ && agreed_ != secret && SecretsCanMix(*agreed_, secret))
    wanted.secrets.push_back(*agreed_);
  return wanted;
}

absl::Status SecretChange::CheckStart(const NodeStatus& status) {
  const MutexLock lock(mutex_);
  ClientOptions client = ClientOf(wanted_);
  if (!agreed_ || !Votes(status.kind) || SecretsCanMix(*agreed_, client.secret))
    return absl::OkStatus();
  client.secret = *agreed_;
  for (const MemberStatus& voter : OtherVoters(status)) {
    if (LetsIn(voter, client, absl::Seconds(5))) return SplitBySecretError();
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
  const ClientOptions client = ClientOf(wanted_);
  if (InForce(wanted_).secrets != wanted_.secrets) {
    for (const MemberStatus& voter : voters) {
      if (!IsPeerDown(status, voter.name) &&
          !LetsIn(voter, client, absl::Seconds(1))) {
        return absl::UnavailableError(
            "other servers can use the former one until " + voter.address +
            " has the new one");
      }
    }
    if (absl::Status s = node.admin().UpdateSecurity(wanted_); !s.ok())
      return s;
  }
  return Save(voters.empty() ? std::nullopt : std::optional(client.secret));
}

absl::Status SecretChange::Save(const std::optional<std::string>& agreed) {
  if (std::exchange(agreed_, agreed) == agreed || file_.empty())
    return absl::OkStatus();
  if (!agreed)
    return unlink(file_.c_str()) == 0 ? absl::OkStatus() : SystemError(file_);
  mkdir(file_.parent_path().c_str(), S_IRWXU);
  return ReplaceFile(file_, *agreed);
}

}  // namespace vigil::redis
