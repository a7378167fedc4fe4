// Tracking: tells clients that cache keys when those change (CLIENT TRACKING).
//
// The node tells it of each change, also by the application or the master, while the key is
// locked. A key is remembered while its read holds that lock. So no change is missed, and the
// invalidation is in the client's mailbox before anybody can learn of the write.
//
// Thread-safety: thread-safe. Within a transaction, only Remember.
#ifndef VIGIL_REDIS_PUBSUB_TRACKING_H_
#define VIGIL_REDIS_PUBSUB_TRACKING_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "engine/concurrency/mutex.h"
#include "vigil/node.h"
#include "vigil/redis/pubsub/mailbox.h"

namespace vigil::redis {

struct TrackingMode {
  int64_t redirect = 0;  // the id of the client that is told instead
  // Of all keys with one of `prefixes`, not of those that were read.
  bool broadcast = false;
  std::set<std::string> prefixes;
  // Only, or not, the reads of the command that follows CLIENT CACHING.
  bool opt_in = false;
  bool opt_out = false;
  bool excepted = false;  // CLIENT CACHING came last
  bool no_loop = false;

  bool tracks_reads() const { return !broadcast && (opt_in ? excepted : !excepted); }
};

class Tracking {
 public:
  struct Tracker {
    std::shared_ptr<Mailbox> client;
    std::weak_ptr<Mailbox> told;  // the client, unless it redirects
    int64_t told_id = 0;
    std::set<std::string> prefixes;
    size_t max_output_bytes = 0;
  };

  // While it exists, this thread runs one transaction of a client.
  class TransactionScope {
   public:
    // `no_loop`: that client, if it is not to be told of its own writes; else 0.
    explicit TransactionScope(uint64_t no_loop) {
      writer_ = no_loop;
      flush_ = Flush::kNotYet;
    }
    ~TransactionScope() {
      writer_ = 0;
      flush_ = Flush::kOutside;
    }
  };

  // Replaces an earlier tracker of that client.
  void Start(Node& node, Tracker tracker);
  void Stop(uint64_t client);
  // Tells that client to drop all its keys.
  void InvalidateAll(uint64_t client);
  void Remember(uint64_t client, std::string_view key);

 private:
  using Keys = std::map<std::string, std::set<uint64_t>, std::less<>>;

  using Batch = std::set<std::string>;
  // By client: the changed keys that its session has yet to send. A task in its mailbox owns them.
  using Batches = std::map<uint64_t, std::weak_ptr<Batch>>;

  void OnChange(std::optional<std::string_view> key, bool by_command, bool of_cache);
  void Broadcast(std::string_view key, uint64_t except) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SendBatch(uint64_t client, Batch& batch);
  void Forget(Keys::iterator key, uint64_t except = 0) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ForgetAll() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Whether the transaction of this thread has told all clients to drop all keys.
  enum class Flush { kOutside, kNotYet, kTold };
  static inline constinit thread_local Flush flush_ = Flush::kOutside;
  static inline constinit thread_local uint64_t writer_ = 0;

  Mutex mutex_;
  std::map<uint64_t, Tracker> trackers_ ABSL_GUARDED_BY(mutex_);
  // With who has read them; as in Redis, of all databases alike.
  Keys keys_ ABSL_GUARDED_BY(mutex_);
  size_t key_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<std::string, Batches> prefixes_ ABSL_GUARDED_BY(mutex_);

  Mutex watch_mutex_;  // taken first, as in Channels
  std::optional<Subscription> watch_ ABSL_GUARDED_BY(watch_mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_PUBSUB_TRACKING_H_
