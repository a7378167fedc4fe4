// SeqLock: a small value that is read far more often than it changes. A reader writes nothing, so
// readers on different cores do not slow each other down.
// (Boehm, "Can seqlocks get along with programming language memory models?")
//
// Thread-safety: thread-safe, but Store() has one caller at a time.
#ifndef VIGIL_ENGINE_CONCURRENCY_SEQ_LOCK_H_
#define VIGIL_ENGINE_CONCURRENCY_SEQ_LOCK_H_

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace vigil {

// REQUIRES: T is trivially copyable, and its size is a multiple of 8.
template <typename T>
class SeqLock {
 public:
  void Store(const T& value) {
    const auto words = std::bit_cast<Words>(value);
    ++sequence_;
    for (size_t i = 0; i < kWords; ++i) words_[i].store(words[i], std::memory_order_release);
    ++sequence_;
  }

  // Returns false if a Store() was in progress, in which case `value` is garbage. The caller should
  // not spin, because the storing thread may be descheduled.
  bool TryLoad(T& value) const {
    const uint64_t before = sequence_;
#pragma GCC unroll 8
    for (size_t i = 0; i < kWords; ++i) {
      const uint64_t word = words_[i];
      std::memcpy(reinterpret_cast<char*>(&value) + i * sizeof word, &word, sizeof word);
    }
    return before % 2 == 0 && sequence_ == before;
  }

 private:
  static constexpr size_t kWords = sizeof(T) / sizeof(uint64_t);
  using Words = std::array<uint64_t, kWords>;

  std::atomic<uint64_t> sequence_{0};  // odd during a Store()
  std::array<std::atomic<uint64_t>, kWords> words_{};
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_SEQ_LOCK_H_
