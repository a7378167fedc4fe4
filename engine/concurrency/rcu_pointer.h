// RcuPointer<T>: a pointer that many threads read without waiting, and that its owner can take back.
//
// This is read-copy-update with a counter of readers for each thread, as in Linux's SRCU. A reader
// increments its counter, and then loads the pointer. Retract() clears the pointer, and then waits
// for each counter to reach zero. So either the reader sees null, or Retract() sees the reader.
//
// Thread-safety: any thread may call Read(), also while it has a Reader. One thread at a time may
// call Publish() and Retract(), and must not have a Reader then.
#ifndef VIGIL_ENGINE_CONCURRENCY_RCU_POINTER_H_
#define VIGIL_ENGINE_CONCURRENCY_RCU_POINTER_H_

#include <array>
#include <atomic>
#include <cassert>
#include <cstddef>

#include "absl/time/clock.h"
#include "engine/concurrency/thread_slot.h"

namespace vigil {

template <typename T>
class RcuPointer {
 public:
  // Holds the pointer, which may be null, until the end of a scope.
  class [[nodiscard]] Reader {
   public:
    Reader(const RcuPointer& from, bool is_allowed) {
      // Without this check, threads that share a counter could keep it above zero for ever.
      if (!is_allowed || from.pointer_ == nullptr) return;
      count_ = &from.readers_[static_cast<size_t>(ThisThreadSlot())].count;
      ++*count_;
      pointer_ = from.pointer_;
    }
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;
    ~Reader() {
      if (count_ != nullptr) --*count_;
    }

    explicit operator bool() const { return pointer_ != nullptr; }
    T& operator*() const { return *pointer_; }
    T* operator->() const { return pointer_; }

   private:
    std::atomic<size_t>* count_ = nullptr;
    T* pointer_ = nullptr;
  };

  // The result is null unless `is_allowed`.
  Reader Read(bool is_allowed = true) const { return Reader(*this, is_allowed); }

  // REQUIRES: the pointer is null.
  void Publish(T& value) {
    assert(pointer_ == nullptr);
    pointer_ = &value;
  }
  // Makes the pointer null, and waits until no Reader holds the former value.
  void Retract() {
    pointer_ = nullptr;
    for (const Slot& slot : readers_) {
      while (slot.count != 0) absl::SleepFor(absl::Microseconds(100));
    }
  }

 private:
  // Slots are aligned to 128 bytes, because the processor fetches 64-byte cache lines in pairs.
  struct alignas(128) Slot {
    std::atomic<size_t> count{0};
  };

  std::atomic<T*> pointer_{nullptr};
  mutable std::array<Slot, kThreadSlots + 1> readers_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_RCU_POINTER_H_
