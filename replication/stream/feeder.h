// Feeder: sends the messages of a FeedSource to one replica, on whichever thread needs them sent.
//
//   a writer waits for replicas ──▶ FlushNow ─────┐
//   the replica itself waits ─────▶ SendWith ─────┤
//   an acknowledgement has come ──▶ Acknowledged ─┼─▶ the next message ─▶ link
//   the replicator's thread ──────▶ Pace ─────────┘          │ would block
//                                                            ▼
//                                           the feeder's own thread sends it
//
// A message costs both ends far more than a record in it, and waking a thread costs as much. So a
// writer that waits for the replicas sends the log itself if no records are in flight. Otherwise
// its records gather until those in flight are acknowledged, and the thread that receives the
// acknowledgement sends them. A single writer thus sends at once, while 64 writers share messages.
// Records that nobody waits for, and heartbeats, are sent by Pace().
//
// The replica defers acknowledging a SendWith() message unless somebody is waiting for the
// acknowledgement. A later message requests it: either the next Pace(), or a SendWith() once
// kPaceMax has passed.
//
// The calling threads never wait for the replica or the disk. Blocking work is left to the feeder's
// own thread, which exists only while the replica is behind. No backlog is queued for a slow
// replica at either end (send_window.h), so it costs the master only the log that is kept anyway.
// If the log no longer has the replica's next record, the link is closed. The replica then dials
// again and gets a full sync.
//
// Thread-safety: thread-safe. Only the destructor blocks.
// Invariant: records that are read after Close() are never sent. The core closes a master's links
// before a newer master's records enter the log, so no record is ever sent under an epoch that is
// not its own.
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

// The batching interval. A record that nobody is waiting for is delayed this long, so that it can
// share a message with later records.
inline constexpr absl::Duration kPace = absl::Milliseconds(1);

// While a replica keeps forwarding writes, this limits how long its acknowledgement is deferred,
// and how long the batching interval becomes (LinkTable::SendLogTo). It is also the batching
// interval for non-voting replicas.
inline constexpr absl::Duration kPaceMax = absl::Milliseconds(10);

class Feeder {
 public:
  // Starts by sending `feed.answer`. `engine`, `clock` and `marks` must outlive the feeder.
  Feeder(std::shared_ptr<Link> link, Feed feed, size_t message_bytes, engine::Engine& engine,
         const Clock& clock, const FeedMarks& marks);
  ~Feeder() { Close(); }

  // Sends the current log and FeedMarks as soon as possible, because a caller is waiting.
  void FlushNow();
  // Sends the current log with `attachment` in the same message. If that is not possible
  // immediately, acts like FlushNow() and returns false. `acknowledge` is true if a caller is
  // waiting for the replica's acknowledgement.
  bool SendWith(std::string attachment, bool acknowledge);
  void Acknowledged(const ReplicaAck& ack);
  // Sets whether the replica is a voter. A non-voter gets no extra message for a ReadIndex round,
  // because its echo does not count.
  void set_votes(bool votes) { votes_ = votes; }
  bool votes() const { return votes_; }
  // Sets Records::in_sync for the following messages.
  void set_in_sync(bool in_sync) { in_sync_ = in_sync; }
  // Sends a read index to the replica (message.h).
  void SendReadIndex(const ReadMark& read);
  // Queues a batch of keys to look up for a rewinding replica. Closes the link if another batch is
  // still queued, or if no rewind is in progress.
  void Put(RewindKeys keys);
  // Sends whatever is new, or a heartbeat if nothing has been sent for `heartbeat`. If the last
  // message was sent less than `pace` ago, does nothing and returns false. The caller must then try
  // again later.
  bool Pace(absl::Duration heartbeat, absl::Duration pace = kPace);

  void Close();
  // True if the destructor would not block. Call this after Close().
  bool done();

 private:
  bool IsDue() const;
  void SendIfDue();
  MonoTime CatchUp();
  FeedSource::Wanted TakeWanted();
  ReadMark read_mark();
  // True if Send() would not block.
  bool HasRoom() ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  bool Send(Message message) ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);

  const std::shared_ptr<Link> link_;
  engine::Engine& engine_;
  const Clock& clock_;
  const FeedMarks& marks_;
  std::atomic<bool> closed_{false};
  std::atomic<bool> votes_{true};
  std::atomic<bool> in_sync_{false};

  // The reasons why a message is due: a caller is waiting, Pace() was called, or a heartbeat is
  // needed.
  std::atomic<bool> awaited_{false};
  std::atomic<bool> paced_{false};
  std::atomic<bool> beats_{false};

  // Records messages are numbered from 1, except those with ack_later.
  struct {
    std::atomic<uint64_t> sent{0};
    std::atomic<uint64_t> with_records{0};  // The last message that contained records.
    std::atomic<uint64_t> seen{0};          // The last message that the replica has read.
  } messages_;
  Signal seen_or_closed_;
  std::atomic<MonoTime> sent_at_;  // When the last message of any kind was sent.
  // The send time of the oldest records for which no acknowledgement has been requested yet.
  std::atomic<MonoTime> unasked_since_{MonoTime::InfiniteFuture()};

  // Held by the thread that is sending. A thread that fails to get this lock leaves its work to the
  // holder.
  Mutex turn_;
  SendWindow window_ ABSL_GUARDED_BY(turn_);
  FeedSource source_ ABSL_GUARDED_BY(turn_);

  Mutex mu_;
  ReadMark read_ ABSL_GUARDED_BY(mu_);
  std::optional<RewindKeys> keys_ ABSL_GUARDED_BY(mu_);
  ReplicaAck last_ack_ ABSL_GUARDED_BY(mu_);

  // Declared last, because the worker uses the other members. If its thread cannot be started,
  // Pace() tries again.
  Worker worker_{"vigil-feed", [this] { return CatchUp(); }};
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_FEEDER_H_
