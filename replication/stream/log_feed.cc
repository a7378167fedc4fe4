#include "replication/stream/log_feed.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

namespace vigil::replication {
namespace {

// How long a record waits for others to share its message, unless somebody
// waits for it.
constexpr absl::Duration kFeedNap = absl::Milliseconds(1);
// After so many naps without a record, the feeder's thread sleeps until the
// next record. To wake it for each record would cost the writer more than the
// write.
constexpr int kFeedNaps = 128;
// The most that another thread may send: less than any socket takes at once.
constexpr size_t kLittleBytes = 16 << 10;
// Other threads may send while the replica has fewer unread messages than this.
// After that, reads that need an echo share the next message.
constexpr uint64_t kUnseenMax = 4;

// Whether `next` has a mark that somebody waits for, and that `told` did not
// have.
bool SaysMore(const Records& next, const Records& told) {
  return next.sync > told.sync || next.round > told.round ||
         next.read > told.read;
}

}  // namespace

// --- Any thread

void LogFeed::Hurry() {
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
    read_ = read;
    read_index_ = index;
  }
  Hurry();
}

void LogFeed::Close() {
  closed_ = true;
  link_.Close();
  bell_.Notify();
  engine_.appended().Notify();  // the thread may be waiting for records
}

// Whether somebody waits, and this thread can send without blocking.
bool LogFeed::IsDue() const {
  return awaited_ && others_may_send_ && !closed_ && held_ + 1 >= next_ &&
         told_count_ < seen_ + kUnseenMax;
}

// A thread that finds the turn taken returns. The holder checks again after it
// has released the turn, as this loop does, so nothing that is due is left
// behind. (If the holder misses it all the same, it is sent one nap later.)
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
      SendSlice(*std::move(slice), /*tells_commit=*/false) == Sent::kFailed) {
    return false;
  }
  if (next_ > wanted) return true;
  bell_.Notify();  // the feeder's thread may block
  return false;
}

// --- In a turn

bool LogFeed::SendNow(Message message) {
  if (std::holds_alternative<Records>(message)) ++told_count_;
  if (closed_ || !link_.Send(std::move(message))) return false;
  sent_ = clock_.Mono();
  return true;
}

// A message with the current marks. Without records it is a heartbeat.
Records LogFeed::Marked() {
  MutexLock lock(read_mu_);
  return {.epoch = epoch_,
          .commit = marks_.commit,
          .end = std::max<uint64_t>(engine_.last_index(), marks_.master_last),
          .sync = marks_.sync,
          .round = marks_.round,
          .read = read_,
          .read_index = read_index_};
}

LogFeed::Sent LogFeed::SendNext(bool tells_commit) {
  const uint64_t wanted = TakeWanted();
  absl::StatusOr<engine::LogSlice> slice =
      engine_.ReadLog(next_, options_.message_bytes);
  if (!slice.ok()) return Sent::kFailed;
  const Sent sent = SendSlice(*std::move(slice), tells_commit);
  // If a wanted record is left, it was too large for the rest of this message.
  return sent == Sent::kSome && next_ <= wanted ? Sent::kMoreReady : sent;
}

LogFeed::Sent LogFeed::SendSlice(engine::LogSlice slice, bool tells_commit) {
  Records records = Marked();
  const size_t bytes = slice.records.size();
  const bool news = SaysMore(records, told_) ||
                    (tells_commit && records.commit > told_.commit);
  if (bytes == 0 && !news && clock_.Mono() < sent_ + options_.heartbeat)
    return Sent::kNothing;
  told_ = {.commit = records.commit,
           .sync = records.sync,
           .round = records.round,
           .read = records.read};
  if (bytes != 0) {
    records.first = slice.first;
    records.last = slice.last;
    records.records = std::move(slice.records);
    next_ = records.last + 1;
  }
  if (!SendNow(std::move(records))) return Sent::kFailed;
  // A message that is half full counts as full: the next record may be too
  // large for the rest.
  return bytes >= options_.message_bytes / 2 ? Sent::kMoreReady : Sent::kSome;
}

// --- The feeder's thread

void LogFeed::Begin(const Epoch& epoch, uint64_t from) {
  MutexLock turn(turn_);
  epoch_ = epoch;
  next_ = from + 1;
}

bool LogFeed::Send(Message message) {
  MutexLock turn(turn_);
  return SendNow(std::move(message));
}

MonoTime LogFeed::beat_at() {
  MutexLock turn(turn_);
  return sent_ + options_.heartbeat;
}

bool LogFeed::Beat() {
  MutexLock turn(turn_);
  return clock_.Mono() < sent_ + options_.heartbeat || SendNow(Marked());
}

bool LogFeed::SendSome(int messages_max) {
  MutexLock turn(turn_);
  for (int i = 0; i < messages_max; ++i) {
    const Sent sent = SendNext(/*tells_commit=*/false);
    if (sent != Sent::kMoreReady) return sent != Sent::kFailed;
  }
  return true;
}

void LogFeed::Follow(bool level) {
  if (level) held_ = next_ - 1;
  others_may_send_ = true;
  int naps = 0;  // left before it sleeps until the next record
  uint64_t looked_from = next_;
  // The commit index travels with the next records. After the last ones, only a
  // heartbeat would bring it to the replica; so it is sent on its own when
  // writers pause.
  bool pauses = false;
  for (;;) {
    const uint64_t rung = bell_.Seen();
    const uint64_t appended = engine_.appended().Seen();
    Sent sent = Sent::kFailed;
    {
      MutexLock turn(turn_);
      if (!closed_) sent = SendNext(/*tells_commit=*/pauses);
    }
    if (sent == Sent::kFailed) return;
    const MonoTime beat = beat_at();
    // a thread that found the turn taken left its work to this one
    SendIfDue();
    if (sent == Sent::kMoreReady) continue;
    // Records that other threads sent count, too.
    const uint64_t next = next_;
    pauses = next == looked_from;
    if (!pauses) {
      looked_from = next;
      naps = kFeedNaps;
    }
    if (naps > 0) {
      --naps;
      bell_.WaitPast(rung, std::min(beat, clock_.Mono() + kFeedNap));
    } else {
      engine_.appended().WaitPast(appended, beat);
    }
  }
}

}  // namespace vigil::replication
