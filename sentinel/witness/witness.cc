#include "sentinel/witness/witness.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"

namespace vigil::sentinel {
namespace {

// As in Redis, a replica is not promoted if it lost its master this many times down_after
// before the sentinels did: it lacks too many writes.
constexpr int kOutdatedAfter = 10;

}  // namespace

Witness::Witness(const Options& options, MonoTime now)
    : options_(options), master_seen_at_(now), due_(now) {
  FollowMembers(now);
}

std::vector<Ask> Witness::Step(const Event& event, MonoTime now) {
  // This process has stalled, so the silence was its own.
  if (now - due_ > options_.tilt_threshold()) {
    for (auto& [address, peer] : peers_) {
      if (!peer.detector.Down(due_)) peer.detector.Restart(now);
    }
  }
  if (const auto* answered = std::get_if<Answered>(&event);
      answered && peers_.contains(answered->from)) {
    OnPong(peers_.at(answered->from), answered->round,
           std::get<Pong>(answered->answer), now);
  } else if (const auto* failed = std::get_if<AskFailed>(&event);
             failed && peers_.contains(failed->to)) {
    OnFailure(peers_.at(failed->to), *failed, now);
  }
  if (now < due_ && Down(now) == told_down_) return {};
  FollowMembers(now);
  return PingAll(now);
}

void Witness::OnPong(Peer& peer, uint64_t round, const Pong& pong,
                     MonoTime now) {
  peer.detector.Answered(now);
  if (round < peer.answered) return;
  peer.answered = round;
  peer.view = pong.view;
  epoch_ = std::max(epoch_, pong.epoch);
  const bool is_master =
      pong.view.role == replication::Role::kMaster && pong.view.healthy;
  if (is_master) master_seen_at_ = now;
  if (is_master || (pong.view.linked && pong.view.exact)) peer.current_at = now;
}

void Witness::OnFailure(Peer& peer, const AskFailed& failed, MonoTime now) {
  peer.failure = failed.why;
  if (failed.failure != Failure::kRefused) return peer.detector.Failed();
  peer.detector.Refused(failed.round, round_);
  if (peer.detector.refused_once() && peer.IsUp(now))
    due_ = std::min(due_, now + options_.refusal_retry());
}

void Witness::FollowMembers(MonoTime now) {
  std::set<std::string> members;
  for (const auto& [address, peer] : peers_) {
    if (!peer.IsUp(now)) continue;
    for (const replication::Member& member : peer.view->configuration.voters())
      members.insert(member.address);
  }
  const bool knows_them = !members.empty();
  members.erase(
      "");  // a log may begin with the configuration of a private store
  members.insert(options_.join.begin(), options_.join.end());
  if (knows_them)
    std::erase_if(peers_, [&](const auto& peer) {
      return !members.contains(peer.first);
    });
  for (const std::string& address : members)
    peers_.try_emplace(
        address, Peer{{options_.down_after, options_.fast_fail, now}, now});
}

std::vector<std::string> Witness::Down(MonoTime now) const {
  std::vector<std::string> down;
  for (const auto& [address, peer] : peers_) {
    if (peer.detector.Down(now) || (peer.view && !peer.view->healthy))
      down.push_back(address);
  }
  return down;
}

std::vector<Ask> Witness::PingAll(MonoTime now) {
  due_ = now + options_.ping_period();
  told_down_ = Down(now);
  ++round_;
  std::vector<Ask> asks;
  for (const auto& [address, peer] : peers_) {
    if (peer.IsUp(now)) due_ = std::min(due_, peer.detector.deadline());
    Testimony testimony{.quorum = options_.quorum,
                        .valid_for = options_.opinion_validity()};
    if (master_seen_at_ - peer.current_at <=
        kOutdatedAfter * options_.down_after)
      testimony.down = told_down_;
    const Ping ping{.epoch = epoch_,
                    .opinion = {},
                    .reported = epoch_,
                    .testimony = std::move(testimony)};
    asks.push_back({address,
                    address,
                    round_,
                    {options_.group, options_.name, options_.id, ping},
                    options_.ping_timeout()});
  }
  return asks;
}

std::string Witness::Trouble(MonoTime now) const {
  std::string text;
  for (const auto& [address, peer] : peers_) {
    if (peer.IsUp(now)) return {};
    absl::StrAppend(&text, text.empty() ? "" : "; ", address, ": ",
                    peer.failure);
  }
  return text;
}

}  // namespace vigil::sentinel
