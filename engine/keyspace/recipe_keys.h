// RecipeKeys tracks the keys of queues, locks and rate limiters in one shard, so that they can be
// listed and measured without a scan.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_KEYSPACE_RECIPE_KEYS_H_
#define VIGIL_ENGINE_KEYSPACE_RECIPE_KEYS_H_

#include <cstddef>
#include <set>
#include <string>
#include <string_view>

#include "engine/command/command.h"

namespace vigil::engine {

struct RecipeKeys {
  // Records that `key` was added to the protected database, or removed from it if `added` is false.
  [[gnu::noinline]] void Count(std::string_view key, bool added) {
    constexpr size_t kCounterBytes = 48;  // The approximate memory of a counter, without its key.
    if (key.starts_with(internal::kRatePrefix)) {
      counter_bytes += (added ? 1 : size_t(-1)) * (key.size() + kCounterBytes);
    } else if (key.starts_with(internal::kQueuePrefix) || key.starts_with(internal::kLockPrefix)) {
      if (added) {
        names.emplace(key);
      } else {
        names.erase(std::string(key));
      }
    }
  }

  std::set<std::string> names;  // The keys of queues and locks.
  size_t counter_bytes = 0;     // The approximate memory of the rate limiters' counters.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_RECIPE_KEYS_H_
