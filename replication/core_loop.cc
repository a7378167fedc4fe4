#include "replication/core_loop.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <thread>
#include <utility>
#include <variant>

#include "engine/base/out_of_memory.h"
#include "replication/core/stall_detector.h"

namespace vigil::replication {
namespace {

// The maximum number of events that a network thread processes in one turn. It leaves the rest to
// the loop's own thread, because it must soon read from its link again.
constexpr int kEventsPerTurnMax = 16;

constexpr std::chrono::milliseconds kRetryWithoutMemory{10};

// Returns the extra time that a replica gets to apply `message`. During this time it is considered
// neither unresponsive nor hanging. The result is zero except for large records.
absl::Duration TimeToApply(const Message& message) {
  const Records* const log = std::get_if<Records>(&message);
  if (log == nullptr) return absl::ZeroDuration();
  return absl::Seconds(log->records.size() / kReplicatedBytesPerSecondMin);
}

}  // namespace

void CoreLoop::Start(std::function<void()> on_tick, std::function<bool()> is_watched) {
  is_watched_ = std::move(is_watched);
  {
    const MutexLock turn(turn_);  // Network threads may already be running the core.
    driver_.dropped().Recover();
  }
  engine_.OnSync([this] { return ReportSync(); });
  thread_ = Thread("vigil-repl", [this, on_tick] {
    while (!CatchBadAlloc([&] { Run(on_tick); })) std::this_thread::sleep_for(kRetryWithoutMemory);
  });
}

void CoreLoop::Stop() {
  stopped_ = true;
  inbox_.Close();  // Wakes the threads that are blocked on a full inbox.
  engine_.progress().Notify();
  thread_.Join();
  engine_.OnSync(nullptr);
  const MutexLock last_turn(turn_);  // Wait for any network thread that is running the core.
}

void CoreLoop::Run(const std::function<void()>& on_tick) {
  CoreSummary core = RunTurn(/*ticks=*/false, /*until=*/{});
  MonoTime tick_at = clock_.Mono();
  while (!stopped_) {
    const MonoTime now = clock_.Mono();
    const bool ticks = now >= tick_at;
    if (ticks) {
      // Queue the tick behind the messages that have arrived. A peer then times out only after all
      // its messages have been processed, however long the disk has delayed this thread.
      inbox_.Put(Ticked{});
      tick_at = now + core.tick;
    }
    // Read the signal after queueing the tick, because Put() notifies it.
    const uint64_t seen = engine_.progress().Seen();
    core = RunTurn(ticks, tick_at);
    tick_at = std::min(tick_at, now + core.tick);  // New options may have shortened the tick.
    const MonoTime follow_at = FollowLog(core);
    if (ticks && on_tick) on_tick();
    // Do not sleep if a network thread failed to get `turn_` and left its event in the inbox.
    if (!stopped_ && inbox_.waiting() == 0)
      engine_.progress().WaitPast(seen, std::min(tick_at, follow_at));
  }
}

CoreLoop::CoreSummary CoreLoop::RunTurn(bool ticks, MonoTime until) {
  const MutexLock turn(turn_);
  while (!stopped_ && clock_.Mono() < until && ProcessNext()) {
  }
  // Reap() waits for the links' threads to end, so it must not run on a network thread.
  if (ticks) links_.Reap();
  const ReplicationCore& core = driver_.core();
  return {.tick = core.options().tick(),
          .heartbeat = core.options().heartbeat,
          .is_master = core.is_master(),
          .log = driver_.log()};
}

// Sends new records and heartbeats to the replicas. Returns the time of the next call, which must
// come earlier if engine_.progress() is notified.
MonoTime CoreLoop::FollowLog(const CoreSummary& core) {
  if (clock_.Mono() < pace_at_) return pace_at_;
  if (!links_.feeds() && !(core.is_master && is_watched_())) return MonoTime::InfiniteFuture();
  // Request a wake-up before the final check, so that no later append is missed.
  if (engine_.appended().Seen() == appended_) engine_.ArmFollower();
  const uint64_t appended = engine_.appended().Seen();
  const bool grew = std::exchange(appended_, appended) != appended;
  // A heartbeat may be sent half a tick early, so that it coincides with the nearest tick.
  const MonoTime again = links_.Pace(core.heartbeat, core.tick / 2);
  const MonoTime next = clock_.Mono() + kPace;
  if (grew || again <= next) return pace_at_ = next;
  if (core.log.held < core.log.last) engine_.WakeOnPersisted(core.log.held + 1);
  return again;
}

// If another thread holds `turn_`, this function just returns. No event is stranded, because every
// holder checks the inbox again after unlocking.
void CoreLoop::TakeTurn() {
  while (inbox_.waiting() > 0) {
    if (!turn_.TryLock()) return;
    int events = 0;
    while (events < kEventsPerTurnMax && !stopped_ && ProcessNext()) ++events;
    turn_.Unlock();
    if (events == kEventsPerTurnMax || stopped_) return engine_.progress().Notify();
  }
}

// Returns false if the loop's own thread must run: for the sync, or for an event whose network thread
// has failed to get `turn_` meanwhile. The sync thread takes no events, because they may take long.
bool CoreLoop::ReportSync() {
  if (!turn_.TryLock()) return false;
  if (!stopped_ &&
      !CatchBadAlloc([this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { driver_.ReportProgress(); }))
    engine_.FailForLackOfMemory();
  turn_.Unlock();
  return inbox_.waiting() == 0;
}

// Processes one event. Returns false if the inbox is empty or memory has run out.
bool CoreLoop::ProcessNext() try {
  std::optional<Event> event = inbox_.Take();
  driver_.ReportProgress();
  if (!event) return false;
  if (std::holds_alternative<Ticked>(*event)) watchdog_.Beat(clock_.Mono());
  if (const auto* closed = std::get_if<LinkClosed>(&*event)) links_.OnClosed(closed->link);
  if (const auto* received = std::get_if<MessageReceived>(&*event)) {
    if (const absl::Duration patience = TimeToApply(received->message);
        patience > absl::ZeroDuration()) {
      watchdog_.Beat(clock_.Mono() + patience);
      links_.KeepAlive(received->link, patience);
    }
  } else if (const auto* changed = std::get_if<OptionsChanged>(&*event)) {
    links_.SetOptions(changed->options);
  }
  driver_.Process(*std::move(event));
  return true;
} catch (const std::bad_alloc&) {
  if (engine_.health().ok()) engine_.FailForLackOfMemory();
  return false;
}

}  // namespace vigil::replication
