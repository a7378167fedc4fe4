#include "replication/stream/feeder.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>

#include "engine/base/out_of_memory.h"

namespace vigil::replication {
namespace {

// A waiting caller causes an immediate message only while the replica has fewer unread messages
// than this. At the limit, callers wait for the replica's next acknowledgement or for Pace(), so
// that several ReadIndex rounds share one message.
constexpr uint64_t kUnseenMax = 4;

// The largest opaque payload that SendWith() attaches to a message. Together with `message_bytes`
// of records, it stays within the size that Link::HasRoom() guarantees.
constexpr size_t kAttachmentBytesMax = 256 << 10;

// Runs `step`, and returns kEnded if memory runs out. The stream must then end, because the unsent
// message would leave a gap.
template <typename Step>
FeedSource::Progress OrEnded(Step step) {
  FeedSource::Progress progress = FeedSource::kEnded;
  CatchBadAlloc([&] { progress = step(); });
  return progress;
}

}  // namespace

Feeder::Feeder(std::shared_ptr<Link> link, Feed feed, size_t message_bytes, engine::Engine& engine,
               const Clock& clock, const FeedMarks& marks)
    : link_(std::move(link)),
      engine_(engine),
      clock_(clock),
      marks_(marks),
      sent_at_(clock.Mono()),
      window_(feed.window_bytes),
      source_(std::move(feed), message_bytes, engine, marks) {
  worker_.Wake();
}

// --- Reasons to send

void Feeder::FlushNow() {
  awaited_ = true;
  SendIfDue();
  // The message is still unsent if, for example, earlier records await their acknowledgement. That
  // takes long with a distant replica. So wake the replicator's thread, whose call of Pace() sends
  // the message without waiting for the acknowledgement.
  if (awaited_) engine_.WakeFollower();
}

bool Feeder::SendWith(std::string attachment, bool acknowledge) {
  bool sent = false;
  const auto send = [&](Message message) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    Records& records = std::get<Records>(message);
    records.attachment = std::move(attachment);
    records.ack_later = !acknowledge && clock_.Mono() < unasked_since_.load() + kPaceMax;
    return sent = Send(std::move(message));
  };
  FeedSource::Progress progress = FeedSource::kBehind;
  if (attachment.size() <= kAttachmentBytesMax && turn_.TryLock()) {
    if (source_.follows_log() && HasRoom())
      progress = OrEnded([&]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
        return source_.SendRecent({.read = read_mark(), .heartbeat = true}, send);
      });
    turn_.Unlock();
  }
  if (progress == FeedSource::kEnded) Close();
  if (progress == FeedSource::kCaughtUp) {
    SendIfDue();
  } else {
    FlushNow();
  }
  return sent;
}

void Feeder::Acknowledged(const ReplicaAck& ack) {
  const bool is_news = messages_.seen.exchange(ack.seen) < ack.seen;
  if (is_news) seen_or_closed_.Notify();
  if (is_news && ack.seen == messages_.with_records && ack.seen == messages_.sent &&
      clock_.Mono() - sent_at_ >= kLateRecords / 2)
    beats_ = true;
  {
    // Answer a repeated acknowledgement with a heartbeat. The replica repeats it after hearing
    // nothing for its own heartbeat interval. That interval may be shorter than this node's, or
    // this node's replicator thread may be blocked.
    MutexLock lock(mu_);
    if (std::exchange(last_ack_, ack) == ack) beats_ = true;
  }
  SendIfDue();
}

void Feeder::SendReadIndex(const ReadMark& read) {
  {
    MutexLock lock(mu_);
    read_ = read;
  }
  FlushNow();
}

void Feeder::Put(RewindKeys keys) {
  MutexLock lock(mu_);
  if (std::exchange(keys_, std::move(keys)).has_value()) Close();
  worker_.Wake();
}

bool Feeder::Pace(absl::Duration heartbeat, absl::Duration pace) {
  const absl::Duration silence = clock_.Mono() - sent_at_;
  if (silence < pace) return false;
  (silence < heartbeat ? paced_ : beats_) = true;
  SendIfDue();
  return true;
}

void Feeder::Close() {
  closed_ = true;
  seen_or_closed_.Notify();
  link_->Close();
}

bool Feeder::done() {
  if (!turn_.TryLock()) return false;
  turn_.Unlock();
  return true;
}

// --- Sending

bool Feeder::IsDue() const {
  const uint64_t seen = messages_.seen;
  const bool in_flight = seen < messages_.with_records || seen + kUnseenMax <= messages_.sent;
  return !closed_ && (paced_ || beats_ || (awaited_ && !in_flight));
}

// If another thread holds `turn_`, this function just returns. No message is missed, because every
// holder checks again after unlocking.
void Feeder::SendIfDue() {
  FeedSource::Progress progress = FeedSource::kCaughtUp;
  while (progress == FeedSource::kCaughtUp && IsDue()) {
    if (!turn_.TryLock()) return;
    progress = OrEnded([this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return source_.follows_log() && HasRoom()
                 ? source_.SendRecent(TakeWanted(), std::bind_front(&Feeder::Send, this))
                 : FeedSource::kBehind;
    });
    turn_.Unlock();
  }
  if (progress == FeedSource::kBehind) worker_.Wake();
  if (progress == FeedSource::kEnded) Close();
}

// Runs on the feeder's own thread, and sends until the replica has caught up. May block.
MonoTime Feeder::CatchUp() try {
  const auto send = std::bind_front(&Feeder::Send, this);
  std::optional<RewindKeys> keys;
  {
    MutexLock lock(mu_);
    keys.swap(keys_);
  }
  {
    MutexLock turn(turn_);
    if (keys && !closed_ && !source_.AnswerKeys(*keys, send)) Close();
    FeedSource::Progress progress = FeedSource::kBehind;
    while (progress == FeedSource::kBehind && !closed_) {
      FeedSource::Wanted wanted = TakeWanted();
      // Always send a new commit index. Normally only Pace() asks for that, by setting `paced_`.
      // But SendIfDue() may have cleared that flag, and then left the sending to this thread.
      wanted.commit = true;
      wanted.may_hold = false;  // Likewise, SendIfDue() may have cleared `awaited_`.
      wanted.heartbeat |= window_.step_is_complete();
      progress = source_.SendNext(wanted, send);
    }
    if (progress == FeedSource::kEnded) Close();
  }
  SendIfDue();
  return Worker::kIdle;
} catch (const std::bad_alloc&) {
  Close();
  return Worker::kIdle;
}

// Returns and clears the reasons to send. Call this before reading the log and the FeedMarks, so
// that a request made after the read is not cleared unserved.
FeedSource::Wanted Feeder::TakeWanted() {
  // If a caller is waiting, also write the local log now. Most callers wait for a quorum, which
  // includes this node.
  const bool awaited = awaited_.exchange(false);
  // A sync that covers the log writes it, too.
  if (awaited && std::max<uint64_t>(engine_.persisted_index(), marks_.sync) < engine_.last_index())
    engine_.PersistNow();
  const bool asks_for_ack = unasked_since_.load() != MonoTime::InfiniteFuture();
  return {.read = read_mark(),
          .commit = paced_.exchange(false),
          .heartbeat = beats_.exchange(false) || asks_for_ack,
          .round = votes_,
          .may_hold = !awaited};
}

ReadMark Feeder::read_mark() {
  MutexLock lock(mu_);
  return read_;
}

bool Feeder::HasRoom() { return window_.HasRoom(messages_.seen) && link_->HasRoom(); }

bool Feeder::Send(Message message) {
  for (uint64_t news = seen_or_closed_.Seen(); !window_.HasRoom(messages_.seen) && !closed_;
       news = seen_or_closed_.Seen())
    seen_or_closed_.WaitPast(news, MonoTime::InfiniteFuture());
  uint64_t number = 0;
  if (Records* records = std::get_if<Records>(&message)) {
    const MonoTime now = clock_.Mono();
    records->sent_ns = now.ns;
    records->in_sync = in_sync_;
    if (!records->ack_later) {
      number = ++messages_.sent;
      if (!records->records.empty()) messages_.with_records = number;
      unasked_since_ = MonoTime::InfiniteFuture();
    } else if (!records->records.empty()) {
      unasked_since_ = std::min(unasked_since_.load(), now);
    }
  }
  window_.OnSent(RecordBytes(message), number);
  const auto marks = [this] { return Arriving{marks_.End(engine_.last_index()), marks_.round}; };
  if (closed_ || !link_->SendMarked(std::move(message), marks)) return false;
  sent_at_ = clock_.Mono();
  return true;
}

}  // namespace vigil::replication
