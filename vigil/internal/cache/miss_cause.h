// MissCause: why a read found no fresh value. Causes are used only for statistics.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_MISS_CAUSE_H_
#define VIGIL_INTERNAL_CACHE_MISS_CAUSE_H_

#include <cstddef>
#include <cstdint>
#include <vector>

namespace vigil {

// CacheStatus describes the causes.
enum class MissCause : uint8_t {
  kOrdinary,
  kUnconfirmed,
  kCleared,
  kOtherTags,
  kSlowLoad,
  kNoRoom,
  kExpired,
  kOtherVersion,
  kRejected,
};
inline constexpr size_t kMissCauses = 9;

// Remembers why the loaded values of keys were lost, like the ghost entries of an eviction policy.
// The table is direct-mapped by the key's hash, so a loss may displace an earlier one.
class LostFills {
 public:
  void Note(uint64_t hash, MissCause cause) {
    slots_.resize(kSlots);
    slots_[hash % kSlots] = {FingerprintOf(hash), cause};
  }
  MissCause Find(uint64_t hash) const {
    if (slots_.empty()) return MissCause::kOrdinary;
    const Slot& slot = slots_[hash % kSlots];
    return slot.fingerprint == FingerprintOf(hash) ? slot.cause : MissCause::kOrdinary;
  }
  void Forget(uint64_t hash) {
    if (Find(hash) != MissCause::kOrdinary) slots_[hash % kSlots] = {};
  }

 private:
  struct Slot {
    uint16_t fingerprint = 0;
    MissCause cause = MissCause::kOrdinary;
  };
  static constexpr size_t kSlots = 1 << 16;  // 256 KiB, allocated at the first loss.

  static uint16_t FingerprintOf(uint64_t hash) { return static_cast<uint16_t>(hash >> 48); }

  std::vector<Slot> slots_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_MISS_CAUSE_H_
