// KeyWaiters wraps the WaitQueues of an engine in a mutex. A write takes the mutex only if a
// counting filter says that its key may have a waiter, or if a listener for all keys is registered.
//
// No wake-up is lost: a waiter is counted before it checks its key, and a write reads the count
// under the lock of that key's shard.
//
// Thread-safety: thread-safe. Wake and Listener callbacks run under the mutex and under shard
// locks, so they must only signal another thread. A callback is not called after Leave() or
// Unlisten() has returned.
#ifndef VIGIL_ENGINE_KEYSPACE_KEY_WAITERS_H_
#define VIGIL_ENGINE_KEYSPACE_KEY_WAITERS_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "engine/command/cache_update.h"
#include "engine/concurrency/mutex.h"
#include "engine/keyspace/key_observer.h"
#include "engine/keyspace/wait_queues.h"
#include "engine/record/cache_marks.h"
#include "engine/record/databases.h"

namespace vigil::engine {

class KeyWaiters final : public KeyObserver {
 public:
  using Ticket = WaitQueues::Ticket;
  // If `key` is nullopt, any key may have changed. If `of_cache` is true, `key` belongs to
  // kCacheDatabase or is kAnyCacheEntry.
  using Listener =
      std::function<void(std::optional<std::string_view> key, bool by_command, bool of_cache)>;

  Ticket Join(absl::Span<const KeyName> keys, std::string_view queue, MonoTime since,
              WaitQueues::Wake wake) {
    const MutexLock lock(mu_);
    anybody_ = true;
    for (const KeyName& key : keys) ++CountOf(key.name);
    return queues_.Join(keys, queue, since, std::move(wake));
  }
  void Leave(const Ticket& ticket) {
    const MutexLock lock(mu_);
    queues_.Leave(ticket, [this](std::string_view key) { --CountOf(key); });
    anybody_ = !queues_.empty() || listened_;
  }
  void WakeAll() {
    const MutexLock lock(mu_);
    queues_.OnAnyChange();
  }

  void Listen(const Listener& listener) {
    const MutexLock lock(mu_);
    listeners_.insert(&listener);
    anybody_ = listened_ = true;
  }
  void Unlisten(const Listener& listener) {
    const MutexLock lock(mu_);
    listeners_.erase(&listener);
    listened_ = !listeners_.empty();
    anybody_ = !queues_.empty() || listened_;
  }

  void OnChange(uint8_t database, std::string_view key, bool by_command) override {
    if (!anybody_) return;
    // After a flush or a swap, notify all waiters and listeners, because any key may have changed.
    // When replication from an external system changes its phase, wake only the waiters.
    if (database == kOwnDatabase && ConcernsDatabases(key))
      return key == kExternalReplicaKey ? WakeAll() : OnAnyChange();
    if (database == kCacheDatabase) return OnCacheChange(key);
    if (database == kOwnDatabase && IsBucketOfManyEntries(key))
      return OnCacheChange(kAnyCacheEntry);
    if (IsHidden(database) || (!listened_ && CountOf(key) == 0)) return;
    const MutexLock lock(mu_);
    queues_.OnChange(key);
    if (database == kProtectedDatabase) return;
    for (const Listener* listener : listeners_) (*listener)(key, by_command, false);
  }
  void OnCacheChange(std::string_view key) {
    if (!listened_) return;
    const MutexLock lock(mu_);
    for (const Listener* listener : listeners_) (*listener)(key, false, true);
  }
  void OnAnyChange() override {
    const MutexLock lock(mu_);
    queues_.OnAnyChange();
    for (const Listener* listener : listeners_) (*listener)(std::nullopt, false, false);
  }

 private:
  std::atomic<uint32_t>& CountOf(std::string_view key) {
    return counts_[std::hash<std::string_view>()(key) % counts_.size()];
  }

  std::atomic<bool> anybody_{false};
  std::atomic<bool> listened_{false};
  std::array<std::atomic<uint32_t>, 1024> counts_{};
  Mutex mu_;
  WaitQueues queues_ ABSL_GUARDED_BY(mu_);
  std::set<const Listener*> listeners_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_KEY_WAITERS_H_
