// What a master sends to a replica next: LogSource for the log, SnapshotSource
// for the data of a full sync. They have no thread and no link; Feeder and
// LogFeed send what they return, and so does the simulation.
//
// Thread-compatible. The references given to a constructor must outlive it.
#ifndef VIGIL_REPLICATION_STREAM_FEED_SOURCES_H_
#define VIGIL_REPLICATION_STREAM_FEED_SOURCES_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/engine.h"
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

class LogSource {
 public:
  // `heartbeat`: the longest pause between messages.
  LogSource(absl::Duration heartbeat, const engine::Engine& engine,
            const FeedMarks& marks)
      : heartbeat_(heartbeat), engine_(engine), marks_(marks) {}

  // The log continues after `from`, in `epoch`.
  void Begin(const Epoch& epoch, uint64_t from);
  uint64_t next() const { return next_; }
  uint64_t reported_commit() const { return reported_.commit; }

  // The message for `slice`, which is empty or begins at next(). nullopt: there
  // is no record, no mark that somebody waits for, and no heartbeat is due.
  // `reports_commit`: a new commit index alone is worth a message.
  std::optional<Records> Advance(engine::LogSlice slice, const ReadMark& read,
                                 bool reports_commit, MonoTime now);
  // A message with the current marks and without records.
  Records Heartbeat(const ReadMark& read) const;

  // A message of any kind was sent on the stream.
  void OnSent(MonoTime now) { sent_at_ = now; }
  MonoTime heartbeat_at() const { return sent_at_ + heartbeat_; }

 private:
  const absl::Duration heartbeat_;
  const engine::Engine& engine_;
  const FeedMarks& marks_;
  Epoch epoch_;
  uint64_t next_ = 0;
  MonoTime sent_at_;
  Records reported_;  // the marks of the last message from Advance()
};

class SnapshotSource {
 public:
  // Begins or resumes a snapshot, and completes `welcome` with where it begins.
  SnapshotSource(engine::Engine& engine, Welcome& welcome,
                 const StagedSync& staged);

  bool done() const { return done_; }
  // Entries of about `bytes`, and at last EntriesEnd. nullopt: this part of the
  // data set was empty. REQUIRES: !done().
  std::optional<Message> Next(size_t bytes);

 private:
  const engine::Engine& engine_;
  const std::unique_ptr<engine::SnapshotIterator> iterator_;
  bool done_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_FEED_SOURCES_H_
