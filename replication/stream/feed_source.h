// FeedSource: produces the next messages that a master sends to one replica. It has no thread,
// clock or link of its own. Feeder or the simulation supplies them.
//
//   kAnswer ─┬─ continue ─────────────────────────────────▶ kLog
//            ├─ full sync ─▶ kSnapshot ── EntriesEnd ─────▶
//            ├─ rewind ────▶ kRewind ──── the last keys ──▶
//            └─ refusal ───▶ kRefused
//
// During a full sync, the log is sent along with the snapshot. Few records are then missing when
// the snapshot ends, however much was written meanwhile. The replica can also discard its
// tombstones for deleted keys early.
//
// Thread-compatible. The references given to the constructor must outlive it.
#ifndef VIGIL_REPLICATION_STREAM_FEED_SOURCE_H_
#define VIGIL_REPLICATION_STREAM_FEED_SOURCE_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/engine.h"
#include "replication/protocol/action.h"
#include "replication/protocol/message.h"
#include "replication/stream/held_fills.h"

namespace vigil::replication {

// The watermarks that every Records message carries in addition to the records. Thread-safe.
struct FeedMarks {
  // Returns the end of the master's log, given the end of this node's log.
  uint64_t End(uint64_t last) const { return std::max<uint64_t>(last, master_last); }

  std::atomic<uint64_t> commit{0};
  // A writer waits until the replicas have synced the log up to here.
  std::atomic<uint64_t> sync{0};
  std::atomic<uint64_t> round{0};  // The latest ReadIndex round, which replicas must echo.
  // On a relaying replica, the last known end of its master's log. Otherwise 0.
  std::atomic<uint64_t> master_last{0};
  HeldFills fills{};  // This is not sent. It decides which records are worth a message.
};

// The read index for one replica: its reads numbered up to `read` must see the log up to `index`.
struct ReadMark {
  uint64_t read = 0;
  uint64_t index = 0;
};

class FeedSource {
 public:
  // Returns false if the stream has ended.
  using Send = absl::FunctionRef<bool(Message)>;
  // Selects what triggers a message. New records, a new sync request and a new read index always
  // do, unless `may_hold` is true.
  struct Wanted {
    ReadMark read;
    bool commit = false;     // Send a message if the commit index has advanced.
    bool heartbeat = false;  // Send a message even if nothing is new.
    bool round = true;       // Send a message for a new ReadIndex round. False for non-voters.
    bool may_hold = false;   // Nobody is waiting, so HeldFills may wait for a later message.
  };
  enum Progress {
    kCaughtUp,  // Everything that was due before the call has been sent.
    kBehind,    // SendNext() has more to send.
    kEnded,     // Sending failed, or the data to send are no longer available.
  };

  // `message_bytes` is the approximate size of one message.
  FeedSource(Feed feed, size_t message_bytes, engine::Engine& engine, const FeedMarks& marks)
      : feed_(std::move(feed)), message_bytes_(message_bytes), engine_(engine), marks_(marks) {}

  // Sends the next few messages, if there are any. May wait for the disk, and for locked keys.
  Progress SendNext(const Wanted& wanted, Send send);
  // Sends at most one message, with up to `message_bytes` from the in-memory log. Never blocks.
  // REQUIRES: follows_log().
  Progress SendRecent(const Wanted& wanted, Send send);
  bool follows_log() const { return phase_ == Phase::kLog; }
  // Sends the entries for the keys that a rewinding replica has requested. Returns false if the
  // stream must be closed, for example because no rewind is in progress.
  bool AnswerKeys(const RewindKeys& keys, Send send);

 private:
  enum class Phase { kAnswer, kSnapshot, kRewind, kLog, kRefused };

  Progress Answer(Send send);
  void BeginSnapshot(Welcome& welcome);
  Progress SendSnapshot(const Wanted& wanted, Send send);
  Progress SendLog(const Wanted& wanted, Send send);
  // `last` is where the log ended before `slice` was read.
  Progress SendSlice(engine::LogSlice slice, uint64_t last, const Wanted& wanted, Send send);
  bool HoldsFills(const Wanted& wanted) const;
  Records Heartbeat(const ReadMark& read) const;
  uint64_t held() const;

  Feed feed_;
  const size_t message_bytes_;
  engine::Engine& engine_;
  const FeedMarks& marks_;
  Phase phase_ = Phase::kAnswer;
  std::unique_ptr<engine::SnapshotIterator> snapshot_;  // Set only in Phase::kSnapshot.
  Epoch epoch_;
  uint64_t next_ = 0;  // The index of the next record to send.
  Records reported_;   // The watermarks that were last sent with the log.
  // Engine::appended_bytes() at the last message, if that message reached the end of the log.
  std::optional<uint64_t> sent_bytes_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_FEED_SOURCE_H_
