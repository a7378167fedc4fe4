// ChangeStream: reads the log for the subscribers to changes, each of which has
// its own position.
//
//                  ┌───────── commit, log appended: Wake ─────────┐
//   Engine::ReadLog ─▶ vigil-watch: read, filter, one group a subscriber ─▶ Executor
//                  └──────────── the call has ended: Wake ◀───────────────────┘
//
// Only one group of changes is under way for each subscriber; the next one is
// read when the callback has returned. So a slow subscriber needs no memory.
// The log is read and filtered for each subscriber separately: with many of
// them, its newest part, which is in memory, is read many times.
//
// Thread-safety: thread-safe. Callbacks run on the executor's thread, under no
// lock.
// Lifetime: `engine`, `facts` and `executor` must live until Stop() has
// returned. Subscriptions may outlive the stream, but get nothing more.
#ifndef VIGIL_INTERNAL_WATCH_CHANGE_STREAM_H_
#define VIGIL_INTERNAL_WATCH_CHANGE_STREAM_H_

#include <functional>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/executor.h"
#include "engine/engine.h"
#include "replication/protocol/log_facts.h"
#include "vigil/change.h"
#include "vigil/internal/watch/change_poll.h"
#include "vigil/internal/watch/change_reader.h"
#include "vigil/internal/watch/group_now.h"
#include "vigil/node.h"
#include "vigil/status.h"

namespace vigil {

class ChangeStream {
 public:
  using Facts = std::function<replication::LogFacts()>;
  using Callback = std::function<void(const ChangeBatch&)>;

  // `facts` may be called from any thread, and never blocks. Without
  // `ask_now`, "now" is the end of this log.
  ChangeStream(engine::Engine& engine, Facts facts, Executor& executor, AskNow ask_now = nullptr);
  ~ChangeStream() { Stop(); }

  // kInvalidArgument: an option is out of range.
  absl::StatusOr<Subscription> Watch(const WatchOptions& options, Callback callback);
  // Does not block. After OK, `done` is called at once or on the stream's thread, unless
  // Stop() comes first. kUnavailable: there are too many polls.
  absl::Status Poll(ChangePoll::Request request);

  // To be called when the facts have changed: more is committed, or a full sync
  // has begun or ended. Does not block, and does nothing without subscribers.
  void Wake();
  // Whether Wake() is needed. A new subscriber notifies engine.progress().
  bool has_subscribers() const;
  // As Worker::Retry.
  void Retry();

  // One entry for each subscriber, the oldest first.
  std::vector<WatcherStatus> status() const;

  // Ends the thread. Does not wait for a running callback. Idempotent.
  void Stop();

 private:
  struct Watcher;
  struct State;

  MonoTime Run();
  bool Step(const std::shared_ptr<Watcher>& watcher);
  bool Step(const std::shared_ptr<ChangePoll>& poll);
  void Deliver(const std::shared_ptr<Watcher>& watcher, ChangeBatch batch);

  const ChangeReader::Source source_;
  Executor& executor_;
  const AskNow ask_now_;
  const std::shared_ptr<State> state_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_CHANGE_STREAM_H_
