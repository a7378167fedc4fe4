// RecipeKeys: what a shard knows of the recipes' keys in it, so that nobody has to scan for them.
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
  // `key` comes into the protected database, or goes.
  [[gnu::noinline]] void Count(std::string_view key, bool comes) {
    constexpr size_t kCounterBytes = 48;  // about: a cell without its key, and its slot
    if (key.starts_with(internal::kRatePrefix)) {
      counter_bytes += (comes ? 1 : size_t(-1)) * (key.size() + kCounterBytes);
    } else if (key.starts_with(internal::kQueuePrefix) || key.starts_with(internal::kLockPrefix)) {
      if (comes) {
        names.emplace(key);
      } else {
        names.erase(std::string(key));
      }
    }
  }

  std::set<std::string> names;  // of queues and locks
  size_t counter_bytes = 0;     // of rate limiters
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_RECIPE_KEYS_H_
