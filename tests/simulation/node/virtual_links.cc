#include "tests/simulation/node/virtual_links.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <variant>

#include "replication/stream/feeder.h"

namespace vigil::simulation {

using replication::FeedSource;
using replication::RewindKeys;

// A FeedSource, one message at a time.
class VirtualLinks::Feeder {
 public:
  Feeder(const replication::Options& options, replication::Feed feed, engine::Engine& engine,
         const replication::FeedMarks& marks)
      : nonce(feed.nonce),
        heartbeat_(options.heartbeat),
        refuses_(std::holds_alternative<replication::Refused>(feed.answer)),
        source_(std::move(feed), options.message_bytes, engine, marks) {}

  // The next message, if one is due.
  std::optional<Message> Take(MonoTime now, bool votes) {
    const absl::Duration silence_max = (votes ? 1 : replication::kReaderHeartbeats) * heartbeat_;
    const auto keep = std::bind_front(&Feeder::Keep, this);
    const FeedSource::Wanted wanted{
        .read = read,
        .heartbeat = std::exchange(asks_for_ack, false) || now >= sent_at_ + silence_max,
        .may_hold = !std::exchange(awaited, false)};
    for (auto progress = FeedSource::kBehind;
         unsent_.empty() && !ended && progress == FeedSource::kBehind;) {
      progress = source_.SendNext(wanted, keep);
      ended = refuses_ || progress == FeedSource::kEnded;
    }
    if (unsent_.empty()) return std::nullopt;
    Message message = std::move(unsent_.front());
    unsent_.pop_front();
    sent_at_ = now;
    return message;
  }

  // What is new in the log, in one message, if that can be sent next.
  std::optional<replication::Records> TakeRecent(MonoTime now) {
    if (ended || !unsent_.empty() || !source_.follows_log()) return std::nullopt;
    source_.SendRecent({.read = read, .heartbeat = true}, std::bind_front(&Feeder::Keep, this));
    if (unsent_.empty()) return std::nullopt;
    sent_at_ = now;
    return std::get<replication::Records>(std::move(std::exchange(unsent_, {}).front()));
  }

  // False: the keys were not expected, or cannot be looked up.
  bool Put(const RewindKeys& keys) {
    return source_.AnswerKeys(keys, std::bind_front(&Feeder::Keep, this));
  }

  const uint64_t nonce;
  replication::ReadMark read;
  bool asks_for_ack = false;
  bool awaited = false;
  bool in_sync = false;
  bool ended = false;  // it will never make another message
  // A call of Pump() is planned, soon or for the next heartbeat.
  bool woken = false;
  bool heartbeat_planned = false;

 private:
  bool Keep(Message message) {
    if (auto* records = std::get_if<replication::Records>(&message)) records->in_sync = in_sync;
    unsent_.push_back(std::move(message));
    return true;
  }

  const absl::Duration heartbeat_;
  const bool refuses_;
  FeedSource source_;
  std::deque<Message> unsent_;
  MonoTime sent_at_;
};

VirtualLinks::VirtualLinks(Surroundings surroundings, const replication::Options& options)
    : in_(std::move(surroundings)), options_(options) {}

VirtualLinks::~VirtualLinks() = default;

void VirtualLinks::Execute(replication::Dial action) {
  in_.streams.Dial(in_.end, action.link, in_.machine_at(action.address), std::move(action.hello));
}

void VirtualLinks::Execute(replication::SendAck action) {
  in_.streams.Send(in_.end, action.link, action.ack);
}

void VirtualLinks::Execute(replication::SendToMaster action) {
  in_.streams.Send(in_.end, action.link, std::move(action.message));
}

void VirtualLinks::Execute(replication::Feed action) {
  const LinkId link = action.link;
  feeders_.try_emplace(link,
                       std::make_unique<Feeder>(options_, std::move(action), in_.engine, marks_));
  Wake(link);
}

void VirtualLinks::Execute(replication::FeedKeys action) {
  Feeder* const feeder = Find(action.link);
  if (feeder != nullptr && !feeder->Put(action.keys)) Close(action.link);
  Wake(action.link);
}

void VirtualLinks::Execute(replication::SendReadIndex action) {
  if (Feeder* const feeder = Find(action.link)) {
    feeder->read = {action.read, action.index};
    feeder->awaited = true;
  }
  Wake(action.link);
}

void VirtualLinks::SendLogNow() {
  for (const auto& [link, feeder] : feeders_) feeder->awaited = true;
  Pace();
}

void VirtualLinks::SendToVotersNow() {
  for (const auto& [link, feeder] : feeders_) feeder->awaited |= Votes(link);
  Pace();
}

void VirtualLinks::SetOutOfSync(const std::vector<LinkId>& links) {
  for (const auto& [link, feeder] : feeders_)
    feeder->in_sync = std::ranges::count(links, link) == 0;
}

void VirtualLinks::Pace() {
  for (const auto& [link, feeder] : feeders_) Wake(link);
}

bool VirtualLinks::SendLogTo(uint64_t nonce, std::string attachment, bool acknowledge) {
  for (const auto& [link, feeder] : feeders_) {
    if (feeder->nonce != nonce || !in_.streams.HasRoom(in_.end, link)) continue;
    std::optional<replication::Records> records = feeder->TakeRecent(in_.clock.Mono());
    if (!records) continue;
    records->attachment = std::move(attachment);
    records->ack_later = !acknowledge;
    in_.host.Observe();
    in_.streams.Send(in_.end, link, *std::move(records));
    in_.host.Post(replication::kPaceMax, [this, id = link] {
      if (Feeder* const later = Find(id)) later->asks_for_ack = true;
      Wake(id);
    });
    return true;
  }
  return false;
}

void VirtualLinks::Close(LinkId link) {
  feeders_.erase(link);
  in_.streams.Close(in_.end, link, "closed by the peer");
}

bool VirtualLinks::Votes(LinkId link) const { return std::ranges::count(non_voters_, link) == 0; }

VirtualLinks::Feeder* VirtualLinks::Find(LinkId link) {
  const auto it = feeders_.find(link);
  return it == feeders_.end() ? nullptr : it->second.get();
}

void VirtualLinks::Wake(LinkId link) {
  Feeder* const feeder = Find(link);
  if (feeder == nullptr || std::exchange(feeder->woken, true)) return;
  in_.host.Post(kContextSwitch, [this, link] { Pump(link); });
}

void VirtualLinks::Pump(LinkId link) {
  Feeder* const feeder = Find(link);
  if (feeder == nullptr) return;
  feeder->woken = false;
  in_.host.Observe();  // a message says what this node holds
  while (in_.streams.HasRoom(in_.end, link)) {
    std::optional<Message> message = feeder->Take(in_.clock.Mono(), Votes(link));
    if (!message) break;
    in_.streams.Send(in_.end, link, *std::move(message));
  }
  if (feeder->ended) {
    // Not at once, so that the replica can read a refusal. It closes the stream itself then.
    return in_.host.Post(options_.link_timeout, [this, link] { Close(link); });
  }
  if (std::exchange(feeder->heartbeat_planned, true)) return;
  in_.host.Post(options_.heartbeat, [this, link] {
    if (Feeder* const later = Find(link)) later->heartbeat_planned = false;
    Wake(link);
  });
}

}  // namespace vigil::simulation
