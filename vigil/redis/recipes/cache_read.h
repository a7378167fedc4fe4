// CacheRead: one call of AsyncCache::GetMany, whose loader is a client of the port.
//
//   CACHE.GET, CACHE.MGET ─▶ waits for the cache ─┬─▶ the reply is the result, and the read ends
//                                  ▲              └─▶ the reply is a token and the keys to load ─┐
//                                  └────────────────── CACHE.FILL, CACHE.FAIL ◀──────────────────┘
//
// The cache decides who loads, and what is stored. A CacheRead only passes the calls of the loader
// and the result to the client, one for each command.
//
// Thread-safety: on the thread of its session.
// Lifetime: SessionState::cache_reads owns it. So the end of a connection destroys the callbacks
// of its loads, and the cache lets another caller load.
#ifndef VIGIL_REDIS_RECIPES_CACHE_READ_H_
#define VIGIL_REDIS_RECIPES_CACHE_READ_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/mutex.h"
#include "vigil/cache.h"
#include "vigil/redis/session/session.h"

namespace vigil::redis {

using ByteCache = Cache<std::string>;

// As RecipeErrorOf, but the error of a client's loader is LOADFAILED, and an invalidation that
// the node has kept is TRYAGAIN with the cache's own message.
std::string CacheErrorOf(const absl::Status& status);

class CacheRead : public std::enable_shared_from_this<CacheRead> {
 public:
  // Of all unfinished reads of one connection. The bound limits the memory that a client
  // holds if it never ends its loads.
  static constexpr size_t kMaxKeys = 10'000;
  static constexpr size_t kMaxKeyBytes = 2 << 20;  // likewise

  // What the client has loaded for one key.
  struct Entry {
    std::optional<std::string> value = {};  // nullopt: not found
    CacheEntryOptions options = {};
  };

  // Begins a read, and delegates the reply of the running command to it. Drops the oldest loads
  // of the session as far as the two bounds require. `many`: the result has the form of CACHE.MGET.
  // REQUIRES: `keys` has 1 to kMaxKeys elements.
  static void Start(Session& session, ByteCache cache, std::vector<std::string> keys, bool many);
  // Returns the read whose load has this token, or null.
  static CacheRead* Find(Session& session, std::string_view name, std::string_view token);
  // Returns whether the client has been told to load one of `keys`, and has not ended that load.
  static bool IsLoading(Session& session, std::string_view name,
                        const std::vector<std::string>& keys);

  // For Start.
  CacheRead(Session& session, ByteCache cache, std::vector<std::string> keys, bool many);

  // --- For a read that Find has returned.

  size_t keys_to_load() const { return load_->keys.size(); }
  // These two end the load, and delegate the reply of the running command to the read.
  // REQUIRES: there is one entry for each key to load.
  void Fill(std::vector<Entry> entries);
  void Fail(std::string_view message);

 private:
  // A call of the loader.
  struct Load {
    std::vector<std::string> keys;
    ByteCache::EntryOptions* options;  // valid as long as `loaded`
    Done<ByteCache::Loaded> loaded;
    std::string token = {};
  };
  using Result = absl::StatusOr<ByteCache::Values>;
  using Event = std::variant<Load, Result>;

  void AskCache();
  void Post(Event event);  // on any thread
  void AwaitEvent();
  void HandleEvent(Reply& reply);
  void ReplyValues(Reply& reply) const;

  Session& session_;
  const ByteCache cache_;
  const std::vector<std::string> keys_;
  const size_t key_bytes_;
  const bool many_;
  std::vector<std::string> asked_;  // the keys of the present call of the cache
  std::map<std::string, std::optional<std::string>> values_;
  std::optional<Load> load_;  // the client is running it
  bool has_filled_ = false;   // the last load of the present call has succeeded

  Mutex mutex_;
  std::deque<Event> events_ ABSL_GUARDED_BY(mutex_);
  // Set while a command waits for the next event.
  std::function<void()> wake_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RECIPES_CACHE_READ_H_
