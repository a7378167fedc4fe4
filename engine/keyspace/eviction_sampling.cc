#include "engine/keyspace/eviction_sampling.h"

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

}  // namespace

SamplingEvictor::SamplingEvictor(Eviction policy, uint64_t seed)
    : policy_(policy),
      volatile_only_(IsVolatile(policy)),
      lfu_(policy == Eviction::kAllkeysLfu || policy == Eviction::kVolatileLfu),
      random_(seed) {}

void SamplingEvictor::Inserted(uint64_t, Cell& cell, bool, const HashTable&) {
  cell.set_access(lfu_ ? Minute() << 8 | kLfuInit : Recency(false));
}

uint32_t SamplingEvictor::DecayedCounter(const Cell& cell) const {
  const uint32_t counter = cell.access() & 0xff;
  const uint32_t passed = (Minute() - (cell.access() >> 8)) & 0xffff;
  return passed > counter ? 0 : counter - passed;
}

void SamplingEvictor::Accessed(Cell& cell) {
  if (!lfu_) {
    if (cell.access() != Recency(true)) cell.set_access(Recency(true));
    return;
  }
  uint32_t counter = DecayedCounter(cell);
  if (counter < kLfuMax) {
    const double base = counter > kLfuInit ? counter - kLfuInit : 0;
    // With probability 1 / (base * factor + 1).
    if (random_.Uniform(1 << 20) * (base * kLfuLogFactor + 1) < (1 << 20))
      ++counter;
  }
  cell.set_access(Minute() << 8 | counter);
}

double SamplingEvictor::Rank(const Cell& cell) const {
  switch (policy_) {
    case Eviction::kAllkeysLru:
    case Eviction::kVolatileLru:
      return (Recency(true) - cell.access()) & kRecencyMask;
    case Eviction::kAllkeysLfu:
    case Eviction::kVolatileLfu:
      return kLfuMax - DecayedCounter(cell);
    case Eviction::kVolatileTtl:
      return -static_cast<double>(cell.expires_at().ms);
    case Eviction::kAllkeysRandom:
    case Eviction::kVolatileRandom:
    case Eviction::kNoEviction:
    case Eviction::kS3Fifo:
    case Eviction::kSieve:
      return 0;
  }
  return 0;
}

Usage SamplingEvictor::UsageOf(const Cell& cell) const {
  if (lfu_) return {.frequency = static_cast<int>(DecayedCounter(cell))};
  if (policy_ != Eviction::kAllkeysLru && policy_ != Eviction::kVolatileLru) {
    return {};
  }
  const uint32_t ticks = ((Recency(true) - cell.access()) & kRecencyMask) >> 1;
  return {.idle = ticks * absl::Milliseconds(100)};
}

const Cell* SamplingEvictor::Victim(const HashTable& table) {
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
    table.Sample(position, random_.Next(), kSamples - seen, volatile_only_,
                 rank);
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

}  // namespace vigil::engine
