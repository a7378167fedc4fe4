// Feeder: feeds one replica (feed_source.h), on any thread that has a reason to.
//
//   a writer waits for replicas ──▶ FlushNow ─────┐
//   the replica itself waits ─────▶ SendWith ─────┤
//   an acknowledgement has come ──▶ Acknowledged ─┼─▶ the next message ─▶ link
//   the replicator's thread ──────▶ Pace ─────────┘          │ would block
//                                                            ▼
//                                                        vigil-feed
//
// A message costs both ends far more than a record in it, and waking a thread
// costs as much. So a writer that waits for the replicas sends the log itself
// if no records are in flight. Otherwise its records gather until those in
// flight are acknowledged, and the thread that receives the acknowledgement
// sends them. A single writer thus sends at once, while 64 writers share
// messages. Records that nobody waits for, and heartbeats, are sent by Pace().
//
// The replica does not acknowledge a message of SendWith() unless somebody waits for that. A
// later message asks for it: the next pace, or after kPaceMax another SendWith().
//
// These threads never wait for the replica or for the disk. They leave that to
// the feeder's own thread, which exists only while the replica is not level.
// Nothing is queued for a slow replica, at either end (send_window.h): it costs the
// master only the log that it keeps anyway. If the log no longer holds the replica's
// next record, the link is closed; the replica dials again and gets a full sync.
//
// Thread-safety: thread-safe. Only the destructor blocks.
// Invariant: records that are read after Close() are never sent. The core
// closes a master's links before a newer master's records enter the log, so no
// record is ever sent under an epoch that is not its own.
#ifndef VIGIL_REPLICATION_STREAM_FEEDER_H_
#define VIGIL_REPLICATION_STREAM_FEEDER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/signal.h"
#include "engine/concurrency/worker.h"
#include "engine/engine.h"
#include "replication/protocol/send_window.h"
#include "replication/protocol/transport.h"
#include "replication/stream/feed_source.h"

namespace vigil::replication {

// How long a record waits for others to share its message, unless somebody
// waits for the record.
inline constexpr absl::Duration kPace = absl::Milliseconds(1);

// While a replica keeps writing: how long its acknowledgement may be put off, and how far the
// pace may slow down (LinkTable::SendLogTo). Also the pace of a replica without a vote.
inline constexpr absl::Duration kPaceMax = absl::Milliseconds(10);

class Feeder {
 public:
  // Sends the answer in `feed`. `engine`, `clock` and `marks` must outlive it.
  Feeder(std::shared_ptr<Link> link, Feed feed, size_t message_bytes, engine::Engine& engine,
         const Clock& clock, const FeedMarks& marks);
  ~Feeder() { Close(); }

  // A caller waits for the replica to get what is now in the log, or in the
  // marks.
  void FlushNow();
  // Sends what is now in the log, with `attachment` in the same message. False: that cannot be
  // done at once; then it acts as FlushNow(). `acknowledge`: a caller waits for that.
  bool SendWith(std::string attachment, bool acknowledge);
  void Acknowledged(const ReplicaAck& ack);
  // Without a vote its echo counts for nothing, so a ReadIndex round is no reason for a message.
  void set_votes(bool votes) { votes_ = votes; }
  bool votes() const { return votes_; }
  // An answer for the replica's reads (message.h).
  void TellRead(const ReadMark& read);
  // Keys to look up for a replica that rewinds, one piece at a time. If a piece
  // comes while another waits, or if the replica does not rewind, the link is
  // closed.
  void Put(RewindKeys keys);
  // Sends whatever is new, or a heartbeat if the stream has been silent for
  // `heartbeat`. False: the last message was sent less than `pace` ago, so this
  // has done nothing, and must be called again.
  bool Pace(absl::Duration heartbeat, absl::Duration pace = kPace);

  void Close();
  // After Close(): whether the destructor would return at once.
  bool done();

 private:
  bool IsDue() const;
  void SendIfDue();
  MonoTime CatchUp();
  FeedSource::Wanted TakeWanted();
  ReadMark read_mark();
  // Whether Send() would not wait.
  bool HasRoom() ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  bool Send(Message message) ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);

  const std::shared_ptr<Link> link_;
  engine::Engine& engine_;
  const Clock& clock_;
  std::atomic<bool> closed_{false};
  std::atomic<bool> votes_{true};

  // Why a message is due: a caller waits, Pace() says so, or it is a heartbeat.
  std::atomic<bool> awaited_{false};
  std::atomic<bool> paced_{false};
  std::atomic<bool> beats_{false};

  // Records messages are numbered from 1, except those with ack_later.
  struct {
    std::atomic<uint64_t> sent{0};
    std::atomic<uint64_t> with_records{0};  // the last one that had any
    std::atomic<uint64_t> seen{0};          // by the replica
  } messages_;
  Signal seen_or_closed_;
  std::atomic<MonoTime> sent_at_;  // a message of any kind
  // When the first records were sent whose acknowledgement has not been asked for.
  std::atomic<MonoTime> unasked_since_{MonoTime::InfiniteFuture()};

  // Held by the thread that sends. A thread that finds it taken leaves its work
  // to the holder.
  Mutex turn_;
  SendWindow window_ ABSL_GUARDED_BY(turn_);
  FeedSource source_ ABSL_GUARDED_BY(turn_);

  Mutex mu_;
  ReadMark read_ ABSL_GUARDED_BY(mu_);
  std::optional<RewindKeys> keys_ ABSL_GUARDED_BY(mu_);
  ReplicaAck last_ack_ ABSL_GUARDED_BY(mu_);

  // Last: it uses the rest. If the system refuses the thread, Pace() asks again.
  Worker worker_{"vigil-feed", [this] { return CatchUp(); }};
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_FEEDER_H_
