#include "replication/core/in_sync_replicas.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace vigil::replication {

void InSyncReplicas::Expect(const std::vector<NodeId>& nodes, MonoTime now) {
  for (const NodeId id : nodes) {
    included_[id] = {.after = last_};
    expected_[id] = now;
  }
}

void InSyncReplicas::OnLog(uint64_t last, uint64_t awaited, MonoTime now) {
  last_ = std::max(last_, last);
  // A writer of an earlier epoch may have asked for an index that this log does not have.
  awaited = std::min(awaited, last_);
  if (awaited <= (waits_.empty() ? released_ : waits_.back().index)) return;
  waits_.push_back({awaited, now});
  Release();
}

void InSyncReplicas::OnApplied(NodeId id, uint64_t applied, MonoTime now) {
  expected_.erase(id);
  if (const auto found = lagging_.find(id); found != lagging_.end()) {
    Lagging& replica = found->second;
    replica.applied = applied;
    if (!std::exchange(replica.linked, true)) replica.late_at = now;
    return;
  }
  Included& replica = included_.try_emplace(id, Included{.after = last_}).first->second;
  replica.applied = std::max(replica.applied, applied);
  Release();
}

void InSyncReplicas::OnUnlinked(NodeId id) {
  if (const auto found = lagging_.find(id); found != lagging_.end()) found->second.linked = false;
  expected_.erase(id);
  included_.erase(id);
  Release();
}

void InSyncReplicas::OnReconnecting(NodeId id, MonoTime now) {
  if (!included_.contains(id)) return OnUnlinked(id);
  expected_.try_emplace(id, now);
}

void InSyncReplicas::OnPaused(absl::Duration pause, MonoTime now) {
  const auto postpone = [&](MonoTime& since) { since = std::min(since + pause, now); };
  for (Target& wait : waits_) postpone(wait.since);
  for (auto& [id, since] : expected_) postpone(since);
  for (auto& [id, replica] : lagging_) postpone(replica.target.since);
}

std::vector<NodeId> InSyncReplicas::OnTick(MonoTime now) {
  // A node that has not come does not count as lagging, so its first acknowledgement includes it.
  for (const auto& [id, since] : std::map(expected_)) {
    if (now - since >= kPatience) OnUnlinked(id);
  }
  for (auto& [id, replica] : lagging_) {
    if (!replica.linked) continue;
    if (now - replica.target.since >= kPatience) replica.late_at = now;
    if (replica.applied >= replica.target.index) replica.target = {last_, now};
  }
  // The next acknowledgement of such a replica includes it again.
  std::erase_if(lagging_,
                [&](const auto& each) { return now - each.second.late_at >= kProbation; });

  std::vector<NodeId> late;
  while (!waits_.empty() && now - waits_.front().since >= kPatience) {
    const Target wait = waits_.front();
    const auto slow = std::ranges::find_if(
        included_, [&](const auto& each) { return each.second.Delays(wait.index); });
    assert(slow != included_.end());
    late.push_back(slow->first);
    lagging_[slow->first] = {.target = wait, .late_at = now};
    included_.erase(slow);
    Release();
  }
  return late;
}

bool InSyncReplicas::IsInSync(NodeId id) const {
  const auto found = included_.find(id);
  return found != included_.end() && !expected_.contains(id) &&
         found->second.applied >= found->second.after;
}

bool InSyncReplicas::MeasuresLag() const {
  return std::ranges::any_of(lagging_, [](const auto& each) { return each.second.linked; });
}

void InSyncReplicas::Release() {
  if (waits_.empty()) return;
  uint64_t index = waits_.back().index;
  for (const auto& [id, replica] : included_)
    index = std::min(index, std::max(replica.after, replica.applied));
  assert(index >= released_);
  released_ = index;
  while (!waits_.empty() && waits_.front().index <= released_) waits_.pop_front();
}

}  // namespace vigil::replication
