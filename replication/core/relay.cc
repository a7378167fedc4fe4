#include "replication/core/relay.h"

#include <algorithm>
#include <string>
#include <utility>

namespace vigil::replication {

void Relay::SetSource(LinkId source, Actions& actions) {
  if (std::exchange(source_, source) == source) return;
  for (const auto& [link, replica] : replicas_)
    actions.push_back(CloseLink{link, "its own stream has ended"});
  replicas_.clear();
}

void Relay::Close(LinkId link, std::string_view why, Actions& actions) {
  actions.push_back(CloseLink{link, std::string(why)});
  replicas_.erase(link);
}

void Relay::Link(LinkId link, const Member& member, MonoTime now, Actions& actions) {
  for (const auto& [old, replica] : std::map(replicas_)) {
    if (replica.member.id == member.id) Close(old, "the replica came back", actions);
  }
  replicas_[link] = {.member = member, .progress = {.linked = true, .heard = now}};
}

void Relay::OnAck(LinkId link, const ReplicaAck& ack, MonoTime now) {
  const auto it = replicas_.find(link);
  if (it == replicas_.end()) return;
  Replica& replica = it->second;
  replica.progress.heard = now;
  replica.progress.formed = ack.formed;
  replica.reads = std::max(replica.reads, ack.read);
  if (!ack.formed) return;
  replica.progress.held = ack.held;
  replica.progress.durable = ack.durable;
}

void Relay::OnTick(MonoTime now, absl::Duration timeout, Actions& actions) {
  for (const auto& [link, replica] : std::map(replicas_)) {
    if (now - replica.progress.heard > timeout) Close(link, "the replica is silent", actions);
  }
}

bool Relay::TakeReads(LinkId link) {
  const auto it = replicas_.find(link);
  if (it == replicas_.end()) return false;
  Replica& replica = it->second;
  if (replica.waits || replica.reads == replica.reads_sent) return false;
  replica.reads_sent = replica.reads;
  return replica.waits = true;
}

void Relay::OnReadIndex(LinkId link, uint64_t index, Actions& actions) {
  const auto it = replicas_.find(link);
  if (it == replicas_.end()) return;
  it->second.waits = false;
  actions.push_back(SendReadIndex{link, it->second.reads_sent, index});
}

}  // namespace vigil::replication
