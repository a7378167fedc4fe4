// CacheService: the caches of one node or client. It is the shell of CacheCore: it has the core's
// lock, wakes the calls that wait, and sends fills and invalidations.
//
// It has no thread. Whoever ends a load sends the next batch of fills, unless one is in flight, and so
// does whoever brings the answer to a batch. A timer on the callback thread does the rest, for as
// long as the core has anything.
//
// Thread-safety: thread-safe. The lock is held during no loader, and during no call of the backend
// but Post.
// Lifetime: owned by shared_ptrs, because a load may outlive the store. The backend must live
// until Stop() has returned.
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
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {

class CacheService : public std::enable_shared_from_this<CacheService> {
 public:
  static constexpr size_t kCachesMax = 1024;  // each takes 8 KB
  // How long a miss waits for the answer to its claim.
  static constexpr absl::Duration kClaimTimeout = absl::Milliseconds(250);

  // `seed` must be secret.
  CacheService(CacheBackend& backend, uint64_t seed)
      : backend_(backend), core_(seed), random_(seed) {}

  // Wakes all calls, which then end with kCancelled, and waits for those that are using the
  // backend. Idempotent.
  void Stop();
  bool stopped() const { return stopped_; }
  // Calls use(backend), unless the service has stopped. Returns whether it did.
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
  // For a caller that knows the store to be alive.
  CacheBackend& backend() const { return backend_; }

  // If there are too many names, it forgets those that are not in use, with their statistics.
  // kInvalidArgument: the name is not valid, or all are in use.
  absl::StatusOr<std::shared_ptr<NamedCache>> Register(std::string_view name);
  CacheStatus StatusOf(const NamedCache& cache) const;
  std::vector<CacheStatus> status() const;
  // A node's answer to a read that names kObserveRule. kUnimplemented: the group does not share
  // caches yet, or the client is of a later version.
  absl::Status ObserveForClient(const Command& read, Outcome& outcome);

  // --- For CacheCall.
  uint64_t NewCallNumber() { return ++last_call_; }
  // Returns false if the service has stopped. `wake` is called on any thread, under no lock, whenever
  // the call may be able to go on.
  bool AddCall(uint64_t call, std::function<void()> wake);
  void RemoveCall(uint64_t call);
  void Wake(uint64_t call);
  // Replaces the time of an earlier request.
  void WakeAt(uint64_t call, MonoTime time);
  // Returns use(core), under the lock.
  template <typename Use>
  auto WithCore(Use use) {
    const MutexLock lock(mu_);
    return use(core_);
  }
  // Asks the master for the claim on the key of `load`. `done` gets false if another process has it,
  // and true in all other cases.
  void Claim(const std::shared_ptr<Load>& load, std::function<void(bool)> done);
  // These end the loads, and wake their callers. They do not throw.
  void Finish(absl::Span<const std::shared_ptr<Load>> loads, const CacheOptions& options,
              absl::StatusOr<internal::LoadedEntries> loaded);
  void Abandon(Load& load);

  // --- Invalidations. The caller sends the write between the first two calls.
  Invalidation BeginInvalidation(NamedCache& cache, std::string key);
  void EndInvalidation(const Invalidation& invalidation, const absl::StatusOr<Outcome>& outcome);
  absl::StatusOr<engine::CacheEntry> MakeEntry(const NamedCache& cache, const CacheOptions& options,
                                               internal::LoadedEntry loaded, WallTime now);

 private:
  struct Call {
    std::function<void()> wake;
    MonoTime wake_at = MonoTime::InfiniteFuture();
  };

  void FinishOne(Load& load, const CacheOptions& options, internal::LoadedEntry loaded,
                 const CacheLimits& limits, const Clock& clock);
  void WakeCallersOf(Load& load);
  uint64_t NextCallAfter(uint64_t call) const;  // 0: none
  void SendClaim(const Load& load, uint64_t owner, absl::Duration length, bool renews,
                 Done<Outcome> done);
  void SendFills();
  void OnFillsAnswered(size_t count, const absl::StatusOr<Outcome>& outcome);
  void Redeliver();
  void ScheduleTick(MonoTime time);
  void Tick(uint64_t timer);
  uint64_t TakeDueCall(MonoTime now);  // 0: none
  void Sweep(MonoTime now);

  CacheBackend& backend_;
  const CallGuard guard_;
  CallbackGate gate_;  // before the backend
  std::atomic<bool> has_warned_{false};
  std::atomic<uint64_t> last_call_{0};
  std::atomic<bool> stopped_{false};  // set under mu_

  mutable Mutex mu_;
  std::map<std::string, std::shared_ptr<NamedCache>, std::less<>> caches_ ABSL_GUARDED_BY(mu_);
  CacheCore core_ ABSL_GUARDED_BY(mu_);
  Random random_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, Call> calls_ ABSL_GUARDED_BY(mu_);
  std::set<std::pair<MonoTime, uint64_t>> wake_times_ ABSL_GUARDED_BY(mu_);
  // The timer that counts. Earlier ones cannot be cancelled, and do nothing.
  struct {
    uint64_t number = 0;
    MonoTime at = MonoTime::InfiniteFuture();
    MonoTime sweep_at;
    MonoTime renew_at;
    bool is_redelivering = false;
  } timer_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_CACHE_SERVICE_H_
