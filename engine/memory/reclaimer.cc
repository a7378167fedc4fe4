#include "engine/memory/reclaimer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"

namespace vigil::engine {
namespace {

// The idle memory that is always kept, enough for a few chunks of the log. Reusing idle memory
// avoids page faults, which take longer than copying the data.
constexpr size_t kIdleBytesMin = 1 << 20;

// Returns how much idle memory may accumulate between two calls of Trim().
size_t IdleBytesMax(size_t max_memory) {
  constexpr size_t kMost = 64 << 20;
  if (max_memory == 0) return kMost;
  return std::clamp(max_memory / 64, 2 * kIdleBytesMin, kMost);
}

}  // namespace

Reclaimer::Reclaimer(Signal& wakeup, size_t max_memory)
    : wakeup_(wakeup), heap_(IdleBytesMax(max_memory)) {}

void* Reclaimer::Allocate(size_t bytes) {
  auto* const spare = SpareOf(bytes);
  void* const block = spare == nullptr ? nullptr : spare->exchange(nullptr);
  return block != nullptr ? block : heap_.Allocate(bytes);
}

void Reclaimer::Free(void* memory, size_t bytes) {
  if (auto* const spare = SpareOf(bytes)) memory = spare->exchange(memory);
  if (memory == nullptr) return;
  heap_.Free(memory, bytes);
  if (heap_.over_idle_max()) RequestDrain(0, 0);
}

void Reclaimer::Give(void* memory, size_t bytes) {
  if (bytes < kBytesMin) return Free(memory, bytes);
  heap_.Free(memory, bytes);
  RequestDrain(1, bytes);
}

void Reclaimer::RequestDrain(uint64_t values, size_t bytes) {
  {
    MutexLock lock(mu_);
    if (!closed_) {
      given_ += values;
      given_bytes_ += bytes;
      waiting_ += values;
      waiting_bytes_ += bytes;
      // Notify under the lock, because wakeup_ may be destroyed after Close().
      wakeup_.Notify();
      return;
    }
  }
  heap_.ReturnIdle(0);
}

void Reclaimer::Drain() {
  uint64_t given = 0;
  size_t given_bytes = 0;
  {
    MutexLock lock(mu_);
    given = std::exchange(given_, 0);
    given_bytes = std::exchange(given_bytes_, 0);
  }
  // Shrink to well below the maximum, or each further Free() would wake the housekeeper again.
  if (heap_.over_idle_max()) heap_.ReturnIdle(heap_.idle_bytes_max() / 2);
  if (given == 0) return;
  waiting_ -= given;
  waiting_bytes_ -= given_bytes;
  freed_ += given;
  drained_.Notify();
}

void Reclaimer::Trim() {
  for (size_t i = 1; i < spares_.size(); ++i) Free(nullptr, 64 * i);
  heap_.ReturnIdle(kIdleBytesMin);
}

void Reclaimer::Close() {
  {
    MutexLock lock(mu_);
    closed_ = true;
  }
  Drain();
  heap_.ReturnIdle(0);
}

absl::Status Reclaimer::AwaitCapacity(MonoTime deadline) {
  std::optional<WaitMeter::Wait> wait;
  for (;;) {
    const uint64_t seen = drained_.Seen();
    if (HasCapacity()) return absl::OkStatus();
    if (!wait.has_value() && SystemClock().Mono() < deadline) wait.emplace(delays_);
    if (drained_.WaitPast(seen, deadline)) continue;
    ++refused_;
    return BackPressureError(
        absl::StrCat(waiting_bytes_.load(), " bytes of deleted values are still to be freed"));
  }
}

Reclaimer::Counts Reclaimer::counts() const {
  return {.waiting = waiting_,
          .waiting_bytes = waiting_bytes_,
          .freed = freed_,
          .free_bytes = heap_.dirty_bytes(),
          .refused = refused_,
          .delays = delays_.waits()};
}

}  // namespace vigil::engine
