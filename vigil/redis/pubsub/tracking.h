// Tracking implements CLIENT TRACKING. It notifies clients when the keys that they cache change.
//
// The node reports each change while the key is locked, including changes by the application or by
// replication. A read is recorded while it holds the same lock. So no change is missed, and the
// invalidation is in the client's mailbox before anybody can observe the write.
//
// Thread-safety: thread-safe. Only Remember() may be called within a transaction.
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
#include "vigil/cache_node.h"
#include "vigil/node.h"
#include "vigil/redis/pubsub/mailbox.h"

namespace vigil::redis {

struct TrackingMode {
  int64_t redirect = 0;  // The id of the client that receives the invalidations instead, or 0.
  // If true, all keys that begin with one of `prefixes` are tracked, whether or not they were read.
  bool broadcast = false;
  std::set<std::string> prefixes;
  // With `opt_in`, a command's reads are tracked only if the command directly follows CLIENT
  // CACHING. With `opt_out`, they are tracked unless the command directly follows CLIENT CACHING.
  bool opt_in = false;
  bool opt_out = false;
  bool excepted = false;  // True if the previous command was CLIENT CACHING.
  bool no_loop = false;

  bool tracks_reads() const { return !broadcast && (opt_in ? excepted : !excepted); }
};

class Tracking {
 public:
  struct Tracker {
    std::shared_ptr<Mailbox> client;
    // Receives the invalidations. This is `client`, unless the client uses REDIRECT.
    std::weak_ptr<Mailbox> recipient;
    int64_t recipient_id = 0;
    std::set<std::string> prefixes;
    size_t max_output_bytes = 0;
  };

  // Marks the current thread as running one transaction of a client, for the lifetime of this
  // object.
  class TransactionScope {
   public:
    // `no_loop` is the client's id if the client wants no invalidations for its own writes, else 0.
    explicit TransactionScope(uint64_t no_loop) {
      writer_ = no_loop;
      flush_ = Flush::kNotYet;
    }
    ~TransactionScope() {
      writer_ = 0;
      flush_ = Flush::kOutside;
    }
  };

  // Starts tracking for `tracker.client`, replacing any earlier tracker of the same client.
  // Either `node` or `cache_node` is null.
  void Start(Node* node, CacheNode* cache_node, Tracker tracker);
  void Stop(uint64_t client);
  // Sends `client` an invalidation of all its cached keys.
  void InvalidateAll(uint64_t client);
  void Remember(uint64_t client, std::string_view key);

 private:
  using Keys = std::map<std::string, std::set<uint64_t>, std::less<>>;

  using Batch = std::set<std::string>;
  // For each client id, the changed keys that have not been sent yet. Each batch is owned by the
  // mailbox task that will send it.
  using Batches = std::map<uint64_t, std::weak_ptr<Batch>>;

  void OnChange(std::optional<std::string_view> key, bool by_command, bool of_cache);
  void Broadcast(std::string_view key, uint64_t except) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SendBatch(uint64_t client, Batch& batch);
  void Forget(Keys::iterator key, uint64_t except = 0) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ForgetAll() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Records whether this thread's current transaction has already invalidated all keys of all
  // clients.
  enum class Flush { kOutside, kNotYet, kNotified };
  static inline constinit thread_local Flush flush_ = Flush::kOutside;
  static inline constinit thread_local uint64_t writer_ = 0;

  Mutex mutex_;
  std::map<uint64_t, Tracker> trackers_ ABSL_GUARDED_BY(mutex_);
  // Maps each tracked key to the ids of the clients that have read it. As in Redis, the key's
  // database is ignored.
  Keys keys_ ABSL_GUARDED_BY(mutex_);
  size_t key_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<std::string, Batches> prefixes_ ABSL_GUARDED_BY(mutex_);

  Mutex watch_mutex_;  // Acquired before `mutex_`, which the watch's callback locks.
  std::optional<Subscription> watch_ ABSL_GUARDED_BY(watch_mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_PUBSUB_TRACKING_H_
