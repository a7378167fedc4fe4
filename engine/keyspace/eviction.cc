#include "engine/keyspace/eviction.h"

#include "engine/base/random.h"
#include "engine/keyspace/eviction_queues.h"
#include "engine/record/databases.h"

namespace vigil::engine {

namespace {

// How many keys are sampled to choose one victim. They are neighbours in the hash table. This works
// as well as Redis' method, which samples 5 keys at a time and remembers the 16 best candidates.
constexpr size_t kSamples = 16;
// How many random segments are sampled before the evictor falls back to a sequential scan. With a
// volatile-* policy, most segments may hold no key that expires.
constexpr int kSampledSegmentsMax = 64;

constexpr uint32_t kLfuInit = 5;
constexpr double kLfuLogFactor = 10;
constexpr uint32_t kLfuMax = 255;
constexpr uint32_t kRecencyMask = 0xffffff;

// SamplingEvictor: Redis' policies. Evicts the worst key of a small sample.
//
// LRU keeps the tick of the last access; LFU keeps Morris' probabilistic counter and when it last
// decayed, with Redis' constants (lfu-log-factor 10, lfu-decay-time 1 minute, new keys begin at 5).
// See redis.io/docs, "Key eviction".
class SamplingEvictor final : public Evictor {
 public:
  // REQUIRES: `policy` is one of Redis' allkeys-* or volatile-* policies.
  SamplingEvictor(Eviction policy, uint64_t seed)
      : volatile_only_(IsVolatile(policy)),
        lru_(policy == Eviction::kAllkeysLru || policy == Eviction::kVolatileLru),
        lfu_(policy == Eviction::kAllkeysLfu || policy == Eviction::kVolatileLfu),
        by_ttl_(policy == Eviction::kVolatileTtl),
        random_(seed) {}

  void Inserted(uint64_t, Cell& cell, bool, const HashTable&) override {
    cell.set_access(lfu_ ? Minute() << 8 | kLfuInit : Recency(false));
  }

  void Accessed(Cell& cell) override {
    if (!lfu_) {
      if (cell.access() != Recency(true)) cell.set_access(Recency(true));
      return;
    }
    uint32_t counter = DecayedCounter(cell);
    if (counter < kLfuMax) {
      const double base = counter > kLfuInit ? counter - kLfuInit : 0;
      // Increment the counter with probability 1 / (base * factor + 1).
      if (random_.Uniform(1 << 20) * (base * kLfuLogFactor + 1) < (1 << 20)) ++counter;
    }
    cell.set_access(Minute() << 8 | counter);
  }

  void Erased(uint64_t, const Cell&, bool) override {}

  const Cell* Victim(const HashTable& table) override {
    const Cell* worst = nullptr;
    double badness = 0;
    size_t seen = 0;
    const auto rank = [&](const Cell& cell) {
      if (!IsEvictable(cell.database())) return true;
      const double bad = Rank(cell);
      if (worst == nullptr || bad > badness) {
        worst = &cell;
        badness = bad;
      }
      ++seen;
      return true;
    };
    for (int tries = 0; seen < kSamples && tries < kSampledSegmentsMax; ++tries) {
      const uint64_t cursor = random_.Uniform(HashTable::kCursorEnd);
      table.Sample(cursor, random_.Next(), kSamples - seen, volatile_only_, rank);
    }
    // Sampling finds too few candidates if most cells are collection pages or keys without an
    // expiry. Scan for more, so that a key is not evicted merely because it was the only one
    // sampled.
    for (uint64_t at = 0; seen < kSamples && at < HashTable::kCursorEnd;) {
      HashTable::Group group = const_cast<HashTable&>(table).Step(at);
      if (!volatile_only_) {
        group.ForEach(rank);
      } else if (group.summary().earliest_expiry_ms != INT64_MAX) {
        group.ForEachExpiring(rank);
      }
    }
    return worst;
  }

  double Rank(const Cell& cell) const override {
    if (lru_) return Age(cell);
    if (lfu_) return kLfuMax - DecayedCounter(cell);
    if (by_ttl_) return -static_cast<double>(cell.expires_at().ms);
    return 0;  // The random policies rank all keys equally.
  }

  Usage UsageOf(const Cell& cell) const override {
    if (lru_) return {.idle = (Age(cell) >> 1) * absl::Milliseconds(100)};
    if (lfu_) return {.frequency = static_cast<int>(DecayedCounter(cell))};
    return {};
  }

  size_t bytes() const override { return 0; }

 private:
  uint32_t DecayedCounter(const Cell& cell) const {
    const uint32_t counter = cell.access() & 0xff;
    const uint32_t passed = (Minute() - (cell.access() >> 8)) & 0xffff;
    return passed > counter ? 0 : counter - passed;
  }

  // Returns the access bits for LRU: the current tick, and in the lowest bit whether the key was
  // used after its insertion. The bit matters because a small cache can turn over within one tick.
  uint32_t Recency(bool used_again) const { return (tick_ << 1 | used_again) & 0xffffff; }
  uint32_t Age(const Cell& cell) const { return (Recency(true) - cell.access()) & kRecencyMask; }
  uint32_t Minute() const { return tick_ / 600 & 0xffff; }

  const bool volatile_only_;
  const bool lru_;
  const bool lfu_;
  const bool by_ttl_;
  Random random_;
};

}  // namespace

std::unique_ptr<Evictor> MakeEvictor(Eviction policy, uint64_t seed, PageSource& pool) {
  switch (policy) {
    case Eviction::kNoEviction:
      return nullptr;
    case Eviction::kS3Fifo:
    case Eviction::kCacheEntries:
      return MakeS3Fifo(policy, pool);
    case Eviction::kAllkeysLru:
    case Eviction::kAllkeysLfu:
    case Eviction::kAllkeysRandom:
    case Eviction::kVolatileLru:
    case Eviction::kVolatileLfu:
    case Eviction::kVolatileRandom:
    case Eviction::kVolatileTtl:
      return std::make_unique<SamplingEvictor>(policy, seed);
  }
  return nullptr;
}

}  // namespace vigil::engine
