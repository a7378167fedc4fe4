// FeedSource: what a master sends to one replica next. It has no thread, clock
// or link: Feeder gives it those, and so does the simulation.
//
//   kAnswer ─┬─ continue ─────────────────────────────────▶ kLog
//            ├─ full sync ─▶ kSnapshot ── EntriesEnd ─────▶
//            ├─ rewind ────▶ kRewind ──── the last keys ──▶
//            └─ refusal ───▶ kRefused
//
// During a full sync it sends the log, too. So little is missing at the end,
// however much was written meanwhile, and the replica can soon forget which
// keys were deleted.
//
// Thread-compatible. The references given to the constructor must outlive it.
#ifndef VIGIL_REPLICATION_STREAM_FEED_SOURCE_H_
#define VIGIL_REPLICATION_STREAM_FEED_SOURCE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/engine.h"
#include "replication/protocol/action.h"
#include "replication/protocol/message.h"

namespace vigil::replication {

// What every message of a master says besides the records. Thread-safe.
struct FeedMarks {
  std::atomic<uint64_t> commit{0};
  // A writer waits until the replicas have synced the log up to here.
  std::atomic<uint64_t> sync{0};
  std::atomic<uint64_t> round{0};  // a read waits for its echo
  // On a replica: the end of its master's log, as last heard. Else 0.
  std::atomic<uint64_t> master_last{0};
};

// The same for one replica: its reads up to the number `read` must see the log
// up to `index`.
struct ReadMark {
  uint64_t read = 0;
  uint64_t index = 0;
};

class FeedSource {
 public:
  // Returns false if the stream has ended.
  using Send = absl::FunctionRef<bool(Message)>;
  // New records, and marks that somebody waits for, are always worth a message.
  struct Wanted {
    ReadMark read;
    bool commit = false;     // so is a new commit index
    bool heartbeat = false;  // a message even if nothing is new
    bool round = true;       // false: a new round is not, as the replica has no vote
  };
  enum Progress {
    kLevel,   // all is sent that was due before the call
    kBehind,  // SendNext() has more
    kEnded,   // by Send, or because the log no longer holds the next record
  };

  // `message_bytes`: as in Options.
  FeedSource(Feed feed, size_t message_bytes, engine::Engine& engine, const FeedMarks& marks)
      : feed_(std::move(feed)), message_bytes_(message_bytes), engine_(engine), marks_(marks) {}

  // Sends the next few messages, if there are any. May wait for the disk, and
  // for locked keys.
  Progress SendNext(const Wanted& wanted, Send send);
  // Sends one message at most, of no more than `message_bytes` of the log in
  // memory, and waits for nothing. REQUIRES: follows_log().
  Progress SendRecent(const Wanted& wanted, Send send);
  bool follows_log() const { return phase_ == Phase::kLog; }
  // Looks up keys for a replica that rewinds. False: the stream must end,
  // perhaps because the replica does not rewind.
  bool AnswerKeys(const RewindKeys& keys, Send send);

 private:
  enum class Phase { kAnswer, kSnapshot, kRewind, kLog, kRefused };

  Progress Answer(Send send);
  void BeginSnapshot(Welcome& welcome);
  Progress SendSnapshot(const Wanted& wanted, Send send);
  Progress SendLog(const Wanted& wanted, Send send);
  // `last`: the end of the log before `slice` was read.
  Progress SendSlice(engine::LogSlice slice, uint64_t last, const Wanted& wanted, Send send);
  Records Heartbeat(const ReadMark& read) const;
  uint64_t held() const;

  Feed feed_;
  const size_t message_bytes_;
  engine::Engine& engine_;
  const FeedMarks& marks_;
  Phase phase_ = Phase::kAnswer;
  std::unique_ptr<engine::SnapshotIterator> snapshot_;  // in kSnapshot
  Epoch epoch_;
  uint64_t next_ = 0;  // the first record that is not sent
  Records reported_;   // the marks of the last message of the log
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_FEED_SOURCE_H_
