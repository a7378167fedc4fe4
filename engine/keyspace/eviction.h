// Evictor: chooses the key of a shard that is evicted when memory is full.
//
// It is notified when a cell of a database that its policy Covers() is inserted or
// erased, and when any key is read. It keeps what it needs to know in the 24 access bits of
// each cell, and S3-FIFO also in queues beside the table. The other
// policies have the names and the meaning that they have in Redis.
//
// Time: ticks of a tenth of a second, set by SetTick. Randomness: seeded.
// Thread-safety: thread-compatible. Lifetime: `table` is used only during a
// call.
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

// Whether the policy evicts only keys that expire.
constexpr bool IsVolatile(Eviction policy) {
  return policy == Eviction::kVolatileLru || policy == Eviction::kVolatileLfu ||
         policy == Eviction::kVolatileRandom || policy == Eviction::kVolatileTtl;
}

// Whether the policy chooses among the cells of a physical database.
inline bool Covers(Eviction policy, uint8_t database) {
  return policy == Eviction::kCacheEntries ? database == kCacheDatabase : IsEvictable(database);
}

// What a policy knows of the use of a key: LRU the one, LFU the other.
struct Usage {
  std::optional<absl::Duration> idle = {};
  std::optional<int> frequency = {};
};

class Evictor {
 public:
  static constexpr double kRankMin = std::numeric_limits<double>::lowest();

  virtual ~Evictor() = default;

  // `cell` was just inserted into the table. `loaded`: it comes from disk or
  // from a full sync, so its age is unknown.
  virtual void Inserted(uint64_t hash, Cell& cell, bool loaded, const HashTable& table) = 0;
  virtual void Accessed(Cell& cell) = 0;
  // `cell` is about to be erased. `evicted`: because this policy has chosen it.
  virtual void Erased(uint64_t hash, const Cell& cell, bool evicted) = 0;
  // Returns the cell to evict next. nullptr: no key may be evicted, or none was
  // found in a bounded number of steps.
  virtual const Cell* Victim(const HashTable& table) = 0;
  // Compares keys of different shards: the one with the higher rank should be
  // evicted first. Changes nothing.
  virtual double Rank(const Cell& cell) const = 0;
  // Returns the highest Rank() among the next `count` candidates of a policy that keeps its
  // cells in order. Changes nothing.
  virtual double RankNext(const HashTable&, size_t /*count*/) const { return kRankMin; }
  virtual Usage UsageOf(const Cell&) const { return {}; }
  // After Victim() returned nullptr: whether to call it again. The search met
  // so many queue positions of deleted keys that it stopped, to let others lock
  // the shard; the next call goes on.
  virtual bool searching() const { return false; }
  // Whether the policy still remembers many deleted keys. Purge forgets some of
  // them, which takes about ten microseconds. REQUIRES: needs_purge().
  virtual bool needs_purge() const { return false; }
  virtual void Purge(const HashTable& table) { (void)table; }
  virtual size_t bytes() const = 0;

  void SetTick(uint32_t tick) { tick_ = tick; }

 protected:
  uint32_t tick_ = 0;
};

// nullptr for kNoEviction. `pool` outlives it.
std::unique_ptr<Evictor> MakeEvictor(Eviction policy, uint64_t seed, PageSource& pool);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_EVICTION_H_
