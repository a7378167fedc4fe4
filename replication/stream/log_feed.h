// LogFeed: sends the log to one replica, on any thread that has a reason to.
//
//   a writer waits for replicas ──▶ FlushNow ─────┐
//   an acknowledgement has come ──▶ Acknowledged ─┼─▶ the next records ─▶ link
//   the feeder's thread, now and then ────────────┘
//
// A message costs both ends far more than a record in it, and waking a thread
// costs as much. So a writer that waits for the replicas sends the log itself
// if no records are in flight. Otherwise its records gather until those in
// flight are acknowledged, and the thread that receives the acknowledgement
// sends them. A single writer thus sends at once, while 64 writers share
// messages. Records that nobody waits for are sent by the feeder's thread,
// which polls (poll_schedule.h).
//
// Threads other than the feeder's send only small messages, and only while no
// records are in flight and the replica has read all but the last few messages.
// Such a message fits into the socket's buffer, so the thread never waits for
// the peer, even if that is dead or its disk hangs.
//
// Invariant: records that are read after Close() are never sent. The core
// closes a master's links before a newer master's records enter the log, so no
// record is ever sent under an epoch that is not its own.
#ifndef VIGIL_REPLICATION_STREAM_LOG_FEED_H_
#define VIGIL_REPLICATION_STREAM_LOG_FEED_H_

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/signal.h"
#include "engine/engine.h"
#include "replication/protocol/transport.h"
#include "replication/stream/feed_sources.h"

namespace vigil::replication {

struct LogFeedOptions {
  absl::Duration heartbeat;  // the longest pause between messages
  size_t message_bytes = 0;  // approximate size of a message
};

class LogFeed {
 public:
  // All arguments but `options` must outlive this object.
  LogFeed(const LogFeedOptions& options, Link& link, engine::Engine& engine,
          const Clock& clock, const FeedMarks& marks)
      : options_(options),
        link_(link),
        engine_(engine),
        clock_(clock),
        source_(options.heartbeat, engine, marks) {}

  // --- Any thread.
  // A caller waits for the replicas to get what is now in the log, or in the
  // marks.
  void FlushNow();
  // The replica has read `seen` Records messages of this stream, and holds the
  // log up to `held`; 0: it does not say.
  void Acknowledged(uint64_t held, uint64_t seen);
  // An answer for the replica's reads (message.h).
  void TellRead(uint64_t read, uint64_t index);
  void Close();
  bool closed() const { return closed_; }

  // --- The feeder's thread. Each returns false when the stream has ended.
  // The log continues after `from`, in `epoch`.
  void Begin(const Epoch& epoch, uint64_t from);
  bool Send(Message message);
  // Sends a heartbeat if one is due.
  bool SendHeartbeatIfDue();
  // When the next heartbeat is due.
  MonoTime heartbeat_at();
  // Sends the new records, in `messages_max` messages at most.
  bool SendSome(int messages_max);
  // Sends new records until the stream ends, or until the log no longer holds
  // the next one. Other threads may send from now on, too. `level`: the replica
  // holds all earlier records.
  void Follow(bool level);

 private:
  enum class Sent { kNothing, kSome, kMoreReady, kFailed };

  uint64_t TakeWanted();

  bool IsDue() const;
  void SendIfDue();
  bool SendLittle() ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  // `reports_commit`: sends a message even if only the commit index is new.
  Sent SendNext(bool reports_commit) ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  Sent SendSlice(engine::LogSlice slice, bool reports_commit)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  bool SendNow(Message message) ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  ReadMark read_mark();

  const LogFeedOptions options_;
  Link& link_;
  engine::Engine& engine_;
  const Clock& clock_;

  std::atomic<bool> closed_{false};
  std::atomic<bool> others_may_send_{false};
  std::atomic<bool> awaited_{false};
  std::atomic<uint64_t> next_{0};  // source_.next(), for use without the turn
  std::atomic<uint64_t> held_{0};
  std::atomic<uint64_t> sent_count_{0};  // Records messages sent
  std::atomic<uint64_t> seen_{0};        // and read by the replica
  Signal wakeup_;  // wakes the feeder's thread between polls

  // Held by the thread that sends. A thread that finds it taken leaves its work
  // to the holder.
  Mutex turn_;
  LogSource source_ ABSL_GUARDED_BY(turn_);

  Mutex read_mu_;
  ReadMark read_ ABSL_GUARDED_BY(read_mu_);
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_LOG_FEED_H_
