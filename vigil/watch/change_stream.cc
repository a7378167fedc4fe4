#include "vigil/watch/change_stream.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/mutex.h"
#include "engine/base/signal.h"
#include "engine/base/worker.h"
#include "engine/log/change_filter.h"
#include "engine/record/databases.h"
#include "vigil/watch/change_cursor.h"
#include "vigil/watch/elements.h"

namespace vigil {
namespace {

static_assert(kAllChanges == engine::kAllChangeKinds);
static_assert(static_cast<uint32_t>(ChangeKind::kPublished) ==
              static_cast<uint32_t>(engine::ChangeKind::kPublished));

absl::Status Check(const WatchOptions& options, int databases) {
  if (options.kinds == 0 ||
      (options.kinds & ~(kAllChanges | ChangeKind::kPublished)) != 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("WatchOptions::kinds is ", options.kinds,
                     "; it must be one or more ChangeKinds joined by |"));
  }
  if (options.database.has_value() &&
      (*options.database < 0 || *options.database >= databases)) {
    return absl::InvalidArgumentError(
        absl::StrCat("WatchOptions::database is ", *options.database,
                     "; allowed: 0 to ", databases - 1));
  }
  return absl::OkStatus();
}

engine::ChangeFilter FilterOf(const WatchOptions& options) {
  engine::ChangeFilter filter{.key_prefix = options.prefix,
                              .kinds = options.kinds};
  if (options.database) {
    filter.database = static_cast<uint8_t>(*options.database);
  }
  return filter;
}

Change ToChange(const engine::ChangeView& view, bool with_value) {
  Change change{.index = view.index,
                .kind = static_cast<ChangeKind>(view.kind),
                .database = view.database,
                .key = std::string(view.key),
                .offset = view.offset};
  if (change.kind == ChangeKind::kElement) {
    DecodeElement(view.type, view.value, with_value, change);
  } else if (with_value || change.kind == ChangeKind::kPublished) {
    change.value = view.value;
  }
  if (view.expires_at != WallTime{}) {
    change.expires_at = absl::FromUnixMillis(view.expires_at.ms);
  }
  return change;
}

// The oldest record that can be read, if `gone` cannot and `there` can.
uint64_t FirstReadable(const engine::Engine& engine, uint64_t gone,
                       uint64_t there) {
  while (there - gone > 1) {
    const uint64_t middle = gone + (there - gone) / 2;
    (engine.ReadLog(middle, 1).ok() ? there : gone) = middle;
  }
  return there;
}

// The database numbers after the record `index`. They are known only at the
// beginning of the log, and since the last swap.
std::optional<engine::DatabaseNumbers> NumbersAt(const engine::Engine& engine,
                                                 uint64_t index) {
  if (index == 0) return engine::DatabaseNumbers();
  if (index > engine.last_index()) return std::nullopt;
  // Read first, so that a swap in between is noticed.
  const std::string map = engine.database_map();
  if (engine.last_swap_index() > index) return std::nullopt;
  return engine::DatabaseNumbers(map);
}

}  // namespace

struct ChangeStream::Watcher {
  Watcher(const WatchOptions& options, Callback call, const Position& after)
      : filter(FilterOf(options)),
        values(options.values),
        uncommitted(options.uncommitted),
        callback(std::move(call)),
        cursor(after),
        delivered(after.index) {}

  const engine::ChangeFilter filter;
  const bool values;
  const bool uncommitted;
  const Callback callback;
  // Only the stream's thread touches these.
  ChangeCursor cursor;
  Now start;  // set: it waits until this node has caught up with that
  bool fell_out = false;  // of the log, and has read nothing since
  // The index up to which changes were delivered, and the number of gaps. Other
  // threads read them, too.
  std::atomic<uint64_t> delivered;
  std::atomic<uint64_t> gaps{0};
  // The database numbers at the cursor, if they are known.
  std::optional<engine::DatabaseNumbers> numbers;
  // A group waits for the callback, or is in it. Guarded by State::mu.
  bool in_flight = false;
};

struct ChangeStream::State {
  State(Signal& appended, Worker::Step step)
      : log(appended), worker("vigil-watch", std::move(step)) {}

  Mutex mu;
  CondVar call_ended;
  std::vector<std::shared_ptr<Watcher>> watchers ABSL_GUARDED_BY(mu);
  // The watcher that is being called, and on which thread.
  const Watcher* calling ABSL_GUARDED_BY(mu) = nullptr;
  std::thread::id caller ABSL_GUARDED_BY(mu);
  bool stopped ABSL_GUARDED_BY(mu) = false;
  // The thread sleeps on `log`, the engine's signal, while a subscriber wants
  // uncommitted changes, and otherwise in `worker`, so that writers do not pay
  // for waking it.
  bool sleeps_on_log ABSL_GUARDED_BY(mu) = false;
  Signal& log;
  Worker worker;

  void Wake() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    worker.Wake();
    if (sleeps_on_log) log.Notify();
  }
};

ChangeStream::ChangeStream(engine::Engine& engine, Facts facts,
                           Executor& executor, int databases, AskNow ask_now)
    : engine_(engine),
      facts_(std::move(facts)),
      executor_(executor),
      databases_(databases),
      ask_now_(std::move(ask_now)),
      state_(std::make_shared<State>(engine.appended(),
                                     [this] { return Run(); })) {}

absl::StatusOr<Subscription> ChangeStream::Watch(const WatchOptions& options,
                                                 Callback callback) {
  if (absl::Status valid = Check(options, databases_); !valid.ok())
    return valid;
  if (options.after && options.from_local_data) {
    return absl::InvalidArgumentError(
        "WatchOptions::after and from_local_data are both set; allowed: one");
  }
  Now start;
  if (ask_now_ && !options.after && !options.from_local_data) {
    start = ask_now_(options.timeout);
    const std::optional<Position> known = start();
    if (known && known->index <= engine_.last_index()) start = nullptr;
  }
  const replication::LogFacts facts = facts_();
  // What a read would see, committed or not.
  const Position after = options.after
                             ? ToPosition(*options.after)
                             : facts.history.PositionAt(engine_.last_index());
  auto added = std::make_shared<Watcher>(
      options, executor_.exceptions().Around("Watch", std::move(callback)),
      after);
  added->start = std::move(start);
  // Otherwise they would be those of another log.
  if (!facts.replacing && facts.history.PositionAt(after.index) == after)
    added->numbers = NumbersAt(engine_, after.index);
  {
    MutexLock lock(state_->mu);
    state_->watchers.push_back(added);
    state_->Wake();
  }
  return Subscription([state = state_, added] {
    MutexLock lock(state->mu);
    std::erase(state->watchers, added);
    // Wait for a running call, unless this is the callback cancelling itself.
    while (state->calling == added.get() &&
           state->caller != std::this_thread::get_id()) {
      state->call_ended.Wait(state->mu);
    }
  });
}

void ChangeStream::Wake() {
  MutexLock lock(state_->mu);
  if (!state_->watchers.empty()) state_->Wake();
}

void ChangeStream::Retry() { state_->worker.Retry(); }

std::vector<WatcherStatus> ChangeStream::status() const {
  std::vector<WatcherStatus> all;
  MutexLock lock(state_->mu);
  for (const std::shared_ptr<Watcher>& watcher : state_->watchers) {
    const uint64_t delivered = watcher->delivered;
    const uint64_t last = engine_.last_index();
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
    std::optional<uint64_t> seen;  // of the log, if the thread sleeps on it
    std::vector<std::shared_ptr<Watcher>> ready;
    {
      MutexLock lock(state.mu);
      state.sleeps_on_log = false;
      // So a callback that ends after Stop() does not touch the engine's
      // signal.
      if (state.stopped) return Worker::kIdle;
      for (const std::shared_ptr<Watcher>& watcher : state.watchers) {
        if (watcher->uncommitted) state.sleeps_on_log = true;
        if (!watcher->in_flight) ready.push_back(watcher);
      }
      if (state.sleeps_on_log) seen = state.log.Seen();
    }
    bool moved = false;
    for (const std::shared_ptr<Watcher>& watcher : ready) {
      if (Step(watcher)) moved = true;
    }
    if (moved) continue;
    if (!seen) return Worker::kIdle;
    state.log.WaitPast(*seen, MonoTime::InfiniteFuture());
  }
}

// Takes `watcher` one group further. Returns false if there is nothing to read
// now.
bool ChangeStream::Step(const std::shared_ptr<Watcher>& watcher) {
  // Before the facts, so that their history has its epoch.
  uint64_t start = 0;
  if (watcher->start) {
    const std::optional<Position> known = watcher->start();
    if (!known) return false;
    start = known->index;
  }
  const replication::LogFacts facts = facts_();
  if (facts.replacing) return false;
  const uint64_t last = engine_.last_index();
  if (start > last) return false;
  if (const auto gap = watcher->cursor.Settle(facts, last)) {
    Deliver(watcher, {.gap = gap});
    return true;
  }
  ChangeCursor& cursor = watcher->cursor;
  watcher->start = nullptr;
  // The subscriber may have read the data that these records have changed.
  if (start >= cursor.next()) {
    Deliver(watcher, {.gap = cursor.SkipTo(start + 1, facts.history)});
    return true;
  }
  const uint64_t end =
      watcher->uncommitted ? last : std::min(facts.commit, last);
  if (cursor.next() > end) return false;
  if (!watcher->numbers)
    watcher->numbers = NumbersAt(engine_, cursor.next() - 1);
  if (watcher->numbers) return Read(watcher, facts, end);
  // The changes up to the last swap would be delivered under wrong numbers.
  const uint64_t swap = engine_.last_swap_index();
  if (swap < cursor.next() || swap > end) return false;
  Deliver(watcher, {.gap = cursor.SkipTo(swap + 1, facts.history)});
  return true;
}

bool ChangeStream::Read(const std::shared_ptr<Watcher>& watcher,
                        const replication::LogFacts& facts, uint64_t end) {
  ChangeCursor& cursor = watcher->cursor;
  const absl::StatusOr<engine::LogSlice> slice =
      engine_.ReadLog(cursor.next(), kGroupBytes);
  const replication::LogFacts after = facts_();
  if (after.generation != facts.generation || after.replacing) return true;

  if (!slice.ok()) {
    // The records are gone from the disk, too, or it cannot be read. Continue
    // with what is left.
    const uint64_t in_memory = engine_.status().log_first_index;
    if (in_memory > cursor.next()) {
      // The oldest records are the next to go. A subscriber that has
      // lost them again while it dealt with the last gap would do so for ever.
      const uint64_t first =
          std::exchange(watcher->fell_out, true)
              ? std::max(in_memory, end + 1)
              : FirstReadable(engine_, cursor.next(), in_memory);
      Deliver(watcher, {.gap = cursor.SkipTo(first, facts.history)});
    }
    return true;
  }
  if (slice->first == 0) return false;
  watcher->fell_out = false;
  const auto views =
      engine::FilterChanges(*slice, end, watcher->filter, *watcher->numbers);
  if (!views.ok()) {
    Deliver(watcher, {.gap = cursor.SkipTo(slice->last + 1, facts.history)});
    return true;
  }
  cursor.Advance(std::min(slice->last, end), facts.history);
  const bool silent =
      views->empty() &&
      cursor.next() - 1 < watcher->delivered + kSilentRecordsMax;
  if (silent) return true;
  ChangeBatch batch;
  batch.changes.reserve(views->size());
  for (const engine::ChangeView& view : *views) {
    batch.changes.push_back(ToChange(view, watcher->values));
  }
  Deliver(watcher, std::move(batch));
  return true;
}

void ChangeStream::Deliver(const std::shared_ptr<Watcher>& watcher,
                           ChangeBatch batch) {
  batch.position = watcher->cursor.position();
  watcher->delivered = batch.position.index;
  if (batch.gap.has_value()) {
    ++watcher->gaps;
    watcher->numbers = NumbersAt(engine_, batch.position.index);
  }
  {
    MutexLock lock(state_->mu);
    watcher->in_flight = true;
  }
  executor_.Post([state = state_, watcher,
                  group = std::make_shared<ChangeBatch>(std::move(batch))] {
    Call(*state, *watcher, *group);
    MutexLock lock(state->mu);
    watcher->in_flight = false;
    state->Wake();
  });
}

// Runs on the executor's thread.
void ChangeStream::Call(State& state, const Watcher& watcher,
                        const ChangeBatch& batch) {
  {
    MutexLock lock(state.mu);
    const bool subscribed =
        std::any_of(state.watchers.begin(), state.watchers.end(),
                    [&](const auto& other) { return other.get() == &watcher; });
    if (!subscribed) return;
    state.calling = &watcher;
    state.caller = std::this_thread::get_id();
  }
  watcher.callback(batch);
  MutexLock lock(state.mu);
  state.calling = nullptr;
  state.call_ended.NotifyAll();
}

}  // namespace vigil
