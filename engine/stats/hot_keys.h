// HotKeys: finds the keys with most of the load, from a sample of the calls.
//
// Thread-safety: thread-safe. Sample() takes a lock and about 100 ns, so it is only for sampled
// calls (base/sampling.h). Memory: about 30 KiB.
#ifndef VIGIL_ENGINE_STATS_HOT_KEYS_H_
#define VIGIL_ENGINE_STATS_HOT_KEYS_H_

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "engine/stats/space_saving.h"
#include "vigil/status.h"

namespace vigil::engine {

class HotKeys {
 public:
  // The number of keys tracked. A key with more than 1 / kCapacity of the samples is always found.
  static constexpr size_t kCapacity = 128;
  // All counts are halved after this many samples. That takes about 2 seconds at a million calls a
  // second, and longer at lower rates.
  static constexpr uint64_t kHalfLife = 16384;

  HotKeys() : counts_(kCapacity) {}

  void Sample(uint8_t database, std::string_view key);

  // Returns up to `n` keys, the hottest first. Keys that were sampled less than kSeenMin times are
  // noise, and left out.
  std::vector<HotKey> Top(size_t n) const;

 private:
  static constexpr uint64_t kSeenMin = 4;

  mutable Mutex mu_;
  SpaceSaving counts_ ABSL_GUARDED_BY(mu_);
  uint64_t since_halved_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_HOT_KEYS_H_
