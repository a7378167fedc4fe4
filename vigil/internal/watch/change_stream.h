// ChangeStream: reads the log for the subscribers to changes, each of which has its own position.
//
// The thread "vigil-watch" reads the log (Engine::ReadLog), filters the changes, and posts one
// batch per subscriber to the Executor, which runs the subscriber's callback. The thread wakes when
// records are appended or committed, and when a callback has returned.
//
// Each subscriber has at most one batch of changes in flight. The next batch is read when the
// callback has returned, so no changes pile up for a slow subscriber. The log is read and filtered
// separately for each subscriber. With many subscribers, the newest part of the log, which is in
// memory, is therefore read many times.
//
// Thread-safety: thread-safe. Callbacks run on the executor's thread, under no lock.
// Lifetime: `engine`, `facts` and `executor` must live until Stop() has returned. Subscriptions may
// outlive the stream, but get nothing more.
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

  // `facts` returns the state of the log. It may be called from any thread, and must not block.
  // `ask_now` finds the position at which a new watch begins (group_now.h). If it is null, a watch
  // begins at the end of this node's log.
  ChangeStream(engine::Engine& engine, Facts facts, Executor& executor, AskNow ask_now = nullptr);
  ~ChangeStream() { Stop(); }

  // Adds a subscriber. Returns kInvalidArgument if an option is out of range.
  absl::StatusOr<Subscription> Watch(const WatchOptions& options, Callback callback);
  // Begins a client's long poll without blocking. If the result is OK, `done` is called either at
  // once or later on the stream's thread, unless Stop() comes first. Returns kUnavailable if there
  // are too many polls.
  absl::Status Poll(ChangePoll::Request request);

  // Call this when the result of `facts` has changed: more records are committed, or a full sync
  // has begun or ended. Does not block, and does nothing if there are no subscribers.
  void Wake();
  // Returns true if there is a subscriber or a poll, so that Wake() must be called when the commit
  // index advances. When the result becomes true, engine.progress() is notified, so that a thread
  // that sleeps on that signal can check again.
  bool has_subscribers() const;
  // Starts the stream's thread, if an earlier attempt to start it has failed (Worker::Retry).
  void Retry();

  // Returns one entry for each subscriber, the oldest first.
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
