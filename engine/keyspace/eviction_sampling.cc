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

SamplingEvictor::SamplingEvictor(EvictionPolicy policy, uint64_t seed)
    : policy_(policy),
      volatile_only_(IsVolatile(policy)),
      lfu_(policy == EvictionPolicy::kAllkeysLfu ||
           policy == EvictionPolicy::kVolatileLfu),
      random_(seed) {}

void SamplingEvictor::Inserted(uint64_t, Cell& cell, bool, const Table&) {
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
    case EvictionPolicy::kAllkeysLru:
    case EvictionPolicy::kVolatileLru:
      return (Recency(true) - cell.access()) & kRecencyMask;
    case EvictionPolicy::kAllkeysLfu:
    case EvictionPolicy::kVolatileLfu:
      return kLfuMax - DecayedCounter(cell);
    case EvictionPolicy::kVolatileTtl:
      return -static_cast<double>(cell.expires_at().ms);
    case EvictionPolicy::kAllkeysRandom:
    case EvictionPolicy::kVolatileRandom:
    case EvictionPolicy::kNoEviction:
    case EvictionPolicy::kS3Fifo:
    case EvictionPolicy::kSieve:
      return 0;
  }
  return 0;
}

Usage SamplingEvictor::UsageOf(const Cell& cell) const {
  if (lfu_) return {.frequency = static_cast<int>(DecayedCounter(cell))};
  if (policy_ != EvictionPolicy::kAllkeysLru &&
      policy_ != EvictionPolicy::kVolatileLru) {
    return {};
  }
  const uint32_t ticks = ((Recency(true) - cell.access()) & kRecencyMask) >> 1;
  return {.idle = ticks * absl::Milliseconds(100)};
}

const Cell* SamplingEvictor::Victim(const Table& table) {
  const Cell* worst = nullptr;
  double badness = 0;
  size_t seen = 0;
  for (int tries = 0; seen < kSamples && tries < kSampledSegmentsMax; ++tries) {
    uint64_t position = random_.Uniform(Table::kPositionEnd);
    table.Sample(position, random_.Next(), kSamples - seen, volatile_only_,
                 [&](const Cell& cell) {
                   if (IsHidden(cell.database())) return;
                   const double bad = Rank(cell);
                   if (worst == nullptr || bad > badness) {
                     worst = &cell;
                     badness = bad;
                   }
                   ++seen;
                 });
  }
  if (worst != nullptr) return worst;
  return volatile_only_ ? FirstThatExpires(table) : FirstKey(table);
}

// For when the samples had only pages. The keys are few then.
const Cell* SamplingEvictor::FirstKey(const Table& table) {
  const Cell* worst = nullptr;
  for (uint64_t at = 0; at < Table::kPositionEnd && worst == nullptr;) {
    const_cast<Table&>(table).Step(at).ForEach([&](const Cell& cell) {
      if (!IsHidden(cell.database()) &&
          (worst == nullptr || Rank(cell) > Rank(*worst)))
        worst = &cell;
    });
  }
  return worst;
}

// For when so few keys expire that the samples had none: the summaries of the
// segments tell which segments have some.
const Cell* SamplingEvictor::FirstThatExpires(const Table& table) {
  const Cell* found = nullptr;
  for (uint64_t at = 0; at < Table::kPositionEnd && found == nullptr;) {
    Table::Group group = const_cast<Table&>(table).Step(at);
    if (group.summary().earliest_expiry_ms == INT64_MAX) continue;
    group.ForEachExpiring([&](const Cell& cell) {
      if (!IsHidden(cell.database())) found = &cell;
      return found == nullptr;
    });
  }
  return found;
}

}  // namespace vigil::engine
