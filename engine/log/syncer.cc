#include "engine/log/syncer.h"

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil::engine {
namespace {

constexpr absl::Duration kEverySecond = absl::Seconds(1);

}  // namespace

void Syncer::Request(uint64_t index) {
  uint64_t before = requested_;
  while (before < index && !requested_.compare_exchange_weak(before, index)) {
  }
  if (background_) worker_.Wake();
}

absl::Status Syncer::SyncNow() {
  if (absl::Status s = blobs_.WriteAll(); !s.ok()) return s;
  const Log::Mark mark = log_.persisted_mark();
  const absl::Status synced = storage_.SyncLog();
  if (synced.ok()) {
    log_.MarkDurable(mark);
  } else {
    log_.Fail(synced);
  }
  return synced;
}

absl::Status Syncer::SyncForWaiters() {
  if (absl::Status s = blobs_.WriteAll(); !s.ok()) return s;
  const Log::Mark mark = log_.BeginSync();
  const absl::Status synced = storage_.SyncLog();
  if (synced.ok()) {
    log_.EndSync(mark);
  } else {
    log_.Fail(synced);
  }
  return synced;
}

void Syncer::TryFailureMark() {
  if (owes_failure_mark() && storage_.SetFailureMark(true).ok()) marked_ = true;
}

void Syncer::Start() {
  second_ = SystemClock().Mono() + kEverySecond;
  background_ = true;
}

void Syncer::Stop() {
  background_ = false;
  worker_.Stop();
}

void Syncer::Tick() {
  if (owes_failure_mark()) worker_.Wake();
  if (!log_.healthy()) return;
  if (const MonoTime now = SystemClock().Mono(); every_second_ && now >= second_) {
    second_ = now + kEverySecond;
    if (const uint64_t last = log_.last_index(); last > log_.durable_index()) Request(last);
  }
  // The error can be ignored here, because Log::health() reports it.
  if (!worker_.Retry() && requested_ > log_.durable_index()) SyncNow().IgnoreError();
}

MonoTime Syncer::Run() {
  while (background_ && log_.healthy()) {
    // requested_ keeps only the highest index that was requested. If a resync has replaced the log
    // by a shorter one, that index may lie beyond the log's end, and Request() then ignores newer
    // requests because they are lower. So reset such an index, and sync in case a request was
    // ignored.
    uint64_t requested = requested_;
    const bool outdated =
        requested > log_.last_index() && requested_.compare_exchange_strong(requested, 0);
    const uint64_t durable = log_.durable_index();
    const bool wanted = outdated || requested_ > durable;
    if (!wanted || log_.last_index() <= durable || !SyncForWaiters().ok()) break;
  }
  TryFailureMark();
  return Worker::kIdle;
}

}  // namespace vigil::engine
