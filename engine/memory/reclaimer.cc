#include "engine/memory/reclaimer.h"

#include <new>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/back_pressure.h"

namespace vigil::engine {

void Reclaimer::Give(void* memory, size_t bytes) {
  {
    MutexLock lock(mu_);
    if (!closed_) {
      first_ = new (memory) Waiting{first_, bytes};
      ++waiting_;
      waiting_bytes_ += bytes;
      // Under the lock, because wakeup_ may be destroyed after Close().
      wakeup_.Notify();
      return;
    }
  }
  ::operator delete(memory);
}

void Reclaimer::Take(std::shared_ptr<void> owner, size_t bytes) {
  MutexLock lock(mu_);
  if (closed_) return;  // `owner` is destroyed after the lock is released
  owned_.push_back({std::move(owner), bytes});
  waiting_bytes_ += bytes;
  wakeup_.Notify();
}

void Reclaimer::Drain() {
  Waiting* next = nullptr;
  std::vector<Owned> owned;
  {
    MutexLock lock(mu_);
    next = std::exchange(first_, nullptr);
    owned.swap(owned_);
  }
  for (Owned& each : owned) {
    each.owner.reset();
    waiting_bytes_ -= each.bytes;
    drained_.Notify();
  }
  while (next != nullptr) {
    Waiting* const freed = std::exchange(next, next->next);
    const size_t bytes = freed->bytes;
    ::operator delete(freed);
    --waiting_;
    waiting_bytes_ -= bytes;
    ++freed_;
    drained_.Notify();
  }
}

void Reclaimer::Close() {
  {
    MutexLock lock(mu_);
    closed_ = true;
  }
  Drain();
}

absl::Status Reclaimer::AwaitCapacity(MonoTime deadline) {
  std::optional<WaitMeter::Wait> wait;
  for (;;) {
    const uint64_t seen = drained_.Seen();
    if (HasCapacity()) return absl::OkStatus();
    if (!wait.has_value() && SystemClock().Mono() < deadline)
      wait.emplace(delays_);
    if (drained_.WaitPast(seen, deadline)) continue;
    ++refused_;
    return BackPressureError(
        absl::StrCat(waiting_bytes_.load(),
                     " bytes of deleted values are still to be freed"));
  }
}

Reclaimer::Counts Reclaimer::counts() const {
  return {.waiting = waiting_,
          .waiting_bytes = waiting_bytes_,
          .freed = freed_,
          .refused = refused_,
          .delays = delays_.waits()};
}

}  // namespace vigil::engine
