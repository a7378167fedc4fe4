#include "vigil/internal/watch/change_stream.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "engine/command/duration_check.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/signal.h"
#include "engine/concurrency/worker.h"
#include "vigil/internal/tasks/callback_gate.h"

namespace vigil {

struct ChangeStream::Watcher {
  Watcher(const ChangeReader::Source& source, const WatchOptions& options, Now start, Callback call)
      : callback(std::move(call)),
        reader(source, options, std::move(start)),
        delivered(reader.position().index) {}

  const Callback callback;
  CallbackGate gate;
  ChangeReader reader;  // Used only on the stream's thread.
  // The index up to which changes were delivered, and the number of gaps. Other threads read them,
  // too.
  std::atomic<uint64_t> delivered;
  std::atomic<uint64_t> gaps{0};
  // True while a batch is queued for the callback or is being handled. Guarded by State::mu.
  bool in_flight = false;
  // True while Step() reads and posts a batch. It stays true if Step() runs out of memory, and the
  // next Step() then reports the lost batch as a gap. Used only on the stream's thread.
  bool undelivered = false;
};

struct ChangeStream::State {
  State(Signal& appended, Worker::Step step)
      : log(appended), worker("vigil-watch", std::move(step)) {}

  Mutex mu;
  std::vector<std::shared_ptr<Watcher>> watchers ABSL_GUARDED_BY(mu);
  std::vector<std::shared_ptr<ChangePoll>> polls ABSL_GUARDED_BY(mu);
  bool stopped ABSL_GUARDED_BY(mu) = false;
  // True if the thread sleeps on `log`, which the engine notifies at each append. The thread does
  // so only while a subscriber wants uncommitted changes. Otherwise it sleeps in `worker`, so that
  // writers do not pay for waking it.
  bool sleeps_on_log ABSL_GUARDED_BY(mu) = false;
  Signal& log;
  Worker worker;

  void Wake() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    worker.Wake();
    if (sleeps_on_log) log.Notify();
  }
};

ChangeStream::ChangeStream(engine::Engine& engine, Facts facts, Executor& executor, AskNow ask_now)
    : source_{engine, std::move(facts)},
      executor_(executor),
      ask_now_(std::move(ask_now)),
      state_(std::make_shared<State>(engine.appended(), [this] { return Run(); })) {}

absl::StatusOr<Subscription> ChangeStream::Watch(const WatchOptions& options, Callback callback) {
  if (absl::Status valid = ChangeReader::Check(options, source_.engine.limits().databases);
      !valid.ok())
    return valid;
  if (absl::Status s = internal::CheckDuration("timeout", options.timeout); !s.ok()) return s;
  Now start;
  if (ask_now_ && !options.after && !options.from_local_data) {
    start = ask_now_(options.timeout);
    const std::optional<Position> known = start();
    if (known && known->index <= source_.engine.last_index()) start = nullptr;
  }
  auto added =
      std::make_shared<Watcher>(source_, options, std::move(start),
                                executor_.exceptions().Around("Watch", std::move(callback)));
  {
    MutexLock lock(state_->mu);
    state_->watchers.push_back(added);
    state_->Wake();
  }
  source_.engine.progress().Notify();
  return Subscription([state = state_, added] {
    added->gate.Close();
    MutexLock lock(state->mu);
    std::erase(state->watchers, added);
  });
}

absl::Status ChangeStream::Poll(ChangePoll::Request request) {
  // The maximum number of waiting polls. It allows two polls for each client connection, and as
  // many again that callers have abandoned.
  constexpr size_t kPollsMax = 512;
  constexpr size_t kWatchesMax = 16'384;  // Each watch takes a few kilobytes.
  constexpr size_t kLoadsMax = 4;         // Each load of initial keys may take many megabytes.
  if (absl::Status s = ChangePoll::Check(request, source_.engine.limits().databases); !s.ok())
    return s;
  const auto added = std::make_shared<ChangePoll>(source_, std::move(request));
  const ChangePoll::Request& asked = added->request();
  if (const MonoTime now = SystemClock().Mono(); asked.deadline <= now) {
    added->Step(now);
    return absl::OkStatus();
  }
  MutexLock lock(state_->mu);
  size_t watches = asked.watches.size();
  size_t loads = added->Any(&WatchOptions::initial);
  for (const std::shared_ptr<ChangePoll>& poll : state_->polls) {
    if (asked.session != 0 && asked.session == poll->request().session) poll->Supersede();
    watches += poll->request().watches.size();
    loads += poll->Any(&WatchOptions::initial);
  }
  state_->Wake();
  if (state_->polls.size() >= kPollsMax || watches > kWatchesMax || loads > kLoadsMax)
    return absl::UnavailableError("too many clients are watching; try again");
  state_->polls.push_back(added);
  source_.engine.progress().Notify();
  return absl::OkStatus();
}

void ChangeStream::Wake() {
  MutexLock lock(state_->mu);
  if (!state_->watchers.empty() || !state_->polls.empty()) state_->Wake();
}

bool ChangeStream::has_subscribers() const {
  MutexLock lock(state_->mu);
  return !state_->watchers.empty() || !state_->polls.empty();
}

void ChangeStream::Retry() { state_->worker.Retry(); }

std::vector<WatcherStatus> ChangeStream::status() const {
  std::vector<WatcherStatus> all;
  MutexLock lock(state_->mu);
  for (const std::shared_ptr<Watcher>& watcher : state_->watchers) {
    const uint64_t delivered = watcher->delivered;
    const uint64_t last = source_.engine.last_index();
    all.push_back({.index = delivered,
                   .behind = last > delivered ? last - delivered : 0,
                   .gaps = watcher->gaps});
  }
  return all;
}

void ChangeStream::Stop() {
  {
    MutexLock lock(state_->mu);
    state_->stopped = true;
    if (state_->sleeps_on_log) state_->log.Notify();
  }
  state_->worker.Stop();
}

MonoTime ChangeStream::Run() {
  State& state = *state_;
  while (true) {
    // How often the signal `state.log` has been notified so far. Set only if the thread will sleep
    // until the next notification.
    std::optional<uint64_t> seen;
    std::vector<std::shared_ptr<Watcher>> ready;
    std::vector<std::shared_ptr<ChangePoll>> polls;
    {
      MutexLock lock(state.mu);
      state.sleeps_on_log = false;
      // Return with sleeps_on_log false, so that a callback that ends after Stop() does not notify
      // `state.log`. The engine that owns that signal may be gone by then.
      if (state.stopped) return Worker::kIdle;
      for (const std::shared_ptr<Watcher>& watcher : state.watchers) {
        if (watcher->reader.options().uncommitted) state.sleeps_on_log = true;
        if (!watcher->in_flight) ready.push_back(watcher);
      }
      polls = state.polls;
      for (const std::shared_ptr<ChangePoll>& poll : polls)
        state.sleeps_on_log |= poll->Any(&WatchOptions::uncommitted);
      if (state.sleeps_on_log) seen = state.log.Seen();
    }
    bool moved = false;
    for (const std::shared_ptr<Watcher>& watcher : ready) {
      if (Step(watcher)) moved = true;
    }
    MonoTime until = Worker::kIdle;
    for (const std::shared_ptr<ChangePoll>& poll : polls) {
      if (Step(poll)) moved = true;
      until = std::min(until, poll->request().deadline);
    }
    if (moved) continue;
    if (!seen) return until;
    state.log.WaitPast(*seen, until);
  }
}

// Reads and posts the next batch for `watcher`. Returns false if there is nothing to do for now.
bool ChangeStream::Step(const std::shared_ptr<Watcher>& watcher) {
  const LogPosition at = watcher->reader.position();
  ChangeReader::Progress progress;
  if (std::exchange(watcher->undelivered, true) && at.index > watcher->delivered) {
    progress.batch = {.gap = ChangeGap{watcher->delivered + 1, at.index}, .position = at};
  } else {
    progress = watcher->reader.Step();
  }
  if (progress.batch) Deliver(watcher, *std::move(progress.batch));
  watcher->undelivered = false;
  return progress.moved;
}

bool ChangeStream::Step(const std::shared_ptr<ChangePoll>& poll) {
  const ChangePoll::State now = poll->Step(SystemClock().Mono());
  if (now == ChangePoll::State::kEnded) {
    MutexLock lock(state_->mu);
    std::erase(state_->polls, poll);
  }
  return now != ChangePoll::State::kWaits;
}

void ChangeStream::Deliver(const std::shared_ptr<Watcher>& watcher, ChangeBatch batch) {
  const auto set = [&](uint64_t delivered, bool in_flight) {
    watcher->delivered = delivered;
    MutexLock lock(state_->mu);
    watcher->in_flight = in_flight;
  };
  absl::Cleanup unless_posted = [&, before = watcher->delivered.load()] {
    set(before, /*in_flight=*/false);
  };
  set(batch.position.index, /*in_flight=*/true);
  if (batch.gap) ++watcher->gaps;
  executor_.Post(
      [state = state_, watcher, group = std::make_shared<ChangeBatch>(std::move(batch))] {
        watcher->gate.Pass([&] { watcher->callback(*group); });
        MutexLock lock(state->mu);
        watcher->in_flight = false;
        state->Wake();
      });
  std::move(unless_posted).Cancel();
}

}  // namespace vigil
