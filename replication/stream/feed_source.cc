#include "replication/stream/feed_source.h"

#include <algorithm>
#include <optional>
#include <string>
#include <variant>

namespace vigil::replication {
namespace {

// The maximum number of log messages between two chunks of the snapshot, so that both make
// progress. With only one, writers could outpace the stream, and the unsent log would keep growing.
constexpr int kLogMessagesMax = 16;

}  // namespace

FeedSource::Progress FeedSource::SendNext(const Wanted& wanted, Send send) {
  switch (phase_) {
    case Phase::kAnswer:
      return Answer(send);
    case Phase::kSnapshot:
      return SendSnapshot(wanted, send);
    case Phase::kRewind:
      return !wanted.heartbeat || send(Heartbeat(wanted.read)) ? kCaughtUp : kEnded;
    case Phase::kLog:
      return HoldsFills(wanted) ? kCaughtUp : SendLog(wanted, send);
    case Phase::kRefused:
      break;
  }
  return kCaughtUp;
}

FeedSource::Progress FeedSource::Answer(Send send) {
  if (const Refused* refused = std::get_if<Refused>(&feed_.answer)) {
    phase_ = Phase::kRefused;
    return send(*refused) ? kCaughtUp : kEnded;
  }
  Welcome& welcome = std::get<Welcome>(feed_.answer);
  phase_ = welcome.rewind ? Phase::kRewind : Phase::kLog;
  if (welcome.full) BeginSnapshot(welcome);
  epoch_ = welcome.epoch;
  next_ = welcome.from + 1;
  return send(std::move(welcome)) ? kBehind : kEnded;
}

// --- A full sync, and a rewind

// Starts or resumes the snapshot, and stores its starting point in `welcome`.
void FeedSource::BeginSnapshot(Welcome& welcome) {
  auto snapshot =
      engine_.NewSnapshotIterator(welcome.resumed ? std::optional(feed_.staged.at) : std::nullopt);
  // Start the log no later than `target`. Configurations recorded after that index are not in the
  // Welcome, and reach the replica only through the log.
  if (!welcome.resumed) welcome.from = std::min(snapshot->begin_index(), welcome.target);
  welcome.snapshot_begin = snapshot->begin();
  welcome.hash_seed = snapshot->hash_seed();
  welcome.keys = engine_.status().keys;
  if (welcome.resumed && feed_.staged.snapshot_complete) return;
  snapshot_ = std::move(snapshot);
  phase_ = Phase::kSnapshot;
}

FeedSource::Progress FeedSource::SendSnapshot(const Wanted& wanted, Send send) {
  if (snapshot_->done()) {
    snapshot_.reset();
    phase_ = Phase::kLog;
    return send(EntriesEnd{engine_.visible_index()}) ? kBehind : kEnded;
  }
  std::string records = snapshot_->Next(message_bytes_);
  // End the stream if this node has unloaded its keys, because the snapshot would be incomplete.
  if (engine_.loading()) return kEnded;
  if (!records.empty() && !send(Entries{std::move(records), snapshot_->at(), snapshot_->floor()}))
    return kEnded;
  Progress log = kBehind;
  for (int i = 0; i < kLogMessagesMax && log == kBehind; ++i) log = SendLog(wanted, send);
  return log == kEnded ? kEnded : kBehind;
}

bool FeedSource::AnswerKeys(const RewindKeys& keys, Send send) {
  if (phase_ != Phase::kRewind) return false;
  if (!keys.more) phase_ = Phase::kLog;
  bool sent = true;
  const absl::Status found = engine_.LookUp(keys.records, message_bytes_, [&](std::string records) {
    return sent = send(Entries{std::move(records)});
  });
  return found.ok() && sent && !engine_.loading() && send(EntriesEnd{engine_.visible_index()});
}

// --- The log

FeedSource::Progress FeedSource::SendLog(const Wanted& wanted, Send send) {
  const uint64_t last = engine_.last_index();
  auto slice = engine_.ReadLog(next_, message_bytes_);
  return slice.ok() ? SendSlice(*std::move(slice), last, wanted, send) : kEnded;
}

FeedSource::Progress FeedSource::SendRecent(const Wanted& wanted, Send send) {
  if (HoldsFills(wanted)) return kCaughtUp;
  const uint64_t last = engine_.last_index();
  auto slice = engine_.ReadRecentLog(next_, message_bytes_);
  return slice ? SendSlice(*std::move(slice), last, wanted, send) : kBehind;
}

FeedSource::Progress FeedSource::SendSlice(engine::LogSlice slice, uint64_t last,
                                           const Wanted& wanted, Send send) {
  Records records = Heartbeat(wanted.read);
  // Do not announce records written since the slice was read. A replica that keeps up would
  // otherwise appear to lag.
  records.end = marks_.End(slice.records.empty() ? last : std::max(last, slice.last));
  const bool awaited =
      records.sync > reported_.sync || (wanted.round && records.round > reported_.round) ||
      records.read > reported_.read || (wanted.commit && records.commit > reported_.commit);
  if (slice.records.empty() && !awaited && !wanted.heartbeat) return kCaughtUp;
  reported_ = records;
  if (!slice.records.empty()) {
    records.first = slice.first;
    records.last = slice.last;
    records.records = std::move(slice.records);
    next_ = records.last + 1;
  }
  sent_bytes_ = next_ > last ? std::optional(engine_.appended_bytes()) : std::nullopt;
  if (!send(std::move(records))) return kEnded;
  return next_ > last ? kCaughtUp : kBehind;
}

// Returns true if the replica lacks only a few held fills, and knows that the rest is committed.
bool FeedSource::HoldsFills(const Wanted& wanted) const {
  if (!wanted.may_hold || wanted.heartbeat || !sent_bytes_) return false;
  const std::optional<uint64_t> due = marks_.fills.DueIn(engine_.last_index());
  return due && next_ > *due && reported_.commit >= *due &&
         engine_.appended_bytes() - *sent_bytes_ < marks_.fills.bytes_max();
}

// Returns a message with the current watermarks and no records.
Records FeedSource::Heartbeat(const ReadMark& read) const {
  return {.epoch = epoch_,
          .commit = marks_.commit,
          .end = marks_.End(engine_.last_index()),
          .sync = marks_.sync,
          .round = marks_.round,
          .read = read.read,
          .read_index = read.index,
          .held = held()};
}

uint64_t FeedSource::held() const {
  switch (feed_.holding) {
    case Feed::Holding::kPersisted:
      return engine_.persisted_index();
    case Feed::Holding::kSynced:
      return engine_.durable_index();
    case Feed::Holding::kNotReported:
      break;
  }
  return 0;
}

}  // namespace vigil::replication
