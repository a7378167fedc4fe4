#include "replication/stream/log_feed.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "replication/stream/poll_schedule.h"

namespace vigil::replication {
namespace {

// The most that another thread may send: less than any socket takes at once.
constexpr size_t kLittleBytes = 16 << 10;
// Other threads may send while the replica has fewer unread messages than this.
// After that, reads that need an echo share the next message.
constexpr uint64_t kUnseenMax = 4;

}  // namespace

// --- Any thread

void LogFeed::FlushNow() {
  awaited_ = true;
  SendIfDue();
}

void LogFeed::Acknowledged(uint64_t held, uint64_t seen) {
  if (held != 0) held_ = held;
  seen_ = seen;
  SendIfDue();
}

void LogFeed::TellRead(uint64_t read, uint64_t index) {
  {
    MutexLock lock(read_mu_);
    read_ = {read, index};
  }
  FlushNow();
}

void LogFeed::Close() {
  closed_ = true;
  link_.Close();
  wakeup_.Notify();
  engine_.appended().Notify();  // the thread may be waiting for records
}

// Whether somebody waits, and this thread can send without blocking.
bool LogFeed::IsDue() const {
  return awaited_ && others_may_send_ && !closed_ && held_ + 1 >= next_ &&
         sent_count_ < seen_ + kUnseenMax;
}

// A thread that finds the turn taken returns. The holder checks again after it
// has released the turn, as this loop does, so nothing that is due is left
// behind. (If the holder misses it all the same, it is sent at the next poll.)
void LogFeed::SendIfDue() {
  while (IsDue()) {
    if (!turn_.TryLock()) return;
    const bool goes_on = SendLittle();
    turn_.Unlock();
    if (!goes_on) return;
  }
}

// The end of what callers wait for now. Call it before reading the log and the
// marks, which may lack what a later caller wants.
uint64_t LogFeed::TakeWanted() {
  const bool awaited = awaited_.exchange(false);
  const uint64_t last = engine_.last_index();
  // Most callers wait for a quorum, which needs this node's own disk, too.
  if (awaited && engine_.persisted_index() < last) engine_.PersistNow();
  return last;
}

bool LogFeed::SendLittle() {
  const uint64_t wanted = TakeWanted();
  std::optional<engine::LogSlice> slice = engine_.ReadRecentLog(
      next_, std::min(kLittleBytes, options_.message_bytes));
  if (slice.has_value() &&
      SendSlice(*std::move(slice), /*reports_commit=*/false) == Sent::kFailed) {
    return false;
  }
  if (next_ > wanted) return true;
  wakeup_.Notify();  // the feeder's thread may block
  return false;
}

// --- In a turn

bool LogFeed::SendNow(Message message) {
  if (std::holds_alternative<Records>(message)) ++sent_count_;
  if (closed_ || !link_.Send(std::move(message))) return false;
  source_.OnSent(clock_.Mono());
  return true;
}

ReadMark LogFeed::read_mark() {
  MutexLock lock(read_mu_);
  return read_;
}

LogFeed::Sent LogFeed::SendNext(bool reports_commit) {
  const uint64_t wanted = TakeWanted();
  absl::StatusOr<engine::LogSlice> slice =
      engine_.ReadLog(next_, options_.message_bytes);
  if (!slice.ok()) return Sent::kFailed;
  const Sent sent = SendSlice(*std::move(slice), reports_commit);
  // If a wanted record is left, it was too large for the rest of this message.
  return sent == Sent::kSome && next_ <= wanted ? Sent::kMoreReady : sent;
}

LogFeed::Sent LogFeed::SendSlice(engine::LogSlice slice, bool reports_commit) {
  const size_t bytes = slice.records.size();
  std::optional<Records> records = source_.Advance(
      std::move(slice), read_mark(), reports_commit, clock_.Mono());
  if (!records) return Sent::kNothing;
  next_ = source_.next();
  if (!SendNow(*std::move(records))) return Sent::kFailed;
  // A message that is half full counts as full: the next record may be too
  // large for the rest.
  return bytes >= options_.message_bytes / 2 ? Sent::kMoreReady : Sent::kSome;
}

// --- The feeder's thread

void LogFeed::Begin(const Epoch& epoch, uint64_t from) {
  MutexLock turn(turn_);
  source_.Begin(epoch, from);
  next_ = source_.next();
}

bool LogFeed::Send(Message message) {
  MutexLock turn(turn_);
  return SendNow(std::move(message));
}

MonoTime LogFeed::heartbeat_at() {
  MutexLock turn(turn_);
  return source_.heartbeat_at();
}

bool LogFeed::SendHeartbeatIfDue() {
  MutexLock turn(turn_);
  return clock_.Mono() < source_.heartbeat_at() ||
         SendNow(source_.Heartbeat(read_mark()));
}

bool LogFeed::SendSome(int messages_max) {
  MutexLock turn(turn_);
  for (int i = 0; i < messages_max; ++i) {
    const Sent sent = SendNext(/*reports_commit=*/false);
    if (sent != Sent::kMoreReady) return sent != Sent::kFailed;
  }
  return true;
}

void LogFeed::Follow(bool level) {
  if (level) held_ = next_ - 1;
  others_may_send_ = true;
  PollSchedule schedule;
  bool others_sent = false;  // during the last pause
  uint64_t looked_from = next_;
  // The commit index travels with the next records. After the last ones, only a
  // heartbeat would bring it to the replica; so it is sent on its own when
  // writers pause.
  bool pauses = false;
  for (;;) {
    const uint64_t wakeups = wakeup_.Seen();
    const uint64_t appended = engine_.appended().Seen();
    Sent sent = Sent::kFailed;
    bool settled = false;
    {
      MutexLock turn(turn_);
      if (!closed_) sent = SendNext(/*reports_commit=*/pauses);
      settled =
          std::min<uint64_t>(held_, source_.reported_commit()) + 1 >= next_;
    }
    if (sent == Sent::kFailed) return;
    const MonoTime heartbeat = heartbeat_at();
    // a thread that found the turn taken left its work to this one
    SendIfDue();
    if (sent == Sent::kMoreReady) continue;
    // Records that other threads sent count, too.
    const uint64_t next = next_;
    pauses = std::exchange(looked_from, next) == next;
    if (const auto pause = schedule.After({.sent = !pauses,
                                           .others_sent = others_sent,
                                           .settled = settled})) {
      wakeup_.WaitPast(wakeups, std::min(heartbeat, clock_.Mono() + *pause));
    } else {
      engine_.appended().WaitPast(appended, heartbeat);
    }
    others_sent = next_ != next;
  }
}

}  // namespace vigil::replication
