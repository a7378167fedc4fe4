#include "replication/stream/feeder.h"

#include <string>
#include <utility>

#include "replication/stream/feed_sources.h"

namespace vigil::replication {
namespace {

// How many messages of the log may be sent between two pieces of the snapshot, so
// that both make progress. One would not do: writers may be faster, and the
// unsent log would keep growing.
constexpr int kLogMessagesMax = 16;

}  // namespace

Feeder::Feeder(const Options& options, std::shared_ptr<Link> link, Feed feed,
               engine::Engine& engine, const Clock& clock,
               const FeedMarks& marks)
    : options_(options),
      link_(std::move(link)),
      engine_(engine),
      clock_(clock),
      rewinds_(std::holds_alternative<Welcome>(feed.answer) &&
               std::get<Welcome>(feed.answer).rewind),
      log_({.heartbeat = options.heartbeat,
            .message_bytes = options.message_bytes},
           *link_, engine, clock, marks),
      thread_("vigil-feed", [this, feed = std::move(feed)]() mutable {
        Run(feed);
        link_->Close();
        done_ = true;
      }) {}

Feeder::~Feeder() {
  Close();
  thread_.Join();
}

void Feeder::Run(Feed& feed) {
  if (const Refused* refused = std::get_if<Refused>(&feed.answer)) {
    log_.Send(*refused);
    AwaitClose();
    return;
  }
  Welcome& welcome = std::get<Welcome>(feed.answer);
  log_.Begin(welcome.epoch, welcome.from);
  const bool begun = welcome.full     ? SendSnapshot(welcome, feed.staged)
                     : welcome.rewind ? AnswerKeys(welcome)
                                      : log_.Send(welcome);
  if (!begun) return;
  log_.Follow(/*level=*/!welcome.full && !welcome.rewind);
}

// Closing the link cancels the call, and the cancellation could overtake the
// refusal. So this waits for the replica, which closes the link when it has
// read the refusal.
void Feeder::AwaitClose() {
  const MonoTime deadline = clock_.Mono() + options_.link_timeout;
  for (uint64_t seen = engine_.appended().Seen();
       !log_.closed() && clock_.Mono() < deadline;
       seen = engine_.appended().Seen()) {
    engine_.appended().WaitPast(seen, deadline);
  }
}

bool Feeder::SendSnapshot(Welcome& welcome, const StagedSync& staged) {
  SnapshotSource snapshot(engine_, welcome, staged);
  log_.Begin(welcome.epoch, welcome.from);
  if (!log_.Send(welcome)) return false;
  while (!snapshot.done()) {
    std::optional<Message> message = snapshot.Next(options_.message_bytes);
    if (!(message ? log_.Send(*std::move(message)) : log_.SendHeartbeatIfDue()))
      return false;
    if (!snapshot.done() && !log_.SendSome(kLogMessagesMax)) return false;
  }
  return true;
}

// --- A rewind

void Feeder::Put(RewindKeys keys) {
  bool expected = false;
  {
    MutexLock lock(mu_);
    expected = rewinds_ && !keys_.has_value();
    if (expected) keys_ = std::move(keys);
  }
  if (!expected) return Close();
  engine_.appended().Notify();  // the thread may be waiting for them
}

std::optional<RewindKeys> Feeder::AwaitKeys() {
  while (!log_.closed()) {
    const uint64_t seen = engine_.appended().Seen();
    {
      MutexLock lock(mu_);
      if (keys_.has_value()) return keys_;
    }
    if (!log_.SendHeartbeatIfDue()) break;
    engine_.appended().WaitPast(seen, log_.heartbeat_at());
  }
  return std::nullopt;
}

bool Feeder::AnswerKeys(const Welcome& welcome) {
  if (!log_.Send(welcome)) return false;
  for (;;) {
    const std::optional<RewindKeys> keys = AwaitKeys();
    if (!keys.has_value()) return false;
    bool sent = true;
    const absl::Status found = engine_.LookUp(
        keys->records, options_.message_bytes, [&](std::string records) {
          return sent = log_.Send(Entries{std::move(records)});
        });
    if (!found.ok() || !sent) return false;
    {
      // Reset this before the answer, after which the next piece may come at
      // once.
      MutexLock lock(mu_);
      keys_.reset();
    }
    if (!log_.Send(EntriesEnd{engine_.visible_index()})) return false;
    if (!keys->more) return true;
  }
}

}  // namespace vigil::replication
