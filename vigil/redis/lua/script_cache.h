// ScriptCache: maps SHA-1 digests to scripts, for EVALSHA.
//
// Unlike in Redis 7.0, the cache is bounded, so that a client that builds a new script for each
// call cannot exhaust memory. Scripts from EVAL are evicted before scripts from SCRIPT LOAD, oldest
// first. Clients resend a script when they receive NOSCRIPT.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_REDIS_LUA_SCRIPT_CACHE_H_
#define VIGIL_REDIS_LUA_SCRIPT_CACHE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>

#include "engine/base/seeded_hash.h"
#include "engine/concurrency/mutex.h"
#include "vigil/redis/lua/script.h"

namespace vigil::redis::lua {

class ScriptCache {
 public:
  enum class Origin { kEval, kLoad };

  // The newest script is always kept, even if it exceeds `bytes_max`.
  explicit ScriptCache(size_t bytes_max) : bytes_max_(bytes_max) {}

  void Add(std::shared_ptr<const Script> script, Origin origin);
  // Returns null if the script is not cached. REQUIRES: `sha` is in lower case.
  std::shared_ptr<const Script> Find(const std::string& sha) const;
  void Clear();

 private:
  using Rank = std::pair<Origin, uint64_t>;  // The lowest rank is evicted first.
  using Scripts = std::map<Rank, std::shared_ptr<const Script>>;

  void Erase(Scripts::iterator entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t bytes_max_;
  mutable Mutex mutex_;
  Scripts scripts_ ABSL_GUARDED_BY(mutex_);
  std::unordered_map<std::string, Scripts::iterator, SeededHash> by_sha_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t added_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SCRIPT_CACHE_H_
