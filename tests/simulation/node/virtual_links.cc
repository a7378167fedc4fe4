#include "tests/simulation/node/virtual_links.h"

#include <deque>
#include <optional>
#include <utility>
#include <variant>

namespace vigil::simulation {

using replication::RewindKeys;
using replication::Welcome;

// The phases of replication::Feeder, one message at a time: the answer, then
// the snapshot or the keys of a rewind, then the log.
class VirtualLinks::Feeder {
 public:
  Feeder(const replication::Options& options, replication::Feed feed,
         engine::Engine& engine, const replication::FeedMarks& marks)
      : engine_(engine),
        message_bytes_(options.message_bytes),
        log_(options.heartbeat, engine, marks),
        unanswered_(std::move(feed)) {}

  // The next message, if one is due.
  std::optional<Message> Take(MonoTime now) {
    std::optional<Message> message = Next(now);
    if (message) log_.OnSent(now);
    return message;
  }

  // False: the keys were not expected, or cannot be looked up.
  bool Put(const RewindKeys& keys) {
    if (!rewinding_ || !found_.empty()) return false;
    rewinding_ = keys.more;
    const absl::Status status =
        engine_.LookUp(keys.records, message_bytes_, [&](std::string records) {
          found_.push_back(replication::Entries{std::move(records)});
          return true;
        });
    found_.push_back(replication::EntriesEnd{engine_.visible_index()});
    return status.ok();
  }

  replication::ReadMark read;
  bool ended = false;  // it will never send another message
  // A call of Pump() is planned, soon or for the next heartbeat.
  bool woken = false;
  bool heartbeat_planned = false;

 private:
  std::optional<Message> Next(MonoTime now) {
    if (ended) return std::nullopt;
    if (unanswered_) return Answer(*std::exchange(unanswered_, std::nullopt));
    if (snapshot_ && !snapshot_->done()) return NextOfFullSync(now);
    snapshot_.reset();
    if (!found_.empty()) {
      Message message = std::move(found_.front());
      found_.pop_front();
      return message;
    }
    if (!rewinding_) return NextOfLog(now);
    if (now < log_.heartbeat_at()) return std::nullopt;
    return log_.Heartbeat(read);
  }

  Message Answer(replication::Feed feed) {
    Welcome* const welcome = std::get_if<Welcome>(&feed.answer);
    ended = welcome == nullptr;
    if (ended) return std::get<replication::Refused>(feed.answer);
    if (welcome->full) snapshot_.emplace(engine_, *welcome, feed.staged);
    rewinding_ = welcome->rewind;
    log_.Begin(welcome->epoch, welcome->from);
    return *welcome;
  }

  // Records of the log alternate with entries of the snapshot.
  std::optional<Message> NextOfFullSync(MonoTime now) {
    std::optional<Message> message;
    if (log_is_next_) message = NextOfLog(now);
    log_is_next_ = !message;
    while (!message && !ended) message = snapshot_->Next(message_bytes_);
    return message;
  }

  std::optional<Message> NextOfLog(MonoTime now) {
    auto slice = engine_.ReadLog(log_.next(), message_bytes_);
    ended = !slice.ok();
    if (ended) return std::nullopt;
    return log_.Advance(*std::move(slice), read, /*reports_commit=*/false, now);
  }

  engine::Engine& engine_;
  const size_t message_bytes_;
  replication::LogSource log_;
  std::optional<replication::Feed> unanswered_;
  std::optional<replication::SnapshotSource> snapshot_;
  bool log_is_next_ = false;
  bool rewinding_ = false;     // more keys are expected
  std::deque<Message> found_;  // the answer to the last keys
};

VirtualLinks::VirtualLinks(Surroundings surroundings,
                           const replication::Options& options)
    : in_(std::move(surroundings)), options_(options) {}

VirtualLinks::~VirtualLinks() = default;

void VirtualLinks::Dial(LinkId link, const std::string& address,
                        replication::Hello hello) {
  in_.streams.Dial(in_.end, link, in_.machine_at(address), std::move(hello));
}

void VirtualLinks::SendAck(LinkId link, const replication::ReplicaAck& ack) {
  in_.streams.Send(in_.end, link, ack);
}

void VirtualLinks::SendKeys(LinkId link, RewindKeys keys) {
  in_.streams.Send(in_.end, link, std::move(keys));
}

void VirtualLinks::Feed(replication::Feed feed) {
  const LinkId link = feed.link;
  feeders_.try_emplace(link, std::make_unique<Feeder>(options_, std::move(feed),
                                                      in_.engine, marks_));
  Wake(link);
}

void VirtualLinks::FeedKeys(LinkId link, RewindKeys keys) {
  Feeder* const feeder = Find(link);
  if (feeder != nullptr && !feeder->Put(keys)) Close(link);
  Wake(link);
}

void VirtualLinks::TellRead(LinkId link, uint64_t read, uint64_t index) {
  if (Feeder* const feeder = Find(link)) feeder->read = {read, index};
  Wake(link);
}

void VirtualLinks::SendLogNow() {
  for (const auto& [link, feeder] : feeders_) Wake(link);
}

void VirtualLinks::Close(LinkId link) {
  feeders_.erase(link);
  in_.streams.Close(in_.end, link, "closed by the peer");
}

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
  while (in_.streams.HasRoom(in_.end, link)) {
    std::optional<Message> message = feeder->Take(in_.clock.Mono());
    if (!message) break;
    in_.streams.Send(in_.end, link, *std::move(message));
  }
  if (feeder->ended) {
    // Not at once, so that the replica can read a refusal. It closes the stream
    // itself then.
    return in_.host.Post(options_.link_timeout, [this, link] { Close(link); });
  }
  if (std::exchange(feeder->heartbeat_planned, true)) return;
  in_.host.Post(options_.heartbeat, [this, link] {
    if (Feeder* const later = Find(link)) later->heartbeat_planned = false;
    Wake(link);
  });
}

}  // namespace vigil::simulation
