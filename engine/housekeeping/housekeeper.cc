#include "engine/housekeeping/housekeeper.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "engine/base/out_of_memory.h"

namespace vigil::engine {
namespace {

// The thread works for a time slice of kTimeSlice, and then pauses kPauseFactor times as long. It
// holds a shard lock for most of the slice. The kernel lets a thread that has just slept run for
// about this long. In a longer slice the thread would be preempted for a millisecond with the shard
// still locked. With slices of 5 ms, we saw stalls of up to 5 ms every second.
constexpr absl::Duration kTimeSlice = absl::Microseconds(500);
constexpr int kPauseFactor = 3;
// The resolution of the eviction policy's clock, and so the interval between calls of Tick().
constexpr int64_t kTickNs = 100'000'000;

}  // namespace

void Housekeeper::Start(std::function<void()> on_tick) {
  thread_ = Thread("vigil-keep", [this, on_tick] {
    while (!CatchBadAlloc([&] { Run(on_tick); }))
      std::this_thread::sleep_for(std::chrono::nanoseconds(kTickNs));
  });
}

void Housekeeper::Stop() {
  stopping_ = true;
  pool_.wakeup().Notify();
  thread_.Join();
}

void Housekeeper::Run(const std::function<void()>& on_tick) {
  // Each wake-up frees large values and prepares memory pages. Expiry, eviction and compaction
  // (Round) run only when `next` is due.
  Signal& wakeup = pool_.wakeup();
  MonoTime next = stopwatch_.Mono() + period_;
  MonoTime next_tick = next;
  MonoTime next_on_tick;
  while (!stopping_) {
    const uint64_t seen = wakeup.Seen();
    pool_.Prepare();
    pool_.ReturnIdle();
    reclaimer_.Drain();
    const MonoTime now = stopwatch_.Mono();
    if (now >= next) {
      flush_task_.Update();
      if (now >= next_tick) {
        Tick();
        next_tick = now + absl::Nanoseconds(kTickNs);
      }
      const bool done = Round(stopwatch_.Mono() + kTimeSlice);
      flush_task_.Update();
      const MonoTime end = stopwatch_.Mono();
      next = end + PauseAfter(end - now, done, period_);
      if (over_limit_) next = end + (end - now) / kPauseFactor;
    }
    const absl::Duration tick = absl::Nanoseconds(kTickNs);
    if (now >= next_on_tick) {
      on_tick();
      next_on_tick = now + tick;
    }
    const MonoTime next_digest = digester_.Run(kTimeSlice);
    if (!stopping_) wakeup.WaitPast(seen, std::min({next, next_digest, stopwatch_.Mono() + tick}));
  }
}

absl::Duration Housekeeper::PauseAfter(absl::Duration worked, bool done, absl::Duration period) {
  return done ? std::max(period, kPauseFactor * worked) : kPauseFactor * worked;
}

void Housekeeper::Tick() {
  MutexLock lock(mu_);
  // Count the ticks from this object's construction, because keys that were inserted before the
  // first call are stamped with tick 0.
  const auto tick = static_cast<uint32_t>((stopwatch_.Mono().ns - began_.ns) / kTickNs);
  const uint64_t last_index = log_.last_index();
  uint64_t generations = 0;
  for (size_t shard_id = 0; shard_id < data_.shards(); ++shard_id) {
    data_.Write(shard_id, [&](Shard& shard) {
      shard.SetTick(tick);
      generations += shard.generation();
    });
  }
  ages_.Sample(last_index, generations, stopwatch_.Mono());
  big_key_scanner_.Step({log_.last_index(), sweeper_.data_bytes()});
  done_.reset();
}

bool Housekeeper::Round(MonoTime deadline) {
  MutexLock lock(mu_);
  while (!done_.all()) {
    const auto job = static_cast<Job>(turn_++ % kJobs);
    if (done_[job]) continue;
    done_[job] = RunJob(job, deadline);
    if (job != kSweep) done_[kSweep] = false;  // Sweep again, since other jobs delete keys.
    if (!done_[job]) return false;
  }
  done_.reset();
  turn_ = 0;
  const uint64_t outlived = log_shrinker_.Update({.data_bytes = sweeper_.data_bytes(),
                                                  .log_bytes = log_.bytes(),
                                                  .last_index = log_.last_index(),
                                                  .on_disk = log_.is_on_disk()},
                                                 stopwatch_.Mono());
  if (outlived != 0) log_.Shrink(outlived);
  log_.FitTo(sweeper_.data_bytes());
  reclaimer_.Trim();
  return true;
}

bool Housekeeper::RunJob(Job job, MonoTime deadline) {
  if (job == kSweep) return sweeper_.RunUntil(deadline);
  if (job == kReap) return reaper_.RunUntil(deadline);
  if (job == kRepeat) return intents_.RunUntil(deadline);
  // Only a master expires and evicts keys. A replica still sweeps (above), because the deletions
  // that it applies also leave unused memory.
  if (job == kEvict) {
    over_limit_ = log_.gate_open() && !evict_(deadline);
    return !over_limit_;
  }
  return !log_.gate_open() || expirer_.RunUntil(deadline);
}

size_t Housekeeper::RunOnce() {
  const uint64_t before = expirer_.expired();
  Tick();
  while (!Round(MonoTime::InfiniteFuture())) {
  }
  reclaimer_.Drain();
  return static_cast<size_t>(expirer_.expired() - before);
}

}  // namespace vigil::engine
