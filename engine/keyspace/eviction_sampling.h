// SamplingEvictor: Redis' policies. Evicts the worst key of a small sample.
//
// LRU keeps the tick of the last access; LFU keeps Morris' probabilistic counter and
// when it last decayed, with Redis' constants (lfu-log-factor 10, lfu-decay-time 1
// minute, new keys begin at 5). See redis.io/docs, "Key eviction".
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_KEYSPACE_EVICTION_SAMPLING_H_
#define VIGIL_ENGINE_KEYSPACE_EVICTION_SAMPLING_H_

#include "engine/base/random.h"
#include "engine/keyspace/eviction.h"

namespace vigil::engine {

class SamplingEvictor final : public Evictor {
 public:
  // REQUIRES: one of Redis' policies that evict.
  SamplingEvictor(Eviction policy, uint64_t seed);

  void Inserted(uint64_t hash, Cell& cell, bool loaded,
                const HashTable& table) override;
  void Accessed(Cell& cell) override;
  void Erased(uint64_t, const Cell&, bool) override {}
  const Cell* Victim(const HashTable& table) override;
  double Rank(const Cell& cell) const override;
  Usage UsageOf(const Cell& cell) const override;
  size_t bytes() const override { return 0; }

 private:
  // A key that expires at some time; nullptr if there is none.
  uint32_t DecayedCounter(const Cell& cell) const;
  // What LRU keeps: the tick, and below it whether the key was used again. A
  // small cache can be replaced within one tick.
  uint32_t Recency(bool used_again) const {
    return (tick_ << 1 | used_again) & 0xffffff;
  }
  uint32_t Minute() const { return tick_ / 600 & 0xffff; }

  const Eviction policy_;
  const bool volatile_only_;
  const bool lfu_;
  Random random_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_EVICTION_SAMPLING_H_
