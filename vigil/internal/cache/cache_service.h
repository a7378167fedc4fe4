// CacheService: the caches of one node or client. It wraps the pure CacheCore with a lock, wakes
// waiting calls, and sends invalidations and fills (the writes that store loaded values).
//
// The service has no thread of its own. The thread that finishes a load, or that delivers the
// answer to a batch, sends the next batch of fills if one is due. A timer on the callback
// thread does the remaining work until the core is idle.
//
// Thread-safety: thread-safe. The lock is never held while a loader runs. Post() is the only
// backend operation that is started under the lock.
// Lifetime: owned by shared_ptrs, because a load may outlive the store. The backend must live until
// Stop() has returned.
#ifndef VIGIL_INTERNAL_CACHE_CACHE_SERVICE_H_
#define VIGIL_INTERNAL_CACHE_CACHE_SERVICE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/random.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/cache/cache_backend.h"
#include "vigil/internal/cache/cache_core.h"
#include "vigil/internal/cache/object_table.h"
#include "vigil/internal/cache/open_intents.h"
#include "vigil/internal/cache/shared_decodes.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {

class CacheService : public std::enable_shared_from_this<CacheService> {
 public:
  static constexpr size_t kCachesMax = 1024;  // Each cache takes 8 KB.
  // How long a miss waits at most for the answer to Claim().
  static constexpr absl::Duration kClaimTimeout = absl::Milliseconds(250);

  // `seed` must be secret, because it seeds the hash of keys that an attacker may choose.
  CacheService(CacheBackend& backend, uint64_t seed)
      : backend_(backend), objects_(seed), core_(seed), random_(seed) {}

  // Waits until the group has acknowledged the invalidations that were made before this call. Gives
  // up after `timeout`, or as soon as waiting is futile, and then logs a warning and returns
  // kUnavailable. Does nothing after Stop().
  absl::Status Drain(absl::Duration timeout);
  // Wakes all calls, which then fail with kCancelled, and waits until no thread is using the
  // backend. Idempotent.
  void Stop();
  bool stopped() const { return stopped_; }
  // Calls use(backend) and returns true. Returns false if the service has stopped.
  template <typename Use>
  bool WithBackend(Use use) {
    bool passed = false;
    gate_.Pass([&] {
      passed = true;
      use(backend_);
    });
    return passed;
  }
  const CallGuard& guard() const { return guard_; }
  // REQUIRES: the store is still alive. Use WithBackend() if that is not certain.
  CacheBackend& backend() const { return backend_; }
  // The store clears the table when it is destroyed. Stop() does not, because it also runs during
  // exit(), when the objects' destructors may depend on static objects that are gone.
  ObjectTable& objects() { return objects_; }
  SharedDecodes& decodes() { return decodes_; }

  // Returns the cache called `name`, creating it if necessary. If there are already kCachesMax
  // caches, first drops the unused caches and their statistics. Returns kInvalidArgument if the
  // name is invalid or all kCachesMax caches are in use.
  absl::StatusOr<std::shared_ptr<NamedCache>> Register(std::string_view name,
                                                       absl::Duration source_lag = {});
  CacheStatus StatusOf(const NamedCache& cache) const;
  std::vector<CacheStatus> status() const;
  // Answers a client's kObserveRule read from this node's data. Returns kUnimplemented if the client
  // uses the format of a later version. Sets `age_ms` to the result of ToAgeMs().
  absl::Status ObserveForClient(const Command& read, Outcome& outcome, uint64_t& age_ms);

  // --- For CacheCall.
  uint64_t NewCallNumber() { return ++last_call_; }
  // Registers a call. Returns false if the service has stopped. `wake` is called on any thread,
  // with no lock held, whenever the call may be able to continue.
  bool AddCall(uint64_t call, std::function<void()> wake);
  void RemoveCall(uint64_t call);
  void Wake(uint64_t call);
  // Wakes `call` at `time`. Overrides any earlier WakeAt() for the same call.
  void WakeAt(uint64_t call, MonoTime time);
  // Returns use(core), under the lock.
  template <typename Use>
  auto WithCore(Use use) {
    const MutexLock lock(mu_);
    return use(core_);
  }
  // Asks the master for the exclusive right to load the key of `load`. `done` receives false if
  // another process has that right, and true in all other cases, including errors.
  void Claim(const std::shared_ptr<Load>& load, std::function<void(bool)> done);
  // Finish() and Abandon() end loads and wake their callers. Neither throws.
  void Finish(absl::Span<const std::shared_ptr<Load>> loads, const CacheOptions& options,
              absl::StatusOr<internal::LoadedEntries> loaded);
  void Abandon(Load& load);
  // Sends a batch of pending fills, without waiting for more fills or for the end of a back-off.
  void FlushFills();
  // Sends the pending fill of `key`, if there is one, ahead of the caller's next write.
  void FlushFill(std::string_view key);

  // --- Invalidations. The caller sends the write between BeginInvalidation() and
  // EndInvalidation().
  Invalidation BeginInvalidation(NamedCache& cache, std::string key, bool is_set = false);
  void EndInvalidation(const Invalidation& invalidation, const absl::StatusOr<Outcome>& outcome);
  // Notes that a write for `key` is about to make `change`, so that a new group gets the intent, too.
  void NoteIntents(const std::string& key, const engine::IntentChange& change);
  // Returns a number that no other guard of the group has.
  uint64_t NewIntentOwner();
  // A journal saves failed invalidations outside this process. See KeptInvalidations::SetJournal().
  using Journal = std::function<absl::Status(const Invalidation&)>;
  void SetJournal(Journal journal);
  absl::Status AppendToJournal(const Invalidation& failed);  // Returns OK if there is no journal.
  absl::StatusOr<engine::CacheEntry> MakeEntry(const NamedCache& cache, const CacheOptions& options,
                                               internal::LoadedEntry loaded, WallTime now);

 private:
  struct Call {
    std::function<void()> wake;
    MonoTime wake_at = MonoTime::InfiniteFuture();
  };

  void NoteIfTooSlow(const Load& load);
  void SkipCachingIfInvalid(NamedCache& cache, internal::LoadedEntry& loaded,
                            const CacheLimits& limits);
  void FinishOne(Load& load, const CacheOptions& options, internal::LoadedEntry loaded,
                 const CacheLimits& limits, const Clock& clock);
  void WakeCallersOf(Load& load);
  uint64_t NextCallAfter(uint64_t call) const;  // Returns 0 if there is no later call.
  void SendClaim(const Load& load, uint64_t owner, absl::Duration length, bool renews,
                 Done<Outcome> done);
  void SendFills();
  void Send(absl::Span<const Fill> fills, Done<Outcome> done);
  void OnFillsAnswered(size_t count, const absl::StatusOr<Outcome>& outcome);
  void Redeliver();
  void ResendIntents(Lineage lineage, MonoTime now);
  void OnIntentNotSent(const OpenIntents::Item& item);
  void ScheduleTick(MonoTime time);
  void Tick(uint64_t timer);
  uint64_t TakeDueCall(MonoTime now);  // Returns 0 if no call is due.
  void Sweep(MonoTime now);

  CacheBackend& backend_;
  ObjectTable objects_;
  SharedDecodes decodes_;
  const CallGuard guard_;
  CallbackGate gate_;  // Prevents the use of backend_ after Stop().
  std::atomic<uint64_t> last_call_{0};
  std::atomic<bool> stopped_{false};  // Written only while mu_ is held.

  mutable Mutex mu_;
  std::map<std::string, std::shared_ptr<NamedCache>, std::less<>> caches_ ABSL_GUARDED_BY(mu_);
  CacheCore core_ ABSL_GUARDED_BY(mu_);
  OpenIntents intents_ ABSL_GUARDED_BY(mu_);
  Journal journal_ ABSL_GUARDED_BY(mu_);
  Random random_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, Call> calls_ ABSL_GUARDED_BY(mu_);
  std::set<std::pair<MonoTime, uint64_t>> wake_times_ ABSL_GUARDED_BY(mu_);
  // The current timer. Superseded timers cannot be cancelled, so they do nothing when they fire.
  struct {
    uint64_t number = 0;
    MonoTime at = MonoTime::InfiniteFuture();
    MonoTime sweep_at;
    MonoTime renew_at;
    bool is_redelivering = false;
    bool was_refused = false;  // True if the last redelivery failed with a permanent error.
  } timer_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_CACHE_SERVICE_H_
