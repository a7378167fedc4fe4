// ChangeIndex finds a change in a large Draft (draft.h) by the hash of its key. It is a hash table
// with linear probing that stores the changes' array indexes, 0 to size - 1.
//
// Pure. Thread-compatible.
#ifndef VIGIL_ENGINE_DRAFT_CHANGE_INDEX_H_
#define VIGIL_ENGINE_DRAFT_CHANGE_INDEX_H_

#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace vigil::engine {

class ChangeIndex {
 public:
  static constexpr uint32_t kNone = UINT32_MAX;

  // Adds the missing array indexes below `size`. hash_of(i) returns the key hash of change i.
  void GrowTo(size_t size, const auto& hash_of) {
    if (2 * size >= slots_.size()) {
      slots_ = std::vector<uint32_t>(std::bit_ceil(4 * size + 1), kNone);
      size_ = 0;
    }
    for (; size_ < size; ++size_) Probe(hash_of(size_), [](uint32_t) { return false; }) = size_;
  }
  // Removes the array indexes from `size` on. Removing the newest first breaks no probe sequence.
  void ShrinkTo(size_t size, const auto& hash_of) {
    while (size_ > size) {
      --size_;
      Probe(hash_of(size_), [&](uint32_t at) { return at == size_; }) = kNone;
    }
  }
  void Clear() { *this = {}; }

  // Returns the array index i for which matches(i) is true, or kNone. REQUIRES: GrowTo was called.
  uint32_t Find(uint64_t hash, const auto& matches) { return Probe(hash, matches); }

 private:
  uint32_t& Probe(uint64_t hash, const auto& matches) {
    // Mix the bits of `hash` (Fibonacci hashing) to choose the first slot, because the hashes of
    // all pages of one collection have the same upper bits.
    for (size_t i = hash * 0x9e3779b97f4a7c15 >> 32;; ++i) {
      uint32_t& slot = slots_[i & (slots_.size() - 1)];
      if (slot == kNone || matches(slot)) return slot;
    }
  }

  std::vector<uint32_t> slots_;
  uint32_t size_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_CHANGE_INDEX_H_
