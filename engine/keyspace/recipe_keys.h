// RecipeKeys tracks the keys of queues, locks, rate limiters and the caches' intents in one shard, so
// that they can be listed and measured without a scan.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_KEYSPACE_RECIPE_KEYS_H_
#define VIGIL_ENGINE_KEYSPACE_RECIPE_KEYS_H_

#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "engine/command/command.h"
#include "engine/keyspace/cell_heap.h"
#include "engine/record/cache_intents.h"
#include "engine/record/databases.h"

namespace vigil::engine {

// Returns true for the key of a queue, and for the pages of the protected database. Of the recipes,
// only queues have pages. The tables of a CacheNode count as queues, too (QueueNeed).
inline bool BelongsToQueue(uint8_t database, std::string_view key) {
  return database == PageDatabaseOf(kProtectedDatabase) ||
         (database == kProtectedDatabase &&
          (key.starts_with(internal::kQueuePrefix) || key.starts_with(internal::kTablePrefix)));
}

struct RecipeKeys {
  // Records that `cell` was added to the shard, or removed from it if `added` is false.
  [[gnu::noinline]] void Count(const Cell& cell, bool added) {
    constexpr size_t kCounterBytes = 48;  // The approximate memory of a counter, without its key.
    const size_t one = added ? 1 : size_t(-1);
    const std::string_view key = cell.key();
    if (BelongsToQueue(cell.database(), key)) queue_bytes += one * QueueBytesOf(cell);
    if (cell.database() != kProtectedDatabase) return;
    if (key.starts_with(internal::kLockPrefix) || key.starts_with(internal::kOwnerPrefix))
      lock_bytes += one * QueueBytesOf(cell);
    if (key.starts_with(internal::kRatePrefix)) {
      // A slash follows the window in the name of a history, and a colon in that of a counter.
      const bool is_history = key.find('/') < key.find(':', sizeof internal::kRatePrefix - 1);
      (is_history ? history_bytes : counter_bytes) += one * (key.size() + kCounterBytes);
    } else if (key.starts_with(internal::kQueuePrefix) || key.starts_with(internal::kLockPrefix)) {
      if (added) {
        names.emplace(key);
      } else {
        names.erase(std::string(key));
      }
    }
  }
  // The same for a cell of kOwnDatabase for which Intent::IsKey() is true.
  [[gnu::noinline]] void CountIntent(std::string_view key, bool added) {
    if (added) {
      if (intents.emplace(key).second) intent_weight += Intent::WeightOf(key);
    } else if (const auto found = intents.find(key); found != intents.end()) {
      intents.erase(found);
      intent_weight -= Intent::WeightOf(key);
    }
  }

  std::set<std::string, std::less<>> intents;
  size_t intent_weight = 0;
  std::set<std::string> names;  // The keys of queues and locks.
  size_t counter_bytes = 0;     // The approximate memory of the rate limiters' counters.
  size_t history_bytes = 0;     // The same for the counts of their previous windows.
  size_t queue_bytes = 0;       // An upper estimate of the memory of the queues.
  size_t lock_bytes = 0;        // The same for the locks.

 private:
  // Count() does not see a change in place, which keeps a cell within its size class. So the size
  // is rounded up as for a page, whose steps are the coarsest.
  static size_t QueueBytesOf(const Cell& cell) {
    constexpr size_t kOverhead = 96;  // The slot in the hash table, and a large cell's header.
    const size_t room = RoomFor(PageDatabaseOf(kProtectedDatabase), cell.bytes());
    return kOverhead + (IsLarge(cell) ? room : CellSizes::BytesOf(CellSizes::ClassOf(room)));
  }
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_RECIPE_KEYS_H_
