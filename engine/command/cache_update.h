// Definitions about cache entries that the engine and the Redis port share.
#ifndef VIGIL_ENGINE_COMMAND_CACHE_UPDATE_H_
#define VIGIL_ENGINE_COMMAND_CACHE_UPDATE_H_

#include <cstdint>
#include <string_view>

namespace vigil::engine {

// The operation that a "cache.update" command performs. The numbers are sent between nodes.
enum class CacheUpdateKind : int64_t {
  kAdd = 0,
  kIncrement = 1,
  kTouch = 2,
  kDelete = 3,
  kExists = 4,  // Changes nothing, but waits for its Ack like the others.
};

// The key that is reported to listeners for key changes (KeyWaiters::Listener) when a tag or a
// whole cache is invalidated. No real entry has this key.
inline constexpr std::string_view kAnyCacheEntry("\0", 1);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_COMMAND_CACHE_UPDATE_H_
