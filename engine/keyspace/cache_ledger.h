// CacheLedger: the statistics of the caches' entries in one shard. It counts the entries of each
// cache, and remembers which keys have recently expired or were evicted. A miss needs that memory to
// know its cause, because the master deletes an expired entry within moments.
//
// Errors: none. If an allocation fails, the statistics lose the event, and the write goes on.
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_KEYSPACE_CACHE_LEDGER_H_
#define VIGIL_ENGINE_KEYSPACE_CACHE_LEDGER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "engine/keyspace/cell.h"
#include "engine/record/record.h"

namespace vigil::engine {

class CacheLedger {
 public:
  struct Totals {
    uint64_t entries = 0;
    uint64_t bytes = 0;
    uint64_t evictions = 0;
  };
  using TotalsByName = std::map<std::string, Totals, std::less<>>;

  // In both methods, `cell` is in kCacheDatabase. Call NoteDelete() before the cell is removed.
  void Count(const Cell& cell, bool added);
  void NoteDelete(uint64_t hash, const Cell& cell, Cause cause);

  const TotalsByName& totals() const { return totals_; }
  // Returns why the key was last deleted, or kCommand if that is forgotten. About one in 8,000 other
  // keys is mistaken for a remembered one.
  Cause CauseOfDelete(uint64_t hash) const;

 private:
  // The fingerprints of the latest keys, like the ghost entries of an eviction policy.
  class Ghosts {
   public:
    // Adds the key, or removes it if `is_ghost` is false.
    void Set(uint64_t hash, bool is_ghost);
    bool Has(uint64_t hash) const;

   private:
    static constexpr size_t kBuckets = 512;  // 64 shards remember 131,072 keys in 256 KiB.
    using Bucket = std::array<uint16_t, 4>;  // The newest first. 0 marks a free place.

    std::vector<Bucket> buckets_;  // Allocated for the first key.
  };

  TotalsByName totals_;
  Ghosts expired_;
  Ghosts evicted_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_CACHE_LEDGER_H_
