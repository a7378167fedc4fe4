#include "engine/keyspace/eviction.h"

#include "engine/base/random.h"
#include "engine/keyspace/eviction_queues.h"
#include "engine/record/databases.h"

namespace vigil::engine {

namespace {

// Redis looks at 5 keys at a time and remembers the 16 best candidates. Looking
// at 16 at once is as good; here they are neighbours in the table.
constexpr size_t kSamples = 16;
// How many segments are searched before the policy gives up: with volatile-*,
// most may hold no key that expires.
constexpr int kSampledSegmentsMax = 64;

constexpr uint32_t kLfuInit = 5;
constexpr double kLfuLogFactor = 10;
constexpr uint32_t kLfuMax = 255;
constexpr uint32_t kRecencyMask = 0xffffff;

// SamplingEvictor: Redis' policies. Evicts the worst key of a small sample.
//
// LRU keeps the tick of the last access; LFU keeps Morris' probabilistic counter and
// when it last decayed, with Redis' constants (lfu-log-factor 10, lfu-decay-time 1
// minute, new keys begin at 5). See redis.io/docs, "Key eviction".
class SamplingEvictor final : public Evictor {
 public:
  // REQUIRES: one of Redis' policies that evict.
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
      // With probability 1 / (base * factor + 1).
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
      const uint64_t position = random_.Uniform(HashTable::kPositionEnd);
      table.Sample(position, random_.Next(), kSamples - seen, volatile_only_, rank);
    }
    // The candidates are rare among pages, or among keys that do not expire. One that was
    // found by chance must not lose for want of rivals.
    for (uint64_t at = 0; seen < kSamples && at < HashTable::kPositionEnd;) {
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
    return 0;  // random: all are equal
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

  // What LRU keeps: the tick, and below it whether the key was used again. A
  // small cache can be replaced within one tick.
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
