// CacheCall: one Get, GetIfPresent or GetMany, from its first miss to its result. Blocking and
// asynchronous calls differ only in the thread that calls Advance().
//
// Each key has its own state. To "observe" a key is to look it up in the stored data. To "claim" a
// key is to ask the master for the exclusive right to load it.
//
//   From        Event                                                              To
//   kToObserve  The lookup begins.                                                 kObserving
//   kObserving  The lookup finds a value, or finds none and there is no loader.    kDone
//   kObserving  The lookup must be repeated, or its value cannot be parsed.        kToObserve
//   kObserving  Another caller in this process is loading the key.                 kWaiting
//   kObserving  The key must be loaded, and needs no claim.                        kToLoad
//   kObserving  The key must be loaded, and needs a claim.                         kClaiming
//   kClaiming   The master grants the claim, or does not answer in time.           kToLoad
//   kClaiming   Another process is loading the key.                                kPausing
//   kPausing    The pause ends.                                                    kToObserve
//   kPausing    The call times out.                                                kDone
//   kToLoad     This call runs the loader.                                         kWaiting
//   kWaiting    The load ends, or the call times out.                              kDone
//   kWaiting    The loader has returned within stale_while_revalidate.             kDone
//   kWaiting    Another caller's load was abandoned, or its tags may have been     kToObserve
//               invalidated.
//   kWaiting    Another caller's loader was cancelled, or missed its deadline.     kToObserve
//
// Thread-safety: Advance() has one caller at a time. Cancel() is thread-safe.
// Lifetime: owned by a shared_ptr. A call that ends abandons any of its loads whose loader has not
// started.
#ifndef VIGIL_INTERNAL_CACHE_CACHE_CALL_H_
#define VIGIL_INTERNAL_CACHE_CACHE_CALL_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "vigil/internal/cache/cache_service.h"
#include "vigil/internal/cache/loader_run.h"
#include "vigil/internal/steps.h"
#include "vigil/untyped_cache.h"

namespace vigil {

class CacheCall final : public Cancellable, public std::enable_shared_from_this<CacheCall> {
 public:
  struct Request {
    std::function<internal::UntypedCache::Parse> parse;
    internal::CacheLoader loader;          // Empty if the call does not load missing keys.
    bool many = false;                     // If true, kNotFound for a key does not fail the call.
    std::optional<Duration> timeout = {};  // Replaces the cache's time-out.
  };

  CacheCall(std::shared_ptr<const CacheRef> ref, Request request)
      : ref_(std::move(ref)), request_(std::move(request)) {}

  // Adds `key` to the call. Request::parse receives `index` with the key's value. Returns
  // kFailedPrecondition if this thread is running the loader of the same key.
  absl::Status AddKey(size_t index, std::string_view key);

  // Blocks until the call has a result, and runs the loader on this thread. Call either Run() or
  // Begin(), once. If the call fails after its loader has thrown, rethrows the loader's exception.
  absl::Status Run();
  // Starts the call asynchronously. `done` is called exactly once, on any thread.
  void Begin(std::function<void(absl::Status)> done);
  void Cancel(uint64_t) override;

 private:
  enum class State {
    kToObserve,
    kObserving,
    kClaiming,
    kPausing,
    kToLoad,
    kWaiting,
    kDone,
  };
  // A result that may be filled in by another thread.
  template <typename T>
  struct Reply {
    T value = {};
    std::atomic<bool> is_ready{false};
  };
  struct Key {
    size_t index;
    KeyRead read;
    State state = State::kToObserve;
    CacheDecision decision = {};
    bool owns_load = false;
    bool has_waited = false;   // True if the key waited for a load, and so counts as a miss.
    bool was_refused = false;  // True once the master has said that another process loads the key.
    std::shared_ptr<Reply<bool>> claim = nullptr;
    // Held from the first wait on, so that all callers who wait for the key get one object.
    std::shared_ptr<SharedDecodes::Flight> decode = nullptr;
    MonoTime until = {};  // The deadline of the states kClaiming and kPausing.
  };

  // Makes as much progress as possible. Returns the call's result, or returns nullopt and sets
  // time_.wake_at if the call must wait.
  std::optional<absl::Status> Advance();
  // Returns true if the state of any key has changed.
  bool Step(CacheBackend& backend);
  void Observe(CacheBackend& backend);
  void Decide(Key& key, Observation seen, CacheBackend& backend);
  void TakeClaim(Key& key);
  void LoadAll();
  void TakeResult(Key& key);
  void TimeOut(Key& key);

  // Makes `entry` the result for `key`. Returns false if the entry's value cannot be parsed.
  bool Serve(Key& key, const engine::CacheEntry& entry, NamedCache::Answer counted_as);
  bool ServeStale(Key& key);
  void Fail(Key& key, const absl::Status& why) { Conclude(key, why, NamedCache::kMiss); }
  void Conclude(Key& key, const absl::Status& status, NamedCache::Answer counted_as);
  // Detaches `key` from its load. Abandons the load if this call owns it and has not started it.
  void Leave(Key& key);
  void Resume();
  void End();
  std::string_view NameOf(const Key& key) const;  // Returns the application's key.
  bool Any(State state) const;

  const std::shared_ptr<const CacheRef> ref_;
  Request request_;
  const absl::Duration timeout_ =
      std::max<absl::Duration>(request_.timeout.value_or(ref_->timeout), absl::ZeroDuration());
  std::vector<Key> keys_;
  absl::Status status_;
  std::exception_ptr thrown_;  // The exception of this call's loader, or null.
  const uint64_t number_ = ref_->service->NewCallNumber();
  std::function<void(absl::Status)> done_;  // Empty in a blocking call.
  std::shared_ptr<Reply<std::vector<Observation>>> observations_;
  std::atomic<bool> cancelled_{false};
  // Coalesces wake-ups. Each load wakes the call when it ends, and each Advance() visits all keys.
  std::atomic<bool> is_woken_{false};
  // The times as of the last Step(). Only time spent waiting counts towards the deadline.
  struct {
    MonoTime now;
    WallTime wall;
    std::optional<MonoTime> deadline;
    // True once another caller has given up a load that this call has waited for. Running its own
    // loader then no longer restarts the call's deadline.
    bool keeps_deadline = false;
    MonoTime wake_at;
    MonoTime observe_until;  // The call continues without the lookup's answer at this time.
  } time_;
};

// Returns the result of `parse`, or false if the codec throws. std::bad_alloc is rethrown.
bool ParsesAsValue(absl::FunctionRef<internal::UntypedCache::Parse> parse, size_t index,
                   internal::FoundValue& value);
// Decodes `bytes` for a cache of shared objects. The result has no object where ParsesAsValue()
// would return false.
internal::DecodedObject DecodeObject(const CacheRef& ref, std::string bytes);
// Remembers the object of the bytes that `id` identifies. `key` is the application's key.
// Does nothing if `decoded` is the result of another caller's decode.
// REQUIRES: the store is still alive.
void RememberObject(const CacheRef& ref, std::string_view key, engine::ValueId id,
                    const internal::DecodedObject& decoded);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_CACHE_CALL_H_
