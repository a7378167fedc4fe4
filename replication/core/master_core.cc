#include "replication/core/master_core.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace vigil::replication {

MasterCore::MasterCore(const Configuration& configuration, NodeId self, const Epoch& epoch,
                       uint64_t first_index, MonoTime now, uint64_t bytes)
    : self_(self),
      configuration_(configuration),
      first_index_(first_index),
      point_{.epoch = epoch},
      // The epoch record does not count as an unreplicated write. Otherwise a limit of one
      // unreplicated operation would reject the first write.
      unreplicated_(first_index, bytes),
      reads_(configuration, self) {
  SetConfiguration(configuration, now);
}

bool MasterCore::SetConfiguration(const Configuration& configuration, MonoTime now) {
  configuration_ = configuration;
  now_ = now;
  RestartFillWindow();
  reads_.SetConfiguration(configuration);
  std::erase_if(replicas_,
                [this](const auto& each) { return !each.second.linked && !Votes(each.first); });
  point_.replicas = 0;
  for (const Member& member : configuration_.voters()) {
    if (member.id == self_) continue;
    const auto [replica, fresh] = replicas_.try_emplace(member.id);
    if (fresh) replica->second.heard = now;
    ++point_.replicas;
  }
  // Cap the count at the size of held_by. While one of seven members is being replaced, there is
  // one replica more than that.
  point_.replicas = std::min(point_.replicas, static_cast<int>(point_.held_by.size()));
  point_.followers = replicas_.size();
  return Recompute();
}

bool MasterCore::OnLocalHeld(uint64_t held) {
  if (held <= local_held_) return false;
  local_held_ = held;
  return Recompute();
}

void MasterCore::OnLocalDurable(uint64_t durable) {
  if (durable <= local_durable_) return;
  local_durable_ = durable;
  Recompute();
}

void MasterCore::OnAppended(uint64_t last, uint64_t bytes, MonoTime now) {
  now_ = now;
  unreplicated_.OnAppended(last, bytes, now);
}

void MasterCore::OnAwaited(uint64_t last, uint64_t awaited, MonoTime now) {
  in_sync_.OnLog(last, awaited, now);
  point_.in_sync = in_sync_.released();
}

std::vector<NodeId> MasterCore::ExcludeLaggingReplicas(MonoTime now) {
  std::vector<NodeId> lagging = in_sync_.OnTick(now);
  for (const NodeId id : lagging) CopyInSyncState(id);
  point_.in_sync = in_sync_.released();
  return lagging;
}

void MasterCore::CopyInSyncState(NodeId id) {
  // An expected replica without a vote has no entry while it has no stream.
  if (const auto it = replicas_.find(id); it != replicas_.end())
    it->second.in_sync = in_sync_.IsInSync(id);
  point_.in_sync = in_sync_.released();
}

bool MasterCore::OnAck(NodeId from, const ReplicaAck& ack, MonoTime now) {
  const auto it = replicas_.find(from);
  if (it == replicas_.end() || ack.epoch != epoch()) return false;
  ReplicaProgress& replica = it->second;
  replica.heard = now_ = now;
  if (!replica.formed) replica.caught_up_at = std::max(point_.index, first_index_);
  replica.formed = ack.formed;
  replica.starved = ack.starved;
  // Decide whether the stream delivers data. Normally it does if the replica makes progress or is
  // up to date. During a full sync, it does if the replica is not starved.
  const bool receives =
      ack.formed ? ack.held > replica.held || ack.held >= local_held_ : !ack.starved;
  if (receives) replica.fruitless_streams = 0;
  if (!ack.formed) return false;
  reads_.OnEcho(from, ack.round);
  if (ack.held > replica.held && Votes(from) &&
      Holders(ack.held) < configuration_.commit_quorum() - 1) {
    replica.first_at = ack.held;
  }
  // These indexes never decrease, because a replica keeps what it has acknowledged in this epoch.
  replica.held = std::max(replica.held, ack.held);
  replica.durable = std::max(replica.durable, ack.durable);
  // A replica applies a record before it acknowledges the record.
  in_sync_.OnApplied(from, ack.held, now);
  CopyInSyncState(from);
  return Recompute();
}

void MasterCore::OnLinked(NodeId id, MonoTime now, bool continues) {
  if (id == self_) return;
  ReplicaProgress& replica = replicas_[id];
  replica.linked = true;
  replica.starved = true;
  replica.formed = replica.formed && continues;
  replica.heard = now;
  point_.followers = replicas_.size();
}

void MasterCore::SetMemoryOnly(NodeId id) {
  (id == self_ ? memory_only_ : replicas_.at(id).memory_only) = true;
}

void MasterCore::CountStream(NodeId id, bool formed, absl::Duration patience, MonoTime now) {
  ReplicaProgress& replica = replicas_.at(id);
  const absl::Duration lasted = now - std::exchange(replica.linked_at, now);
  // A master asks to be replaced if its streams to a majority keep timing out without delivering a
  // record. Restart this replica's count of such streams if the last one ended too soon to have
  // timed out. Also restart it if the replica may have lost data (is not `formed`), because it
  // could not help to elect another master.
  if (!formed || lasted < patience) replica.fruitless_streams = 0;
  ++replica.fruitless_streams;
}

void MasterCore::OnUnlinked(NodeId id, bool silent) {
  const auto it = replicas_.find(id);
  if (it == replicas_.end()) return;
  if (!silent) it->second.formed = false;
  in_sync_.OnUnlinked(id);
  ForgetStream(id);
}

void MasterCore::OnReconnecting(NodeId id, MonoTime now) {
  if (!replicas_.contains(id)) return;
  in_sync_.OnReconnecting(id, now);
  ForgetStream(id);
}

void MasterCore::ForgetStream(NodeId id) {
  replicas_.at(id).linked = false;
  CopyInSyncState(id);
  if (Votes(id)) return RestartFillWindow();
  replicas_.erase(id);
  point_.followers = replicas_.size();
}

void MasterCore::RestartFillWindow() {
  fill_window_ = FillWindow(now_);
  point_.fill_window = fill_window_.bytes();
}

void MasterCore::RefreshRecentHeartbeats(absl::Duration silence, MonoTime now) {
  for (auto& [id, replica] : replicas_) {
    if (now - replica.heard <= silence) replica.heard = now;
  }
}

void MasterCore::DiscountSilence(absl::Duration pause, MonoTime now) {
  for (auto& [id, replica] : replicas_) replica.heard = std::min(replica.heard + pause, now);
}

bool MasterCore::IsIsolated(MonoTime now, absl::Duration timeout) const {
  return !configuration_.IsCommitQuorum([&](const Member& member) {
    return member.id == self_ || now - replicas_.at(member.id).heard <= timeout;
  });
}

bool MasterCore::StreamsToQuorum() const {
  return configuration_.IsCommitQuorum([&](const Member& member) {
    if (member.id == self_) return true;
    const ReplicaProgress& replica = replicas_.at(member.id);
    return replica.linked && replica.formed && !replica.streams_fail();
  });
}

bool MasterCore::StreamsFailToMajority(MonoTime now, absl::Duration timeout) const {
  return configuration_.IsCommitQuorum([&](const Member& member) {
    if (member.id == self_) return false;
    const ReplicaProgress& replica = replicas_.at(member.id);
    return replica.streams_fail() && now - replica.heard <= timeout;
  });
}

uint64_t MasterCore::HeldBy(NodeId id) const {
  const auto it = replicas_.find(id);
  return it == replicas_.end() ? 0 : it->second.held;
}

int MasterCore::Holders(uint64_t index) const {
  return static_cast<int>(std::ranges::count_if(
      replicas_, [&](const auto& each) { return each.second.held >= index && Votes(each.first); }));
}

std::vector<NodeId> MasterCore::QuickReplicas() const {
  if (configuration_.joint()) return {};
  std::vector<std::pair<uint64_t, NodeId>> replicas;
  for (const auto& [id, replica] : replicas_) {
    if (replica.linked && replica.formed && Votes(id)) replicas.emplace_back(replica.first_at, id);
  }
  const auto needed = static_cast<size_t>(configuration_.commit_quorum() - 1);
  if (replicas.size() < needed) return {};
  std::sort(replicas.begin(), replicas.end(), std::greater<>());
  std::vector<NodeId> quick;
  for (size_t i = 0; i < needed; ++i) quick.push_back(replicas[i].second);
  return quick;
}

int MasterCore::GoodReplicas(MonoTime now, absl::Duration max_lag) const {
  return static_cast<int>(std::ranges::count_if(replicas_, [&](const auto& each) {
    const ReplicaProgress& replica = each.second;
    return replica.formed && now - replica.heard <= max_lag &&
           (Votes(each.first) || all_may_be_good_);
  }));
}

uint64_t MasterCore::OfThisEpoch(uint64_t index) const { return index < first_index_ ? 0 : index; }

bool MasterCore::Recompute() {
  std::vector<uint64_t> held;
  for (const auto& [id, replica] : replicas_) {
    if (Votes(id)) held.push_back(replica.held);
  }
  std::sort(held.begin(), held.end(), std::greater<>());
  point_.held_by = {};
  std::copy_n(held.begin(), std::min(held.size(), point_.held_by.size()), point_.held_by.begin());
  const uint64_t durable = configuration_.Agreed([&](const Member& member) {
    return member.id == self_ ? local_durable_ : replicas_.at(member.id).durable;
  });
  point_.durable = std::max(point_.durable, OfThisEpoch(durable));
  const uint64_t stored = configuration_.Agreed([&](const Member& member) {
    if (member.id == self_) return memory_only_ ? local_held_ : local_durable_;
    const ReplicaProgress& replica = replicas_.at(member.id);
    return replica.memory_only ? replica.held : replica.durable;
  });
  point_.stored = std::max(point_.stored, OfThisEpoch(stored));
  const uint64_t commit = OfThisEpoch(configuration_.Agreed([&](const Member& member) {
    return member.id == self_ ? local_held_ : replicas_.at(member.id).held;
  }));
  if (commit <= point_.index) return false;
  point_.index = commit;
  if (const auto segment = unreplicated_.OnCommitted(commit))
    fill_window_.OnCommitted(segment->backlog, segment->since, now_);
  point_.fill_window = fill_window_.bytes();
  return true;
}

}  // namespace vigil::replication
