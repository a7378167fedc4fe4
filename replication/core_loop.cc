#include "replication/core_loop.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

namespace vigil::replication {
namespace {

// Where each write is progress, the thread polls for new records, and sleeps until the next
// one after so many polls in vain.
constexpr absl::Duration kPollInterval = absl::Milliseconds(1);
constexpr int kIdlePolls = 4;

// A network thread must soon read from its link again, so after this many
// events it leaves the rest to the loop's own thread.
constexpr int kEventsPerTurnMax = 16;

}  // namespace

void CoreLoop::Start(std::function<void()> on_tick) {
  {
    const MutexLock turn(turn_);  // links may exist already
    driver_.dropped().Recover();
  }
  thread_ = Thread("vigil-repl", [this, on_tick] { Run(on_tick); });
}

void CoreLoop::Stop() {
  stopped_ = true;
  inbox_.Close();  // releases the threads that wait for room in it
  engine_.progress().Notify();
  thread_.Join();
  const MutexLock last_turn(turn_);  // of a network thread
}

void CoreLoop::Run(const std::function<void()>& on_tick) {
  MonoTime tick_at = clock_.Mono();
  while (!stopped_) {
    const uint64_t seen = engine_.progress().Seen();
    bool ticks = false;
    if (const MonoTime now = clock_.Mono(); now >= tick_at) {
      // The tick queues behind what has arrived: a peer counts as silent only
      // after all that it sent was read, however long a disk has held this
      // thread up.
      inbox_.Put(Ticked{});
      ticks = true;
      tick_at = now + tick_;
    }
    {
      const MutexLock turn(turn_);
      while (!stopped_ && clock_.Mono() < tick_at && ProcessNext()) {
      }
      // Not on a network thread: this waits for threads of links to end.
      if (ticks) links_.Reap();
    }
    if (ticks && on_tick) on_tick();
    // A network thread that found the turn taken has left its event in the
    // inbox.
    if (inbox_.waiting() == 0) Sleep(seen, tick_at);
  }
}

// Without a disk each record is progress, and for the only voter of a group each write
// to the disk is a commit. Waking this thread for each would cost writers more than the
// writes do. Otherwise LogTracker::AwaitDisk decides which progress wakes it.
void CoreLoop::Sleep(uint64_t seen, MonoTime until) {
  Signal& wakeup = engine_.progress();
  if (polls_left_ > 0) {
    --polls_left_;
    engine_.SetProgressPolled(true);
    wakeup.WaitPast(seen, std::min(until, clock_.Mono() + kPollInterval));
    engine_.SetProgressPolled(false);
  } else if (!engine_.memory_only()) {
    wakeup.WaitPast(seen, until);
  } else {
    engine_.SetProgressWakeups(true);
    if (engine_.last_index() == reported_last_) wakeup.WaitPast(seen, until);
    engine_.SetProgressWakeups(false);
  }
}

// A thread that finds the turn taken returns. The holder checks the inbox again
// after it has released the turn, as this loop does, so nothing stays there.
void CoreLoop::TakeTurn() {
  while (inbox_.waiting() > 0) {
    if (!turn_.TryLock()) return;
    int events = 0;
    while (events < kEventsPerTurnMax && !stopped_ && ProcessNext()) ++events;
    turn_.Unlock();
    if (events == kEventsPerTurnMax || stopped_)
      return engine_.progress().Notify();
  }
}

// False: nothing is left to do.
bool CoreLoop::ProcessNext() {
  std::optional<Event> event = inbox_.Take();
  if (driver_.ReportProgress()) {
    reported_last_ = driver_.log().reported().last;
    const MasterCore* const master = driver_.core().master();
    if (engine_.memory_only() ||
        (master != nullptr && master->commit_point().replicas == 0))
      polls_left_ = kIdlePolls;
  }
  if (!event) return driver_.log().TakeMissedWakeup();
  if (std::holds_alternative<Ticked>(*event)) watchdog_.Beat(clock_.Mono());
  if (const auto* closed = std::get_if<LinkClosed>(&*event))
    links_.OnClosed(closed->link);
  driver_.Process(*std::move(event));
  return true;
}

}  // namespace vigil::replication
