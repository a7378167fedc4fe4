#include "engine/housekeeping/housekeeper.h"

#include <algorithm>
#include <utility>

namespace vigil::engine {
namespace {

// How long the thread works in one go, and how many times as long it rests
// after that. Most of the time it has a shard locked. A thread that has just
// slept keeps its core for about this long. If it works longer, other threads
// get the core for a millisecond, and the shard stays locked meanwhile (seen
// with pieces of 5 ms: up to 5 ms, every second).
constexpr absl::Duration kPiece = absl::Microseconds(500);
constexpr int kRest = 3;
// The tick of the eviction policy's clock, and of LookAround().
constexpr int64_t kTickNs = 100'000'000;

}  // namespace

Housekeeper::Housekeeper(DataSet& data, Log& log, PagePool& pool,
                         Reclaimer& reclaimer, TaskRegistry& works,
                         const Clock& clock, absl::Duration period, Evict evict)
    : data_(data),
      log_(log),
      pool_(pool),
      reclaimer_(reclaimer),
      period_(period),
      evict_(std::move(evict)),
      expirer_(data, log, clock),
      sweeper_(data),
      survey_(data),
      flush_work_(data, works) {}

void Housekeeper::Start() {
  thread_ = Thread("vigil-keep", [this] { Run(); });
}

void Housekeeper::Stop() {
  stopping_ = true;
  pool_.bell().Notify();
  thread_.Join();
}

void Housekeeper::Run() {
  // Freeing large values and preparing memory do not wait for a round.
  Signal& bell = pool_.bell();
  MonoTime next = stopwatch_.Mono() + period_;
  MonoTime look_around = next;
  while (!stopping_) {
    const uint64_t seen = bell.Seen();
    pool_.Prepare();
    pool_.ReturnIdle();
    reclaimer_.Drain();
    const MonoTime now = stopwatch_.Mono();
    if (now >= next) {
      flush_work_.Look();
      if (now >= look_around) {
        LookAround();
        look_around = now + absl::Nanoseconds(kTickNs);
      }
      const bool done = Round(stopwatch_.Mono() + kPiece);
      flush_work_.Look();
      const MonoTime end = stopwatch_.Mono();
      next = end + RestAfter(end - now, done, period_);
    }
    if (!stopping_) bell.WaitPast(seen, next);
  }
}

absl::Duration Housekeeper::RestAfter(absl::Duration worked, bool done,
                                      absl::Duration period) {
  return done ? std::max(period, kRest * worked) : kRest * worked;
}

void Housekeeper::LookAround() {
  MutexLock lock(mu_);
  const auto tick = static_cast<uint32_t>(stopwatch_.Mono().ns / kTickNs);
  for (size_t shard = 0; shard < data_.shards(); ++shard)
    data_.Write(shard, [&](Keyspace& keyspace) { keyspace.SetTick(tick); });
  survey_.Step();
}

bool Housekeeper::Round(MonoTime deadline) {
  MutexLock lock(mu_);
  // A replica does not expire or evict keys by itself, but deletions that it
  // applies leave unused memory, too.
  const bool expired = !log_.gate_open() || expirer_.RunUntil(deadline);
  const bool evicted = !log_.gate_open() || evict_(deadline);
  return sweeper_.RunUntil(deadline) && expired && evicted;
}

size_t Housekeeper::RunOnce() {
  const uint64_t before = expirer_.expired();
  LookAround();
  while (!Round(MonoTime::InfiniteFuture())) {
  }
  reclaimer_.Drain();
  return static_cast<size_t>(expirer_.expired() - before);
}

}  // namespace vigil::engine
