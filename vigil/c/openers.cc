#include "vigil/c/openers.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vigil::c {
namespace {

// A refused process that keeps the node open asks again each second (host_monitor.cc).
constexpr absl::Duration kRefusedWait = absl::Seconds(2);

// Returns the weakest level that gives both `present` and `wanted`. A number of replicas cannot be
// combined with another level, because it also changes what locks and queues wait for.
std::optional<Ack> CombineAcks(Ack present, Ack wanted) {
  if (wanted == present || wanted.level() == Ack::kMemory) return present;
  if (present.level() == Ack::kReplicas && wanted.level() == Ack::kReplicas)
    return wanted.replicas() > present.replicas() ? wanted : present;
  if (present.level() == Ack::kReplicas || wanted.level() == Ack::kReplicas) return std::nullopt;
  return internal::AckForBoth(present, wanted);
}

}  // namespace

bool Openers::RaiseAck(Ack wanted) {
  const MutexLock lock(mutex_);
  const std::optional<Ack> both = CombineAcks(ack_, internal::Resolve(Ack::kDefault, wanted));
  if (both == ack_) return true;
  Options raised = config_.options;
  raised.default_ack = both.value_or(ack_);
  if (!both || !raised.Validate().ok()) return false;
  ack_ = *both;
  return true;
}

Ack Openers::ack() {
  const MutexLock lock(mutex_);
  return ack_;
}

absl::StatusOr<std::string> Openers::Admit(uint64_t client, const std::string& lines,
                                           MonoTime now) {
  auto differences = CompareOptions(config_.lines, lines);
  if (differences.ok() && !RaiseAck(DefaultAckOf(lines)))
    differences = OtherNodeError("another default_ack");
  const std::string version = VersionOf(lines), own_version = VersionOf(config_.lines);
  if (config_.sharing.shared) {
    const std::string idle = IdleTimeoutOf(lines), own_idle = IdleTimeoutOf(config_.lines);
    if (differences.ok() && !idle.empty() && idle != own_idle)
      differences->push_back(absl::StrCat("idle_timeout '", own_idle, "', not '", idle, "'"));
    // A process of the spawner's version would only start this same program again.
    const bool has_version = version == own_version || version == config_.spawner_version;
    const Kind kind = !differences.ok()                     ? Kind::kRefused
                      : differences->empty() && has_version ? Kind::kSame
                                                            : Kind::kDifferent;
    const MutexLock lock(mutex_);
    clients_[client] = {kind, /*is_new=*/true};
    if (kind == Kind::kRefused) refused_until_ = now + kRefusedWait;
  }
  if (!differences.ok()) return differences.status();
  if (version != own_version)
    differences->push_back(absl::StrCat("version ", own_version, ", not ", version));
  if (differences->empty()) return "";
  return absl::StrCat("the node of '", config_.dir, "' still runs with ",
                      absl::StrJoin(*differences, "; "));
}

Openers::Survey Openers::TakeSurvey(const std::set<uint64_t>& clients, MonoTime now) {
  const MutexLock lock(mutex_);
  std::erase_if(clients_, [&](const auto& each) {
    return !each.second.is_new && !clients.contains(each.first);
  });
  std::set<Kind> present;
  for (auto& [id, client] : clients_) {
    client.is_new = false;
    if (client.kind != Kind::kRefused) present.insert(client.kind);
  }
  // An unknown connection counts only from the next survey on, because it may yet be refused.
  for (const uint64_t id : clients) clients_.try_emplace(id);
  const bool has_only_others = !present.contains(Kind::kSame) &&
                               (present.contains(Kind::kDifferent) || now < refused_until_);
  outdated_at_ =
      has_only_others ? std::min(outdated_at_, now + kOutdatedAfter) : MonoTime::InfiniteFuture();
  return {.is_used = !present.empty(), .is_outdated = now >= outdated_at_};
}

}  // namespace vigil::c
