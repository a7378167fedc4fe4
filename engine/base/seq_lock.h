// SeqLock: a small value that is read far more often than it changes. A reader
// writes nothing, so readers on different cores do not slow each other down.
// (Boehm, "Can seqlocks get along with programming language memory models?")
//
// Thread-safety: thread-safe, but Store() has one caller at a time.
#ifndef VIGIL_ENGINE_BASE_SEQ_LOCK_H_
#define VIGIL_ENGINE_BASE_SEQ_LOCK_H_

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace vigil {

// REQUIRES: T is trivially copyable, and its size is a multiple of 8.
template <typename T>
class SeqLock {
 public:
  void Store(const T& value) {
    const auto words = std::bit_cast<Words>(value);
    ++sequence_;
    for (size_t i = 0; i < kWords; ++i)
      words_[i].store(words[i], std::memory_order_release);
    ++sequence_;
  }

  // nullopt: a Store() is under way. Do not spin then: its thread may have no core.
  std::optional<T> TryLoad() const {
    const uint64_t before = sequence_;
    Words words;
#pragma GCC unroll 8
    for (size_t i = 0; i < kWords; ++i) words[i] = words_[i];
    if (before % 2 != 0 || sequence_ != before) return std::nullopt;
    return std::bit_cast<T>(words);
  }

 private:
  static constexpr size_t kWords = sizeof(T) / sizeof(uint64_t);
  using Words = std::array<uint64_t, kWords>;

  std::atomic<uint64_t> sequence_{0};  // odd during a Store()
  std::array<std::atomic<uint64_t>, kWords> words_{};
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_SEQ_LOCK_H_
