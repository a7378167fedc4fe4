// Feeder: the thread that serves one replica. It answers the Hello, sends the
// whole state (full sync) or the keys that the replica asks for (rewind), and
// then follows the log (log_feed.h).
//
// During a full sync it sends the log, too. So little is missing at the end,
// however much was written meanwhile, and the replica can soon forget which
// keys were deleted.
//
// It queues nothing for a slow replica, which costs the master only the log
// that it keeps anyway. If the log no longer holds the replica's next record,
// the link is closed; the replica dials again and gets a full sync.
#ifndef VIGIL_REPLICATION_STREAM_FEEDER_H_
#define VIGIL_REPLICATION_STREAM_FEEDER_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/thread.h"
#include "engine/engine.h"
#include "replication/protocol/options.h"
#include "replication/protocol/transport.h"
#include "replication/stream/log_feed.h"

namespace vigil::replication {

class Feeder {
 public:
  // Starts the thread. `marks`, `clock` and `engine` must outlive the feeder.
  Feeder(const Options& options, std::shared_ptr<Link> link, Feed feed,
         engine::Engine& engine, const Clock& clock, const FeedMarks& marks);
  // Joins the thread.
  ~Feeder();

  // Keys to look up for a replica that rewinds, one piece at a time. If a piece
  // comes before the last one was answered, or if the replica does not rewind,
  // the link is closed.
  void Put(RewindKeys keys);
  // Sends the log to this replica.
  LogFeed& log() { return log_; }
  void Close() { log_.Close(); }
  bool done() const { return done_; }

 private:
  void Run(Feed& feed);
  void AwaitClose();
  bool SendSnapshot(Welcome& welcome, const StagedSync& staged);
  bool AnswerKeys(const Welcome& welcome);
  std::optional<RewindKeys> AwaitKeys();

  const Options options_;
  const std::shared_ptr<Link> link_;
  engine::Engine& engine_;
  const Clock& clock_;
  const bool rewinds_;
  LogFeed log_;
  Mutex mu_;
  std::optional<RewindKeys> keys_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> done_{false};
  Thread thread_;  // last: it uses the rest
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_FEEDER_H_
