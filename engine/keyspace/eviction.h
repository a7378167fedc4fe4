// An Evictor chooses which key of a shard to evict when memory is full.
//
// The shard notifies the evictor when any key is read, and when a cell is inserted into or erased
// from a database that the policy Covers(). The evictor keeps its state in the 24 access bits of
// each cell. S3-FIFO also keeps queues. The other policies have the same names and meanings as in
// Redis.
//
// Time: ticks of a tenth of a second, set by SetTick. Randomness: seeded.
// Thread-safety: thread-compatible. Lifetime: `table` is used only during a call.
#ifndef VIGIL_ENGINE_KEYSPACE_EVICTION_H_
#define VIGIL_ENGINE_KEYSPACE_EVICTION_H_

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>

#include "absl/time/time.h"
#include "engine/keyspace/cell.h"
#include "engine/keyspace/hash_table.h"
#include "engine/memory/page_source.h"
#include "engine/record/databases.h"
#include "vigil/policies.h"

namespace vigil::engine {

// Returns true if the policy evicts only keys that have an expiry.
constexpr bool IsVolatile(Eviction policy) {
  return policy == Eviction::kVolatileLru || policy == Eviction::kVolatileLfu ||
         policy == Eviction::kVolatileRandom || policy == Eviction::kVolatileTtl;
}

// Returns true if the policy may evict keys of the physical database `database`.
inline bool Covers(Eviction policy, uint8_t database) {
  return policy == Eviction::kCacheEntries ? database == kCacheDatabase : IsEvictable(database);
}

// The access statistics of a key. LRU policies set `idle`, and LFU policies set `frequency`.
struct Usage {
  std::optional<absl::Duration> idle = {};
  std::optional<int> frequency = {};
};

class Evictor {
 public:
  static constexpr double kRankMin = std::numeric_limits<double>::lowest();

  virtual ~Evictor() = default;

  // Called after `cell` was inserted into the table. `loaded` means that the cell comes from disk
  // or from a full sync, so its age is unknown.
  virtual void Inserted(uint64_t hash, Cell& cell, bool loaded, const HashTable& table) = 0;
  virtual void Accessed(Cell& cell) = 0;
  // Called before `cell` is erased. `evicted` is true if the cause is an eviction.
  virtual void Erased(uint64_t hash, const Cell& cell, bool evicted) = 0;
  // Returns the cell to evict next. Returns nullptr if no key may be evicted, or if none was found
  // in a bounded number of steps.
  virtual const Cell* Victim(const HashTable& table) = 0;
  // Returns a rank for comparing keys of different shards. The key with the higher rank should be
  // evicted first.
  virtual double Rank(const Cell& cell) const = 0;
  // Returns the highest Rank() among the next `count` candidates of a policy that keeps its cells
  // in order. Changes nothing.
  virtual double RankNext(const HashTable&, size_t /*count*/) const { return kRankMin; }
  virtual Usage UsageOf(const Cell&) const { return {}; }
  // Returns true if Victim() returned nullptr only because it interrupted its search. It does so
  // after skipping many queue entries of deleted keys, to let other threads lock the shard. The
  // next call of Victim() continues the search.
  virtual bool searching() const { return false; }
  // needs_purge() returns true if the policy still tracks many deleted keys. Purge() removes some
  // of them in about ten microseconds, and REQUIRES needs_purge().
  virtual bool needs_purge() const { return false; }
  virtual void Purge(const HashTable& table) { (void)table; }
  virtual size_t bytes() const = 0;

  void SetTick(uint32_t tick) { tick_ = tick; }

 protected:
  uint32_t tick_ = 0;
};

// Returns nullptr for kNoEviction. `pool` must outlive the evictor.
std::unique_ptr<Evictor> MakeEvictor(Eviction policy, uint64_t seed, PageSource& pool);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_EVICTION_H_
