// A CacheRead is one call of AsyncCache::GetMany in which a client of the port acts as the loader.
//
//   CACHE.GET, CACHE.MGET ─▶ waits for the cache ─┬─▶ the reply is the result, and the read ends
//                                  ▲              └─▶ the reply is a token and the keys to load ─┐
//                                  └────────────────── CACHE.FILL, CACHE.FAIL ◀──────────────────┘
//
// The cache decides which caller loads, and what is stored. A CacheRead only relays events to the
// client, one event per command. An event is either a request to load or the final result.
//
// Thread-safety: used only on the thread of its session.
// Lifetime: SessionState::cache_reads owns the read. So closing a connection destroys the callbacks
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

// Returns the error reply for `status`, like RecipeErrorOf() with two exceptions. A failure of a
// client's loader becomes LOADFAILED. kUnavailable always becomes TRYAGAIN with the status message,
// which may say that the node has queued an invalidation until it can reach the master.
std::string CacheErrorOf(const absl::Status& status);

class CacheRead : public std::enable_shared_from_this<CacheRead> {
 public:
  // Limits on the number and the total size of the keys in all unfinished reads of one connection.
  // They bound the memory that a client holds if it never completes its loads.
  static constexpr size_t kMaxKeys = 10'000;
  static constexpr size_t kMaxKeyBytes = 2 << 20;

  // What the client has loaded for one key.
  struct Entry {
    std::optional<std::string> value = {};  // nullopt if the source does not have the key.
    CacheEntryOptions options = {};
    std::optional<std::string> since = {};  // The reply of an earlier CACHE.STAMP.
  };

  // Starts a read, which will write the reply of the running command. Drops the session's oldest
  // loads as needed to stay within kMaxKeys and kMaxKeyBytes. If `many` is true, the result has the
  // format of CACHE.MGET.
  // REQUIRES: `keys` has 1 to kMaxKeys elements.
  static void Start(Session& session, ByteCache cache, std::vector<std::string> keys, bool many);
  // Returns the read whose load has this token, or null.
  static CacheRead* Find(Session& session, std::string_view name, std::string_view token);
  // Returns true if the client has been asked to load one of `keys`, and has not completed that
  // load.
  static bool IsLoading(Session& session, std::string_view name,
                        const std::vector<std::string>& keys);

  // Public only for std::make_shared. Use Start() instead.
  CacheRead(Session& session, ByteCache cache, std::vector<std::string> keys, bool many);

  // --- For a read that Find has returned.

  const std::vector<std::string>& keys_to_load() const { return load_->keys; }
  // Fill() and Fail() complete the load. The read then writes the reply of the running command.
  // REQUIRES: there is one entry for each key to load.
  void Fill(std::vector<Entry> entries);
  void Fail(std::string_view message);
  // Destroys the read without a reply. The cache gives its load to another caller.
  void End();

 private:
  // A request from the cache to load some keys.
  struct Load {
    std::vector<std::string> keys;
    ByteCache::EntryOptions* options;  // Valid for as long as the callback `loaded` exists.
    Done<ByteCache::Loaded> loaded;
    std::string token = {};
  };
  using Result = absl::StatusOr<ByteCache::Values>;
  using Event = std::variant<Load, Result>;

  void AskCache();
  void Post(Event event);  // May be called on any thread.
  void AwaitEvent();
  void HandleEvent(Reply& reply);
  void ReplyValues(Reply& reply) const;

  Session& session_;
  const ByteCache cache_;
  const std::vector<std::string> keys_;
  const size_t key_bytes_;
  const bool many_;
  std::vector<std::string> asked_;  // The keys of the current GetMany() call.
  std::map<std::string, std::optional<std::string>> values_;
  std::optional<Load> load_;  // The load that the client is currently running, if any.
  bool has_filled_ = false;   // True if the last load of the current GetMany() call succeeded.

  Mutex mutex_;
  std::deque<Event> events_ ABSL_GUARDED_BY(mutex_);
  // Set while a command waits for the next event.
  std::function<void()> wake_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RECIPES_CACHE_READ_H_
