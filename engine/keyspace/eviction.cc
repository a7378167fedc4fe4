#include "engine/keyspace/eviction.h"

#include "engine/keyspace/eviction_queues.h"
#include "engine/keyspace/eviction_sampling.h"

namespace vigil::engine {

std::unique_ptr<Evictor> MakeEvictor(Eviction policy, uint64_t seed,
                                     PageSource& pool) {
  switch (policy) {
    case Eviction::kNoEviction:
      return nullptr;
    case Eviction::kS3Fifo:
      return std::make_unique<S3Fifo>(pool);
    case Eviction::kSieve:
      return std::make_unique<Sieve>(pool);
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
