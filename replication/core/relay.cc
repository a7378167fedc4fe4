#include "replication/core/relay.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace vigil::replication {

void Relay::ComesOn(LinkId source, Actions& actions) {
  if (std::exchange(source_, source) == source) return;
  for (const auto& [link, follower] : followers_)
    actions.push_back(CloseLink{link, "its own stream has ended"});
  followers_.clear();
}

void Relay::Close(LinkId link, std::string_view why, Actions& actions) {
  actions.push_back(CloseLink{link, std::string(why)});
  followers_.erase(link);
}

void Relay::Link(LinkId link, const Member& member, MonoTime now,
                 Actions& actions) {
  for (const auto& [old, follower] : std::map(followers_)) {
    if (follower.member.id == member.id)
      Close(old, "the replica came back", actions);
  }
  followers_[link] = {.member = member,
                      .progress = {.linked = true, .heard = now}};
}

void Relay::OnAck(LinkId link, const ReplicaAck& ack, MonoTime now) {
  const auto it = followers_.find(link);
  if (it == followers_.end()) return;
  Follower& follower = it->second;
  follower.progress.heard = now;
  follower.progress.formed = ack.formed;
  follower.reads = std::max(follower.reads, ack.read);
  if (!ack.formed) return;
  follower.progress.held = ack.held;
  follower.progress.durable = ack.durable;
}

void Relay::OnTick(MonoTime now, absl::Duration timeout, Actions& actions) {
  std::vector<LinkId> silent;
  for (const auto& [link, follower] : followers_) {
    if (now - follower.progress.heard > timeout) silent.push_back(link);
  }
  for (const LinkId link : silent)
    Close(link, "the replica is silent", actions);
}

bool Relay::TakeReads(LinkId link) {
  const auto it = followers_.find(link);
  if (it == followers_.end()) return false;
  Follower& follower = it->second;
  if (follower.waits || follower.reads == follower.reads_sent) return false;
  follower.reads_sent = follower.reads;
  return follower.waits = true;
}

void Relay::Answered(LinkId link, uint64_t index, Actions& actions) {
  const auto it = followers_.find(link);
  if (it == followers_.end()) return;
  it->second.waits = false;
  actions.push_back(TellRead{link, it->second.reads_sent, index});
}

}  // namespace vigil::replication
