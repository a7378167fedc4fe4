// What the engine and the Redis port both know of the entries of caches.
#ifndef VIGIL_ENGINE_COMMAND_CACHE_UPDATE_H_
#define VIGIL_ENGINE_COMMAND_CACHE_UPDATE_H_

#include <cstdint>
#include <string_view>

namespace vigil::engine {

// What the rule "cache.update" does. The numbers travel between nodes.
enum class CacheUpdateKind : int64_t { kAdd = 0, kIncrement = 1, kTouch = 2, kDelete = 3 };

// Listeners are told this key when a tag or a whole cache is invalidated. No entry has it.
inline constexpr std::string_view kAnyCacheEntry("\0", 1);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_COMMAND_CACHE_UPDATE_H_
